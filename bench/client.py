"""An HTTP client that works like Metacontroller's: a few workers with persistent connections."""

import http.client
import ssl
import threading
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from urllib.parse import urlsplit

from metalocal.metacontroller.webhook import HookConnection

TIMEOUT_SECONDS = 60
OK = 200


@dataclass(frozen=True, slots=True)
class Call:
    """A request; without a body it is a GET."""

    path: str
    body: bytes = b""


class Client:
    """One connection to the controller."""

    def __init__(self, connection: HookConnection) -> None:
        context = ssl.create_default_context(cafile=str(connection.ca_file))
        self._http = http.client.HTTPSConnection(
            urlsplit(connection.base_url).netloc, timeout=TIMEOUT_SECONDS, context=context
        )
        self._headers = {
            "Authorization": f"Bearer {connection.token}",
            "Content-Type": "application/json",
        }

    def send(self, call: Call) -> tuple[int, bytes]:
        """Send a request and return the status and body of the response."""
        method = "POST" if call.body else "GET"
        self._http.request(method, call.path, call.body or None, self._headers)
        response = self._http.getresponse()
        return response.status, response.read()

    def timed(self, call: Call) -> float:
        """Return the duration of a request in seconds. The response must be a 200."""
        started = time.perf_counter()
        status, body = self.send(call)
        seconds = time.perf_counter() - started
        assert status == OK, (status, body[:500])
        return seconds

    def close(self) -> None:
        """Close the connection."""
        self._http.close()


class Workers:
    """Clients that send requests from a shared queue."""

    def __init__(self, clients: Sequence[Client]) -> None:
        self._clients = clients

    def run(self, calls: Iterable[Call]) -> tuple[float, Counter[int]]:
        """Send all calls; return the elapsed seconds and the count of each status."""
        shared = _SharedIterator(iter(calls))
        statuses: list[Counter[int]] = [Counter() for _ in self._clients]
        threads = [
            threading.Thread(target=_work, args=(client, shared, seen), daemon=True)
            for client, seen in zip(self._clients, statuses, strict=True)
        ]
        started = time.perf_counter()
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        return time.perf_counter() - started, sum(statuses, Counter())


class _SharedIterator:
    """A thread-safe iterator."""

    def __init__(self, calls: Iterator[Call]) -> None:
        self._calls = calls
        self._lock = threading.Lock()

    def next(self) -> Call | None:
        with self._lock:
            return next(self._calls, None)


def _work(client: Client, calls: _SharedIterator, statuses: Counter[int]) -> None:
    while (call := calls.next()) is not None:
        statuses[client.send(call)[0]] += 1


@contextmanager
def workers(connection: HookConnection, count: int) -> Iterator[Workers]:
    """Yield `count` workers, each with its own connection."""
    clients = [Client(connection) for _ in range(count)]
    try:
        yield Workers(clients)
    finally:
        for client in clients:
            client.close()
