"""`hooks manifests`: write the CRDs, Kustomize manifests and samples to a directory."""

import argparse
from pathlib import Path

from hooks import shipped
from hooks.commands import print_errors


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    parser.add_argument(
        "directory", type=Path, metavar="DIRECTORY", help="output directory; must not exist yet"
    )


def main(arguments: argparse.Namespace) -> int:
    """Copy the shipped folders to a new directory; never overwrite an existing one."""
    directory = arguments.directory
    if not (shipped.root() / shipped.FOLDERS[0]).is_dir():
        return print_errors("this installation has no manifests: install the Python package")
    try:
        directory.mkdir(parents=True)
        for folder in shipped.FOLDERS:
            shipped.copy(folder, directory)
    except OSError as error:
        return print_errors(f"{directory}: {error.strerror}")
    for folder in shipped.FOLDERS:
        print(directory / folder)  # noqa: T201  CLI output
    return 0
