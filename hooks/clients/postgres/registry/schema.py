"""The ownership registry as a whole: its version, creation and migration."""

from contextlib import suppress
from string.templatelib import Template

import psycopg
from psycopg.rows import TupleRow

from hooks.clients.postgres.errors import Meaning, translating
from hooks.clients.postgres.registry import migrations
from hooks.clients.postgres.registry.table import Table
from hooks.clients.postgres.values import (
    REGISTRY_VERSION,
    RegistryInfo,
)
from hooks.core.errors import Blocked

_ALREADY_EXISTS = (
    psycopg.errors.UniqueViolation,
    psycopg.errors.DuplicateSchema,
    psycopg.errors.DuplicateTable,
)

_WITHOUT_ROWS = Meaning(
    Blocked,
    "the registry's table meta is empty, as after a copy of only the schema",
    "copy the registry's rows from the old server, and then adopt with the step restored: see"
    " docs/operate/recover-server.md#the-registry-was-copied-without-its-rows",
)

# Checks the privileges without matching a row, so nothing is written or locked.
_PROBE = """
    WITH a AS (INSERT INTO {schema}.tenant (uid) SELECT uid FROM {schema}.tenant WHERE false),
         b AS (UPDATE {schema}.tenant SET state = state WHERE false),
         c AS (DELETE FROM {schema}.tenant WHERE false),
         d AS (UPDATE {schema}.meta SET swept_at = swept_at WHERE false),
         e AS (INSERT INTO {schema}.handoff SELECT verifier FROM {schema}.handoff WHERE false),
         f AS (DELETE FROM {schema}.handoff WHERE false)
    SELECT FROM {schema}.tenant WHERE false
"""
_PROBE_LOGINS = """
    WITH a AS (INSERT INTO {schema}.login (uid) SELECT uid FROM {schema}.login WHERE false),
         b AS (UPDATE {schema}.login SET state = state WHERE false),
         c AS (DELETE FROM {schema}.login WHERE false)
    SELECT FROM {schema}.login WHERE false
"""


class Registry:
    """The registry's schema."""

    def __init__(self, table: Table) -> None:
        self._table = table
        self._connection = table.connection
        self._schema = table.schema

    @translating("cannot read the ownership registry")
    def info(self) -> RegistryInfo | None:
        """Read the registry's version and probe it; None when there is none."""
        tables = t"""
            SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE n.nspname = {self._schema} AND c.relname = 'meta' AND c.relkind = 'r'
        """
        if not self._connection.rows(tables):
            return None
        min_code, sweep_age = self._read_meta(
            t"SELECT min_code, extract(epoch FROM now() - swept_at)::float8"
            t" FROM {self._schema:i}.meta"
        )
        outdated = self._outdated()
        writable = self._writable(_PROBE)
        if writable and self._table.has_logins():
            writable = self._writable(_PROBE_LOGINS)
        needs_manual_migration = outdated and not self._owned()
        return RegistryInfo(
            min_code,
            sweep_age,
            writable=writable,
            outdated=outdated,
            migration=self._migration_by_hand() if needs_manual_migration else "",
        )

    @translating("cannot create the ownership registry")
    def create(self) -> None:
        """Create the tables, unless they exist or are being created concurrently."""
        with suppress(*_ALREADY_EXISTS), self._connection.atomic():
            # An administrator may have created the schema. IF NOT EXISTS would still require CREATE
            # on the database.
            existing = t"SELECT oid FROM pg_namespace WHERE nspname = {self._schema}"
            if not self._connection.rows(existing):
                self._connection.rows(t"CREATE SCHEMA {self._schema:i}")
            self._table.read(migrations.VERSION_1 + migrations.TO_CURRENT)

    @translating("cannot change its tables")
    def migrate(self) -> None:
        """Migrate the tables to the current version, in one transaction."""
        with self._connection.atomic():
            # A waiting ALTER TABLE blocks all readers of the registry.
            self._connection.rows("SET LOCAL lock_timeout = '1s'")
            # Serializes concurrent migrations.
            self._table.read(t"SELECT FROM {self._schema:i}.meta FOR UPDATE")
            if self._outdated():
                self._table.read(migrations.TO_CURRENT)

    @translating("cannot record the sweep in the ownership registry")
    def record_sweep(self) -> None:
        """Record that a sweep ended now."""
        self._table.change(t"UPDATE {self._schema:i}.meta SET swept_at = now()")

    def _outdated(self) -> bool:
        """Return whether the tables need a migration; newer versions do not."""
        columns = list(migrations.ADDED_COLUMNS)
        version = REGISTRY_VERSION
        query = t"""
            SELECT schema_version < {version} OR schema_version = {version} AND {len(columns)} <> (
                SELECT count(*) FROM pg_attribute a
                JOIN pg_class c ON c.oid = a.attrelid JOIN pg_namespace n ON n.oid = c.relnamespace
                WHERE n.nspname = {self._schema} AND c.relname || '.' || a.attname = ANY({columns}))
            FROM {self._schema:i}.meta
        """
        (is_outdated,) = self._read_meta(query)
        return bool(is_outdated)

    def _read_meta(self, query: Template) -> TupleRow:
        """Read the one row of `meta`. Without it, the other tables may lack their rows too."""
        rows = self._table.read(query)
        if not rows:
            raise _WITHOUT_ROWS.error()
        return rows[0]

    def _owned(self) -> bool:
        """Return whether the admin role has the privileges of the tables' owner."""
        query = t"""
            SELECT pg_has_role(c.relowner, 'USAGE')
            FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE n.nspname = {self._schema} AND c.relname = 'tenant'
        """
        return self._connection.rows(query) == [(True,)]

    def _migration_by_hand(self) -> str:
        """Return the migration as one line of SQL."""
        return " ".join(self._table.compose(migrations.TO_CURRENT).as_string().split())

    def _writable(self, probe: str) -> bool:
        try:
            self._table.read(probe)
        except psycopg.errors.InsufficientPrivilege, psycopg.errors.ReadOnlySqlTransaction:
            return False
        return True
