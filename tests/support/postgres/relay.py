"""A TCP relay in front of the server that can simulate a pooler or drop traffic."""

import socket
import struct
import threading
from contextlib import suppress
from typing import Self

from hooks_demo.servers.postgres import PostgresServer

_SSL_REQUEST = struct.pack("!ii", 8, 80877103)


class Relay:
    """Accepts connections on `port`, and forwards them to the server."""

    def __init__(
        self, target: int | None, host: str = "127.0.0.1", *, at: str = "127.0.0.1"
    ) -> None:
        """Forward from the address `at` to this port of the host; None never responds."""
        self._target, self._host = target, host
        self.accepted = 0
        self._rewrite = False
        self._refuses_tls = False
        self._answer = b""
        self._silent = threading.Event()
        self._sockets: list[socket.socket] = []
        self._listener = socket.create_server((at, 0))
        self.port = int(self._listener.getsockname()[1])
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop listening, and close every connection."""
        for one in [self._listener, *self._sockets]:
            with suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)
            one.close()

    def switch_to(self, target: int) -> None:
        """Forward new connections to another port, as a floating address does at a failover."""
        self._target = target

    def change_process_id(self) -> None:
        """Report a process ID other than the backend's, as a pooler does."""
        self._rewrite = True

    def refuse_tls(self) -> None:
        """Respond as a server without TLS does."""
        self._refuses_tls = True

    def answer(self, code: str, text: str) -> None:
        """Respond to everything with this PostgreSQL error."""
        fields = [b"SFATAL", b"VFATAL", b"C" + code.encode(), b"M" + text.encode(), b""]
        body = b"".join(field + b"\0" for field in fields)
        self._answer = b"E" + struct.pack("!i", len(body) + 4) + body

    def go_silent(self) -> None:
        """Drop all traffic from now on."""
        self._silent.set()

    def silence_open_connections(self) -> None:
        """Drop all further traffic of the open connections; new ones work."""
        self._silent.set()
        self._silent = threading.Event()

    def close_open_connections(self) -> None:
        """Close the open connections, so that both ends notice."""
        for one in list(self._sockets):
            with suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                self._sockets.append(client)
                self.accepted += 1
                if self._target is not None:
                    server = socket.create_connection((self._host, self._target))
                    self._sockets.append(server)
                    for pair in ((client, server), (server, client)):
                        pair[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                        threading.Thread(target=self._pump, args=pair, daemon=True).start()

    def _pump(self, source: socket.socket, sink: socket.socket) -> None:
        silent = self._silent
        with suppress(OSError):
            while data := source.recv(65536):
                if self._refuses_tls and data == _SSL_REQUEST:
                    source.sendall(b"N")
                elif self._answer:
                    source.sendall(self._answer)
                elif not silent.is_set():
                    sink.sendall(self._changed(data))
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def _changed(self, data: bytes) -> bytes:
        """Rewrite the process id in BackendKeyData, which is `K`, its length, and the id."""
        head = b"K" + struct.pack("!i", 12)
        at = data.find(head) if self._rewrite else -1
        if at < 0:
            return data
        at += len(head)
        return data[:at] + struct.pack("!i", 1) + data[at + 4 :]


HOST = "orders.db.example.com"
ELSEWHERE = "127.0.0.2"


class Elsewhere(PostgresServer):
    """A server on another loopback address."""

    hostaddr = ELSEWHERE
