"""A raw socket server for malformed or slow responses, and a resolver for one name."""

import socket
import threading
from contextlib import suppress
from typing import Self

import pytest


def resolve_only(monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    """Resolve exactly this spelling of a name to 127.0.0.1, and no other name."""
    resolve = socket.getaddrinfo

    def only(host, *arguments, **options):
        if host != name:
            raise socket.gaierror
        return resolve("127.0.0.1", *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", only)


class Listener:
    """Records what it receives, and sends fixed bytes on each connection.

    Args:
        answer: the bytes to send.
        gets: the bytes to send for a GET instead, unless empty.
        every: the seconds between two bytes; 0 sends all at once.
    """

    def __init__(self, response: bytes = b"", *, gets: bytes = b"", every: float = 0) -> None:
        self._gets = gets
        self._answer, self._every = response, every
        self.seen: list[bytes] = []
        self._closed = threading.Event()
        self._socket = socket.create_server(("127.0.0.1", 0))
        self.port = self._socket.getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._closed.set()
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        self._socket.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._socket.accept()
                threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with client, suppress(OSError):
            self.seen.append(client.recv(65536))
            if self._gets and self.seen[-1].startswith(b"GET"):
                client.sendall(self._gets)
                return
            size = 1 if self._every else 65536
            for start in range(0, len(self._answer), size):
                client.sendall(self._answer[start : start + size])
                self._closed.wait(self._every)
