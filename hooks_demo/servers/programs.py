"""Binaries from conda-forge packages, downloaded on first use.

hooks_demo.virtualenv imports this module with only the standard library of Python 3.8.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

_DOWNLOAD = Path(__file__).with_name("download.py")


class NotDownloaded(Exception):
    """A package could not be downloaded. The message includes the remediation."""

    def __init__(self, package: str, cause: str, fix: str = "check the network") -> None:
        super().__init__(
            f"{package} could not be downloaded from conda-forge: {fix}, and try again ({cause})"
        )
        self.package = package
        self.cause = cause


def programs(package: str, cache: Path | None = None, python: str | Path = sys.executable) -> Path:
    """Return the bin directory of a package.

    Args:
        package: its name and version, such as `postgresql=17.10`.
        cache: the package cache; None for `cache_directory()`.
        python: an interpreter that has py-rattler.

    Raises:
        NotDownloaded: The package is not cached, and conda-forge is unreachable.
    """
    prefix = (cache or cache_directory()) / package.replace("=", "-")
    if not prefix.exists() and (cause := download(package, prefix, python)):
        raise NotDownloaded(package, cause)
    return prefix / "bin"


def download(package: str, prefix: Path, python: str | Path) -> str | None:
    """Install a package; return the cause of a failure, or None."""
    # Use a separate process: after an error, rattler can crash the interpreter at exit.
    command = [str(python), str(_DOWNLOAD), package, str(prefix)]
    result = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    if result.returncode == -signal.SIGINT:
        raise KeyboardInterrupt
    if result.returncode == 0:
        return None
    return result.stdout.strip() or f"exit code {result.returncode}"


def cache_directory() -> Path:
    """Return the package cache. For root, it is a directory that `nobody` can read."""
    if os.geteuid() == 0:
        return Path("/var/cache/database-hooks")
    home = os.environ.get("XDG_CACHE_HOME")  # noqa: TID251  not a controller setting
    return (Path(home) if home else Path.home() / ".cache") / "database-hooks"
