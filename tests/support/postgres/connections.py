"""Observe the controller's connections on the client, where a close takes effect at once."""

from typing import Any

import pytest
from psycopg import pq

from hooks.clients.postgres.connecting.connection import PostgresConnection


class Connections:
    """Records the connections that the controller opens from now on.

    Attributes:
        users: the user of each connection, in order.
        peak: the most that were open at once.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.users: list[str] = []
        self.peak = 0
        self._connections: list[PostgresConnection] = []
        wrap = PostgresConnection.wrap

        def wrap_and_record(pgconn: pq.abc.PGconn, *arguments: Any) -> PostgresConnection:
            connection = wrap(pgconn, *arguments)
            self.users.append(connection.info.user)
            self._connections.append(connection)
            self.peak = max(self.peak, len(self.open_users()))
            return connection

        monkeypatch.setattr(PostgresConnection, "wrap", wrap_and_record)

    def open_users(self) -> list[str]:
        """Return the users of the connections that are still open."""
        return [each.info.user for each in self._connections if not each.closed]
