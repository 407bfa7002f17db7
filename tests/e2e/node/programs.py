"""Finds executables and runs them to completion."""

import os
import shutil
import subprocess
from pathlib import Path

from tests.support.tools.programs import path_from_env

PATH = f"{os.defpath}:/usr/sbin:/sbin:/usr/local/sbin"
if _other_containerd := path_from_env("CONTAINERD_BIN"):
    PATH = f"{_other_containerd}:{PATH}"


class NotInstalled(Exception):
    """A program is missing."""


class Failed(Exception):
    """A program failed. The message contains its output."""


def find(name: str) -> Path:
    """Return the path of a program from a Debian package.

    Raises:
        NotInstalled: It is missing.
    """
    found = shutil.which(name, path=PATH)
    if found is None:
        raise NotInstalled(f"{name} is not installed; run make e2e-node as root")
    return Path(found)


def run(program: str | Path, *arguments: str, stdin: str = "", timeout: float = 120) -> str:
    """Run a program and return its output.

    Raises:
        Failed: Its exit code is not 0.
    """
    path = find(program) if isinstance(program, str) else program
    result = subprocess.run(
        [str(path), *arguments],
        input=stdin,
        capture_output=True,
        text=True,
        check=False,
        timeout=timeout,
        env={"PATH": PATH, "LC_ALL": "C.UTF-8"},
    )
    if result.returncode:
        command = " ".join((path.name, *arguments))
        raise Failed(f"{command}: exit code {result.returncode}\n{result.stdout}{result.stderr}")
    return result.stdout
