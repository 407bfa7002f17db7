"""The search path that the archive's statements run with, and the one that applications need."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence

from hooks.plugin.data.archive import Archive
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import ROUTINES, Entry, plain, unquote
from hooks.plugin.data.extensions import Extension

_USER = "$user"
_DEFAULT = (_USER, "public")


def for_restore(
    kept: Sequence[Entry], extensions: Sequence[Extension], target: Database
) -> tuple[list[str], list[str]]:
    """Return the schemas that follow pg_catalog, or else the objects that make any path unsafe.

    pg_dump cannot qualify the operator of IS DISTINCT FROM, NULLIF or JOIN USING, nor the names in
    a function's body. It does not qualify built-in names either, so an overload could capture them.
    """
    schemas = dict.fromkeys(["public", *(each.schema for each in extensions)])
    schemas.pop("pg_catalog", None)
    created = ([each.schema, each.name] for each in kept if each.kind in (*ROUTINES, "OPERATOR"))
    searched, built_in = set(map(plain, schemas)), set(target.built_in)
    overloads = [
        plain(f"{schema}.{name}")
        for schema, name in (*created, *target.routines)
        if plain(schema) in searched and name.partition("(")[0] in built_in
    ]
    return [] if overloads else list(schemas), overloads


def losses(
    archive: Archive, extensions: Sequence[Extension], target: Database, roles: Mapping[str, str]
) -> Iterator[str]:
    """Yield the schemas that a role would no longer search, given the new name of each old role."""
    existing = {*target.schemas, *(each.name for each in archive.entries if each.kind == "SCHEMA")}
    for new in sorted(set(roles.values())):
        setting = target.settings_of(new).get("search_path", target.search_path)
        now = [unquote(each) for each in re.findall(r'(?:"[^"]*")+|[^\s,]+', setting)]
        then: list[str] = []
        # The default path of one role must not put public ahead of another role's own schema.
        for old in sorted((e for e in roles if roles[e] == new), key=lambda e: e not in existing):
            path = _recorded(archive, old) or [*_DEFAULT, *_needed(archive, extensions, target)]
            then += (old if each == _USER else each for each in path)
        then = [each for each in dict.fromkeys(then) if each in existing]
        searched = {"public", *(new if each == _USER else each for each in now)}
        if missing := [each for each in then if each not in searched]:
            value = json.dumps(list(dict.fromkeys([*then, *now])), ensure_ascii=False)
            yield (
                f"the schema {', '.join(missing)} on the search path of {new}:"
                f" add search_path: {value} to the annotation role-settings"
            )


def _recorded(archive: Archive, role: str) -> list[str]:
    values = {of: value for of, name, value in archive.settings if name == "search_path"}
    quoted = re.findall("(?:'[^']*')+", values.get(role) or values.get("", ""))
    return [each[1:-1].replace("''", "'") for each in quoted]


def _needed(archive: Archive, extensions: Sequence[Extension], target: Database) -> list[str]:
    """Return the schemas of the extensions that move, or that tables and types use.

    An archive lacks the settings of the server, and those of a role for all databases. Off the
    path, the operators of a type such as citext silently give way to those of text.
    """
    users = (each for each in archive.entries if each.kind in ("TABLE", "DOMAIN", "TYPE"))
    used = {parent for each in users for parent in each.parents}
    return [
        each.schema
        for each in extensions
        if each.entry.id in used or target.extensions.get(each.name, each.schema) != each.schema
        if each.schema != "pg_catalog"
    ]
