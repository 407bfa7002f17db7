"""A connection that one request can use several times."""

from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager

from hooks.clients.postgres.connecting.connection import PostgresConnection, closing_on_error


class KeptConnection:
    """Keeps a connection between its uses during `keeping`, and otherwise closes it after each."""

    def __init__(self) -> None:
        self._is_keeping = False
        self._key: Hashable = None
        self._idle: PostgresConnection | None = None

    @contextmanager
    def keeping(self) -> Iterator[None]:
        """Keep the connection until the end of the block, at most."""
        self._is_keeping = True
        try:
            yield
        finally:
            self._is_keeping = False
            self.close()

    @contextmanager
    def use(
        self, key: Hashable, connect: Callable[[], PostgresConnection]
    ) -> Iterator[PostgresConnection]:
        """Yield the kept connection if it has this key, or else a new one. An error closes it."""
        if key != self._key:
            self.close()
        connection = self._idle or connect()
        self._idle = None
        with closing_on_error(connection):
            yield connection
        if self._is_keeping and not connection.closed:
            self._key = key
            self._idle = connection
        else:
            connection.close()

    def close(self) -> None:
        """Close the kept connection, if there is one."""
        if self._idle is not None:
            self._idle.close()
            self._idle = None
