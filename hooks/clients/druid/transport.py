"""The connections to all Routers; those that are trusted alike share them."""

from __future__ import annotations

import threading
from collections import OrderedDict
from pathlib import Path

from hooks.clients.druid.trust import SYSTEM, Trust
from hooks.clients.druid.values import DruidUnavailable, ProtocolError, Router, Untrusted
from hooks.clients.http import Call, HttpResponse, Server
from hooks.core.errors import EffectError, Misconfigured, Refused, Unavailable

_SERVERS = 64
_CHECK = "the Router's port, its certificate's names, the CA and whether it requires mutual TLS"
_OURS: dict[type[EffectError], type[EffectError]] = {
    Misconfigured: ProtocolError,
    Refused: Untrusted,
    Unavailable: DruidUnavailable,
}


class Transport:
    """Sends calls to Routers, for all threads."""

    def __init__(self, ca_file: Path | None) -> None:
        self._ca_file = ca_file
        self._lock = threading.Lock()
        self._servers: OrderedDict[tuple[str, Trust], Server] = OrderedDict()

    def send(self, router: Router, call: Call, seconds: float) -> HttpResponse:
        """Send one request and read its answer.

        Raises:
            EffectError: there is none.
        """
        trust = Trust.of(router, self._ca_file)
        try:
            return self._server(router.url, trust).send(call, seconds)
        except (Misconfigured, Refused, Unavailable) as error:
            if type(error) not in _OURS:
                raise
            raise _OURS[type(error)](SYSTEM, error.detail) from error

    def _server(self, url: str, trust: Trust) -> Server:
        """Return the server of this address; one that was not asked for long is forgotten."""
        key = url, trust
        with self._lock:
            server = self._servers.pop(key, None) or Server(
                SYSTEM, url, trust.context, check=_CHECK
            )
            self._servers[key] = server
            if len(self._servers) > _SERVERS:
                self._servers.popitem(last=False)
            return server
