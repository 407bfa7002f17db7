"""What the commands print to stderr: lasting lines, and on a terminal the current stage."""

import sys
from contextlib import suppress

from hooks.core.text import printable


def stage(text: str, transferred: int | None = None) -> None:
    """Replace the progress line; an empty text removes it."""
    if sys.stderr.isatty():
        amount = "" if transferred is None else f": {transferred:,} bytes"
        sys.stderr.write(f"\r\x1b[K{text}{amount}")
        sys.stderr.flush()


def note(*lines: str) -> None:
    """Print lines that stay. A closed terminal or pipe does not stop the cleanup."""
    with suppress(OSError):
        stage("")
        sys.stderr.writelines(f"{printable(line)}\n" for line in lines)


def relay(errors: bytes) -> None:
    """Print a program's error output as it is."""
    with suppress(OSError):
        sys.stderr.buffer.write(errors)
        sys.stderr.buffer.flush()
