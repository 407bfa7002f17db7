"""What a login should be able to do: a list of entries, each with an access level.

ReadOnly and ReadWrite are lists with one entry, which covers every schema.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

Level = Literal["ReadOnly", "ReadWrite"]
LoginAccess = Literal[Level, "Custom"]

_READ = {
    "DATABASE": frozenset({"CONNECT"}),
    "SCHEMA": frozenset({"USAGE"}),
    "TABLE": frozenset({"SELECT"}),
    "SEQUENCE": frozenset({"SELECT"}),  # for pg_dump
}
INCLUDED: Mapping[Level | None, Mapping[str, frozenset[str]]] = {
    None: dict.fromkeys(_READ, frozenset()),
    "ReadOnly": _READ,
    "ReadWrite": {
        "DATABASE": _READ["DATABASE"] | {"TEMPORARY"},
        "SCHEMA": _READ["SCHEMA"],
        "TABLE": _READ["TABLE"] | {"INSERT", "UPDATE", "DELETE"},
        "SEQUENCE": _READ["SEQUENCE"] | {"USAGE", "UPDATE"},
    },
}
"""Privileges by access level and object kind. Each level includes the one before it."""


@dataclass(frozen=True, slots=True)
class Entry:
    """An access level on relations. Names are not quoted.

    Attributes:
        schema: None for all schemas.
        tables: None for all relations. If it is empty, the entry gives only USAGE on the schema.
    """

    level: Level
    schema: str | None = None
    tables: tuple[str, ...] | None = None


@dataclass(frozen=True, slots=True)
class Access:
    """The privileges that a login should have: on each object, the highest level that covers it."""

    name: LoginAccess
    entries: tuple[Entry, ...]

    @classmethod
    def everywhere(cls, level: Level) -> Access:
        """Return one level on all current and future schemas."""
        return cls(level, (Entry(level),))

    @property
    def is_authoritative(self) -> bool:
        """Whether every sync undoes manual grants and revokes, instead of reporting them."""
        return self.name == "Custom"

    @property
    def has_named_tables(self) -> bool:
        """Whether an entry lists tables, which lose their privileges when they are recreated."""
        return any(entry.tables for entry in self.entries)

    def covers(self, schema: str, table: str, level: Level) -> bool:
        """Return whether an entry gives at least this level on a table."""
        return any(
            entry.schema in (None, schema)
            and (entry.tables is None or table in entry.tables)
            and entry.level in (level, "ReadWrite")
            for entry in self.entries
        )

    def __str__(self) -> str:
        return "spec.grants" if self.name == "Custom" else self.name


NO_ACCESS = Access("Custom", ())
