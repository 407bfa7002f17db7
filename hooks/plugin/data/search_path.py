"""Keep what each unqualified name means: during the restore, and for each role afterwards."""

import json
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from hooks.plugin.data.archive import Archive
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import RELATIONS, ROUTINES, Entry, plain, summary, unquote
from hooks.plugin.data.extensions import Extension

_USER = "$user"
_DEFAULT = (_USER, "public")
_OVERLOADABLE = (*ROUTINES, "OPERATOR")
_CATALOGS = {
    **dict.fromkeys((*RELATIONS, "SEQUENCE", "TYPE", "DOMAIN"), "pg_type"),
    **dict.fromkeys(ROUTINES, "pg_proc"),
    "OPERATOR": "pg_operator",
    "COLLATION": "pg_collation",
    "TEXT SEARCH CONFIGURATION": "pg_ts_config",
    "TEXT SEARCH DICTIONARY": "pg_ts_dict",
}
"""The kinds that queries find on the path. Those with the same value can hide each other."""
_IN_SETTING = re.compile(r'(?:"[^"]*")+|[^\s,]+')
"""Matches each schema in `"$user", public`."""
_IN_ARCHIVE = re.compile("(?:'[^']*')+")
"""Matches each schema in `'$user', 'public'`."""


def for_restore(
    kept: Sequence[Entry], extensions: Sequence[Extension], target: Database
) -> list[str]:
    """Return the schemas that the archive's statements search after pg_catalog.

    pg_dump cannot qualify the operator of IS DISTINCT FROM, NULLIF or JOIN USING, nor the names in
    a function's body.
    """
    of_role = _expanded(_configured(target, target.role), target.role)
    schemas = dict.fromkeys([*of_role, "public", *_needed(kept, extensions, target)])
    existing = _schemas(kept, target) | {each.schema for each in extensions}
    return [each for each in schemas if each in existing and each != "pg_catalog"]


def overloads(
    path: Sequence[str], kept: Sequence[Entry], target: Database
) -> tuple[list[Entry], list[str]]:
    """Return the objects on a path that could capture a built-in name, which is never qualified.

    The first list has those of the archive, and the second those of the target.
    """
    searched = set(map(plain, path))
    built_in = set(target.built_in)

    def is_overload(schema: str, name: str) -> bool:
        return plain(schema) in searched and name.partition("(")[0] in built_in

    in_archive = [e for e in kept if e.kind in _OVERLOADABLE and is_overload(e.schema, e.name)]
    in_target = [plain(".".join(each)) for each in target.routines if is_overload(*each)]
    return in_archive, in_target


def losses(
    archive: Archive, extensions: Sequence[Extension], target: Database, roles: Mapping[str, str]
) -> Iterator[str]:
    """Yield what each role would resolve differently, given the new name of each old role."""
    names = _Names(archive.entries, extensions)
    for new, paths in sorted(_old_paths(archive, extensions, target, roles).items()):
        current = _expanded(_configured(target, new), new)
        difference = names.difference(paths, current)
        if not difference:
            continue
        assumed = {old: path for old, path in paths.items() if not _recorded(archive, old)}
        caution = ""
        if assumed:
            caution = (
                f". It is only assumed that {_describe(assumed)}, because an archive lacks a"
                " path that is set for all databases"
            )
        if remedy := _remedy(names, paths, assumed, new, target):
            yield f"{difference} on the search path of {new}: {remedy}{caution}"
        else:
            changed = summary(names.changed(paths, current))
            yield (
                f"the source's search path for {new}, if it differs from the declared one."
                f" Queries could then find other objects named {changed}{caution}."
                " If the source had another path, declare that one."
                " If it had the declared path, this line is safe to skip"
            )


def conflicts(
    archive: Archive, extensions: Sequence[Extension], target: Database, roles: Mapping[str, str]
) -> set[str]:
    """Return the new roles for which no path keeps the names of all their predecessors."""
    names = _Names(archive.entries, extensions)
    return {
        new
        for new, paths in _old_paths(archive, extensions, target, roles).items()
        if _common_path(names, paths, new, _configured(target, new)) is None
    }


def _old_paths(
    archive: Archive, extensions: Sequence[Extension], target: Database, roles: Mapping[str, str]
) -> dict[str, dict[str, list[str]]]:
    """Return the paths of each new role's predecessors, as in `{"staging": {"app": ["eu"]}}`."""
    existing = _schemas(archive.entries, target)
    assumed = [*_DEFAULT, *_needed(archive.entries, extensions, target)]
    # The Tenant's role evaluates the archive's expressions, even if their owner becomes a login.
    pairs = [*roles.items(), (archive.owner, target.role)]
    old_paths: dict[str, dict[str, list[str]]] = defaultdict(dict)
    for old, new in pairs:
        path = _expanded(_recorded(archive, old) or assumed, old)
        old_paths[new][old] = [each for each in path if each in existing]
    return old_paths


class _Names:
    """Resolves the names of the archive's objects. It does not list the members of extensions."""

    def __init__(self, entries: Sequence[Entry], extensions: Sequence[Extension]) -> None:
        self._by_schema: dict[str, list[Entry]] = defaultdict(list)
        for entry in entries:
            if entry.kind in _CATALOGS:
                self._by_schema[entry.schema].append(entry)
        used = {*self._by_schema, *(each.schema for each in extensions)}
        self._dispensable = {"pg_catalog"} | ({"public"} - used)

    def difference(self, old_paths: Mapping[str, list[str]], path: Sequence[str]) -> str:
        """Describe what a path loses of the old ones; empty if every name keeps its meaning."""
        searched = dict.fromkeys(each for old in old_paths.values() for each in old)
        if missing := [e for e in searched if e not in path and e not in self._dispensable]:
            return f"the schema {', '.join(missing)}"
        changed = self.changed(old_paths, path)
        return f"the meaning of {summary(changed)}" if changed else ""

    def changed(self, old_paths: Mapping[str, list[str]], path: Sequence[str]) -> list[str]:
        """Return the names that a path resolves differently than one of the old ones."""
        now = self._visible(path)
        changed = {
            plain(name)
            for old in old_paths.values()
            for (catalog, name), objects in self._visible(old).items()
            if now[catalog, name] != objects
        }
        return sorted(changed)

    def _visible(self, path: Sequence[str]) -> dict[tuple[str, str], dict[str, str]]:
        """Return the schema of each overload, as in `{("pg_proc", "rate"): {"rate()": "eu"}}`."""
        visible: dict[tuple[str, str], dict[str, str]] = defaultdict(dict)
        for schema in path:
            for entry in self._by_schema[schema]:
                name = entry.name.partition("(")[0]
                visible[_CATALOGS[entry.kind], name].setdefault(entry.name, schema)
        return visible


def _remedy(
    names: _Names,
    old_paths: Mapping[str, list[str]],
    assumed: Collection[str],
    role: str,
    target: Database,
) -> str | None:
    """Advise a path; None if the declared one contradicts only what is assumed.

    An assumed path can extend what the user has declared, but not reorder it.
    """
    configured = _configured(target, role)
    path = _common_path(names, old_paths, role, configured)
    if path is not None and assumed and "search_path" in target.settings_of(role):
        path = list(dict.fromkeys([*configured, *path]))
        if names.difference(old_paths, _expanded(path, role)):
            recorded = {old: each for old, each in old_paths.items() if old not in assumed}
            if not names.difference(recorded, _expanded(configured, role)):
                return None
            path = _common_path(names, recorded, role, configured)
    if path is None:
        return f"its predecessors' paths conflict, and need a review ({_describe(old_paths)})"
    value = json.dumps(path, ensure_ascii=False)
    return f"add search_path: {value} to the annotation role-settings"


def _describe(old_paths: Mapping[str, list[str]]) -> str:
    return "; ".join(f"{old} searched {', '.join(path)}" for old, path in old_paths.items())


def _common_path(
    names: _Names, old_paths: Mapping[str, list[str]], role: str, configured: Sequence[str]
) -> list[str] | None:
    """Return a path on which every name means what it did on the old ones, if one is found."""
    # The default path of one role must not put public ahead of another role's own schema.
    ordered = sorted(old_paths.values(), key=lambda path: path[:1] == ["public"])
    searched = [each for path in ordered for each in path]
    combined = ([*first, *searched, *configured] for first in ordered)
    for path in (configured, *combined, searched):
        if not names.difference(old_paths, _expanded(path, role)):
            return list(dict.fromkeys(path))
    return None


def _schemas(entries: Sequence[Entry], target: Database) -> set[str]:
    return {*target.schemas, *(each.name for each in entries if each.kind == "SCHEMA")}


def _expanded(path: Sequence[str], role: str) -> list[str]:
    return [role if each == _USER else each for each in path]


def _configured(target: Database, role: str) -> list[str]:
    setting = target.settings_of(role).get("search_path", target.search_path)
    return [unquote(each) for each in _IN_SETTING.findall(setting)]


def _recorded(archive: Archive, role: str) -> list[str]:
    values = {of: value for of, name, value in archive.settings if name == "search_path"}
    quoted = _IN_ARCHIVE.findall(values.get(role) or values.get("", ""))
    return [each[1:-1].replace("''", "'") for each in quoted]


def _needed(
    entries: Sequence[Entry], extensions: Sequence[Extension], target: Database
) -> list[str]:
    """Return the schemas of the extensions that move, or that tables and types use.

    An archive lacks the settings of the server, and those of a role for all databases. Off the
    path, the operators of a type such as citext silently give way to those of text.
    """
    users = (each for each in entries if each.kind in ("TABLE", "DOMAIN", "TYPE"))
    used = {parent for each in users for parent in each.parents}
    return [
        each.schema
        for each in extensions
        if each.entry.id in used or target.extensions.get(each.name, each.schema) != each.schema
        if each.schema != "pg_catalog"
    ]
