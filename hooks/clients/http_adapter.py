"""A transport adapter for the requests library that limits a call's duration and header size.

The library's own timeout applies to each socket operation, so a server that sends one byte at a
time never triggers it. Here one deadline covers the whole call:

1. `BoundedAdapter.send_within` stores the deadline in `_current_call`. That is a thread-local,
   because requests, urllib3 and http.client cannot pass an argument down to the socket.
2. The adapter's pool makes a `_HttpConnection` or `_HttpsConnection`, which opens a `_Socket`.
3. Before each operation, the socket sets its timeout to what remains of the deadline.
"""

import http.client
import socket
import ssl
import threading
import time
from functools import partial
from typing import TYPE_CHECKING, Any, override

import requests
import urllib3
from requests.adapters import HTTPAdapter
from urllib3.connection import HTTPConnection
from urllib3.exceptions import NewConnectionError

from hooks.clients.tls import TlsConnection, Trust

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer, WriteableBuffer

POOL_SIZE = 32
"""Idle connections to keep: one per thread."""
_MAX_HEADER_BYTES = 256 * 1024
"""Includes "100 Continue" responses, which a server could send indefinitely."""


class BoundedAdapter(HTTPAdapter):
    """The connections to one server, which all threads share."""

    def __init__(self, url: str, trust: Trust) -> None:
        super().__init__(pool_maxsize=POOL_SIZE)
        self._pool: urllib3.HTTPConnectionPool = self.poolmanager.connection_from_url(url)
        is_tls = self._pool.scheme == "https"
        factory = partial(_HttpsConnection, trust) if is_tls else _HttpConnection
        self._pool.ConnectionCls = factory

    def send_within(self, request: requests.PreparedRequest, seconds: float) -> requests.Response:
        """Send a request, and return once the response's headers have arrived.

        Read the body from `response.raw` in this thread, before its next call. The same deadline
        then applies to the body.
        """
        _current_call.start(seconds)
        response = self.send(request, stream=True, timeout=seconds)
        _current_call.end_headers()
        return response

    @override
    def get_connection_with_tls_context(self, *_: Any, **__: Any) -> urllib3.HTTPConnectionPool:
        """Return the server's pool, instead of one that requests configures for each call."""
        return self._pool

    @override
    def cert_verify(self, *_: Any, **__: Any) -> None:
        """Leave verification to the TLS context, to which requests would add certifi's CAs."""

    @override
    def build_response(
        self, req: requests.PreparedRequest, resp: urllib3.BaseHTTPResponse
    ) -> requests.Response:
        """Return the response in `raw`, without parsing its cookies, which takes quadratic time."""
        response = requests.Response()
        response.request = req
        response.status_code = resp.status
        response.raw = resp
        return response


class _CallLimits(threading.local):
    """The limits of this thread's current call.

    Attributes:
        deadline: when it must have ended, by the monotonic clock.
        header_bytes_left: how many more header bytes are allowed; None after the headers.
    """

    deadline = 0.0
    header_bytes_left: int | None = None

    def start(self, seconds: float) -> None:
        """Set the limits of a new call."""
        self.deadline = time.monotonic() + seconds
        self.header_bytes_left = _MAX_HEADER_BYTES

    def end_headers(self) -> None:
        """Stop counting received bytes. The caller limits the size of the body."""
        self.header_bytes_left = None

    def seconds_left(self) -> float:
        """Return the remaining seconds, or raise TimeoutError."""
        left = self.deadline - time.monotonic()
        if left <= 0:
            raise TimeoutError
        return left

    def count_received(self, size: int) -> None:
        """Count received bytes against the header limit, until the headers are complete."""
        if self.header_bytes_left is None:
            return
        if size == 0:  # closed by the server; http.client would accept the truncated headers
            raise ConnectionResetError
        self.header_bytes_left -= size
        if self.header_bytes_left < 0:
            raise http.client.HTTPException("the head does not end")


_current_call = _CallLimits()


class _Socket(socket.socket):
    """A socket whose operations time out at the deadline of the current call."""

    __slots__ = ()

    @override
    def recv_into(self, buffer: WriteableBuffer, nbytes: int | None = None, flags: int = 0) -> int:
        """Receive data, and count it against the header limit."""
        self.settimeout(_current_call.seconds_left())
        size = super().recv_into(buffer, nbytes or 0, flags)
        _current_call.count_received(size)
        return size

    @override
    def send(self, data: ReadableBuffer, flags: int = 0) -> int:
        """Send some data; SSLSocket.sendall calls this repeatedly."""
        self.settimeout(_current_call.seconds_left())
        return super().send(data, flags)

    @override
    def sendall(self, data: ReadableBuffer, flags: int = 0) -> None:
        """Send all data."""
        self.settimeout(_current_call.seconds_left())
        super().sendall(data, flags)


class _TlsSocket(_Socket, ssl.SSLSocket):
    """`_Socket` comes first, so its methods set the timeout and then call those of SSLSocket."""

    @override
    def do_handshake(self, block: bool = False) -> None:
        """Perform the TLS handshake."""
        self.settimeout(_current_call.seconds_left())
        super().do_handshake(block)


class _HttpConnection(HTTPConnection):
    """A connection that uses a `_Socket`."""

    @override
    def _new_conn(self) -> socket.socket:
        """Connect to the first reachable address; each gets a share of the remaining time."""
        try:
            # Unlike `host`, this keeps a trailing dot, which turns off the search domains.
            addresses = socket.getaddrinfo(self._dns_host, self.port, type=socket.SOCK_STREAM)
        except (OSError, UnicodeError) as error:
            raise NewConnectionError(self, "no address") from error
        for tried, (family, kind, protocol, _, address) in enumerate(addresses):
            sock = _Socket(family, kind, protocol)
            try:
                sock.settimeout(_current_call.seconds_left() / (len(addresses) - tried))
                sock.connect(address)
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            except OSError:
                sock.close()
            else:
                return sock
        raise NewConnectionError(self, "no address answers")


class _HttpsConnection(_HttpConnection, TlsConnection):
    """A connection whose `_Socket` is replaced by a `_TlsSocket` for the TLS handshake."""

    socket_class = _TlsSocket
