"""Find the objects that the Tenant's role is known to be unable to create. Nothing is run."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from hooks.core import advice
from hooks.core.text import statement
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import NAME, PROPERTIES, ROUTINES, Entry, plain, unquote

_FOR_SUPERUSERS = (
    *("ACCESS METHOD", "OPERATOR CLASS", "OPERATOR FAMILY", "PROCEDURAL LANGUAGE", "SHELL TYPE"),
    *("TEXT SEARCH PARSER", "TEXT SEARCH TEMPLATE"),
)
_SKIP = r"""(?:"[^"]*"|'[^']*'|[^"'])*?"""
"""Skips to a keyword, but not to one in quotes, as in the name `"my LANGUAGE c"`."""
_WRAPPER_RISK = "the Tenant's role can then open connections from the database server"


@dataclass(frozen=True, slots=True)
class Obstacle:
    """Why objects cannot be created, and any remedy other than excluding them."""

    reason: str
    remedy: str = ""


def find(kept: Sequence[Entry], target: Database) -> dict[Obstacle, list[Entry]]:
    """Return the objects that each obstacle applies to."""
    existing = {plain(f"{schema}.{name}") for schema, name in target.routines}
    functions = {each.id for each in kept if each.kind in ROUTINES}
    blocked: dict[Obstacle, list[Entry]] = defaultdict(list)
    for entry in (each for each in kept if each.kind not in PROPERTIES and not each.part_of):
        if entry.kind in ROUTINES and plain(f"{entry.schema}.{entry.name}") in existing:
            blocked[Obstacle("the database has such a function already")].append(entry)
        elif entry.kind == "CAST" and functions.issuperset(entry.parents):
            blocked[_for_superusers("a cast between built-in types")].append(entry)
        elif obstacle := _missing_privilege(entry, target):
            blocked[obstacle].append(entry)
    return blocked


def _missing_privilege(entry: Entry, target: Database) -> Obstacle | None:
    if entry.schema in target.closed_schemas:
        return Obstacle(f"the Tenant's role may not create objects in the schema {entry.schema}")
    if entry.kind in _FOR_SUPERUSERS or (entry.kind == "CAST" and entry.has(" WITHOUT FUNCTION")):
        return _for_superusers("an object of this type")
    if entry.kind in ROUTINES:
        return _of_routine(entry, target)
    server = entry.find(rf"CREATE SERVER {_SKIP} FOREIGN DATA WRAPPER ({NAME})")
    if server and (wrapper := unquote(server[1])) not in target.wrappers:
        if wrapper == "file_fdw":  # USAGE would not be enough
            return Obstacle("the Tenant's role may not read the server's files")
        grant = statement(t"GRANT USAGE ON FOREIGN DATA WRAPPER {wrapper:i} TO {target.role:i}")
        return Obstacle(
            f"the Tenant's role may not use the foreign data wrapper {wrapper}",
            advice.in_database(target.name, grant, risk=_WRAPPER_RISK),
        )
    return None


def _of_routine(entry: Entry, target: Database) -> Obstacle | None:
    declared = entry.find(rf"CREATE {_SKIP}\n +LANGUAGE ({NAME})")
    language = unquote(declared[1]) if declared else ""
    # One that is not installed yet has the name of its extension, which the role must install.
    is_installable = target.available.get(language, True)
    if not target.languages.get(language, is_installable):
        return _for_superusers(f"a function in the language {language}")
    return _for_superusers("a LEAKPROOF function") if entry.has(" LEAKPROOF") else None


def _for_superusers(what: str) -> Obstacle:
    return Obstacle(f"only a superuser can create {what}", "replace it in the source")
