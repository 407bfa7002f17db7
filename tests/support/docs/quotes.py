"""Compares a message with its quotation on a troubleshooting page.

A problem has a section with `output` blocks, or a table row with its title and a part of its
message. A block that ends with " ..." has only the beginning of the message.
"""

import re

from tests.support.docs.output import assert_shown, matches, own_blocks
from tests.support.docs.pages import headings, rows, text

_CUT = " ...\n"


def assert_quoted(page, title, message, index=0):
    """Assert that the section or the row with this title quotes the message."""
    if title not in headings(page):
        (part,) = (row[1].strip("`") for row in rows(text(page)) if row[0] == title)
        assert part in message, f"{title!r} quotes {part!r}, but the message is: {message}"
        return
    outputs = [block.text for block in own_blocks(page, title) if block.language == "output"]
    if outputs[index].endswith(_CUT):
        shown = outputs[index].removesuffix(_CUT)
        beginnings = (message[: word.end()] for word in re.finditer(r"\S+", message))
        is_quoted = any(matches(shown, beginning) for beginning in beginnings)
        assert is_quoted, f"{title!r} does not quote: {message}"
    else:
        assert_shown(page, title, message, index)
