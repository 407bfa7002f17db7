"""Applications that use up the connections of a server, and an address that accepts none."""

import socket
from contextlib import ExitStack, contextmanager, suppress

import psycopg


def exhaust_connections(env, login, sessions, database=""):
    """Open as many connections as the server accepts, and return their number."""
    opened = 0
    for _ in range(25):
        with suppress(psycopg.OperationalError):
            sessions.enter_context(env.session(login, database))
            opened += 1
    return opened


@contextmanager
def busy(env):
    """Leave fewer connections free than the reserve, even without the controller's idle ones."""
    used = "SELECT count(*) FROM pg_stat_activity WHERE usename = %s AND datid IS NOT NULL"
    with ExitStack() as stack:
        allowed = int(env.query_column("SHOW max_connections")[0])
        superuser = env.postgres.superuser
        while env.query_column(used, superuser.name)[0] < allowed * 0.8 - 2:
            stack.enter_context(env.session(superuser, "postgres"))
        yield


@contextmanager
def dead_address():
    """Yield an address that refuses connections."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{closed.getsockname()[1]}"
