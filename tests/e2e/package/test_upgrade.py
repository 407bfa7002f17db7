"""pip replaces an installation of the previous release."""

from hooks import __version__
from tests.e2e.chart.released import PREVIOUS
from tests.e2e.package.virtualenv import VirtualEnv
from tests.support import history
from tests.support.server.process import ROOT


def test_upgrade_from_the_previous_release_keeps_every_command(tmp_path):
    venv = VirtualEnv(tmp_path)
    url = history.pip_url(PREVIOUS.name)
    venv.pip("install", f"database-hooks[demo] @ {url}")

    venv.pip("install", f"{ROOT}[demo]")

    for command in ("hooks", "kubectl-hooks"):
        assert venv.run(command, "--version") == f"database-hooks {__version__}\n"
    assert "problems: 0" in venv.run("metalocal", "check", ROOT / "metalocal/example")
