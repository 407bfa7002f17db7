"""Read what an account's application meets on the server now, for `hooks why`.

Only shared catalogs are read, and never the text of a query. For a role that it is no member of,
the admin role sees the name and the application of a session, but not its state or its times.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.errors import translating

MAX_WAITERS = 200
"""Each call of pg_blocking_pids briefly locks the server's whole lock table."""
_MAX_HOLDERS = 3
_MAX_SETTINGS = 200
_MAX_NAME_BYTES = 100
_MAX_VALUE_BYTES = 16 * 1024

# The backend_type of another role's WAL sender is hidden, but its pid is not. The function behind
# pg_stat_replication also works where SELECT on that view was revoked.
_SESSIONS = """
    SELECT datid, usesysid, usename, application_name, state FROM pg_stat_activity
    WHERE datid IS NOT NULL AND usesysid IS NOT NULL
        AND coalesce(backend_type, 'client backend') = 'client backend'
        AND pid NOT IN (SELECT pid FROM pg_stat_get_wal_senders())
"""
_CONNECTIONS = f"""
    WITH sessions AS MATERIALIZED ({_SESSIONS})
    SELECT (SELECT coalesce(json_object_agg(rolname, ARRAY[
                (SELECT count(*) FROM sessions WHERE usesysid = r.oid), rolconnlimit]), '{{}}')
            FROM pg_roles r WHERE rolname = ANY(%(roles)s::name[])),
        ARRAY[(SELECT count(*) FROM sessions WHERE datid = %(database)s::int8::oid),
            (SELECT datconnlimit FROM pg_database WHERE oid = %(database)s::int8::oid)],
        ARRAY[(SELECT count(*) FROM sessions), current_setting('max_connections')::int
            - current_setting('superuser_reserved_connections')::int
            - coalesce(current_setting('reserved_connections', true)::int, 0)],
        ARRAY(SELECT json_build_array(count(*), usename, application_name, state) FROM sessions
            WHERE datid = %(database)s::int8::oid AND usename <> session_user
            GROUP BY usename, application_name, state
            ORDER BY count(*) DESC, usename, application_name, state LIMIT %(holders)s)
"""  # noqa: S608  constants

# pg_locks shows the waits of every role, whereas wait_event is hidden. The chains of the first
# waits can lead through further ones. The last column is NULL for those, and for a lock's holder.
_LOCK_WAITS = """
    WITH RECURSIVE waits AS MATERIALIZED (
        SELECT pid, pg_blocking_pids(pid) AS blockers, is_advisory FROM (
            SELECT pid, bool_and(locktype = 'advisory') AS is_advisory
            FROM pg_locks JOIN pg_stat_activity USING (pid)
            WHERE NOT granted AND datid = %s::int8::oid
            GROUP BY pid ORDER BY is_advisory, min(xact_start), pid LIMIT %s) w),
    involved AS (
        SELECT unnest(pid || blockers) AS pid FROM waits
        UNION SELECT unnest(pg_blocking_pids(pid)) FROM involved
        WHERE pid NOT IN (SELECT pid FROM waits))
    SELECT pid, usename::text, application_name, state,
        extract(epoch FROM now() - xact_start)::float8,
        coalesce(blockers, pg_blocking_pids(pid)), NOT is_advisory
    FROM involved LEFT JOIN waits USING (pid) LEFT JOIN pg_stat_activity USING (pid)
    ORDER BY xact_start NULLS FIRST, pid
"""

# A role stores its settings in the encoding of its own database, so bytes are read. Other values
# than those of the given parameters can be secrets, and do not leave the server.
_SETTINGS = """
    SELECT CASE WHEN setrole <> 0 THEN pg_get_userbyid(setrole)::text END, setdatabase <> 0,
        substring(name FOR %(name_bytes)s),
        CASE WHEN is_readable THEN substring(entry FROM length(name) + 2 FOR %(value_bytes)s) END
    FROM pg_db_role_setting, unnest(setconfig) s, textsend(s) entry,
        substring(entry FOR position('=' IN entry) - 1) name,
        LATERAL (SELECT name = ANY(%(readable)s::bytea[]) AS is_readable) r
    WHERE setdatabase IN (0, %(database)s::int8::oid)
        AND (setrole = 0 OR pg_get_userbyid(setrole) = ANY(%(roles)s::name[]))
    ORDER BY is_readable DESC, name, 1, 2 LIMIT %(limit)s
"""

_SLOT_READERS = """
    SELECT slot_name::text, active_pid, usename::text, application_name
    FROM pg_replication_slots s LEFT JOIN pg_stat_activity ON pid = active_pid
    WHERE s.datoid = %s::int8::oid AND active ORDER BY 1
"""


@dataclass(frozen=True, slots=True)
class Usage:
    """A number of connections, and their limit; a negative one means none."""

    used: int
    limit: int


@dataclass(frozen=True, slots=True)
class Holder:
    """The number of sessions with the same role, application and state, which can be hidden."""

    sessions: int
    role: str
    application: str | None
    state: str | None


@dataclass(frozen=True, slots=True)
class Connections:
    """The usage of each role, of the database, and of the server without its reserve.

    Attributes:
        holders: the largest in the database, except the admin role.
    """

    roles: Mapping[str, Usage]
    database: Usage
    server: Usage
    holders: tuple[Holder, ...]


@dataclass(frozen=True, slots=True)
class Session:
    """A session, as far as the admin role sees it. Pid 0 stands for a prepared transaction."""

    pid: int
    role: str | None = None
    application: str | None = None
    state: str | None = None
    transaction_seconds: float | None = None


@dataclass(frozen=True, slots=True)
class LockWaits:
    """The sessions that wait for a lock, and those at the roots of their chains; oldest first."""

    waiting: tuple[Session, ...]
    roots: tuple[Session, ...]


@dataclass(frozen=True, slots=True)
class Setting:
    """An entry of pg_db_role_setting.

    Attributes:
        role: None if it applies to every role.
        is_for_database: it applies only in the account's database.
        value: None if it was not read.
    """

    role: str | None
    is_for_database: bool
    name: str
    value: str | None


class Activity:
    """The sessions, settings and replication slots of a database, which is given by its OID."""

    def __init__(self, connection: PostgresConnection) -> None:
        self._connection = connection

    @translating("cannot count the connections")
    def connections(self, database: int, roles: Collection[str]) -> Connections:
        """Count the client sessions, and read their limits."""
        values = {"database": database, "roles": list(roles), "holders": _MAX_HOLDERS}
        ((by_role, of_database, of_server, holders),) = self._connection.rows(_CONNECTIONS, values)
        used, limit = of_database
        return Connections(
            roles={name: Usage(*numbers) for name, numbers in sorted(by_role.items())},
            database=Usage(used, -1 if limit is None else limit),
            server=Usage(*of_server),
            holders=tuple(Holder(*each) for each in holders),
        )

    @translating("cannot read the locks")
    def lock_waits(self, database: int) -> LockWaits:
        """Read who waits for whom. A wait for an advisory lock is usual, so it is only followed."""
        sessions = []
        blockers: dict[int, list[int]] = {}
        waiting = set()
        rows = self._connection.rows(_LOCK_WAITS, [database, MAX_WAITERS])
        for *columns, blocked_by, is_listed in rows:
            session = Session(*columns)
            sessions.append(session)
            if blocked_by:
                blockers[session.pid] = blocked_by
                if is_listed:
                    waiting.add(session.pid)
        roots = roots_of(waiting, blockers)
        return LockWaits(
            waiting=tuple(each for each in sessions if each.pid in waiting),
            roots=tuple(each for each in sessions if each.pid in roots),
        )

    @translating("cannot read the settings")
    def settings(
        self, database: int, roles: Collection[str], *, readable: Collection[str]
    ) -> list[Setting]:
        """Read the settings that apply to these roles there, with the values of `readable`."""
        values = {
            "database": database,
            "roles": list(roles),
            "readable": [name.encode() for name in readable],
            "name_bytes": _MAX_NAME_BYTES,
            "value_bytes": _MAX_VALUE_BYTES,
            "limit": _MAX_SETTINGS,
        }
        return [
            Setting(role, is_for_database, _text(name), None if value is None else _text(value))
            for role, is_for_database, name, value in self._connection.rows(_SETTINGS, values)
        ]

    @translating("cannot read the replication slots")
    def slot_readers(self, database: int) -> dict[str, Session]:
        """Return the session that reads each active replication slot, by the slot's name."""
        rows = self._connection.rows(_SLOT_READERS, [database])
        return {slot: Session(*reader) for slot, *reader in rows}


def roots_of(waiting: Collection[int], blockers: Mapping[int, Collection[int]]) -> set[int]:
    """Follow each wait to the sessions that wait for nothing. A deadlock has none."""
    reached = set(waiting)
    pending = list(waiting)
    while pending:
        new = set(blockers.get(pending.pop(), ())) - reached
        reached |= new
        pending += new
    return reached - blockers.keys()


def _text(stored: bytes) -> str:
    return stored.decode(errors="replace")
