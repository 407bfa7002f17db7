"""`hooks paused`: print the setting PAUSED of this Pod, wherever it comes from."""

import argparse
import json
import sys

from hooks.settings import Settings


def add_arguments(_parser: argparse.ArgumentParser) -> None:
    """There are no arguments."""


def main(_arguments: argparse.Namespace) -> int:
    """Print true or false."""
    sys.stdout.write(f"{json.dumps(Settings.from_process().paused)}\n")
    return 0
