"""`make venv` with a mirror and a CA that only pip.conf names."""

import hashlib
import os
import pty
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path
from zipfile import ZipFile

import pytest

from hooks_demo.requirements import pinned
from hooks_demo.servers.programs import programs
from hooks_demo.virtualenv import PYTHON_VERSION
from tests.e2e.package.virtualenv import run
from tests.support.mirror import serving
from tests.support.server.process import ROOT
from tests.support.tools.programs import PYTHON

WHEEL = "mirrored-1-py3-none-any.whl"


@pytest.fixture(scope="module")
def wheels(tmp_path_factory):
    """A directory with the pinned uv and pip, and a package that exists nowhere else."""
    directory = tmp_path_factory.mktemp("wheels")
    (directory / "pins.txt").write_text(pinned("uv") + pinned("pip"))
    run(sys.executable, "-m", "pip", "download", "-r", "pins.txt", cwd=directory)
    files = {
        "METADATA": "Metadata-Version: 2.1\nName: mirrored\nVersion: 1\n",
        "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
    }
    files["RECORD"] = "".join(f"mirrored-1.dist-info/{name},,\n" for name in (*files, "RECORD"))
    with ZipFile(directory / WHEEL, "w") as wheel:
        for name, text in files.items():
            wheel.writestr(f"mirrored-1.dist-info/{name}", text)
    return directory


@pytest.fixture
def mirror(wheels, authority, tmp_path):
    with serving(shutil.copytree(wheels, tmp_path / "wheels"), authority) as mirror:
        yield mirror


@pytest.fixture
def make(mirror, authority, tmp_path):
    """The command, for a checkout and a home directory in tmp_path."""
    shutil.copytree(ROOT / "hooks_demo", tmp_path / "hooks_demo")
    shutil.copy(ROOT / "Makefile", tmp_path)
    digest = hashlib.sha256((mirror.wheels / WHEEL).read_bytes()).hexdigest()
    requirements = f"mirrored==1 --hash=sha256:{digest}\n{pinned('uv')}{pinned('pip')}"
    (tmp_path / "requirements-dev.txt").write_text(requirements)
    config = tmp_path / ".config/pip/pip.conf"
    config.parent.mkdir(parents=True)
    config.write_text(f"[global]\nindex-url = {mirror.url}\ncert = {authority.ca_file}\nquiet = 1")
    variables = (f"HOME={tmp_path}", f"PATH={os.defpath}", f"PYTHON={PYTHON}")
    return ("env", "-i", *variables, shutil.which("make"), "venv")


def installers(checkout, package):
    files = checkout.glob(f".venv/lib/*/site-packages/{package}-*.dist-info/INSTALLER")
    return [each.read_text().strip() for each in files]


def test_uv_installs_from_the_mirror(make, tmp_path):
    output = run(*make, cwd=tmp_path)
    assert output == "Installing the pinned requirements into .venv\n"
    assert installers(tmp_path, "mirrored") == ["uv"]


def test_demo_leaves_programs_that_run_the_checkout_from_any_directory(make, tmp_path):
    for name in ("hooks", "metalocal"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "__main__.py").write_text("def main(): print(__package__)")
    *command, _venv = make
    run(*command, "demo", cwd=tmp_path)
    output = run("/bin/sh", "-ec", ". .venv/bin/activate; cd /; hooks; metalocal", cwd=tmp_path)
    assert output.split() == ["hooks", "metalocal"]


def test_login_prompt_of_pip_does_not_read_what_is_piped_to_make(make, mirror, tmp_path):
    mirror.password = "not configured"
    then_print_input = ("/bin/sh", "-c", '"$@" >/dev/null 2>&1; cat', "sh")
    unread = run(*then_print_input, *make, cwd=tmp_path, stdin=b"kind: Secret\n")
    assert unread == "kind: Secret\n"


@pytest.fixture
def make_without_pip(make, tmp_path):
    """The interpreter is a copy, so it does not lead to an installation that has pip."""
    run(sys.executable, "-m", "venv", "--copies", "--without-pip", ".venv", cwd=tmp_path)
    (tmp_path / "ensurepip.py").write_text("raise SystemExit(1)")  # hides the real one
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/touch").symlink_to(shutil.which("touch"))
    return (*make, f"PATH={tmp_path}/bin")


def test_pip_is_downloaded_from_the_mirror(make_without_pip, mirror, tmp_path):
    mirror.password = "p@ss"
    config = tmp_path / ".config/pip/pip.conf"
    config.write_text(config.read_text().replace("://", "://me:p%40ss@"))
    run(*make_without_pip, cwd=tmp_path)
    assert installers(tmp_path, "mirrored") == ["uv"]


def test_downloaded_pip_with_another_hash_is_not_run(make_without_pip, mirror, tmp_path):
    (path,) = mirror.wheels.glob("pip-*.whl")
    with ZipFile(path, "a") as wheel:
        wheel.writestr("added.py", "")
    _installing, advice, _of_make = run(*make_without_pip, cwd=tmp_path, code=2).splitlines()
    assert advice == (
        "pip is missing and could not be downloaded: install the package python3-pip or check the"
        f" network, and try again ({path.name} does not have the pinned hash)"
    )


@pytest.mark.release
@pytest.mark.parametrize("program", ["pip3", "uv"])
def test_installer_of_the_machine_is_used(make_without_pip, mirror, tmp_path, program):
    mirror.refused.append("Python-urllib")
    (tmp_path / "bin" / program).symlink_to(Path(sys.executable).with_name(program))
    run(*make_without_pip, cwd=tmp_path)
    assert installers(tmp_path, "mirrored") == ["uv"]


def test_pip_that_is_too_old_for_the_python_is_not_used(make, tmp_path):
    """Debian 12 has this version of pip, which starts on a newer Python, but cannot install."""
    run(sys.executable, "-m", "pip", "install", "--target=old", "pip==23.0.1", cwd=tmp_path)
    old_pip = tmp_path / "pip3"
    old_pip.write_text(f'#!/bin/sh\nexec {PYTHON} old/pip "$@"\n')
    old_pip.chmod(0o755)
    python = programs(f"python={PYTHON_VERSION}") / "python"
    run(*make, f"PYTHON={python}", f"PATH={tmp_path}:{os.defpath}", cwd=tmp_path)
    assert installers(tmp_path, "mirrored") == ["uv"]


@pytest.mark.release
def test_interrupt_prints_no_traceback_or_advice(make, tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as index:
        command = [*make, f"PIP_INDEX_URL=http://127.0.0.1:{index.getsockname()[1]}"]
        process = subprocess.Popen(
            command, cwd=tmp_path, stderr=subprocess.PIPE, text=True, start_new_session=True
        )
        connection, _ = index.accept()
        with connection:
            os.killpg(process.pid, signal.SIGINT)
            _, errors = process.communicate()
    assert [line for line in errors.splitlines() if not line.startswith("make:")] == []


@pytest.mark.release
def test_terminal_shows_the_progress(make, tmp_path):
    screen, terminal = pty.openpty()
    with os.fdopen(screen), os.fdopen(terminal):
        result = subprocess.run(
            make, cwd=tmp_path, stdout=terminal, stderr=subprocess.PIPE, text=True, check=True
        )
    assert "Installed 2 packages" in result.stderr


@pytest.mark.variants("release")
@pytest.mark.parametrize("refused", ['"name":"uv"', "/uv/"], ids=["as-client", "as-package"])
def test_pip_installs_if_the_mirror_refuses_uv(make, mirror, tmp_path, refused):
    mirror.refused.append(refused)
    output = run(*make, cwd=tmp_path)
    assert "trying pip" in output
    assert installers(tmp_path, "mirrored") == ["pip"]


@pytest.mark.variants("release")
@pytest.mark.parametrize(("package", "code"), [("mirrored", 2), ("uv", 0)])
def test_wheel_with_another_hash_is_not_installed(make, mirror, tmp_path, package, code):
    (path,) = mirror.wheels.glob(f"{package}-*.whl")
    with ZipFile(path, "a") as wheel:
        wheel.writestr("added.py", "")
    output = run(*make, cwd=tmp_path, code=code)
    assert "DO NOT MATCH THE HASHES" in output
    assert installers(tmp_path, package) == []


def test_environment_is_rebuilt_if_its_interpreter_is_gone(make, tmp_path):
    run(*make, cwd=tmp_path)
    python = tmp_path / ".venv/bin/python"
    python.unlink()
    python.symlink_to(tmp_path / "uninstalled")
    run(*make, cwd=tmp_path)
    assert python.exists()
    assert installers(tmp_path, "mirrored") == ["uv"]


def test_environment_of_another_python_version_is_rebuilt_once(make, tmp_path):
    run(*make, cwd=tmp_path)
    (library,) = tmp_path.glob(".venv/lib/python*")
    outdated = library.rename(library.with_name("python3.0"))
    run(*make, cwd=tmp_path)
    output = run(*make, cwd=tmp_path)
    assert not outdated.exists()
    assert output == ""


def path_with(directory, program, output):
    """Return a PATH assignment with which a program prints this output."""
    (directory / program).write_text(f"#!/bin/sh\necho '{output}'\n")
    (directory / program).chmod(0o755)
    return f"PATH={directory}:{os.defpath}"


@pytest.mark.parametrize("target", ["demo", "test"])
def test_musl_stops_make_before_it_installs(make, tmp_path, target):
    *command, _venv = make
    path = path_with(tmp_path, "ldd", "musl libc (x86_64)")
    output = run(*command, target, path, cwd=tmp_path, code=2)
    assert "dev container" in output
    assert not (tmp_path / ".venv").exists()


def test_macos_gets_advice_and_an_installation(make, tmp_path):
    output = run(*make, path_with(tmp_path, "uname", "Darwin"), cwd=tmp_path)
    assert "dev container" in output
    assert installers(tmp_path, "mirrored") == ["uv"]
