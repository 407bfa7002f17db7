"""Read and set the connection limits of registered roles, and find who uses the connections."""

from dataclasses import dataclass
from functools import partial

import psycopg
from psycopg import sql

from hooks.clients.postgres.connecting import idle
from hooks.clients.postgres.errors import SYSTEM, translating
from hooks.clients.postgres.locks import Blockers
from hooks.clients.postgres.registry.table import Table
from hooks.core.errors import Denied
from hooks.core.text import statement

# Each role and slot that has its recorded OID, with its account's row and its Tenant.
_ROLES = """
    SELECT r.oid, r.rolname, r.rolconnlimit, a.account, a.instance_uid, a.state, t.namespace, t.name
    FROM {registered} a JOIN {schema}.tenant t USING (database_name)
    JOIN pg_roles r ON r.oid = a.role_oid AND r.rolname = a.role_name
"""

_LIMITS = """
    SELECT account AS role, namespace, name AS tenant, array_agg(rolconnlimit) AS limits
    FROM ({roles}) r WHERE instance_uid = %s AND state = 'managed' AND rolconnlimit <> 0
    GROUP BY 1, 2, 3 ORDER BY 1
"""
_OF_ACCOUNT = "SELECT oid::int8, rolname, rolconnlimit FROM ({roles}) r WHERE account = %s"

# A role can block ALTER ROLE indefinitely by changing its password in an open transaction.
_ALTERING = """
    SELECT l.pid FROM pg_locks l, pg_stat_get_activity(l.pid) a
    WHERE l.relation = 'pg_authid'::regclass AND l.mode = 'RowExclusiveLock'
        AND a.pid = l.pid AND a.usesysid::int8 = ANY(%s::int8[])
"""

# Other roles' backend_type is hidden. Background processes have no role or no database.
_USAGE = """
    SELECT CASE WHEN r.state = 'managed' THEN r.namespace || '/' || r.name END,
        pg_get_userbyid(a.usesysid)::text, count(*)
    FROM pg_stat_get_activity(NULL) a LEFT JOIN ({roles}) r ON r.oid = a.usesysid
    WHERE a.datid IS NOT NULL AND pg_get_userbyid(a.usesysid) <> session_user
    GROUP BY 1, 2 ORDER BY 3 DESC, 2
"""

# The admin role's busy sessions count twice, because each may be about to open another connection.
_FREE = """
    SELECT current_setting('max_connections')::int,
        current_setting('superuser_reserved_connections')::int
            + coalesce(current_setting('reserved_connections', true)::int, 0)
            + count(*)
            + count(*) FILTER (WHERE pg_get_userbyid(usesysid) = session_user AND query <> %s)
    FROM pg_stat_get_activity(NULL) WHERE datid IS NOT NULL AND usesysid IS NOT NULL
"""
# The pooled sessions of all replicas. A pool checks a session before it reuses it, and prefers the
# newest, so one that was idle for a second is not about to be taken.
_CLOSE_IDLE = """
    SELECT count(*) FILTER (WHERE pg_terminate_backend(pid)) FROM pg_stat_get_activity(NULL)
    WHERE pg_get_userbyid(usesysid) = session_user AND state = 'idle' AND query = %s
        AND state_change < clock_timestamp() - interval '1 second'
"""
_RESERVE_SHARE = 0.2
_MAX_RESERVE = 50


@dataclass(frozen=True, slots=True)
class AccountLimits:
    """The distinct limits of a role and its slots, other than 0."""

    role: str
    namespace: str
    tenant: str
    limits: frozenset[int]


class Limits:
    """The connections of the roles of all Tenants and logins."""

    def __init__(self, table: Table) -> None:
        self._table = table
        self._connection = table.connection

    @translating("cannot read the connection limits")
    def of_instance(self, uid: str) -> list[AccountLimits]:
        """Read the limits of an Instance's managed accounts."""
        return self._table.read_as(AccountLimits, self._compose(_LIMITS), [uid])

    @translating("cannot set the connection limit")
    def set_limit(self, role: str, limit: int) -> None:
        """Set the limit of a role and its slots. A limit of 0 is an administrator's lock."""
        roles = self._table.read(self._compose(_OF_ACCOUNT), [role])
        outdated = [name for _, name, current in sorted(roles) if current not in (0, limit)]
        if not outdated:
            return
        statements = sql.SQL("; ").join(
            t"ALTER ROLE {name:i} CONNECTION LIMIT {limit:l}" for name in outdated
        )
        for (pid,) in self._connection.rows(_ALTERING, [[oid for oid, _, _ in roles]]):
            Blockers(self._connection).terminate(pid)
        try:
            self._table.retry(role, partial(self._connection.rows, statements))
        except psycopg.errors.InsufficientPrivilege as error:
            fix = statement(t"have a superuser run {statements:q}")
            raise Denied(SYSTEM, "the admin role cannot alter this role", fix=fix) from error

    @translating("cannot read the server's sessions")
    def usage(self) -> list[tuple[str | None, str, int]]:
        """Return Tenant, role and number of sessions for all but the admin role, busiest first."""
        return self._table.read(self._compose(_USAGE))

    @translating("cannot count the server's connections")
    def has_spare_connections(self) -> bool:
        """Return whether more connections are free than the reserve for applications.

        The controller's idle sessions are closed if they take up the room.
        """
        ((allowed, used),) = self._connection.rows(_FREE, [idle.RESET])
        reserve = min(allowed * _RESERVE_SHARE, _MAX_RESERVE)
        if allowed - used <= reserve:
            used -= self._connection.rows(_CLOSE_IDLE, [idle.RESET])[0][0]
        return bool(allowed - used > reserve)

    def _compose(self, query: str) -> sql.Composed:
        roles = self._table.compose(_ROLES, registered=self._table.registered())
        return self._table.compose(query, roles=roles)
