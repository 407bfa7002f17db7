"""Find the properties of the source database that an application would miss in the target."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator

from hooks.plugin.data.archive import Archive
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import NAME, unquote

_SETTING = rf"ALTER (?:ROLE ({NAME}) IN )?DATABASE {NAME} SET ({NAME}) "
_OPTION = re.compile(r"(\w+) = '([^']*)'")


def losses(archive: Archive, target: Database) -> Iterator[str]:
    """Yield each difference, with its fix."""
    owner, present = archive.owner, {each.partition("=")[0].lower() for each in target.settings}
    for role, name in _settings(archive):
        if role in ("", owner) and name.lower() not in present:
            yield f"the setting {name}: set it first, in role-settings or with ALTER DATABASE"
    schemas = {unquote(each[1]) for each in archive.matches("SCHEMA", rf"CREATE SCHEMA ({NAME})")}
    path = map(unquote, re.findall(NAME, target.search_path))
    if owner in schemas and owner not in (target.role, *path):
        fix = f"add search_path: {json.dumps([owner, 'public'])} to the annotation role-settings"
        yield f'the schema {owner} as "$user" on the search path: {fix}'
    for created in archive.matches("DATABASE", rf"CREATE DATABASE {NAME}(.*)"):
        options = dict(_OPTION.findall(created[1]))
        locales = map(options.get, ("ICU_LOCALE", "BUILTIN_LOCALE", "LOCALE", "LC_COLLATE"))
        for what, was, now in (
            ("encoding", options.get("ENCODING"), target.encoding),
            ("locale", next(filter(None, locales), None), target.locale),
        ):
            if was and _normalized(was) != _normalized(now):
                yield f"the {what} {was}, which is {now} here: create a Tenant with that {what}"


def notes(archive: Archive) -> Iterator[str]:
    """Yield the settings, none of which is restored. Their values can be secret."""
    for role, name in _settings(archive):
        yield f"left out: the source's value of {name}{role and f' for {role}'}"


def _settings(archive: Archive) -> Iterator[tuple[str, str]]:
    for found in archive.matches("DATABASE PROPERTIES", _SETTING):
        if (name := unquote(found[2])) != "role":  # rotation sets that for its slots
            yield unquote(found[1] or ""), name


def _normalized(name: str) -> str:
    return name.lower().replace("-", "")
