"""An HTTP server that passes each request to a function, with one thread per connection.

Closing it also drops keep-alive connections, so that no client keeps using a stopped server.
"""

import contextlib
import json
import socket
import ssl
import sys
import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Self, override
from urllib.parse import parse_qsl, urlsplit

_POLL_SECONDS = 0.02
_MAX_HANG_SECONDS = 30.0


@dataclass(frozen=True, slots=True)
class Request:
    """An HTTP request. The path is still percent-encoded, and header names are in title case."""

    method: str
    target: str
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    body: bytes = field(default=b"", repr=False)

    @property
    def path(self) -> str:
        """Return the target without its query."""
        return urlsplit(self.target).path

    @property
    def query(self) -> dict[str, str]:
        """Return the query parameters; the last value of a repeated name wins."""
        return dict(parse_qsl(urlsplit(self.target).query, keep_blank_values=True))


@dataclass(frozen=True, slots=True)
class Response:
    """An HTTP response."""

    status: int = 200
    body: bytes = field(default=b"", repr=False)
    headers: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def of(cls, document: object, status: int = 200) -> Self:
        """Return a JSON response."""
        return cls(status, json.dumps(document).encode(), {"Content-Type": "application/json"})


@dataclass(frozen=True, slots=True)
class Upgrade:
    """The connection is handed over to `serve` after a 101."""

    headers: Mapping[str, str]
    serve: Callable[[socket.socket], None]


Respond = Callable[[Request], Response | Upgrade | None]
"""Handles a request; returning None drops the connection."""


@dataclass(frozen=True, slots=True)
class Fault:
    """A failure to inject instead of the normal response.

    Attributes:
        method, path: substrings that a request must contain; empty matches every request.
        times: how many requests fail.
        processed: the server still processes the request.
        status: the status to return; None closes the connection without a response.
        hangs: hang until `release` is called, and ignore `status`.
    """

    method: str = ""
    path: str = ""
    times: int = 1
    processed: bool = False
    status: int | None = None
    headers: Mapping[str, str] = field(default_factory=dict)
    body: str = ""
    hangs: bool = False


class HttpServer:
    """An HTTP server, on loopback by default. Use it as a context manager.

    Attributes:
        respond: the request handler; it can be replaced at any time.
        faults: the pending faults; the first match applies.
    """

    def __init__(
        self,
        respond: Respond,
        *,
        tls: ssl.SSLContext | None = None,
        address: tuple[str, int] = ("127.0.0.1", 0),
    ) -> None:
        """Bind a port, by default a free one. Requests are not served before `with`."""
        self.respond = respond
        self.faults: list[Fault] = []
        self._lock = threading.Lock()
        self._released = threading.Event()
        self._scheme = "https" if tls else "http"
        try:
            self._server = _Server(self._answer, tls, address)
        except OSError as error:
            # Report the address as the error's file name, so that callers can print it.
            raise OSError(error.errno, error.strerror, f"{address[0]}:{address[1]}") from error
        self._thread = threading.Thread(
            target=self._server.serve_forever, args=(_POLL_SECONDS,), daemon=True
        )

    @property
    def port(self) -> int:
        """Return the port that the server listens on."""
        return int(self._server.server_address[1])

    @property
    def url(self) -> str:
        """Return the server's base URL."""
        return f"{self._scheme}://{self._server.server_address[0]!s}:{self.port}"

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def release(self) -> None:
        """Release all requests that a hanging fault is holding."""
        self._released.set()

    def close(self) -> None:
        """Stop, and drop every connection."""
        self.release()
        self._server.shutdown()
        self._server.server_close()
        self._server.drop_connections()
        self._thread.join()

    def _answer(self, request: Request) -> Response | Upgrade | None:
        fault = self._consume_fault(request)
        if fault is None:
            return self.respond(request)
        if fault.processed:
            self.respond(request)
        if fault.hangs:
            self._released.wait(_MAX_HANG_SECONDS)
            return None
        if fault.status is None:
            return None
        return Response(fault.status, fault.body.encode(), fault.headers)

    def _consume_fault(self, request: Request) -> Fault | None:
        """Return the first matching fault, and decrement its count."""
        with self._lock:
            for index, fault in enumerate(self.faults):
                if fault.method in request.method and fault.path in request.path:
                    remaining = replace(fault, times=fault.times - 1)
                    self.faults[index : index + 1] = [remaining] if remaining.times else []
                    return fault
        return None


_Raw = socket.socket | tuple[bytes, socket.socket]  # the request types of socketserver


class _Server(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 64

    def __init__(
        self, respond: Respond, tls: ssl.SSLContext | None, address: tuple[str, int]
    ) -> None:
        self.respond = respond
        self._tls = tls
        self._connections: set[socket.socket] = set()
        super().__init__(address, _Handler)

    @override
    def finish_request(self, request: _Raw, client_address: object) -> None:
        """Do the TLS handshake in the connection's thread, so a stalled client blocks no other."""
        if not isinstance(request, socket.socket):
            raise TypeError("a stream server is given sockets")
        with self._wrap_tls(request) as connection:
            self._connections.add(connection)
            try:
                _Handler(connection, client_address, self)
            finally:
                self._connections.discard(connection)

    def _wrap_tls(self, request: socket.socket) -> socket.socket:
        if self._tls is None:
            return request
        connection = self._tls.wrap_socket(request, server_side=True, do_handshake_on_connect=False)
        try:
            connection.do_handshake()
        except ssl.SSLError:
            _close_gracefully(connection)
            raise
        return connection

    @override
    def handle_error(self, request: _Raw, client_address: object) -> None:
        """Ignore client disconnects, but still print other errors."""
        if not isinstance(sys.exception(), OSError):
            super().handle_error(request, client_address)

    def drop_connections(self) -> None:
        for connection in list(self._connections):
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: _Server

    def _serve(self) -> None:
        length = int(self.headers.get("Content-Length") or 0)
        body = self.rfile.read(length)
        if len(body) < length:
            raise ConnectionResetError("the client left before it had sent the whole body")
        headers = {name.title(): value for name, value in self.headers.items()}
        response = self.server.respond(Request(self.command, self.path, headers, body))
        if isinstance(response, Upgrade):
            self.close_connection = True
            self._send(101, response.headers)
            response.serve(self.connection)
        elif response is None:
            self.close_connection = True
        else:
            self._send(
                response.status, {**response.headers, "Content-Length": str(len(response.body))}
            )
            self.wfile.write(response.body)

    def _send(self, status: int, headers: Mapping[str, str]) -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = _serve  # noqa: N815 - http.server's names

    @override
    def log_message(self, *_: object) -> None:
        """Log nothing: requests may carry passwords."""


def _close_gracefully(connection: socket.socket) -> None:
    """Close after the client has read the TLS alert; an immediate close would discard it."""
    connection.settimeout(1)
    with connection, contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_WR)
        while connection.recv(65536):
            pass
