"""A client that takes its time to log in."""

import select

import psycopg
from psycopg import pq
from psycopg.conninfo import make_conninfo

from tests.support.server.process import until


class PausedClient:
    """A client that has received the server's request for its password, and not answered yet."""

    def __init__(self, env, credentials):
        target = make_conninfo(**env.postgres.parameters(credentials, database=env.name))
        self._pgconn = pq.PGconn.connect_start(target.encode())
        until(lambda: self._poll() == pq.ConnStatus.AWAITING_RESPONSE)
        until(lambda: select.select([self._pgconn.socket], [], [], 0)[0])

    def _poll(self):
        self._pgconn.connect_poll()
        return self._pgconn.status

    def finish(self):
        """Complete the login, and return the session."""
        until(lambda: self._poll() in (pq.ConnStatus.OK, pq.ConnStatus.BAD))
        assert self._pgconn.status == pq.ConnStatus.OK, self._pgconn.get_error_message()
        session = psycopg.Connection(self._pgconn)
        session.autocommit = True
        return session
