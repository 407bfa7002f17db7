"""ASGI adapter: limits the size of requests, reads their bodies, and runs Flask in threads.

Probes and requests without a valid token are handled in the event loop, and their bodies are never
read. An authenticated request gets a thread only after the loop has read its whole body. A slow
client therefore occupies no thread, and busy threads do not delay probes.
"""

import asyncio
import io
import sys
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, override

import flask
from werkzeug.wrappers import Response

from hooks.serving.app import MAX_REQUEST_BYTES
from hooks.serving.in_flight import Overloaded
from hooks.serving.tokens import Tokens, has_valid_token

Environ = dict[str, object]
Scope = dict[str, Any]
Message = dict[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]

SMALL_BODY_BYTES = 128 * 2**10
"""Bodies up to this size, which is nearly all, are always read. Larger ones are rate-limited."""
MAX_BYTES_IN_FLIGHT = 12 * 2**20
"""Parsed JSON takes up to 33 times its size, and an untrusted user can create such objects. This
limit keeps the controller below the memory limit of its Deployment."""
BYTES_PER_SECOND = 2**20
"""Parsing a body blocks all other work, for up to 60 ms per megabyte."""
MAX_QUEUE_SECONDS = 2.0
"""The longest that a large body waits for the rate limit; beyond that it is rejected with 429."""


class AsgiApp:
    """A Flask application behind an event loop."""

    def __init__(self, wsgi: flask.Flask, *, tokens: Tokens, threads: int) -> None:
        """Wrap a Flask application.

        Args:
            wsgi: the application, which must not block on a request without a body.
            tokens: the application's tokens. Here they only decide whether a body is read.
            threads: the number of requests that may block at once, plus a few for the rest.
        """
        self.wsgi = wsgi
        self._tokens = tokens
        self._threads = ThreadPoolExecutor(threads, "call")
        self._bytes_in_flight = 0
        self._next_read_at = 0.0

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle one ASGI request."""
        headers = {name: value.decode("latin-1") for name, value in scope["headers"]}
        authorization = headers.get(b"authorization", "")
        length = int(headers.get(b"content-length", 0))
        is_authorized = has_valid_token(authorization, self._tokens())
        environ = _environ(scope, length, authorization)
        if is_authorized and 0 < length <= MAX_REQUEST_BYTES:
            response = await self._read_and_call(length, receive, environ)
            if response is None:
                return  # the client disconnected
        else:
            response = self._call_wsgi(environ)
        if not is_authorized and (length or b"transfer-encoding" in headers):
            response.headers["Connection"] = "close"  # otherwise uvicorn would drain the body
        head = [
            (name.lower().encode(), value.encode("latin-1")) for name, value in response.headers
        ]
        await send({"type": "http.response.start", "status": response.status_code, "headers": head})
        await send({"type": "http.response.body", "body": response.get_data(), "more_body": False})

    async def _read_and_call(
        self, length: int, receive: Receive, environ: Environ
    ) -> Response | None:
        loop = asyncio.get_running_loop()
        large = length if length > SMALL_BODY_BYTES else 0  # the bytes that count toward the limits
        wait = max(0.0, self._next_read_at - loop.time()) if large else 0.0
        if wait > MAX_QUEUE_SECONDS or self._bytes_in_flight + large > MAX_BYTES_IN_FLIGHT:
            environ["wsgi.input"] = _RejectedBody()
            return self._call_wsgi(environ)
        self._bytes_in_flight += large
        try:
            if large:
                self._next_read_at = loop.time() + wait + large / BYTES_PER_SECOND
                await asyncio.sleep(wait)
            body = await _read_body(receive)
            if body is None:
                return None
            environ["wsgi.input"] = io.BytesIO(body)
            return await loop.run_in_executor(self._threads, self._call_wsgi, environ)
        finally:
            self._bytes_in_flight -= large

    def _call_wsgi(self, environ: Environ) -> Response:
        return Response.from_app(self.wsgi, environ, buffered=True)


class _RejectedBody(io.RawIOBase):
    """The body of a large request that exceeds the limits; reading it raises Overloaded."""

    @override
    def readable(self) -> bool:
        """Return True, so that Flask tries to read it."""
        return True

    @override
    def readinto(self, _buffer: object) -> int:
        """Raise Overloaded, so that the client retries."""
        raise Overloaded("too many large requests in flight", retry_after=2)


async def _read_body(receive: Receive) -> bytes | None:
    parts = []
    while True:
        message = await receive()
        if message["type"] != "http.request":
            return None
        parts.append(message["body"])
        if not message["more_body"]:
            return b"".join(parts)


def _environ(scope: Scope, length: int, authorization: str) -> Environ:
    """Return the WSGI environ of a request; it has only the headers that the application needs."""
    return {
        "REQUEST_METHOD": scope["method"],
        "SCRIPT_NAME": "",
        "PATH_INFO": scope["path"].encode().decode("latin-1"),
        "QUERY_STRING": "",
        "SERVER_NAME": "hooks",
        "SERVER_PORT": "0",
        "SERVER_PROTOCOL": "HTTP/1.1",
        "CONTENT_LENGTH": str(length),
        "HTTP_AUTHORIZATION": authorization,
        "wsgi.version": (1, 0),
        "wsgi.url_scheme": scope["scheme"],
        "wsgi.input": io.BytesIO(),
        "wsgi.errors": sys.stderr,
        "wsgi.multithread": True,
        "wsgi.multiprocess": False,
        "wsgi.run_once": False,
    }
