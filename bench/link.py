"""A relay on loopback that makes a server seem distant, and counts the round trips to it."""

import socket
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from queue import SimpleQueue
from typing import Self

_HOST = "127.0.0.1"


@dataclass(slots=True)
class _Client:
    is_waiting: bool = False


class Link:
    """Forwards the connections on `port` to another port, with a round-trip time in seconds.

    Attributes:
        round_trips: how often a client has waited for the server, including TCP's handshake.
    """

    def __init__(self, target: int, seconds: float) -> None:
        self._target = target
        self._seconds = seconds
        self._listener = socket.create_server((_HOST, 0))
        self.port = int(self._listener.getsockname()[1])
        self.round_trips = 0
        self.connections = 0

    def __enter__(self) -> Self:
        _start(self._accept)
        return self

    def __exit__(self, *_: object) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                near, _ = self._listener.accept()
                _start(self._serve, near)

    def _serve(self, near: socket.socket) -> None:
        self.connections += 1
        self.round_trips += 1
        time.sleep(self._seconds)  # noqa: TID251  the delay is the purpose
        client = _Client()

        def on_request(data: bytes) -> None:
            client.is_waiting = bool(data)  # one that has closed its connection waits for nothing

        def on_response(_data: bytes) -> None:
            self.round_trips += client.is_waiting
            client.is_waiting = False

        with near, socket.create_connection((_HOST, self._target)) as far:
            requests = _start(self._forward, near, far, on_request)
            self._forward(far, near, on_response)
            requests.join()

    def _forward(
        self, source: socket.socket, sink: socket.socket, on_read: Callable[[bytes], None]
    ) -> None:
        """Delay one direction until its end. Reading goes on meanwhile, so no delays add up."""
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        in_transit = SimpleQueue[tuple[float, bytes]]()
        delivery = _start(_deliver, in_transit, sink)
        while True:
            data = _read(source)
            on_read(data)
            in_transit.put((time.monotonic() + self._seconds / 2, data))
            if not data:
                break
        delivery.join()


def _read(source: socket.socket) -> bytes:
    try:
        return source.recv(65536)
    except OSError:
        return b""


def _deliver(in_transit: SimpleQueue[tuple[float, bytes]], sink: socket.socket) -> None:
    with suppress(OSError):
        while True:
            due, data = in_transit.get()
            time.sleep(max(0.0, due - time.monotonic()))  # noqa: TID251  the delay is the purpose
            if not data:
                break
            sink.sendall(data)
        sink.shutdown(socket.SHUT_WR)


def _start(target: Callable[..., None], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=target, args=arguments, daemon=True)
    thread.start()
    return thread
