"""Compares the `output` blocks of the manual with what a test has observed.

The words must be the same. Only ages, times, UIDs and white space may differ, and a line `...`
stands for omitted lines.
"""

import re

from tests.support.docs.pages import fenced, label, section

_VARYING = re.compile(
    r"""
    (?<=\S\ \ )\ *(\d+[dhms]){1,2}$                 # an age, in the last column of a table
    | \d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z       # a time
    | [0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}     # a UID
    | (?<=_)[0-9a-f]{32}\b                          # the part of a task ID that derives from one
    """,
    re.M | re.X,
)
_OMISSION = re.compile(r"^ *\.\.\.$", re.M)


def matches(shown, printed):
    """Return whether a block of the manual shows this output."""
    parts = [_pattern(part) for part in _OMISSION.split(shown)]
    pattern = r"(?:\s*^(?s:.*?)^)".join(parts)
    return re.fullmatch(pattern + r"\s*", _masked(printed) + "\n", re.M) is not None


def _pattern(part):
    return "".join(rf"\s*{re.escape(word)}(?!\S)" for word in _masked(part).split())


def _masked(text):
    return _VARYING.sub("<varies>", text)


def own_blocks(page, title):
    """Return the code blocks of a section, without those of its subsections."""
    return fenced(re.split(r"^##+ ", section(page, title), flags=re.M)[0])


def assert_shown(page, title, printed, index=0):
    """Assert that an `output` block of a section, by default its first, shows this text."""
    outputs = [block.text for block in own_blocks(page, title) if block.language == "output"]
    shown = outputs[index]
    assert matches(shown, printed), (
        f"{label(page)}, {title!r} shows:\n\n{shown}\nbut the output is:\n\n{printed}"
    )
