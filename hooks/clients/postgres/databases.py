"""Databases and extensions: read, made, closed to strangers and dropped."""

from __future__ import annotations

from contextlib import suppress

import psycopg
from psycopg import sql

from hooks.clients.postgres.errors import DROPS, SYSTEM, translating
from hooks.clients.postgres.table import Table
from hooks.clients.postgres.values import Available, Database
from hooks.core import ways_out
from hooks.core.errors import Blocked, Denied, Taken

# The server says so and succeeds, having done nothing.
_NO_EFFECT = {"01006", "01007"}


# A role that we made is no keeper, whatever its name is. The comment tells that of a login, whose
# table an earlier version of the registry does not have.
DATABASES = """
    SELECT d.oid::int8, d.datdba::int8 AS owner_oid, d.datallowconn AS allows_connections,
        d.datconnlimit AS connection_limit, d.datistemplate AS is_template,
        ARRAY(SELECT a.privilege_type
            FROM aclexplode(coalesce(d.datacl, acldefault('d', d.datdba))) a
            WHERE a.grantee = 0) AS public_privileges,
        ARRAY(SELECT r.rolname::text FROM pg_roles r
            WHERE r.rolname = ANY(%(keepers)s)
            AND NOT has_database_privilege(r.oid, d.oid, 'CONNECT')
            AND NOT EXISTS (SELECT FROM {schema}.tenant t WHERE t.role_name = r.rolname)
            AND shobj_description(r.oid, 'pg_authid') IS DISTINCT FROM 'made by database-hooks'
        ) AS keepers_missing
    FROM pg_database d WHERE
"""

# Whoever is connected to a database, but for the server's own processes, which have no user and are
# ended by DROP DATABASE itself. Who reads a replication slot keeps the database: the slot would go
# with it unnoticed.
_SESSIONS = """
    SELECT a.pid, CASE WHEN r.rolsuper THEN 'a superuser'
        ELSE 'role ' || quote_literal(r.rolname) END
    FROM pg_stat_activity a JOIN pg_roles r ON r.oid = a.usesysid
    WHERE a.datid = %s::int8::oid
        AND a.pid <> ALL (SELECT active_pid FROM pg_replication_slots WHERE active)
"""

# What keeps a database besides sessions, and how that is ended.
_IN_USE = """
    SELECT CASE
        WHEN EXISTS (SELECT FROM pg_prepared_xacts x WHERE x.database = d.datname)
        THEN 'a transaction is prepared in it: as a superuser, run ROLLBACK PREPARED there for each'
            ' gid in pg_prepared_xacts'
        WHEN EXISTS (SELECT FROM pg_replication_slots s WHERE s.datoid = d.oid AND s.active)
        THEN 'a replication slot in it is being read: disable the subscription that does so'
        WHEN EXISTS (SELECT FROM pg_subscription s WHERE s.subdbid = d.oid)
        THEN 'it has a subscription: as a superuser, run DROP SUBSCRIPTION there' END
    FROM pg_database d WHERE d.oid = %s::int8::oid
"""


class Databases:
    """The server's databases, and their OIDs in the registry."""

    def __init__(self, table: Table, keepers: list[str]) -> None:
        self._table = table
        self._connection = table.connection
        self._keeper_names = keepers

    @translating("cannot read the database")
    def database(self, name: str) -> Database | None:
        """Read a database."""
        values = {"name": name, "keepers": self._keeper_names}
        query = self._table.compose(DATABASES + "d.datname = %(name)s")
        return next(iter(self._table.found(Database, query, values)), None)

    @translating("cannot read the extensions that the server has")
    def available(self, extensions: frozenset[str]) -> list[Available]:
        """Read which of these extensions the server can install, and who may do it.

        For the answer the server reads the files of all extensions, so a session remembers those
        that were there. One that it does not have is answered by those that it may be meant for.
        """
        known = self._connection.extensions
        if not extensions <= known.keys():
            found = self._connection.rows(
                """
                SELECT e.name::text, v.trusted OR NOT v.superuser, v.requires IS NOT NULL
                FROM pg_available_extensions() e
                JOIN pg_available_extension_versions() v
                    ON v.name = e.name AND v.version = e.default_version
                """
            )
            known.update((row[0], Available(*row)) for row in found)
        offered = [known[name] for name in sorted(known)]
        missing = extensions - known.keys()
        return [
            each for each in offered if each.name in extensions or any(map(each.resembles, missing))
        ]

    @translating("cannot create the database")
    def create_database(self, name: str, *, owner: str) -> Database | None:
        """Run CREATE DATABASE from template0, which nobody uses and nobody has added to.

        A new database lets everybody in, and a session that has begun outlives any REVOKE.
        """
        statement = "CREATE DATABASE {} OWNER {} TEMPLATE template0 ALLOW_CONNECTIONS false"
        self._connection.run_to_the_end(
            sql.SQL(statement).format(sql.Identifier(name), sql.Identifier(owner))
        )
        return self.database(name)

    @translating("cannot take the rights on the database away from PUBLIC")
    def secure_database(self, uid: str, name: str) -> None:
        """Take PUBLIC's rights away and record the database's OID in the row."""

        def secure() -> None:
            self._connection.warnings.clear()
            self._on_database("REVOKE ALL ON DATABASE {database} FROM PUBLIC", name)
            database = self.database(name) if self._keeper_names else None
            for keeper in sorted(database.keepers_missing) if database else ():
                self._on_database(
                    "GRANT CONNECT ON DATABASE {database} TO {role}",
                    name,
                    role=sql.Identifier(keeper),
                )
            if _NO_EFFECT & set(self._connection.warnings):
                raise Denied(SYSTEM, "the admin role does not inherit the rights of the owner")
            changes = "COMMENT ON DATABASE {database} IS 'made by database-hooks'"
            # An earlier release let the owner in before there was a database.
            closed = (
                "SELECT uid FROM {table} WHERE uid = %s AND (NOT opened OR database_oid IS NULL)"
            )
            if self._table.read(closed, [uid]):
                changes += "; ALTER DATABASE {database} ALLOW_CONNECTIONS true"
            self._on_database(changes, name)
            self._table.write(
                """
                UPDATE {schema}.tenant t SET
                    updated_at = CASE WHEN database_oid IS NULL THEN now() ELSE updated_at END,
                    database_oid = d.oid
                FROM pg_database d
                WHERE t.uid = %s AND t.database_name = %s AND d.datname = t.database_name
                    AND d.datdba = t.role_oid AND coalesce(t.database_oid, d.oid) = d.oid
                """,
                [uid, name],
            )

        self._table.retry(name, secure)

    @translating("cannot drop the database", DROPS)
    def drop_database(self, name: str, *, oid: int) -> None:
        """Drop the database, ending its sessions, if it still has this OID; gone is success.

        WITH (FORCE) would fail while autovacuum works there, whose processes only a superuser may
        end. DROP DATABASE itself ends them.
        """
        if self._is_template(name, oid):
            self._on_database("ALTER DATABASE {database} IS_TEMPLATE false", name)
        for pid, _who in self._connection.rows(_SESSIONS, [oid]):
            with suppress(psycopg.errors.InsufficientPrivilege):
                self._connection.rows("SELECT pg_terminate_backend(%s)", [pid])
        # DROP DATABASE goes by name; the window after this look cannot be closed.
        if self._is_template(name, oid) is None:
            return
        try:
            self._connection.run_to_the_end(
                sql.SQL("DROP DATABASE IF EXISTS {}").format(sql.Identifier(name))
            )
        except psycopg.errors.ObjectInUse as error:
            raise self._in_use(name, oid) from error

    def _in_use(self, name: str, oid: int) -> Blocked:
        """Say what keeps the database, and how that is ended."""
        [found] = next(iter(self._connection.rows(_IN_USE, [oid])), [None])
        who = ways_out.few({who for _pid, who in self._connection.rows(_SESSIONS, [oid])})
        if who and not found:
            drop = sql.SQL("DROP DATABASE {} WITH (FORCE)").format(sql.Identifier(name))
            found = (
                f"{who} has a session there that the admin role may not end: have a superuser run"
                f" {drop.as_string(self._connection)}"
            )
        return Blocked(
            SYSTEM, f"cannot drop the database: {found or 'it was in use'}", code="55006"
        )

    def _is_template(self, name: str, oid: int) -> bool | None:
        """Look whether it is the recorded one, and a template; None when it is gone."""
        rows = self._connection.rows(
            "SELECT oid, datistemplate FROM pg_database WHERE datname = %s", [name]
        )
        if not rows:
            return None
        found, is_template = rows[0]
        if found != oid:
            raise Taken(SYSTEM, "a database of this name exists that is not the recorded one")
        return bool(is_template)

    def _on_database(self, statement: str, name: str, **parts: sql.Composable) -> None:
        composed = sql.SQL(statement).format(database=sql.Identifier(name), **parts)
        self._connection.rows(composed)
