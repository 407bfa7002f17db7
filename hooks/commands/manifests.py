"""`hooks manifests`: write out what `kubectl apply -k` takes."""

from __future__ import annotations

import argparse
import shutil
from pathlib import Path

from hooks import shipped
from hooks.commands import complain


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Take the directory."""
    parser.add_argument(
        "directory", type=Path, metavar="DIRECTORY", help="output directory; must not exist yet"
    )


def main(arguments: argparse.Namespace) -> int:
    """Write the folders; nothing that is there is replaced."""
    directory, found = arguments.directory, shipped.root()
    if not (found / shipped.FOLDERS[0]).is_dir():
        return complain("this installation has no manifests: install the Python package")
    try:
        directory.mkdir(parents=True)
        for folder in shipped.FOLDERS:
            shutil.copytree(found / folder, directory / folder)
    except OSError as error:
        return complain(f"{directory}: {error.strerror}")
    for folder in shipped.FOLDERS:
        print(directory / folder)  # noqa: T201  for who typed the command
    return 0
