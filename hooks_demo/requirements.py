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
_PIP = (sys.executable, "-m", "pip", "--disable-pip-version-check")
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


def _install_with_pip(file: Path) -> bool:
    # Compiling would take much of the time, and few of the modules are ever imported.
    return _install([*_PIP, "install", "--no-compile"], file, {})


def _install_with_uv(directory: Path) -> bool:
    (directory / "uv.txt").write_text(pinned("uv"))
    if not _install_with_pip(directory / "uv.txt"):
        return False
    # --verbose, because with the option `quiet` in its configuration, pip would list nothing.
    listing = [*_PIP, "config", "list", "--verbose"]
    config = subprocess.run(listing, capture_output=True, text=True, check=False).stdout
    command = [sys.executable, "-m", "uv", "pip", "install", "--python", sys.executable]
    # Like pip, try every index. The hashes make that safe.
    command += ["--no-config", "--index-strategy=unsafe-first-match"]
    return _install(command, _REQUIREMENTS, uv_variables(config))


def main() -> int:
    """Install with uv, or with pip if that fails, and return the exit code."""
    with tempfile.TemporaryDirectory() as name:
        if _install_with_uv(Path(name)):
            return 0
        sys.stderr.write("The installation with uv failed; trying pip, which takes longer\n")
        others = Path(name, "requirements.txt")  # a mirror may lack uv
        others.write_text(_REQUIREMENTS.read_text().replace(pinned("uv"), ""))
        return 0 if _install_with_pip(others) else 1


if __name__ == "__main__":
    sys.exit(main())
