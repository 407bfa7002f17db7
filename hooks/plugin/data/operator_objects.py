"""Find what an operator has put into the source database. Nothing is run."""

from collections.abc import Sequence

from hooks.core.operators import OPERATORS
from hooks.plugin.data import extensions
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import Entry

_NAMES = {
    "SCHEMA": {name for each in OPERATORS for name in each.schemas},
    "FUNCTION": {name for each in OPERATORS for name in each.functions},
    "VIEW": {name for each in OPERATORS for name in each.views},
}
_EXTENSIONS = {name for each in OPERATORS for name in each.extensions}


def unneeded(entries: Sequence[Entry], excluded: Sequence[Entry], target: Database) -> list[Entry]:
    """Return the operators' objects that no other object needs, apart from the excluded ones."""
    found = {each.id: each for each in _among(entries, target)}
    omitted = {*found, *(each.id for each in excluded)}
    kept = (each for each in entries if omitted.isdisjoint((each.id, each.part_of)))
    needed = [parent for each in kept for parent in each.parents]
    while needed:
        if entry := found.pop(needed.pop(), None):
            needed += entry.parents
    return list(found.values())


def _among(entries: Sequence[Entry], target: Database) -> list[Entry]:
    """An archive names no owner for an extension, but only a superuser can install these."""
    untrusted = [
        each.entry
        for each in extensions.among(entries)
        if each.name in _EXTENSIONS
        and not (each.is_installed(target) or each.is_installable(target))
    ]
    named = (each for each in entries if _qualified_name(each) in _NAMES.get(each.kind, ()))
    return [*untrusted, *(each for each in named if each.owner in target.administrators)]


def _qualified_name(entry: Entry) -> str:
    name = entry.name.partition("(")[0] if entry.kind == "FUNCTION" else entry.name
    return f"{entry.schema}.{name}" if entry.schema else name
