"""One admin session per Instance that stays open, for when the server accepts no new ones."""

import threading
import time
import weakref
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass

from hooks.clients import Admin, Credentials, Endpoint, Services
from hooks.core.errors import Unavailable

_UNUSED_SECONDS = 1800
"""After this, another replica is assumed to have finalized the Instance."""


@dataclass(frozen=True, slots=True)
class _Session:
    target: tuple[Endpoint, Credentials]
    start_time: str
    admin: Admin
    stack: ExitStack
    used: float


class ReservedSessions:
    """The sessions by Instance name, shared by all threads. One that is in use is not listed."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._sessions: dict[str, _Session] = {}
        weakref.finalize(self, _close_all, self._sessions)

    @contextmanager
    def use(
        self, name: str, target: tuple[Endpoint, Credentials], start_time: str, services: Services
    ) -> Iterator[Admin]:
        """Borrow an Instance's session, or open it. An exception in the block closes it.

        `start_time` is that of the server at the address, or empty if it could not be read. After
        a switchover, the previous server can keep running with its sessions.
        """
        with self._lock:
            kept = self._sessions.pop(name, None)
        with kept.stack if kept else ExitStack() as stack:
            admin = None
            if kept and kept.target == target and start_time in {"", kept.start_time}:
                with suppress(Unavailable):
                    kept.admin.resume(services.deadline)
                    admin = kept.admin
                    start_time = kept.start_time
            if admin is None:
                stack.close()
                admin = stack.enter_context(services.postgres.administer(*target))
            yield admin
            with self._lock:
                self._discard(name)
                self._sessions[name] = _Session(
                    target, start_time, admin, stack.pop_all(), time.monotonic()
                )

    def release(self, name: str) -> None:
        """Close the session of a deleted Instance."""
        with self._lock:
            self._discard(name)

    def _discard(self, name: str) -> None:
        for key, session in list(self._sessions.items()):
            if key == name or time.monotonic() - session.used > _UNUSED_SECONDS:
                self._sessions.pop(key).stack.close()


def _close_all(sessions: dict[str, _Session]) -> None:
    for session in sessions.values():
        session.stack.close()
