"""Connect to PostgreSQL as an application does, with the values of its Secret."""

from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

import psycopg
from psycopg.conninfo import make_conninfo

from hooks_demo.servers.postgres import Credentials, PostgresServer


class SessionIdentity(NamedTuple):
    user: str
    database: str


def log_in_with_secret(
    server: PostgresServer, secret: Mapping[str, str], directory: Path
) -> SessionIdentity:
    """Return the session's user and database. The Secret's CA is written to `directory`."""
    ca = directory / "application-ca.crt"
    ca.write_text(secret["ca.crt"])
    login = Credentials(secret["username"], secret["password"])
    parameters = server.parameters(login, database=secret["database"])
    parameters |= {"host": secret["host"], "port": secret["port"], "sslrootcert": str(ca)}
    with psycopg.connect(make_conninfo(**parameters)) as connection:
        row = connection.execute("SELECT current_user, current_database()").fetchone()
    assert row is not None
    return SessionIdentity(*row)
