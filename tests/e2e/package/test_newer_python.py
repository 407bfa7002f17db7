"""The first commands on Python 3.15, for which a dependency of the demo has no wheel."""

import shutil

import pytest

from hooks.shipped import FOLDERS
from hooks_demo.requirements import pinned
from hooks_demo.servers.programs import programs
from hooks_demo.virtualenv import PYTHON_VERSION
from metalocal.processes import free_port
from tests.e2e.package.virtualenv import run
from tests.support.server.process import ROOT
from tests.support.tables import rows
from tests.support.tools.programs import PYTHON

PROBE = "import sys, cel_expr_python; print('%d.%d' % sys.version_info[:2])"


@pytest.fixture(scope="module")
def python():
    return programs("python=3.15") / "python"


@pytest.fixture
def checkout(python, tmp_path, monkeypatch):
    """What make needs, with three of the requirements, and a PATH with no other Python."""
    shutil.copytree(ROOT / "hooks_demo", tmp_path / "hooks_demo")
    shutil.copy(ROOT / "Makefile", tmp_path)
    requirements = map(pinned, ("cel-expr-python", "py-rattler", "uv"))
    (tmp_path / "requirements-dev.txt").write_text("".join(requirements))
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin" / "python3").symlink_to(python)
    for name in ("make", "touch"):
        (tmp_path / "bin" / name).symlink_to(shutil.which(name))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    for name in ("MAKEFLAGS", "MAKELEVEL", "PYTHON", "VENV"):  # of the make that runs the tests
        monkeypatch.delenv(name, raising=False)
    return tmp_path


def install(checkout):
    """Install the dependencies, and return the output of make."""
    return run("make", ".venv/.requirements-dev", cwd=checkout)


def python_version(checkout):
    return run(checkout / ".venv/bin/python", "-c", PROBE, cwd=checkout).strip()


def write_shim(checkout, program):
    """Put a script on the PATH under the supported Python's name, as a version manager does."""
    shim = checkout / "bin" / f"python{PYTHON_VERSION}"
    shim.write_text(f'#!/bin/sh\nexec {program} "$@"\n')
    shim.chmod(0o755)


def test_make_gets_the_python_of_the_image_from_conda_forge(checkout):
    write_shim(checkout, "false")
    output = install(checkout)
    version = python_version(checkout)
    assert f"Getting Python {version} from conda-forge" in output
    assert f"python:{version}-" in (ROOT / "Dockerfile").read_text()


def test_make_replaces_an_unsupported_environment_with_a_python_of_the_machine(checkout, python):
    run(python, "-m", "venv", "--without-pip", ".venv", cwd=checkout)
    write_shim(checkout, PYTHON)
    output = install(checkout)
    version = python_version(checkout)
    assert "conda-forge" not in output
    assert version == PYTHON_VERSION


def test_make_says_what_to_do_without_a_network(checkout, monkeypatch):
    monkeypatch.setenv("PIP_INDEX_URL", f"http://127.0.0.1:{free_port()}")
    monkeypatch.setenv("PIP_RETRIES", "0")
    _getting, advice, _of_make = run("make", "demo", cwd=checkout, code=2).splitlines()
    assert advice == (
        "No supported Python was found or could be downloaded: install Python 3.14, with"
        " its module venv, and run make with PYTHON=/path/to/python3"
    )


def test_plugin_installs_without_the_demo_extra(python, tmp_path):
    run(python, "-m", "venv", tmp_path, cwd=tmp_path)
    run(tmp_path / "bin/pip", "install", "--quiet", "--no-compile", ROOT, cwd=tmp_path)
    for command in ("kubectl-hooks", "hooks"):
        assert run(tmp_path / "bin" / command, "--version", cwd=tmp_path).startswith("database-")
    refusal = run(tmp_path / "bin/hooks", "demo", cwd=tmp_path, code=2)
    assert "and Python 3.14" in refusal


@pytest.fixture
def shell(python, tmp_path):
    """Return a function that runs a script in a copy of the package's files.

    A virtual environment of Python 3.15 is active, and pipx has its own directories.
    """
    source = tmp_path / "checkout"
    for folder in ("hooks", "hooks_demo", "metalocal", *FOLDERS):
        shutil.copytree(ROOT / folder, source / folder)
    for file in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(ROOT / file, source)
    run(python, "-m", "venv", "active", cwd=tmp_path)
    (tmp_path / "bin").mkdir()
    write_shim(tmp_path, PYTHON)
    variables = [
        f"PATH={tmp_path}/active/bin:{tmp_path}/bin:/usr/bin:/bin",
        f"PIPX_HOME={tmp_path}/pipx",
        f"PIPX_BIN_DIR={tmp_path}/bin",
        f"PIPX_MAN_DIR={tmp_path}/man",
    ]
    return lambda script, code=0: run("env", *variables, "sh", "-c", script, cwd=source, code=code)


@pytest.mark.variants("release")
@rows(
    ("installation", "phrase"),
    {
        "pip": ("pip install --no-compile '.[demo]'", "-m venv"),
        "pipx": ("pip install pipx && pipx install '.[demo]'", "pipx install"),
        "pipx with only the plugin": ("pip install pipx && pipx install .", "pipx install"),
    },
)
def test_commands_that_validate_print_how_to_get_a_supported_python(installation, phrase, shell):
    commands = [
        "metalocal check metalocal/example",
        "hooks customize tenant --local samples/postgresqltenant-minimal.yaml",
    ]
    shell(installation)
    for command in (*commands, "hooks demo --once", "hooks test .", "hooks serve --local"):
        refusal = shell(command, code=2)
        assert "and Python 3.14" in refusal
    (advice,) = (line for line in refusal.splitlines() if phrase in line)
    output = shell(" && ".join([advice, *commands]))
    assert "checked: 3, problems: 0" in output
