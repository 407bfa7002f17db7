"""Decide who installs the extensions of an archive. Nothing is run."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from hooks.core import advice
from hooks.core.text import quote, statement
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import NAME, Entry, unquote
from hooks.plugin.data.exclusions import Dependencies

_CREATE = rf"CREATE EXTENSION IF NOT EXISTS ({NAME}) WITH SCHEMA ({NAME})"


@dataclass(frozen=True, slots=True)
class Extension:
    """An extension of the archive."""

    entry: Entry
    name: str
    schema: str

    def is_installed(self, target: Database) -> bool:
        """CREATE EXTENSION IF NOT EXISTS would also accept one in the wrong schema."""
        return target.extensions.get(self.name) == self.schema

    def is_installable(self, target: Database) -> bool:
        """Return whether the Tenant's role can create it, after dropping it from another schema."""
        is_free = self.name in target.own_extensions or self.name not in target.extensions
        return is_free and target.available.get(self.name, False)


def among(entries: Iterable[Entry]) -> list[Extension]:
    """Return the extensions, each after those that it requires."""
    parsed = ((each, each.find(_CREATE)) for each in entries if each.kind == "EXTENSION")
    return [
        Extension(entry, unquote(names[1]), unquote(names[2])) for entry, names in parsed if names
    ]


def problems(
    wanted: Sequence[Extension], target: Database, dependencies: Dependencies
) -> Iterator[str]:
    """Yield what the Tenant's role cannot install, with the remedies."""
    missing = [each for each in wanted if not each.is_installed(target)]
    untrusted = []
    for each in (each for each in missing if not each.is_installable(target)):
        without = dependencies.advice([each.entry])
        if each.name in target.available:
            untrusted.append(each)
            yield (
                f"the Tenant's role cannot install the extension {each.name} in the schema"
                f" {each.schema}: have it installed as below, or {without}"
            )
        else:
            yield (
                f"the server lacks the extension {each.name}: ask the Instance's administrator"
                f" for it, or {without}"
            )
    if untrusted:
        needed = _with_required(untrusted, missing)
        statements = "; ".join(_installation(needed, target))
        names = [each.name for each in needed]
        manually = advice.install_extensions(target.name, statements, names)
        yield f"to install, see docs/guides/databases.md#untrusted-extensions, or {manually}"


def _with_required(chosen: Sequence[Extension], missing: Sequence[Extension]) -> list[Extension]:
    """CASCADE alone would put a required extension into the schema of the one that requires it."""
    ids = {each.entry.id for each in chosen}
    for each in reversed(missing):
        if each.entry.id in ids:
            ids.update(each.entry.parents)
    return [each for each in missing if each.entry.id in ids]


def _installation(extensions: Sequence[Extension], target: Database) -> Iterator[str]:
    if misplaced := [quote(each.name) for each in extensions if each.name in target.extensions]:
        yield statement(t"DROP EXTENSION {', '.join(misplaced):q}")
    for schema in sorted({each.schema for each in extensions} - target.schemas.keys()):
        yield statement(t"CREATE SCHEMA IF NOT EXISTS {schema:i} AUTHORIZATION {target.role:i}")
    for each in extensions:
        yield statement(t"CREATE EXTENSION {each.name:i} SCHEMA {each.schema:i} CASCADE")
