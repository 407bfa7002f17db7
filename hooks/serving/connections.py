"""Limits on the number of connections, and on the time that a request takes to arrive.

Any client that reaches the port can open a connection. The TLS handshake, headers and body of a
request share one timeout. At the connection limit, a new connection evicts the one that has been
idle the longest.

uvicorn handles HTTP behind this layer and has neither limit. TLS is started here, because with
uvicorn's own TLS a connection would not be counted until its handshake had completed.
"""

import asyncio
import ssl
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, cast, override

from uvicorn.protocols.http.h11_impl import H11Protocol

from hooks.serving.asgi import Message, Receive, Scope, Send

TRANSFER_TIMEOUT_SECONDS = 10.0
"""The time for a client to send a whole request, or to read a response."""
TLS_SHUTDOWN_SECONDS = 5.0
"""The time for a client to complete the TLS shutdown."""
MAX_CONNECTIONS = 200
"""Metacontroller has five workers per controller. A TLS connection takes 0.3 MB."""

Peer = tuple[str, int]
HttpApp = Callable[[Scope, Receive, Send], Awaitable[None]]


class Connections:
    """The connections of a process."""

    def __init__(self, tls_context: Callable[[], ssl.SSLContext] | None) -> None:
        """Use `tls_context` to get the context of each new connection; None serves plain HTTP."""
        self.tls_context = tls_context
        self._open: dict[Peer, HttpConnection] = {}

    def accept(self, **options: Any) -> HttpConnection:  # noqa: ANN401  passed on to uvicorn
        """Return the protocol for a new connection; this is uvicorn's `http` option."""
        return HttpConnection(self, H11Protocol(**options))

    def add(self, connection: HttpConnection) -> None:
        """Register a connection; above the limit, evict the one that has been idle the longest."""
        self._open[connection.peer] = connection
        if len(self._open) > MAX_CONNECTIONS:
            evictable = [each for each in self._open.values() if not each.is_awaiting_response]
            min(evictable, key=lambda each: each.idle_since).drop()

    def remove(self, connection: HttpConnection) -> None:
        """Unregister a closed connection."""
        self._open.pop(connection.peer, None)

    def watch(self, app: HttpApp) -> HttpApp:
        """Wrap an application to track which connections are awaiting a response."""

        async def watched(scope: Scope, receive: Receive, send: Send) -> None:
            connection = self._open.get(scope["client"] or ("", 0))
            if connection is None:
                return  # it closed before its request was handled

            async def received() -> Message:
                message = await receive()
                if message["type"] == "http.request" and not message["more_body"]:
                    connection.request_received()
                return message

            async def sent(message: Message) -> None:
                await send(message)
                if message["type"] == "http.response.body" and not message.get("more_body"):
                    connection.response_sent()

            await app(scope, received, sent)

        return watched


class HttpConnection(asyncio.Protocol):
    """A connection, which adds TLS and a timeout in front of uvicorn's protocol.

    Attributes:
        peer: the client's address, which maps a request to its connection.
        is_awaiting_response: a whole request has arrived, and its response is not sent yet.
        idle_since: when it was opened, or when its last response was sent.
    """

    def __init__(self, connections: Connections, http: asyncio.Protocol) -> None:
        self._connections, self._http = connections, http
        self._loop = asyncio.get_running_loop()
        self._timer: asyncio.TimerHandle | None = None
        self._handshake: asyncio.Task[None] | None = None
        self._early_data = b""
        self._lost = False
        self.peer: Peer = ("", 0)
        self.is_awaiting_response = False
        self.idle_since = self._loop.time()

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Start the timeout, and the handshake if TLS is enabled."""
        self._transport = cast("asyncio.Transport", transport)
        self.peer = transport.get_extra_info("peername")[:2]
        self._connections.add(self)
        self._start_timer()
        if self._connections.tls_context is None:
            self._http.connection_made(transport)
        else:
            self._handshake = self._loop.create_task(
                self._start_tls(self._connections.tls_context())
            )

    async def _start_tls(self, context: ssl.SSLContext) -> None:
        secured = None
        with suppress(OSError):  # the handshake failed or never arrived
            secured = await self._loop.start_tls(
                self._transport,
                self,
                context,
                server_side=True,
                ssl_shutdown_timeout=TLS_SHUTDOWN_SECONDS,
            )
        if secured is None or self._lost:
            self._clean_up()
            return
        self._http.connection_made(secured)
        self._handshake = None
        if self._early_data:
            self.data_received(self._early_data)

    @override
    def data_received(self, data: bytes) -> None:
        """Pass data on to uvicorn; buffer any that arrives before the handshake task resumes."""
        if self._handshake is not None:
            self._early_data += data
            return
        if not self.is_awaiting_response:
            self._start_timer()
        self._http.data_received(data)

    def request_received(self) -> None:
        """Record that the whole request has arrived, and stop the timeout."""
        self.is_awaiting_response = True
        self._stop_timer()

    def response_sent(self) -> None:
        """Record that the response was sent; uvicorn's keep-alive timeout applies from now on."""
        self.is_awaiting_response = False
        self.idle_since = self._loop.time()
        self._stop_timer()

    @override
    def pause_writing(self) -> None:
        """Start the timeout, because the client is not reading the response."""
        self._start_timer()
        self._http.pause_writing()

    @override
    def resume_writing(self) -> None:
        """Stop the timeout, because the client is reading again."""
        self._stop_timer()
        self._http.resume_writing()

    def drop(self) -> None:
        """Abort the connection."""
        self._transport.abort()

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        """Cancel the timer, which would otherwise keep the connection's buffers in memory."""
        self._lost = True
        self._clean_up()
        if self._handshake is None:
            self._http.connection_lost(exc)

    def _clean_up(self) -> None:
        self._stop_timer()
        self._connections.remove(self)

    def _start_timer(self) -> None:
        if self._timer is None:
            self._timer = self._loop.call_later(TRANSFER_TIMEOUT_SECONDS, self.drop)

    def _stop_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
