"""Wrap a message for a terminal, and keep each command on one line, so that it can be copied."""

from __future__ import annotations

import re
import textwrap

from hooks.core.text import printable

WIDTH = 80

_COMMAND = re.compile(
    r"""
    `[^`]*`
    | (?<=\b[Rr]un\ )
      (?: kubectl | hooks | helm | bao | psql | openssl | (?!SQL)[A-Z]{3,} ) (?=[ ;])
      (?: "[^"]*" | '[^']*' | (?!\.\ ). )*  # the rest of the sentence; a quoted name ends none
    """,
    re.VERBOSE,
)
"""A text between backticks, or a program or an SQL keyword after the word `run`."""
_UNBREAKABLE_SPACE = "\0"
"""No printable text has this character."""


def wrap(text: str, start: str = "", indent: str = "") -> list[str]:
    """Return printable lines. The first begins with `start`, and the others with `indent`."""
    joined = _COMMAND.sub(lambda match: match[0].replace(" ", _UNBREAKABLE_SPACE), printable(text))
    lines = textwrap.wrap(
        joined,
        WIDTH,
        initial_indent=start,
        subsequent_indent=indent,
        break_long_words=False,
        break_on_hyphens=False,
    )
    return [line.replace(_UNBREAKABLE_SPACE, " ") for line in lines]
