"""Call a hook as Metacontroller does.

A status other than 200 fails the sync. response.py parses the body of a 200 response.

The timeout applies to the wait for the headers and then to each read, not to the whole call.
"""

import contextlib
import http.client
import json
import math
import socket
import ssl
import time
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from typing import TYPE_CHECKING, Any, override

import requests
from requests.adapters import HTTPAdapter

from metalocal.metacontroller.events import HookCalled
from metalocal.metacontroller.state import SyncError, TooManyRequests

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from hooks.shared.manifests import Manifest
    from metalocal.metacontroller.config import Hook, HookName
    from metalocal.metacontroller.events import EventHandler
    from metalocal.metacontroller.state import FaultInjector, Item

_TOO_MANY_REQUESTS, _OK = 429, 200
_REDIRECTS = 10
_DEFAULT_TIMEOUT = 60.0


class HookUnreachable(Exception):
    """A hook cannot be reached, or does not respond."""


@dataclass(frozen=True, slots=True)
class HookConnection:
    """How to reach the hooks.

    Attributes:
        base_url: replaces the scheme, host and port of every hook; empty to use the manifests.
        token: the bearer token; empty for none.
        ca_file: the CA of the server's certificate; None for the system's trust store.
        name: the name that the certificate must have, if it is not the host of `base_url`.
        ensure_running: called before each request, to restart a hook that has exited.
        restart_if_edited: restarts a hook that was edited, and returns whether it did.
    """

    base_url: str = ""
    token: str = field(default="", repr=False)
    ca_file: Path | None = None
    name: str = ""
    ensure_running: Callable[[], None] = lambda: None
    restart_if_edited: Callable[[], bool] = lambda: False

    @property
    def headers(self) -> dict[str, str]:
        """Return the request headers."""
        headers = {"Content-Type": "application/json"}
        return headers | ({"Authorization": f"Bearer {self.token}"} if self.token else {})

    def session(self) -> requests.Session:
        """Return an HTTP client that trusts the hook's CA and ignores the user's environment."""
        session = requests.Session()
        # Ignore proxy variables and .netrc.
        session.trust_env = False
        session.verify = str(self.ca_file) if self.ca_file else True
        session.max_redirects = _REDIRECTS
        if self.name:
            session.mount("https://", _HostnameAdapter(self.name))
        return session

    def post(
        self, url: str, body: bytes, *, timeout: float = _DEFAULT_TIMEOUT
    ) -> requests.Response:
        """Call a hook, following redirects as Go does.

        Raises:
            HookUnreachable: There is no response.
        """
        self.ensure_running()
        with self.session() as session:
            try:
                return session.post(url, data=body, headers=self.headers, timeout=timeout)
            except requests.RequestException as error:
                raise HookUnreachable(f"Post {url}: {_reason(error, timeout)}") from error


def _reason(error: requests.RequestException, timeout: float) -> str:
    """Describe why a request failed, and how to fix it."""
    causes: list[BaseException] = [error]
    while (cause := causes[-1].__cause__ or causes[-1].__context__) is not None:
        causes.append(cause)
    if isinstance(error, requests.Timeout):
        return f"Client.Timeout exceeded, no response within {timeout:g} s"
    for cause in causes:
        match cause:
            case ConnectionRefusedError():
                return "connection refused: check that the hook is running on this port"
            case ssl.SSLCertVerificationError():
                return f"tls: failed to verify certificate: x509: {cause.verify_message}"
            case socket.gaierror():
                return "no such host: specify the hook with --hook or --start"
            case ConnectionResetError() | http.client.HTTPException():
                return "the hook closed the connection without a response: check its log"
            case _:
                pass
    return f"{type(error).__name__}: {causes[-1]}"


class _HostnameAdapter(HTTPAdapter):
    """Verifies the certificate against a name other than the URL's host."""

    def __init__(self, name: str) -> None:
        self._name = name
        super().__init__()

    @override
    def init_poolmanager(self, *args: Any, **options: Any) -> None:
        options |= {"assert_hostname": self._name, "server_hostname": self._name}
        super().init_poolmanager(*args, **options)


class Webhooks:
    """The HTTP client of a runner."""

    def __init__(
        self, connection: HookConnection, fault_injector: FaultInjector, emit: EventHandler
    ) -> None:
        self._connection = connection
        self._mishaps = fault_injector
        self._emit = emit

    def call(self, item: Item, name: HookName, hook: Hook, request: Manifest) -> bytes:
        """Call a hook and return the body of its response.

        Raises:
            SyncError: There is no response, or its status is not 200.
            TooManyRequests: The hook returned 429.
        """
        body = json.dumps(request, separators=(",", ":"), ensure_ascii=False).encode()
        if self._mishaps.consume("duplicate_call"):
            with contextlib.suppress(HookUnreachable):
                self._connection.post(self._url(hook), body, timeout=hook.timeout)
        began = time.monotonic()

        def emit_call(status: int, content: bytes) -> None:
            seconds = time.monotonic() - began
            self._emit(HookCalled(item, name, self._url(hook), body, status, content, seconds))

        try:
            response = self._connection.post(self._url(hook), body, timeout=hook.timeout)
        except HookUnreachable as error:
            emit_call(0, str(error).encode())
            raise SyncError(f"{name} hook failed: http error: {error}") from error
        emit_call(response.status_code, response.content)
        if self._mishaps.consume("lost_response"):
            raise SyncError(f"{name} hook failed: http error: Client.Timeout exceeded")
        if response.status_code == _TOO_MANY_REQUESTS:
            raise TooManyRequests(_retry_after(response.headers.get("Retry-After", "")))
        if response.status_code != _OK:
            raise SyncError(
                f"{name} hook failed: unsupported status code: {response.status_code} "
                f"body: {response.text}"
            )
        return response.content

    def _url(self, hook: Hook) -> str:
        return (self._connection.base_url or hook.address).rstrip("/") + hook.path


def resend(connection: HookConnection, called: HookCalled) -> HookCalled:
    """Resend a call and return it with the new response, which is not applied."""
    began = time.monotonic()
    try:
        response = connection.post(called.url, called.request)
    except HookUnreachable as error:
        status = 0
        content = str(error).encode()
    else:
        status, content = response.status_code, response.content
    seconds = time.monotonic() - began
    return replace(called, status=status, response=content, seconds=seconds)


def _retry_after(text: str) -> float:
    """Parse Retry-After as seconds or a date. Anything else is 0, which causes a hot loop."""
    try:
        return float(int(text))
    except ValueError:
        pass
    try:
        left = parsedate_to_datetime(text) - datetime.now(UTC)  # noqa: TID251  the header is wall-clock time
    except ValueError:
        return 0.0
    return float(math.ceil(left.total_seconds()))
