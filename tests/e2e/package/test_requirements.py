"""`make venv` with a mirror and a CA that only pip.conf names."""

import hashlib
import os
import pty
import shutil
import subprocess
import sys
import threading
from dataclasses import dataclass, field
from pathlib import Path
from zipfile import ZipFile

import flask
import pytest
from werkzeug.serving import make_server

from hooks_demo.requirements import pinned
from tests.e2e.package.virtualenv import run
from tests.support.server.process import ROOT
from tests.support.tools.programs import PYTHON

WHEEL = "mirrored-1-py3-none-any.whl"


@dataclass
class Mirror:
    """A package index that refuses a request if its client or its path has one of `refused`."""

    wheels: Path
    refused: list[str] = field(default_factory=list)
    url: str = ""

    def respond(self, project, file=None):
        if any(each in f"{flask.request.user_agent} {flask.request.path}" for each in self.refused):
            flask.abort(403)
        if file:
            return (self.wheels / file).read_bytes()
        names = (each.name for each in self.wheels.glob(f"{project}-*.whl"))
        return "<!DOCTYPE html>" + "".join(f'<a href="{name}">{name}</a>' for name in names)


@pytest.fixture(scope="module")
def wheels(tmp_path_factory):
    """A directory with the pinned uv, and a package that exists nowhere else."""
    directory = tmp_path_factory.mktemp("wheels")
    (directory / "uv.txt").write_text(pinned("uv"))
    run(sys.executable, "-m", "pip", "download", "-r", "uv.txt", cwd=directory)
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
    mirror, app = Mirror(shutil.copytree(wheels, tmp_path / "wheels")), flask.Flask(__name__)
    for rule in ("/<project>/", "/<project>/<file>"):
        app.add_url_rule(rule, rule, mirror.respond)
    pair = authority.issue("mirror", ips=["127.0.0.1"])
    with make_server("127.0.0.1", 0, app, threaded=True, ssl_context=(pair.cert, pair.key)) as http:
        threading.Thread(target=http.serve_forever).start()
        mirror.url = f"https://127.0.0.1:{http.port}"
        yield mirror
        http.shutdown()


@pytest.fixture
def make(mirror, authority, tmp_path):
    """The command, for a checkout and a home directory in tmp_path."""
    shutil.copytree(ROOT / "hooks_demo", tmp_path / "hooks_demo")
    shutil.copy(ROOT / "Makefile", tmp_path)
    digest = hashlib.sha256((mirror.wheels / WHEEL).read_bytes()).hexdigest()
    requirements = f"mirrored==1 --hash=sha256:{digest}\n{pinned('uv')}"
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


@pytest.mark.release
def test_python_of_the_machine_needs_no_pip(make, tmp_path):
    """The interpreter is a copy, so it does not lead to an installation that has pip."""
    run(sys.executable, "-m", "venv", "--copies", "--without-pip", ".venv", cwd=tmp_path)
    run(*make, cwd=tmp_path)
    assert installers(tmp_path, "mirrored") == ["uv"]


@pytest.mark.release
def test_terminal_shows_the_progress(make, tmp_path):
    screen, terminal = pty.openpty()
    with os.fdopen(screen), os.fdopen(terminal):
        result = subprocess.run(
            make, cwd=tmp_path, stdout=terminal, stderr=subprocess.PIPE, text=True, check=True
        )
    assert "Installed 1 package" in result.stderr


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
