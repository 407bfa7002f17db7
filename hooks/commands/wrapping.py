"""Wrap a message for a terminal, and keep each command on one line, so that it can be copied."""

import textwrap

from hooks.core.messages import COMMAND
from hooks.core.text import printable

WIDTH = 80

_UNBREAKABLE_SPACE = "\0"
"""No printable text has this character."""


def wrap(text: str, start: str = "", indent: str = "") -> list[str]:
    """Return printable lines. The first begins with `start`, and the others with `indent`."""
    joined = COMMAND.sub(lambda match: match[0].replace(" ", _UNBREAKABLE_SPACE), printable(text))
    lines = textwrap.wrap(
        joined,
        WIDTH,
        initial_indent=start,
        subsequent_indent=indent,
        break_long_words=False,
        break_on_hyphens=False,
    )
    return [line.replace(_UNBREAKABLE_SPACE, " ") for line in lines]
