"""`python -m hooks_demo.requirements [NAME]`: install all pinned requirements, or the named one.

pip installs uv, which installs the rest several times faster. Both verify the hashes.
hooks_demo.virtualenv imports this module with only the standard library of Python 3.8.
"""

from __future__ import annotations

import configparser
import os
import re
import shutil
import subprocess
import sys
import tempfile
from http.client import HTTPException
from pathlib import Path

from hooks_demo import pip_config, pip_wheel

_REQUIREMENTS = Path(__file__).parents[1] / "requirements-dev.txt"
_ENVIRONMENT = os.environ  # noqa: TID251  not the controller's settings
INTERRUPTED = 130


class NoPip(Exception):
    """The machine has no pip, and its download failed. The message has the cause."""


def pinned(name: str) -> str:
    """Return the lines of requirements-dev.txt that pin a package, with its hashes."""
    entry = rf"^{re.escape(name)}==(?:.*\\\n)*.*\n"
    return "".join(re.findall(entry, _REQUIREMENTS.read_text(), re.MULTILINE))


def _succeeds(*command: str) -> bool:
    try:
        return subprocess.run(command, capture_output=True, check=False).returncode == 0
    except OSError:
        return False


def _install(
    command: list[str], requirements: str, variables: dict[str, str], stderr: int | None = None
) -> bool:
    """Run an installer, which shows its progress on a terminal, and return whether it succeeded."""
    quiet = [] if sys.stdout.isatty() else ["--quiet"]
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, "requirements.txt")
        file.write_text(requirements)
        arguments = [*command, *quiet, "--require-hashes", "--no-deps", "-r", str(file)]
        environment = {**_ENVIRONMENT, **variables}
        result = subprocess.run(arguments, env=environment, stderr=stderr, text=True, check=False)
    sys.stderr.write(result.stderr or "")
    return result.returncode == 0


def _install_with_pip(pip: list[str], requirements: str) -> bool:
    # Compiling would take much of the time, and few of the modules are ever imported.
    options = ["--no-compile", "--no-warn-script-location", "--disable-pip-version-check"]
    # Its errors are printed once it has ended, which leaves out its traceback on Ctrl-C.
    return _install([*pip, "install", *options], requirements, {}, stderr=subprocess.PIPE)


def _install_with_uv(uv: str, requirements: str) -> bool:
    command = [uv, "pip", "install", "--python", sys.executable]
    # Like pip, try every index. The hashes make that safe.
    command += ["--no-config", "--index-strategy=unsafe-first-match"]
    variables = pip_config.uv_variables(pip_config.read(_ENVIRONMENT))
    return _install(command, requirements, {"UV_SYSTEM_CERTS": "true", **variables})


def _find_pip(directory: Path) -> list[str]:
    """Return a pip command for this environment, as a last resort of a wheel in the directory."""
    own = [sys.executable, "-m", "pip"]
    target = ["--python", sys.executable]
    of_base_python = [os.path.realpath(sys.executable), "-m", "pip", *target]
    for pip in (own, of_base_python, ["pip3", *target]):
        # Not --version, which also works on a Python that is too new for this pip to install.
        if _succeeds(*pip, "install", "--no-index", "--requirement", os.devnull):
            return pip
    if _succeeds(sys.executable, "-m", "ensurepip"):  # takes seconds
        return own
    if shutil.which("uv") and _install_with_uv("uv", pinned("pip")):
        return own
    try:
        wheel = pip_wheel.download(pinned("pip"), pip_config.read(_ENVIRONMENT), directory)
    except OSError as error:
        raise NoPip(error) from None
    except (ValueError, HTTPException, configparser.Error):  # their text can have a password
        raise NoPip("pip's configuration or the response of its index is invalid") from None
    return [sys.executable, str(wheel / "pip")]


def _install_all(pip: list[str]) -> bool:
    """Install with uv, or with pip if that fails."""
    requirements = _REQUIREMENTS.read_text()
    uv = str(Path(sys.executable).with_name("uv"))
    if _install_with_pip(pip, pinned("uv")) and _install_with_uv(uv, requirements):
        return True
    sys.stderr.write("The installation with uv failed; trying pip, which takes longer\n")
    return _install_with_pip(pip, requirements.replace(pinned("uv"), ""))  # a mirror may lack uv


def main(name: str | None = None) -> int:
    """Install for the running Python, and return the exit code."""
    try:
        with tempfile.TemporaryDirectory() as directory:
            pip = _find_pip(Path(directory))
            is_installed = _install_with_pip(pip, pinned(name)) if name else _install_all(pip)
    except NoPip as error:
        fix = "install the package python3-pip or check the network, and try again"
        sys.stderr.write(f"pip is missing and could not be downloaded: {fix} ({error})\n")
        return 1
    except KeyboardInterrupt:
        return INTERRUPTED
    return 0 if is_installed else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
