"""The slots of a role: two member roles that take turns logging in while credentials rotate.

A slot's sessions start with SET ROLE to the original role, which keeps all objects and privileges.
Each change of a role is committed together with the registry's record of it.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import cache

import psycopg
from psycopg import sql

from hooks.clients.postgres import scram
from hooks.clients.postgres.errors import PASSWORDS, SYSTEM, translating
from hooks.clients.postgres.memberships import V16
from hooks.clients.postgres.privileges.model import quote
from hooks.clients.postgres.roles import Roles, role_query
from hooks.clients.postgres.table import Table, row_changed
from hooks.clients.postgres.values import Credentials, Member, Rotation, Row
from hooks.core.errors import Blocked, Denied

MAX_SETTINGS = 64 * 1024
"""Characters of role settings that are copied."""

_POLLS = 40

_SESSIONS = """
    SELECT pg_stat_get_backend_pid(b) FROM pg_stat_get_backend_idset() b
    WHERE pg_stat_get_backend_userid(b) = {oid}::int8::oid
"""

_MEMBERS = """
    SELECT pg_get_userbyid(t.oid::oid), to_json(t),
        ARRAY(SELECT pg_get_userbyid(roleid) FROM pg_auth_members WHERE member = t.oid::oid),
        (SELECT CASE WHEN coalesce(sum(length(s)), 0) <= %(limit)s
            THEN coalesce(json_agg(json_build_array(setdatabase <> 0, s)), '[]') END
        FROM pg_db_role_setting, unnest(setconfig) s
        WHERE setrole = t.oid::oid AND setdatabase IN (0, %(database)s::int8::oid)),
        CASE WHEN t.oid <> %(role)s::int8 THEN (SELECT bool_or(deptype = 'o') FROM pg_shdepend
            WHERE refclassid = 'pg_authid'::regclass AND refobjid = t.oid::oid) END,
        EXISTS ({sessions})
    FROM ({roles} r.rolname = ANY(%(names)s::name[])) t
"""

# Before PostgreSQL 16, a role can grant itself to others.
_UNEXPECTED_MEMBERS = """
    SELECT r.rolname FROM pg_auth_members m JOIN pg_roles r ON r.oid = m.member
    WHERE m.roleid = %s::int8::oid AND NOT (r.rolsuper OR r.rolcreaterole)
"""

# SET quotes each element of these lists, so they must be passed one by one.
_LISTS = {"search_path", "temp_tablespaces", "local_preload_libraries", "session_preload_libraries"}
_ELEMENT = re.compile(r'"((?:[^"]|"")*)"|([^,\s]+)')


@cache
def _members_query(schema: str, *, since16: bool) -> bytes:
    roles, sessions = role_query(schema, since16=since16), sql.SQL(_SESSIONS.format(oid="t.oid"))
    return sql.SQL(_MEMBERS).format(roles=roles, sessions=sessions).as_bytes(None)


def parse_setting(entry: str) -> tuple[str, tuple[str, ...]]:
    """Return the name and the arguments of SET for an entry of pg_db_role_setting."""
    name, _, value = entry.partition("=")
    if name not in _LISTS:
        return name, (value,)
    items = [bare.lower() or quoted.replace('""', '"') for quoted, bare in _ELEMENT.findall(value)]
    return name, tuple(items or [""])


class Slots:
    """Reads and changes the roles that can log in for an account."""

    def __init__(self, table: Table, roles: Roles) -> None:
        self._table = table
        self._connection = table.connection
        self._roles = roles

    @translating("cannot read the roles for rotation")
    def members(self, row: Row) -> dict[str, Member]:
        """Read the original role, and whichever roles have the names of its slots."""
        query = _members_query(self._table.schema, since16=self._table.since(V16))
        values = {
            "names": list(row.usernames),
            "role": row.role_oid,
            "database": row.connects_to,
            "limit": MAX_SETTINGS,
        }
        recorded, members = {**row.rotation.slots, row.role: row.role_oid}, {}
        for name, found, groups, entries, owns, connected in self._connection.prepared(
            query, values
        ):
            role = self._roles.load(found | {"is_member": bool(set(groups) - {row.role})})
            parsed = ((local, *parse_setting(entry)) for local, entry in entries or ())
            settings = {(local, key): value for local, key, value in parsed}
            starts_as = settings.pop((False, "role"), None), settings.pop((True, "role"), None)
            others = frozenset(each for each in role.memberships if each.through != row.role)
            members[name] = Member(
                role=replace(role, memberships=others),
                is_recorded=recorded.get(name) == role.oid,
                is_member=row.role in groups,
                sets_role=starts_as == ((row.role,), None),
                settings=None if entries is None else settings,
                owns_objects=owns is True,
                has_grants=owns is False,
                has_sessions=connected,
            )
        return members

    @translating("cannot record the rotation in the ownership registry")
    def record(self, row: Row, change: Callable[[Rotation], Rotation]) -> None:
        """Change the recorded state."""
        self._table.retry(row.role, lambda: self._update(row, change))

    @translating("cannot create the role", PASSWORDS)
    def create_slot(self, row: Row, name: str, *, connection_limit: int) -> None:
        """Create a slot that is retired, and record its OID."""

        def create() -> None:
            comment = "COMMENT ON ROLE {0} IS 'made by database-hooks'"
            self._run(f"CREATE ROLE {{0}} NOLOGIN; {comment}", name)
            self._link(row, name, connection_limit)
            oid = self._connection.rows("SELECT oid FROM pg_roles WHERE rolname = %s", [name])[0][0]
            self._update(
                row,
                lambda was: replace(
                    was, slots={**was.slots, name: oid}, retired=was.retired | {name}
                ),
            )

        self._table.retry(row.role, create)

    @translating("cannot make the role act as the original role")
    def link_slot(self, row: Row, name: str, *, connection_limit: int) -> None:
        """Restore a slot's memberships, its default role and its connection limit."""
        self._roles.change(name, lambda: self._link(row, name, connection_limit))

    @translating("cannot copy the role's settings")
    def copy_settings(self, row: Row, name: str, members: Mapping[str, Member]) -> None:
        """Make a slot's settings equal to those of the original role."""
        wanted, found = members[row.role].settings or {}, members[name].settings or {}
        for (local, key), _ in sorted(wanted.items() ^ found.items()):
            where = f" IN DATABASE {quote(row.database)}" if local else ""
            value = wanted.get((local, key))
            change = f"SET {quote(key)} = " if value else f"RESET {quote(key)}"
            statement = f"ALTER ROLE {quote(name)}{where} {change}"
            try:
                arguments = sql.SQL(", ").join(map(sql.Literal, value or ()))
                self._connection.rows(sql.SQL(statement) + arguments)
            except psycopg.errors.InsufficientPrivilege as error:
                shown = f"<its value for {row.role}>" if value else ""  # the value can be a secret
                raise Denied(SYSTEM, f"have a superuser run {statement}{shown}") from error

    @translating("cannot set LOGIN", PASSWORDS)
    def enable(self, row: Row, credentials: Credentials) -> None:
        """Set the password and LOGIN."""
        name, verifier = credentials.username, scram.verifier(credentials)

        def alter() -> None:
            self._update(row, lambda was: replace(was, retired=was.retired - {name}))
            self._roles.with_verifier("ALTER ROLE %I LOGIN PASSWORD %L", name, verifier)

        self._roles.change(name, alter)

    @translating("cannot retire the role", PASSWORDS)
    def retire(self, row: Row, name: str, member: Member) -> None:
        """Remove the password and LOGIN, and return once all of the role's sessions have ended."""
        oid = member.role.oid

        def alter() -> None:
            if member.role.can_login:  # otherwise an administrator's NOLOGIN would be undone later
                self._update(row, lambda was: replace(was, retired=was.retired | {name}))
            self._run("ALTER ROLE {} NOLOGIN PASSWORD NULL", name)

        if not member.role.administered:  # required to terminate its sessions
            self._roles.administer_role(name)
        self._roles.change_despite_locks(oid, name, alter)
        self._drain(oid)
        if name != row.role and not self._table.since(V16):
            for (other,) in self._connection.rows(_UNEXPECTED_MEMBERS, [oid]):
                self._run("REVOKE {} FROM {}", name, other)

    def unrecorded(self, row: Row) -> dict[str, int]:
        """Return the OIDs of members that have a slot's name and no record, as after a restore."""
        found = self.members(row).items()
        return {name: one.role.oid for name, one in found if one.is_restored_slot}

    def _drain(self, oid: int) -> None:
        for _ in range(_POLLS):
            # A client that authenticated just before NOLOGIN is not listed at once.
            self._connection.rows("SELECT pg_sleep(0.05)")
            sessions = self._connection.rows(_SESSIONS.format(oid="%s"), [oid])
            if not sessions:
                return
            for session in sessions:
                self._connection.rows("SELECT pg_terminate_backend(%s)", session)
        raise Blocked(SYSTEM, "a terminated session of the role has not ended yet")

    def _link(self, row: Row, name: str, connection_limit: int) -> None:
        self._roles.grant_to_admin(name)
        self._run(
            "GRANT {1} TO {0}; ALTER ROLE {0} SET role = {1};"
            " ALTER ROLE {0} IN DATABASE {2} RESET role;"
            f" ALTER ROLE {{0}} CONNECTION LIMIT {connection_limit:d}",
            name,
            row.role,
            row.database,
        )

    def _update(self, row: Row, change: Callable[[Rotation], Rotation]) -> None:
        found = self._table.read(
            "SELECT rotation FROM {table} WHERE uid = %s FOR UPDATE", [row.uid]
        )
        if not found:
            raise row_changed()
        state = change(Rotation.load(found[0][0])).dump()
        self._table.write(
            "UPDATE {table} SET rotation = %s::jsonb WHERE uid = %s", [state, row.uid]
        )

    def _run(self, statement: str, *names: str) -> None:
        self._connection.rows(sql.SQL(statement).format(*map(sql.Identifier, names)))
