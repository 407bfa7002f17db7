"""Compare how the source database and the target treat text."""

import re
from collections.abc import Iterator, Mapping

from hooks.plugin.data.archive import Archive
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import NAME

_OPTION = re.compile(r"(\w+) = E?((?:'[^']*')+)")
"""Matches `ENCODING = 'UTF8'`."""
_ANNOTATED = ("ENCODING", "LC_COLLATE", "LC_CTYPE", "ICU_LOCALE")


def losses(archive: Archive, target: Database) -> Iterator[str]:
    """Yield the difference, with its fix."""
    for created in archive.matches("DATABASE", rf"(?s)CREATE DATABASE {NAME}(.*)"):
        was = {name: text[1:-1].replace("''", "'") for name, text in _OPTION.findall(created[1])}
        if both := was.pop("LOCALE", None):
            was |= {"LC_COLLATE": both, "LC_CTYPE": both}
        then = _effective(was)
        now = _effective(target.locale)
        if then == now:
            continue
        if then.keys() <= set(_ANNOTATED):
            values = (f"{e.lower().replace('_', '-')}: {was[e]}" for e in _ANNOTATED if e in was)
            fix = f"create a Tenant with the annotations {', '.join(values)}"
        else:
            fix = "no annotation selects that, so have such a database created, and import it"
        source = _show(was, then, now)
        here = _show(target.locale, now, then)
        yield f"the source's encoding and locale ({source}; here {here}): {fix}"


def _effective(options: Mapping[str, str]) -> dict[str, str]:
    """Another provider replaces LC_COLLATE, but text search and pg_trgm still use LC_CTYPE."""
    names = (each for each in (*_ANNOTATED, "BUILTIN_LOCALE") if each in options)
    values = {name: re.sub("[-_]", "", options[name].lower()) for name in names}
    values = {name: "c" if value == "posix" else value for name, value in values.items()}
    if values.keys() & {"ICU_LOCALE", "BUILTIN_LOCALE"}:
        values.pop("LC_COLLATE", None)
    return values | ({"ICU_RULES": options["ICU_RULES"]} if "ICU_RULES" in options else {})


def _show(options: Mapping[str, str], own: Mapping[str, str], other: Mapping[str, str]) -> str:
    differing = (f"{name} {options[name]}" for name in own if own[name] != other.get(name))
    return ", ".join(differing) or "the default"
