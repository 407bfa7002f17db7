"""The tests can be interrupted also as a background job, and a quick one cannot hang for long."""

import os
import subprocess
import sys

from tests.support.server.process import ROOT
from tests.support.tables import rows

SUITE = """
import signal, subprocess, pytest
from tests.support.interruptions import outside_of_the_time_limit

def remaining():
    return signal.getitimer(signal.ITIMER_REAL)[0]

def test_child_can_be_interrupted():
    assert subprocess.run(["sh", "-c", "kill -INT $$"]).returncode == -signal.SIGINT

def test_quick_test_has_the_limit_but_not_during_a_download():
    with outside_of_the_time_limit():
        assert remaining() == 0
    assert {low} < remaining() <= {high}

@pytest.mark.exhaustive
def test_slow_test_has_no_quick_limit():
    assert not 0 < remaining() <= 180
"""


@rows(
    ("options", "low", "high"),
    {"default": ([], 0, 180), "with --timeout": (["--timeout=900"], 180, 900)},
)
def test_suite_in_a_background_job(tmp_path, options, low, high):
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = exhaustive")
    (tmp_path / "test_a.py").write_text(SUITE.format(low=low, high=high))
    plugins = ["--disable-plugin-autoload", "-ppytest_timeout", "-ptests.support.interruptions"]
    command = ["sh", "-c", '"$@" & wait $!', "sh", sys.executable, "-m", "pytest", *plugins]
    variables = {"PATH": os.defpath, "PYTHONPATH": str(ROOT)}

    ended = subprocess.run(
        [*command, *options], cwd=tmp_path, env=variables, capture_output=True, check=False
    )

    assert b" 3 passed" in ended.stdout, ended.stdout.decode()
