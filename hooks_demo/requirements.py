"""`python -m hooks_demo.requirements`: install the pinned requirements for the running Python.

pip installs uv, which installs the rest several times faster. Both verify the hashes.
hooks_demo.virtualenv imports this module with only the standard library of Python 3.8.
"""

from __future__ import annotations

import ast
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

_REQUIREMENTS = Path(__file__).parents[1] / "requirements-dev.txt"
_PIP_SECTIONS = ("global", "install", ":env:")  # a later one takes precedence
_UV_VARIABLES = {
    "index-url": ("UV_DEFAULT_INDEX",),
    "extra-index-url": ("UV_INDEX",),
    "no-index": ("UV_OFFLINE",),
    "find-links": ("UV_FIND_LINKS",),
    "trusted-host": ("UV_INSECURE_HOST",),
    "cert": ("SSL_CERT_FILE",),
    "client-cert": ("SSL_CLIENT_CERT",),
    "proxy": ("HTTP_PROXY", "HTTPS_PROXY"),
}


def pinned(name: str) -> str:
    """Return the lines of requirements-dev.txt that pin a package, with its hashes."""
    entry = rf"^{re.escape(name)}==(?:.*\\\n)*.*\n"
    return "".join(re.findall(entry, _REQUIREMENTS.read_text(), re.MULTILINE))


def uv_variables(pip_config: str) -> dict[str, str]:
    """Translate the output of `pip config list` for uv, which does not read that configuration.

    The result is an environment, not arguments, because a URL can contain a password.
    """
    configured = dict(re.findall(r"^(\S+?)=(.*)$", pip_config, re.MULTILINE))
    variables: dict[str, str] = {}
    for section in _PIP_SECTIONS:
        for option, names in _UV_VARIABLES.items():
            if words := ast.literal_eval(configured.get(f"{section}.{option}", "''")).split():
                separator = "," if option == "find-links" else " "
                variables.update(dict.fromkeys(names, separator.join(words)))
    return variables


def _install(command: list[str], file: Path, variables: dict[str, str]) -> bool:
    """Run an installer, which shows its progress on a terminal, and return whether it succeeded."""
    quiet = [] if sys.stdout.isatty() else ["--quiet"]
    arguments = [*command, *quiet, "--require-hashes", "--no-deps", "-r", str(file)]
    environment = {**os.environ, **variables}  # noqa: TID251  not a controller setting
    return subprocess.run(arguments, env=environment, check=False).returncode == 0


def _find_pip() -> tuple[list[str], str]:
    """Return a pip command for this environment, and what its `config list` prints.

    The pip of the Python that created the environment is preferred: ensurepip takes seconds.
    """
    listing = ["config", "list", "--verbose"]  # the option `quiet` in a file would hide the list
    pip = [os.path.realpath(sys.executable), "-m", "pip", "--python", sys.executable]
    result = subprocess.run([*pip, *listing], capture_output=True, text=True, check=False)
    if result.returncode:
        subprocess.run([sys.executable, "-m", "ensurepip"], stdout=subprocess.DEVNULL, check=False)
        pip = [sys.executable, "-m", "pip"]
        result = subprocess.run([*pip, *listing], capture_output=True, text=True, check=False)
    return pip, result.stdout


def _install_with_pip(pip: list[str], requirements: str) -> bool:
    # Compiling would take much of the time, and few of the modules are ever imported.
    options = ["--no-compile", "--no-warn-script-location", "--disable-pip-version-check"]
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, "requirements.txt")
        file.write_text(requirements)
        return _install([*pip, "install", *options], file, {})


def _install_with_uv(pip_config: str) -> bool:
    command = [sys.executable, "-m", "uv", "pip", "install", "--python", sys.executable]
    # Like pip, try every index. The hashes make that safe.
    command += ["--no-config", "--index-strategy=unsafe-first-match"]
    return _install(command, _REQUIREMENTS, uv_variables(pip_config))


def main() -> int:
    """Install with uv, or with pip if that fails, and return the exit code."""
    pip, config = _find_pip()
    if _install_with_pip(pip, pinned("uv")) and _install_with_uv(config):
        return 0
    sys.stderr.write("The installation with uv failed; trying pip, which takes longer\n")
    others = _REQUIREMENTS.read_text().replace(pinned("uv"), "")  # a mirror may lack uv
    return 0 if _install_with_pip(pip, others) else 1


if __name__ == "__main__":
    sys.exit(main())
