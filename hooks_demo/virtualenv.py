"""`python -m hooks_demo.virtualenv PATH`: create the Makefile's virtual environment.

It runs on whichever Python the machine has, before anything is installed, so it uses only the
standard library of Python 3.8.
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
from pathlib import Path

from hooks_demo.requirements import INTERRUPTED
from hooks_demo.servers.programs import NotDownloaded, programs

PYTHON_VERSION = "3.14"
"""The newest Python for which cel-expr-python has wheels."""

_NEEDED = f"Python {PYTHON_VERSION}, with its module venv"
# A free-threaded build, which has a flag, lacks wheels too.
_PROBE = "import sys, venv; print('%d.%d' % sys.version_info[:2] + sys.abiflags)"
_SITE_PACKAGES = "import sysconfig; print(sysconfig.get_path('purelib'))"
_OLDEST_FOR_DOWNLOAD = (3, 10)  # py-rattler's requirement


def _output(*command: str | Path) -> str | None:
    """Return what a command prints, or None if it is missing or fails."""
    try:
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()
    except (OSError, subprocess.CalledProcessError):
        return None


def _is_supported(python: str | Path) -> bool:
    return _output(python, "-c", _PROBE) == PYTHON_VERSION


def _is_usable(environment: Path) -> bool:
    """Return whether an environment's Python is supported, and is the version that created it."""
    python = environment / "bin" / "python"
    packages = _output(python, "-c", _SITE_PACKAGES)
    return packages is not None and Path(packages).is_dir() and _is_supported(python)


def _download() -> Path | None:
    """Return a Python from conda-forge, or None if it or py-rattler cannot be installed."""
    with tempfile.TemporaryDirectory() as directory:
        python = Path(directory, "bin", "python")
        _output(sys.executable, "-m", "venv", "--without-pip", directory)
        if _output(python, "-m", "hooks_demo.requirements", "py-rattler") is None:
            return None
        try:
            return programs(f"python={PYTHON_VERSION}", python=python) / "python"
        except NotDownloaded:
            return None


def main(path: Path) -> int:
    """Create the environment unless a usable one exists, and return the exit code."""
    if _is_usable(path):
        return 0
    candidates = (sys.executable, f"python{PYTHON_VERSION}")
    python: str | Path | None = next(filter(_is_supported, candidates), None)
    if python is None and sys.version_info < _OLDEST_FOR_DOWNLOAD:
        problem = f"Python 3.10 or later is needed to fetch Python {PYTHON_VERSION}"
        sys.stderr.write(f"{problem}; set PYTHON=/path/to/python3\n")
        return 1
    if python is None:
        print(f"Getting Python {PYTHON_VERSION} from conda-forge", flush=True)  # noqa: T201  for make
        python = _download()
    if python is None:
        fix = f"install {_NEEDED}, and run make with PYTHON=/path/to/python3"
        sys.stderr.write(f"No supported Python was found or could be downloaded: {fix}\n")
        return 1
    # One of another Python is replaced, but never a directory that is not an environment.
    clear = ["--clear"] if (path / "pyvenv.cfg").exists() else []
    command = [python, "-m", "venv", "--without-pip", *clear, path]  # pip is a requirement
    result = subprocess.run(command, stderr=subprocess.PIPE, text=True, check=False)
    sys.stderr.write(result.stderr)  # not reached on Ctrl-C, when it is a traceback
    return result.returncode


if __name__ == "__main__":
    try:
        sys.exit(main(Path(sys.argv[1])))
    except KeyboardInterrupt:
        sys.exit(INTERRUPTED)
