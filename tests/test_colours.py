"""An error that is redirected has no colour codes, even if the output goes to a terminal."""

import os
import pty
import subprocess
import sys

import pytest

from hooks_demo.shipped import ROOT

pytestmark = [pytest.mark.servers, pytest.mark.exhaustive]


@pytest.mark.parametrize(
    "line",
    [
        "hooks why --unknown",
        "hooks.plugin why --unknown",
        "hooks batch why --option=--unknown",
        "metalocal check --unknown",
    ],
)
def test_redirected_usage_error_is_plain_text(line):
    screen, terminal = pty.openpty()
    try:
        ended = subprocess.run(
            [sys.executable, "-m", *line.split()],
            env={"TERM": "xterm"},
            cwd=ROOT,
            input=b'[["pgtenant", "a"]]\n',
            stdout=terminal,
            stderr=subprocess.PIPE,
            check=False,
        )
    finally:
        os.close(screen)
        os.close(terminal)
    assert b"usage: " in ended.stderr
    assert b"\x1b" not in ended.stderr
