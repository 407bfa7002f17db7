"""Close the roles of a login whose object was deleted, and reopen them for its successor.

Each step runs under the lock of the login's row, and first checks that the row is still the deleted
login's. So an adoption either comes first and stops the closing, or finds what it has to reopen.
"""

from dataclasses import replace
from functools import partial

from hooks.clients.postgres.errors import translating
from hooks.clients.postgres.registry.rows import LoginRows
from hooks.clients.postgres.registry.table import Table, row_changed
from hooks.clients.postgres.roles.account_roles import AccountRoles
from hooks.clients.postgres.roles.lifecycle import Roles
from hooks.clients.postgres.roles.sessions import drain
from hooks.clients.postgres.values import ClusterRecord, Row

_ATTEMPTS = 2
"""Each can wait for a lock timeout, and the request needs time for the other logins."""

# A role with another OID can be another team's, and only an adoption can tell.
_SEEN = """
    SELECT l.uid::text FROM {table} l
    JOIN pg_roles r ON (r.oid, r.rolname) = (l.role_oid, l.role_name)
    WHERE l.instance_uid = %s AND l.rotation ->> 'seen' = l.uid || ' ' || l.instance_uid
"""
_CLOSED = """
    SELECT l.uid::text FROM {table} l WHERE l.rotation ? 'closed' AND NOT EXISTS (
        SELECT FROM pg_roles r
        WHERE r.rolcanlogin AND (r.rolname = l.role_name OR l.rotation -> 'slots' ? r.rolname))
"""
_VERIFIED = """
    SELECT r.rolname::text, r.rolcanlogin FROM {registered} t
    JOIN pg_roles r ON (r.oid, r.rolname) = (t.role_oid, t.role_name)
    WHERE t.uid = %s ORDER BY 1
"""


class Closings:
    """Closes and reopens logins. Nothing is dropped, and every password stays."""

    def __init__(self, table: Table, rows: LoginRows, roles: Roles) -> None:
        self._table = table
        self._connection = table.connection
        self._rows = rows
        self._roles = roles

    @translating("cannot read the logins in the ownership registry")
    def seen_logins(self, instance_uid: str) -> set[str]:
        """Return the UIDs of the logins that were seen beside an Instance, and have their roles."""
        if not self._table.has_login_records():
            return set()
        return {uid for (uid,) in self._table.read(_SEEN, [instance_uid])}

    @translating("cannot read the logins in the ownership registry")
    def closed_logins(self) -> set[str]:
        """Return the UIDs of the closed logins, except those with a role that has LOGIN again."""
        if not self._table.has_login_records():
            return set()
        return {uid for (uid,) in self._table.read(_CLOSED)}

    @translating("cannot close the role")
    def close_login(self, row: Row, members: AccountRoles) -> None:
        """Set NOLOGIN, end the sessions, and then forget the cluster, so that this happens once.

        Raises:
            Taken: the login was adopted, or another request has completed the closing.
        """
        for name, member in members.recorded.items():
            if not member.role.administered:  # required to terminate its sessions
                self._roles.administer_role(name)
        disable = partial(self._disable, row)
        oid = members.original.role.oid
        self._roles.change_despite_locks(oid, row.role, disable, attempts=_ATTEMPTS)
        oids = [member.role.oid for member in members.recorded.values()]
        drain(lambda: self._table.retry(row.role, partial(self._end_sessions, row, oids)))

    @translating("cannot record the login's cluster in the ownership registry")
    def spare_login(self, row: Row) -> None:
        """Forget the cluster, so that the login is never closed."""
        self._table.retry(row.role, lambda: self._forget_cluster(self._unchanged(row)))

    @translating("cannot record the login in the ownership registry")
    def hand_over_login(self, row: Row, *, former: str) -> None:
        """Give the row `former` to another login, and reopen what was closed, atomically."""

        def write() -> None:
            self._rows.reassign(row, former=former)
            current = self._rows.row(row.uid)
            if current is None or current.cluster == ClusterRecord():
                return
            # A slot that was retired since must keep its NOLOGIN.
            retired_slots = current.rotation.retired - {current.role}
            for name in self._verified_roles(current):
                if current.cluster.has_closed(name) and name not in retired_slots:
                    self._connection.rows(t"ALTER ROLE {name:i} LOGIN")
            self._rows.record_cluster(current, ClusterRecord())

        self._roles.change(row.role, write)

    def _disable(self, row: Row) -> None:
        current = self._unchanged(row)
        names = [name for name, can_login in self._verified_roles(current).items() if can_login]
        closed = frozenset(names).union(current.cluster.closed or ())
        self._rows.record_cluster(current, replace(current.cluster, closed=closed))
        for name in names:
            self._connection.rows(t"ALTER ROLE {name:i} NOLOGIN")

    def _end_sessions(self, row: Row, oids: list[int]) -> int:
        """Terminate the clients, and return their number. Without any, complete the closing."""
        current = self._unchanged(row)
        if ended := self._roles.sessions.end_late_clients(*oids):
            return ended
        for oid in oids:  # its background workers
            self._roles.sessions.end_all(oid)
        self._forget_cluster(current)
        return 0

    def _forget_cluster(self, row: Row) -> None:
        self._rows.record_cluster(row, replace(row.cluster, seen=""))

    def _unchanged(self, row: Row) -> Row:
        """Read the locked row again; raise Taken unless it is still seen beside that Instance."""
        current = self._rows.row(row.uid)
        if current is None or not current.is_seen_beside(row.instance_uid):
            raise row_changed()
        return current

    def _verified_roles(self, row: Row) -> dict[str, bool]:
        """Return whether each role with its recorded OID has LOGIN, by its name."""
        query = self._table.compose(_VERIFIED, registered=self._table.registered())
        return dict(self._table.read(query, [row.uid]))
