"""What the commands print to stderr: lasting lines, and on a terminal the current stage."""

from __future__ import annotations

import sys

from hooks.plugin.report import printable


def stage(text: str, transferred: int | None = None) -> None:
    """Replace the progress line; an empty text removes it."""
    if sys.stderr.isatty():
        amount = "" if transferred is None else f": {transferred:,} bytes"
        sys.stderr.write(f"\r\x1b[K{text}{amount}")
        sys.stderr.flush()


def note(*lines: str) -> None:
    """Print lines that stay."""
    stage("")
    sys.stderr.writelines(f"{printable(line)}\n" for line in lines)
