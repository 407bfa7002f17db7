"""A small pool of admin sessions, reset after use and checked before reuse.

Connecting takes longer than all queries of an idle sync. A session serves one version of one
Instance. After a change of the Instance, its earlier sessions are closed, because they would take
connections from applications. Only sessions to `endpoint.database` are pooled, and one whose
statement was interrupted is closed.
"""

import threading
import time
import weakref
from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import NamedTuple

import psycopg
from psycopg.pq import TransactionStatus

from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.values import Credentials, Endpoint
from hooks.core.deadline import CALL_SECONDS, Deadline
from hooks.core.errors import EffectError

MAX_SESSIONS = 8
MAX_AGE_SECONDS = 60.0
"""Maximum session age, after which a changed admin Secret or pg_hba.conf takes effect."""
CHECK_SECONDS = 1.0
"""Timeout of the liveness check before reuse."""

# Like DISCARD ALL, but keeps prepared statements: every request uses the same ones, and planning
# them takes ten times as long as running them.
RESET = """
    CLOSE ALL; SET SESSION AUTHORIZATION DEFAULT; RESET ALL; UNLISTEN *;
    SELECT pg_advisory_unlock_all(); DISCARD TEMP; DISCARD SEQUENCES
"""
"""The last statement of every session in a pool, by which the server's view identifies them."""


@dataclass(frozen=True, slots=True)
class VerifiedCredentials:
    """Admin credentials that their Instance has verified, so that an idle session suffices.

    Attributes:
        instance, version: identify the Instance, and the version of it that was read.
        read: returns the credentials; it is called only to open a new session.
    """

    instance: Hashable
    version: Hashable
    read: Callable[[], Credentials]


class Key(NamedTuple):
    """What a session was opened for. Only a request with the same key reuses it."""

    instance: Hashable
    version: Hashable
    endpoint: Endpoint


class _Entry(NamedTuple):
    """An idle session, and the monotonic time at which it was opened."""

    key: Key
    began: float
    connection: PostgresConnection


class IdleSessions:
    """Idle sessions, shared by all threads."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._idle: list[_Entry] = []
        # psycopg warns about connections that are left open.
        weakref.finalize(self, _close_all, self._idle)

    def take(self, key: Key, deadline: Deadline) -> tuple[PostgresConnection, float] | None:
        """Return a live session and its start time, or None."""
        while (entry := self._pop(key)) is not None:
            connection = entry.connection
            try:
                connection.deadline = deadline
                connection.cap = CHECK_SECONDS
                connection.rows("SELECT 1")
            except psycopg.Error, EffectError:
                connection.close()
                continue
            connection.cap = CALL_SECONDS
            return connection, entry.began
        return None

    def release(self, key: Key, connection: PostgresConnection, began: float) -> None:
        """Reset a session and return it to the pool."""
        try:
            connection.rows(RESET)
            clean = connection.info.transaction_status == TransactionStatus.IDLE
        except psycopg.Error, EffectError:
            clean = False
        if not clean:
            connection.close()
            return
        with self._lock:
            self._idle.append(_Entry(key, began, connection))
            spare = [entry.connection for entry in self._idle[:-MAX_SESSIONS]]
            del self._idle[:-MAX_SESSIONS]
        for each in spare:
            each.close()

    def _pop(self, key: Key) -> _Entry | None:
        """Remove and return the newest session for this key, and close the obsolete ones."""
        oldest = time.monotonic() - MAX_AGE_SECONDS

        def is_obsolete(entry: _Entry) -> bool:
            is_superseded = entry.key.instance == key.instance and entry.key != key
            return entry.began < oldest or is_superseded

        with self._lock:
            obsolete = [entry for entry in self._idle if is_obsolete(entry)]
            usable = [entry for entry in self._idle if entry not in obsolete]
            newest = next((entry for entry in reversed(usable) if entry.key == key), None)
            self._idle[:] = [entry for entry in usable if entry is not newest]
        for entry in obsolete:
            entry.connection.close()
        return newest

    def close(self) -> None:
        """Close all sessions."""
        with self._lock:
            _close_all(self._idle)


def _close_all(idle: list[_Entry]) -> None:
    while idle:
        idle.pop().connection.close()
