"""Limits of connections: how many there are, and how long a request takes to arrive.

Whoever reaches the port gets a connection and nothing more. Handshake, head and body of a request
together have so many seconds to arrive. When there are too many connections, a new one takes the
place of the one that has been quiet for longest.

uvicorn speaks HTTP behind this, and knows neither limit. It starts TLS itself only where a
connection does not count before the handshake is over.
"""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, cast

from uvicorn.protocols.http.h11_impl import H11Protocol

from hooks.serving.asgi import Message, Receive, Scope, Send

ARRIVAL_SECONDS = 10.0
"""For a whole request to arrive, or for an answer to be taken."""
GOODBYE_SECONDS = 5.0
"""For the peer to end TLS in its turn."""
MOST_CONNECTIONS = 200
"""Metacontroller has five workers for each controller. With TLS, each takes 0.3 MB."""

Peer = tuple[str, int]
HttpApp = Callable[[Scope, Receive, Send], Awaitable[None]]


class Connections:
    """The connections of a process."""

    def __init__(self, certificate: Callable[[], ssl.SSLContext] | None) -> None:
        """Take what returns the TLS context of a new connection; None serves plain HTTP."""
        self.certificate = certificate
        self._open: dict[Peer, Connection] = {}

    def accept(self, **given: Any) -> Connection:  # noqa: ANN401  uvicorn's own
        """Return the protocol of a new connection; uvicorn's option `http`."""
        return Connection(self, H11Protocol(**given))

    def add(self, connection: Connection) -> None:
        """Make room for a connection."""
        self._open[connection.peer] = connection
        if len(self._open) > MOST_CONNECTIONS:
            others = [each for each in self._open.values() if not each.asked]
            min(others, key=lambda each: each.quiet_since).drop()

    def remove(self, connection: Connection) -> None:
        """Forget a connection that has ended."""
        self._open.pop(connection.peer, None)

    def watch(self, app: HttpApp) -> HttpApp:
        """Return an application that says which connections wait for an answer."""

        async def watched(scope: Scope, receive: Receive, send: Send) -> None:
            connection = self._open.get(scope["client"] or ("", 0))
            if connection is None:
                return  # it ended before its request was looked at

            async def received() -> Message:
                message = await receive()
                if message["type"] == "http.request" and not message["more_body"]:
                    connection.arrived()
                return message

            async def sent(message: Message) -> None:
                await send(message)
                if message["type"] == "http.response.body" and not message.get("more_body"):
                    connection.answered()

            await app(scope, received, sent)

        return watched


class Connection(asyncio.Protocol):
    """One connection: a clock before uvicorn's protocol.

    Attributes:
        peer: its address, by which a request names its connection.
        asked: whether a whole request is here, and the peer waits for us.
        quiet_since: when it was opened, or last answered.
    """

    def __init__(self, connections: Connections, http: asyncio.Protocol) -> None:
        self._all, self._http = connections, http
        self._loop = asyncio.get_running_loop()
        self._clock: asyncio.TimerHandle | None = None
        self._handshake: asyncio.Task[None] | None = None
        self._early = b""
        self._lost = False
        self.peer: Peer = ("", 0)
        self.asked = False
        self.quiet_since = self._loop.time()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Let the clock run; with a certificate, shake hands first."""
        self._transport = cast("asyncio.Transport", transport)
        self.peer = transport.get_extra_info("peername")[:2]
        self._all.add(self)
        self._start_clock()
        if self._all.certificate is None:
            self._http.connection_made(transport)
        else:
            self._handshake = self._loop.create_task(self._secure(self._all.certificate()))

    async def _secure(self, context: ssl.SSLContext) -> None:
        secured = None
        with suppress(OSError):  # no handshake came, or none that fits
            secured = await self._loop.start_tls(
                self._transport,
                self,
                context,
                server_side=True,
                ssl_shutdown_timeout=GOODBYE_SECONDS,
            )
        if secured is None or self._lost:
            self._end()
            return
        self._http.connection_made(secured)
        self._handshake = None
        if self._early:
            self.data_received(self._early)

    def data_received(self, data: bytes) -> None:
        """Take what came; the first of it may be here before the handshake's task goes on."""
        if self._handshake is not None:
            self._early += data
            return
        if not self.asked:
            self._start_clock()
        self._http.data_received(data)

    def arrived(self) -> None:
        """Take note that the request is here as a whole."""
        self.asked = True
        self._stop_clock()

    def answered(self) -> None:
        """Take note that the answer is sent; from now on uvicorn's limit for idle ones counts."""
        self.asked = False
        self.quiet_since = self._loop.time()
        self._stop_clock()

    def pause_writing(self) -> None:
        """Give the peer so long to take what it asked for."""
        self._start_clock()
        self._http.pause_writing()

    def resume_writing(self) -> None:
        """Go on sending."""
        self._stop_clock()
        self._http.resume_writing()

    def drop(self) -> None:
        """End the connection at once."""
        self._transport.abort()

    def connection_lost(self, exc: Exception | None) -> None:
        """Leave no timer behind: it would keep the connection's buffers."""
        self._lost = True
        self._end()
        if self._handshake is None:
            self._http.connection_lost(exc)

    def _end(self) -> None:
        self._stop_clock()
        self._all.remove(self)

    def _start_clock(self) -> None:
        if self._clock is None:
            self._clock = self._loop.call_later(ARRIVAL_SECONDS, self.drop)

    def _stop_clock(self) -> None:
        if self._clock is not None:
            self._clock.cancel()
            self._clock = None
