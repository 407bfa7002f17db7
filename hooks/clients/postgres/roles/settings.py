"""Read and change the settings that a role has in its database."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from string.templatelib import Template

import psycopg
from psycopg import sql

from hooks.clients.postgres.databases.lifecycle import TIMEOUTS_SINCE
from hooks.clients.postgres.errors import translating
from hooks.clients.postgres.registry.rows import Rows
from hooks.clients.postgres.registry.table import Table
from hooks.clients.postgres.roles.lifecycle import Roles
from hooks.clients.postgres.roles.slots import parse_setting
from hooks.clients.postgres.values import Row, Settings, SettingValue

_MAX_BYTES = 16 * 1024
"""How much of a value is read. That is more than an annotation can declare."""

# The role can store any value itself, in the encoding of its own database, so bytes are read.
_CURRENT = """
    SELECT ARRAY(
        SELECT substring(entry FOR %(limit)s)
        FROM pg_db_role_setting, unnest(setconfig) s, textsend(s) entry
        WHERE setrole = (SELECT oid FROM pg_roles WHERE rolname = %(role)s)
            AND setdatabase = (SELECT oid FROM pg_database WHERE datname = %(database)s)
            AND substring(entry FOR position('=' IN entry)) = ANY(%(prefixes)s::bytea[])),
        EXISTS (SELECT FROM pg_attribute
            WHERE attrelid = %(table)s::regclass AND attname = 'role_settings')
"""


@dataclass(frozen=True, slots=True)
class FoundSettings:
    """What a server has, and would accept, of some settings.

    Attributes:
        current: the role's values of these parameters in its database.
        refused: the fix for each name and value that the server does not accept.
        can_record: the registry has the column `role_settings`, which version 5 added.
    """

    current: Settings = field(default_factory=dict, repr=False)
    refused: Mapping[tuple[str, SettingValue], str] = field(default_factory=dict)
    can_record: bool = True


def statement(role: str, database: str, name: str, value: SettingValue | None) -> Template:
    """Return the statement that sets a parameter of a role in a database; None resets it."""
    alter = t"ALTER ROLE {role:i} IN DATABASE {database:i}"
    if value is None:
        return t"{alter:q} RESET {name:i}"
    arguments = sql.SQL(", ").join(map(sql.Literal, value))
    return t"{alter:q} SET {name:i} = {arguments:q}"


class RoleSettings:
    """The settings of an account's roles, and the registry's record of those that were applied."""

    def __init__(self, table: Table, roles: Roles) -> None:
        self._table = table
        self._connection = table.connection
        self._roles = roles

    @translating("cannot read the role's settings")
    def read(self, role: str, database: str, *wanted: Settings) -> FoundSettings:
        """Read these parameters, and test the values that the role does not have. Writes nothing.

        The role and the database need not exist.
        """
        pairs = {pair for settings in wanted for pair in settings.items()}
        values = {
            "role": role,
            "database": database,
            "prefixes": sorted({f"{name}=".encode() for name, _ in pairs}),
            "limit": _MAX_BYTES,
            "table": self._table.identifier.as_string(),
        }
        ((entries, can_record),) = self._table.read(_CURRENT, values)
        current = dict(parse_setting(entry.decode(errors="replace")) for entry in entries)
        fixes = {pair: self._refusal(*pair) for pair in sorted(pairs.difference(current.items()))}
        refused = {pair: fix for pair, fix in fixes.items() if fix}
        return FoundSettings(current, refused, can_record)

    def _refusal(self, name: str, value: SettingValue) -> str:
        """Return the fix if the server does not accept a value, and otherwise nothing."""
        since = TIMEOUTS_SINCE.get(name, 0)
        if not self._table.since(since):
            return f"remove {name}, which needs PostgreSQL {since // 10000} or later"
        try:
            if name == "search_path":  # any name will do, if the server's encoding has it
                self._connection.rows(t"SELECT {list(value)}::text[]")
            elif not name.endswith("_timeout"):  # which could end this session, and is valid
                # The value lasts only until the end of this statement.
                (argument,) = value
                self._connection.rows(t"SELECT set_config({name}, {argument}, true)")
        except psycopg.errors.UntranslatableCharacter:
            return f"correct {name}, which has a character that the server's encoding lacks"
        except psycopg.errors.InvalidParameterValue:
            hint = "; pg_timezone_names lists the time zones" if name == "TimeZone" else ""
            return f"correct {name}, because the server does not accept {value[0]!r}{hint}"
        return ""

    @translating("cannot change the role's settings")
    def apply(
        self,
        row: Row,
        slots: Sequence[str],
        changes: Mapping[str, SettingValue | None],
        record: Settings | None,
    ) -> None:
        """Change the settings of a role and its slots, and their record, in one transaction.

        Args:
            row: the account's registry row.
            slots: the names of its verified slots, which do not inherit settings.
            changes: the new values; None resets a parameter.
            record: all settings that are the controller's afterwards; None to leave the record.
        """

        def write() -> None:
            statements = [
                statement(role, row.database, name, value)
                for role in (row.role, *slots)
                for name, value in changes.items()
            ]
            if statements:
                self._connection.rows(sql.SQL("; ").join(statements))
            if record is not None:
                Rows(self._table).record_settings(row.uid, record)

        self._roles.change(row.role, write)
