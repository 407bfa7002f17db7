"""The argument parser of every program."""

import argparse
import sys
from typing import Never, override


class Parser(argparse.ArgumentParser):
    """Colours an error only if stderr is a terminal. Python 3.14 looks at stdout instead."""

    @override
    def error(self, message: str) -> Never:
        """Print the usage and the message to stderr, and exit."""
        self.color = sys.stderr.isatty()
        super().error(message)
