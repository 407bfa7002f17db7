"""A PostgreSQL server that test modules use in turn, until their leftovers fill the memory."""

MAX_DATABASES = 60
"""Tests do not drop theirs, and each takes 8 MB of tmpfs."""


class SharedServer:
    """Replaces its server between two modules, which also begins a new log."""

    def __init__(self, start):
        self._start = start
        self._server = start()

    def lend(self):
        """Return the server for the next module."""
        [(databases,)] = self._server.sql("SELECT count(*) FROM pg_database")
        if databases > MAX_DATABASES:
            self._server.stop()
            self._server = self._start()
        return self._server

    def close(self):
        self._server.stop()
