"""Spell the names in SQL so that a statement stays the same on its way to the reader."""

import re

_NAME_OR_LITERAL = re.compile(r"""(?P<name>(?:"[^"]*")+)|(?<!\w)'[^']*'""")
_MARKUP = re.compile(r"`|[Rr]un ")
"""What begins or ends a command in a message."""
_MAX_SHORT_ESCAPE = 0xFFFF


def escape_names(sql: str) -> str:
    r"""Give Unicode escapes, as in `U&"a\000Ab"`, to the quoted identifiers that need them.

    Those have a character that must not reach a terminal, or that would misplace the bounds of a
    command. PostgreSQL reads both spellings as the same name.
    """
    return _NAME_OR_LITERAL.sub(_escaped, sql)


def _escaped(match: re.Match[str]) -> str:
    name = match["name"]
    if name is None or (name.isprintable() and not _MARKUP.search(name)):
        return match[0]
    doubled = name.replace("\\", "\\\\")
    unmarked = _MARKUP.sub(lambda markup: markup[0][:-1] + _escape(markup[0][-1]), doubled)
    spelled = "".join(each if each.isprintable() else _escape(each) for each in unmarked)
    return f"U&{spelled}"


def _escape(character: str) -> str:
    code = ord(character)
    return f"\\{code:04X}" if code <= _MAX_SHORT_ESCAPE else f"\\+{code:06X}"
