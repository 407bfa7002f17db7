"""PostgreSQL servers as one request sees them."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from pathlib import Path

import psycopg
from psycopg import sql

from hooks.clients.postgres import addresses, certificate, extensions
from hooks.clients.postgres.admin import Admin
from hooks.clients.postgres.connection import Connection, closing_on_error
from hooks.clients.postgres.errors import NOT_LET_IN, SYSTEM, UNKNOWN_SETTING, translating
from hooks.clients.postgres.idle import IdleSessions
from hooks.clients.postgres.locks import Blockers
from hooks.clients.postgres.privileges import catalog
from hooks.clients.postgres.privileges.owner import OwnerSession
from hooks.clients.postgres.values import (
    Available,
    CertificateNames,
    Endpoint,
    Login,
    Presence,
)
from hooks.clients.recent import Recent
from hooks.core.deadline import Deadline
from hooks.core.errors import Denied, Misconfigured, Refused, read_or_error

_SCRAM = "scram-sha-256"

# What an administrator's login may use besides.
_HASHED = f"{_SCRAM},md5"
_ANY = f"{_HASHED},password"


class PostgresServers:
    """How servers are reached; the same for all requests.

    Args:
        ca_file: the authorities that verify-ca and verify-full trust.
        schema: the schema of the ownership registry.
        keepers: roles that keep CONNECT on tenants' databases.
    """

    def __init__(
        self,
        *,
        ca_file: Path | None,
        schema: str = "tenant_registry",
        keepers: frozenset[str] = frozenset(),
    ) -> None:
        self.ca_file = ca_file
        self.schema = schema
        self.keepers = keepers
        self.idle = IdleSessions()
        self.versions: dict[tuple[str, int], int] = {}  # last seen, by host and port
        self.fit = Recent()  # servers whose new databases need nothing before their owners come

    def bind(self, deadline: Deadline) -> Postgres:
        """Return the servers for a request that ends then."""
        return Postgres(self, deadline)


class Postgres:
    """Connections to PostgreSQL servers, made for one request."""

    def __init__(self, servers: PostgresServers, deadline: Deadline) -> None:
        self._servers = servers
        self._deadline = deadline

    def certificate(self, endpoint: Endpoint) -> CertificateNames:
        """Shake hands and read the server's names; the chain is verified against our CA.

        Raises:
            Refused: the server has no TLS, or its certificate is not trusted.
            Unavailable: nobody answers.
        """
        return certificate.read(endpoint, self._deadline, ca_file=self._servers.ca_file)

    @contextmanager
    def administer(
        self, endpoint: Endpoint, login: Login, *, proved: bool = False
    ) -> Iterator[Admin]:
        """Open an admin session; leaving it frees its locks.

        Where the Instance has proved this login, an idle session of the last minute will do.
        """
        idle, key = self._servers.idle, (endpoint, login)
        connection, began = (proved and idle.take(key, self._deadline)) or (
            self._open(endpoint, login, require_auth=_admins(endpoint)),
            time.monotonic(),
        )
        with closing_on_error(connection):
            yield Admin(connection, self._servers.schema, self._servers.keepers)
        if proved:
            idle.give(key, connection, began)
        else:
            connection.close()

    def log_in(self, endpoint: Endpoint, login: Login, *, privileges: bool = False) -> Presence:
        """Verify a password by logging in; optionally read the role's privileges too."""
        with closing(self._open(endpoint, login, require_auth=_SCRAM)) as connection:
            if not connection.pgconn.used_password:
                raise Refused(SYSTEM, "the server lets the role in without a password")
            presence = connection.presence
            if not privileges:
                return presence
            found = read_or_error(lambda: catalog.read(connection, presence.role))
            return replace(presence, privileges=found)

    def create_extension(self, endpoint: Endpoint, login: Login, *names: str) -> Presence:
        """Install extensions in endpoint.database with the rights of `login`, and say what it saw.

        The session is one that the database's settings cannot steer.
        """
        require_auth = _SCRAM if login.salt else _admins(endpoint)
        with closing(self._open(endpoint, login, require_auth=require_auth)) as connection:
            for name in names:
                extensions.create(connection, name)
            there = connection.presence.extensions.union(names)
            return replace(connection.presence, extensions=there)

    @contextmanager
    def owner(
        self, endpoint: Endpoint, owner: Login, role: str, blockers: Blockers
    ) -> Iterator[OwnerSession]:
        """Log in to endpoint.database as its owner, to change the rights of a login there."""
        with closing(self._open(endpoint, owner, require_auth=_SCRAM)) as connection:
            yield OwnerSession(connection, role, blockers)

    def prepare(
        self, endpoint: Endpoint, admin: Login, wanted: Sequence[Available], *, owner: str
    ) -> None:
        """Make a database that nobody has been in yet fit for its owner, and install extensions.

        What its owner may install is the owner's afterwards, as if it had done so itself.
        """
        try:
            session = self._open(endpoint, admin, require_auth=_admins(endpoint))
        except Refused as refused:
            # Who writes pg_hba.conf may keep the admin out, and has no provider's template0.
            if refused.code == NOT_LET_IN and not wanted:
                return
            raise
        with closing(session) as connection:
            if not _let_create(connection, owner):
                self._servers.fit.add(replace(endpoint, database=""))
            for extension in wanted:
                role = sql.Identifier(owner) if extension.by_owner else sql.SQL("NONE")
                with translating("cannot act as the owner"):
                    connection.rows(sql.SQL("SET ROLE {}").format(role))
                extensions.create(connection, extension.name)

    def is_fit(self, endpoint: Endpoint) -> bool:
        """Return whether a new database there is fit for its owner as it comes.

        `prepare` saw it of another one in the last minute, and all are copies of one template.
        """
        return replace(endpoint, database="") in self._servers.fit

    def _open(self, endpoint: Endpoint, login: Login, *, require_auth: str) -> Connection:
        """Connect with the startup options for the version that the server last reported.

        An admin session precedes every session in a tenant's database, so it is known by then.
        """
        versions, key = self._servers.versions, (endpoint.host, endpoint.port)

        def opened(place: Endpoint, seconds: float) -> Connection:
            return Connection.open(
                place,
                login,
                self._deadline,
                seconds=seconds,
                ca_file=self._servers.ca_file,
                require_auth=require_auth,
                server_version=versions.get(key, 0),
            )

        try:
            connection = addresses.connect(endpoint, self._deadline, opened)
        except Misconfigured as error:
            if error.code != UNKNOWN_SETTING:
                raise
            versions.pop(key, None)  # an older server has taken its place
            connection = addresses.connect(endpoint, self._deadline, opened)
        versions[key] = connection.pgconn.server_version
        return connection


def _admins(endpoint: Endpoint) -> str:
    """Return the ways in which an admin may log in: in clear only to a server with its name.

    With verify-ca it is any server that the CA has signed, which may be one for everybody.
    """
    return _ANY if endpoint.ssl_mode == "verify-full" else _HASHED


# In a database that was made from a provider's template0 the schema may be the provider's.
_CLOSED_SCHEMA = """
    SELECT pg_get_userbyid(nspowner)::text FROM pg_namespace
    WHERE nspname = 'public' AND NOT (has_schema_privilege(%(owner)s, oid, 'CREATE')
        AND has_schema_privilege(%(owner)s, oid, 'USAGE'))
"""


# Whether the owner's rights there come from a GRANT, of this attempt or of an earlier one.
_GRANTED = """
    SELECT true FROM pg_namespace n CROSS JOIN aclexplode(n.nspacl) a
    WHERE n.nspname = 'public' AND pg_get_userbyid(a.grantee) = %(owner)s
"""


@translating("cannot let the owner create tables in schema public")
def _let_create(connection: Connection, owner: str) -> bool:
    """Let the owner of the database use its schema public; return whether that took a GRANT."""
    values = {"owner": owner}
    if connection.rows(_CLOSED_SCHEMA, values):
        grant = sql.SQL("GRANT ALL ON SCHEMA public TO {} WITH GRANT OPTION")
        with suppress(psycopg.errors.InsufficientPrivilege):  # or it warns, and has done nothing
            connection.rows(grant.format(sql.Identifier(owner)))
        for (keeper,) in connection.rows(_CLOSED_SCHEMA, values):
            raise Denied(
                SYSTEM,
                f"schema public belongs to {keeper}, so the owner of the database could create no"
                f' tables there: have an administrator run GRANT "{keeper}" TO <admin role>',
            )
    return bool(connection.rows(_GRANTED, values))
