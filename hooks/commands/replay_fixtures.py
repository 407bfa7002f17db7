"""`hooks test`: replay recorded calls locally. Requires the `demo` extra."""

from __future__ import annotations

import argparse
from importlib import import_module
from pathlib import Path


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    parser.add_argument(
        "paths", nargs="+", type=Path, metavar="PATH", help="*.call.json files, or directories"
    )
    parser.add_argument("-R", "--recursive", action="store_true", help="also read subdirectories")
    parser.add_argument(
        "--update", action="store_true", help="save the current responses and server states"
    )
    parser.add_argument("--junit", type=Path, metavar="FILE", help="write a JUnit XML report")


def main(arguments: argparse.Namespace) -> int:
    """Replay the fixtures."""
    code: int = import_module("hooks_demo.local.command").run_tests(arguments)
    return code
