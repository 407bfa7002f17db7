"""Log in through a client endpoint, which is usually a connection pooler.

Poolers reject startup options and share server sessions, so this sets nothing and only reads.
"""

from contextlib import closing, suppress
from pathlib import Path

import psycopg

from hooks.clients.postgres.connecting import addresses, ca
from hooks.clients.postgres.connecting.connection import (
    CONNECT_FLOOR_SECONDS,
    PostgresConnection,
    explain,
)
from hooks.clients.postgres.connecting.libpq import HandshakeFailed, conninfo, handshake
from hooks.clients.postgres.errors import SYSTEM, LimitReached, Meaning
from hooks.clients.postgres.values import Credentials, Endpoint, SessionInfo
from hooks.core.deadline import Deadline
from hooks.core.errors import Misconfigured, Refused, Unavailable

_SESSION = (
    "SELECT current_user, session_user, pg_catalog.current_database(),"
    " pg_catalog.pg_is_in_recovery()"
)

# The SQLSTATEs of the role's own statement_timeout, idle_session_timeout and transaction_timeout.
_TIMEOUTS = frozenset({"57014", "57P05", "25P04"})
_TIMED_OUT = "the test query exceeded a timeout of the role"

# PgBouncer reports every failure with the same SQLSTATE.
_REJECTED = Meaning(
    Refused, "the pooler rejected the login", "see the pooler's log, and docs/guides/pooler.md"
)
_NO_SCRAM = Meaning(
    Refused, "the pooler does not request a SCRAM password", "set auth_type = scram-sha-256"
)
_NO_ADDRESS = Meaning(Unavailable, "the host name does not resolve", "correct the host name")
_UNREACHABLE = Meaning(
    Unavailable,
    "the pooler does not respond",
    "check the pooler's address and log, and network policies",
)
_BUSY = Meaning(
    LimitReached, "the pooler has no free server connection", "see the pooler's log and pool size"
)
_MISROUTED = Meaning(
    Misconfigured,
    "the pooler leads to another role, another database or a standby",
    "correct the pooler's routing",
)


def log_in(
    endpoint: Endpoint, credentials: Credentials, deadline: Deadline, ca_file: Path | None
) -> SessionInfo:
    """Log in and run a query, because a pooler may not connect to the server before that.

    Raises:
        LimitReached: the password was accepted, but the query was queued or timed out.
        EffectError: applications cannot use this endpoint.
    """
    with closing(_connect(endpoint, credentials, deadline, ca_file)) as connection:
        connection.cap = CONNECT_FLOOR_SECONDS
        try:
            ((role, *session),) = connection.execute(_SESSION).fetchall()
        except Unavailable:
            raise _BUSY.error() from None
        except psycopg.Error as error:
            if error.sqlstate in _TIMEOUTS:
                raise LimitReached(SYSTEM, _TIMED_OUT) from None
            raise _REJECTED.error() from None
    if session != [credentials.username, endpoint.database, False]:
        raise _MISROUTED.error()
    return SessionInfo(role, endpoint.database, frozenset())


def _connect(
    endpoint: Endpoint, credentials: Credentials, deadline: Deadline, ca_file: Path | None
) -> PostgresConnection:
    """Connect to the first address that responds. A silent pooler must leave time for the sync."""
    try:
        resolved = addresses.resolve(endpoint)
    except Unavailable:
        raise _NO_ADDRESS.error() from None
    deadline.timeout(SYSTEM, floor=CONNECT_FLOOR_SECONDS)
    spare = deadline.left() - CONNECT_FLOOR_SECONDS
    for address in resolved:
        try:
            with ca.file_for(address, ca_file) as trusted:
                target = conninfo(
                    address, credentials, ca_file=trusted, require_auth="scram-sha-256", options=b""
                )
                pgconn = handshake(target, left=lambda: deadline.left() - spare)
            return PostgresConnection.wrap(pgconn, deadline)
        except HandshakeFailed as failure:
            if failure.code or failure.method_refused:
                meaning = _REJECTED if failure.code else _NO_SCRAM
                raise meaning.error() from None
            with suppress(Unavailable):
                raise explain(failure, address, deadline, ca_file, "pooler") from None
    raise _UNREACHABLE.error()
