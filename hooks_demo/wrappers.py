"""Wrapper scripts and libpq service files, which keep the demo's printed commands short."""

import shlex
from collections.abc import Mapping, Sequence
from configparser import ConfigParser
from pathlib import Path

from hooks_demo.variables import SHELL_UNSET


def write_script(path: Path, argv: Sequence[str], environment: Mapping[str, str]) -> Path:
    """Write a script that runs a command with these variables and the script's arguments.

    Only its owner can read it, because the variables may contain secrets.
    """
    exports = [f"export {name}={shlex.quote(value)}" for name, value in environment.items()]
    lines = ["#!/bin/sh", SHELL_UNSET, *exports, f'exec {shlex.join(argv)} "$@"']
    path.touch(mode=0o700)
    path.write_text("\n".join(lines) + "\n")
    return path


def write_service(file: Path, name: str, parameters: Mapping[str, object]) -> None:
    """Add a connection to a libpq service file, for `psql service=NAME`.

    An existing entry with this name is replaced, because libpq uses the first match.
    """
    services = ConfigParser(interpolation=None)
    services.read(file)
    services[name] = {key: str(value) for key, value in parameters.items()}
    file.touch(mode=0o600)
    with file.open("w") as text:
        services.write(text, space_around_delimiters=False)
