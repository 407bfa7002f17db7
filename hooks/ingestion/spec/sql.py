"""Recognize SQL statements and their first keyword, without parsing them."""

from __future__ import annotations

import re

SELECT_DATASOURCE = "__query_select"
"""The datasource that Druid reports for a statement without one: a SELECT or an export."""

_PREAMBLE = re.compile(
    r"\s+|--[^\n]*|/\*.*?\*/|SET\b(?:[^';]|'[^']*')*;", re.DOTALL | re.IGNORECASE
)
"""One item before the statement: whitespace, `-- note`, `/* note */` or `SET a = 'b;c';`."""
_WORD = re.compile(r"[A-Za-z]+")
_SQL_START = re.compile(r"\(|[A-Za-z]+\b(?!\s*:)")
"""Matches the start of `INSERT INTO` or `(SELECT`, but not YAML's `query:` or JSON's `{`."""


def first_word(query: str) -> str:
    """Return the statement's first keyword, in uppercase."""
    word = _WORD.match(query, _start(query))
    return word[0].upper() if word else ""


def is_statement(text: str) -> bool:
    """Return whether a text is plain SQL, rather than JSON or YAML that contains SQL."""
    return _SQL_START.match(text, _start(text)) is not None


def _start(query: str) -> int:
    """Return the position after any leading comments and SET statements."""
    position = 0
    while match := _PREAMBLE.match(query, position):
        position = match.end()
    return position
