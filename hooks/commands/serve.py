"""`hooks serve`: serve the Metacontroller webhooks until SIGTERM."""

from __future__ import annotations

import argparse

from hooks import wiring
from hooks.commands import print_errors
from hooks.core.errors import EffectError
from hooks.serving import server
from hooks.settings import Settings


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare no arguments: the settings are environment variables."""


def main(_arguments: argparse.Namespace) -> int:
    """Run the server and return the exit code."""
    settings = Settings.from_process()
    wiring.start_logging(settings)
    try:
        server.serve(settings, wiring.build(settings))
    except EffectError as error:  # such as missing cluster credentials or an unreadable CA
        return print_errors(str(error))
    return 0
