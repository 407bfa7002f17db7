"""What a run of the tests does without conda-forge, or without a program."""

import pytest

from hooks_demo.servers.postgres import PACKAGE
from tests.support.server.process import ROOT
from tests.support.tables import rows

pytestmark = [pytest.mark.servers, pytest.mark.exhaustive]

OFFLINE = """
from pathlib import Path
from hooks_demo.servers import postgres, programs

def download(package, *_):
    with open("attempts", "a") as file:
        print(package, file=file)
    return "no network"

programs.download = download
programs.cache_directory = Path.cwd
postgres.installed = lambda: {installed!r}
"""
SUITE = """
import pytest
from hooks_demo.servers import postgres, programs
from tests.support.missing import require

def test_server(): assert postgres.default_programs() == "installed"

@pytest.mark.parametrize("case", range(4))
def test_download(case): programs.programs("tool=1")

def test_program(): require("no-such-program")
"""


@pytest.fixture
def run(pytester, monkeypatch):
    def run(*options, installed="installed", header=""):
        monkeypatch.setenv("PYTHONPATH", str(ROOT))
        pytester.makeini("[pytest]\nmarkers = e2e")
        pytester.makeconftest(OFFLINE.format(installed=installed))
        pytester.makepyfile(test_a=header + SUITE)
        plugins = ("--disable-plugin-autoload", "-p", "xdist", "-p", "tests.support.missing")
        return pytester.runpytest_subprocess(*plugins, *options)

    return run


def test_workers_try_each_download_once_and_skip_what_is_missing(run, pytester):
    result = run("-n2")
    result.assert_outcomes(passed=1, skipped=5)
    assert result.outlines[-1] == (
        "Skipped tests: tool=1 could not be downloaded from conda-forge (4);"
        " no-such-program is not installed (1)"
    )
    assert (pytester.path / "attempts").read_text().split() == [PACKAGE, "tool=1"]


@rows(
    ("options", "header"),
    {
        "CI": (["--require-programs"], ""),
        "end-to-end suite": ([], "import pytest; pytestmark = pytest.mark.e2e"),
    },
)
def test_missing_program_is_a_failure(run, options, header):
    run("test_a.py", *options, header=header).assert_outcomes(failed=6)


@pytest.mark.parametrize("selection", [[], ["test_a.py"]], ids=["all", "selection"])
def test_run_stops_with_one_message_without_any_postgresql(run, selection):
    result = run("-n2", *selection, installed=None)
    assert result.ret != 0
    assert f"{result.stdout}{result.stderr}".count("install the package postgresql") == 1
