"""The first command on a machine whose only Python is older than the supported ones."""

import shutil
from pathlib import Path

import pytest

from hooks_demo.servers.programs import programs
from tests.e2e.package.virtualenv import run
from tests.support import history

pytestmark = pytest.mark.release

DOWNLOAD = """
import pathlib
from hooks_demo import virtualenv
from hooks_demo.servers import programs
programs.cache_directory = lambda: pathlib.Path("cache").absolute()
virtualenv.main(pathlib.Path(".venv"))
"""
CAS = "import ssl; print(ssl.get_default_verify_paths().openssl_cafile)"


@pytest.fixture
def checkout(python_version, tmp_path, monkeypatch):
    """The last commit, and a PATH with no other Python."""
    history.export("HEAD", tmp_path)
    path = tmp_path / "bin"
    path.mkdir()
    (path / "python3").symlink_to(programs(f"python={python_version}") / "python")
    for name in ("make", "touch"):
        (path / name).symlink_to(shutil.which(name))
    monkeypatch.setenv("PATH", str(path))
    for name in ("MAKEFLAGS", "MAKELEVEL", "PYTHON", "VENV"):  # of the make that runs the tests
        monkeypatch.delenv(name, raising=False)
    return tmp_path


@pytest.mark.parametrize("python_version", ["3.10"])
def test_demo_passes(checkout):
    output = run("make", "demo", "ONCE=1", cwd=checkout)
    assert "from conda-forge" in output
    assert "everything is Ready" in output


@pytest.mark.parametrize("python_version", ["3.10"])
def test_python_is_downloaded_into_an_empty_cache_and_trusts_the_system_cas(checkout):
    """The test above uses the shared cache, which usually has that Python already."""
    output = run("python3", "-c", DOWNLOAD, cwd=checkout)
    python = checkout / ".venv/bin/python"
    assert python.resolve().is_relative_to(checkout / "cache"), output
    cas = run(python, "-c", CAS, cwd=checkout).strip()
    assert Path(cas).resolve().is_relative_to("/etc")


@pytest.mark.parametrize("python_version", ["3.9"])
def test_too_old_python_gets_one_message(checkout):
    output = run("make", "demo", cwd=checkout, code=2)
    message, _of_make = output.splitlines()
    problem = "Python 3.10 or later is needed to fetch Python 3.14"
    assert message == f"{problem}; set PYTHON=/path/to/python3"
