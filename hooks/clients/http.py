"""HTTP calls through requests, with a total timeout and a response size limit for each.

Each caller interprets the responses itself, and nothing is retried. Requests go straight to the
transport adapter, because all that a `requests.Session` adds is unwanted: redirects, cookies, and
the proxies, netrc and CA bundles of the environment.

The Kubernetes client shares the functions that read a response and translate an error.
"""

import http.client
import logging
import ssl
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field

import requests
import urllib3
from urllib3.exceptions import ConnectTimeoutError, HTTPError, MaxRetryError, ProxyError
from urllib3.exceptions import TimeoutError as Urllib3Timeout

from hooks.clients.http_adapter import BoundedAdapter
from hooks.clients.tls import Trust
from hooks.core.errors import EffectError, Misconfigured, Refused, Unavailable

logging.getLogger("urllib3").setLevel(logging.ERROR)  # its warnings quote the server

TRANSPORT_ERRORS = (HTTPError, OSError, ValueError)
"""What a call raises if it gets no response; the exceptions of requests are OSErrors."""

_CHUNK_BYTES = 65536
_MAX_CHUNKS = 10_000
"""Chunks per response; a larger number of tiny chunks would only waste CPU."""
_MAX_RETRY_AFTER = 300.0
"""The longest Retry-After, in seconds, that a server is trusted to request."""


@dataclass(frozen=True, slots=True)
class Call:
    """An HTTP request.

    Attributes:
        target: the path and query, already encoded.
        limit: the maximum number of bytes to read of the response body.
    """

    method: str
    target: str
    headers: Mapping[str, str] = field(repr=False)
    body: bytes | None = field(default=None, repr=False)
    limit: int = 2 * 1024 * 1024


@dataclass(frozen=True, slots=True)
class HttpResponse:
    """An HTTP response.

    Attributes:
        content: the body, truncated to the call's limit.
        whole: the body was not truncated.
        retry_after: the delay in seconds that the server requested, if any.
    """

    status: int
    content: bytes = field(repr=False)
    whole: bool
    retry_after: float | None


class Server:
    """A server and its connection pool, which all threads share."""

    def __init__(self, system: str, url: str, trust: Trust, *, check: str) -> None:
        """Configure the pool without connecting.

        Args:
            system: the server's name in errors.
            url: an http or https URL, whose path is prepended to every target.
            trust: creates the TLS context for each new connection.
            check: what an administrator should check if TLS verification fails.

        Raises:
            Misconfigured: the URL is invalid.
        """
        self._system = system
        self._trust = trust
        self._check = check
        self._url = base_url(system, url)
        self._adapter = BoundedAdapter(self._url, trust)

    def renew(self) -> None:
        """Replace the pool; the old one closes its connections once it is no longer in use."""
        self._adapter = BoundedAdapter(self._url, self._trust)

    def send(self, call: Call, seconds: float) -> HttpResponse:
        """Send one request and read its response.

        Raises:
            EffectError: no response was received.
        """
        try:
            with self._adapter.send_within(self._prepare(call), seconds) as response:
                return read_response(self._system, response.raw, call.limit)
        except TRANSPORT_ERRORS as error:
            # The cause may quote the server or a credential.
            raise translate_error(self._system, error, check=self._check) from None

    def _prepare(self, call: Call) -> requests.PreparedRequest:
        request = requests.PreparedRequest()
        request.prepare_method(call.method)
        # prepare_url would decode escaped letters and resolve "..", which selects another route.
        request.url = self._url + call.target
        request.prepare_headers(call.headers)
        request.prepare_body(call.body, files=None)
        return request


def base_url(system: str, url: str) -> str:
    """Return an http or https URL without its credentials, query and trailing slash.

    Raises:
        Misconfigured: it is not such a URL.
    """
    with suppress(ValueError):
        parsed = urllib3.util.parse_url(url)
        if parsed.scheme in {"http", "https"} and parsed.host:
            return f"{parsed.scheme}://{parsed.netloc}{parsed.path or ''}".rstrip("/")
    raise Misconfigured(system, "the address is not a valid URL")


def read_response(system: str, raw: urllib3.BaseHTTPResponse, limit: int) -> HttpResponse:
    """Read a response, with at most `limit` bytes of its body.

    A body that is compressed although that was not requested stays compressed, because it could
    expand a thousandfold.
    """
    chunks: list[bytes] = []
    size = 0
    while size <= limit and (chunk := raw.read1(_CHUNK_BYTES, decode_content=False)):
        chunks.append(chunk)
        size += len(chunk)
        if len(chunks) > _MAX_CHUNKS:
            raise Unavailable(system, "the response has too many chunks")
    wait = _parse_retry_after(raw.headers.get("Retry-After", ""))
    return HttpResponse(raw.status, b"".join(chunks)[:limit], size <= limit, wait)


def _parse_retry_after(text: str) -> float | None:
    """Parse a Retry-After in seconds; the date format is ignored."""
    seconds = float(text) if text.isascii() and text.isdigit() else 0.0
    return min(seconds, _MAX_RETRY_AFTER) or None


def translate_error(system: str, error: BaseException, *, check: str) -> EffectError:
    """Translate one of the TRANSPORT_ERRORS; `check` is the advice for a TLS failure."""
    chain = _unwrap(error)
    cause = chain[-1]
    closed = (ssl.SSLEOFError, ssl.SSLZeroReturnError)  # for example, by a restart
    if isinstance(cause, ssl.SSLError) and not isinstance(cause, closed):
        return Refused(system, "no trusted TLS connection", fix=f"check {check}")
    if any(isinstance(each, ConnectTimeoutError | ProxyError) for each in chain):
        return Unavailable(system, "no connection")  # NewConnectionError is the former too
    if isinstance(cause, Urllib3Timeout | TimeoutError):
        return Unavailable(system, "the request timed out")
    if isinstance(cause, OSError | http.client.IncompleteRead):
        return Unavailable(system, "the server closed the connection")
    fix = "check the server's address and port"
    return Misconfigured(system, "the response is not HTTP", fix=fix)


def _unwrap(error: BaseException) -> list[BaseException]:
    """Return an error and those that requests and urllib3 have wrapped in it, outermost first."""
    wrapped = [error.reason] if isinstance(error, MaxRetryError) else error.args
    if wrapped and isinstance(wrapped[-1], Exception):
        return [error, *_unwrap(wrapped[-1])]
    return [error]
