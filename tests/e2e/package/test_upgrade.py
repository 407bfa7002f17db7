"""pip replaces an installation of an earlier release."""

import pytest

from hooks import __version__
from tests.e2e.package.virtualenv import VirtualEnv
from tests.support import history
from tests.support.server.process import ROOT


@pytest.mark.parametrize("commit", history.UPGRADED)
def test_upgrade_keeps_every_command(tmp_path, commit):
    venv = VirtualEnv(tmp_path)
    url = history.pip_url(commit)
    venv.pip("install", f"database-hooks[demo] @ {url}")

    venv.pip("install", f"{ROOT}[demo]")

    for command in ("hooks", "kubectl-hooks"):
        assert venv.run(command, "--version") == f"database-hooks {__version__}\n"
    assert "problems: 0" in venv.run("metalocal", "check", ROOT / "metalocal/example")
