"""Connection pools for all Routers, one per URL and TLS configuration."""

import threading
from collections import OrderedDict
from pathlib import Path

from hooks.clients.druid.tls import SYSTEM, TlsConfig
from hooks.clients.druid.values import DruidUnavailable, ProtocolError, Router, Untrusted
from hooks.clients.http import Call, HttpResponse, Server
from hooks.core.errors import EffectError, Misconfigured, Refused, Unavailable

_MAX_SERVERS = 64
_CHECK = "the Router's port, its certificate's names, the CA and whether it requires mutual TLS"
_DRUID_ERRORS: dict[type[EffectError], type[EffectError]] = {
    Misconfigured: ProtocolError,
    Refused: Untrusted,
    Unavailable: DruidUnavailable,
}


class Transport:
    """Sends requests to Routers; safe for use by several threads."""

    def __init__(self, ca_file: Path | None) -> None:
        self._ca_file = ca_file
        self._lock = threading.Lock()
        self._servers: OrderedDict[tuple[str, TlsConfig], Server] = OrderedDict()

    def send(self, router: Router, call: Call, seconds: float) -> HttpResponse:
        """Send one request and read its response.

        Raises:
            EffectError: there is no response.
        """
        tls = TlsConfig.of(router, self._ca_file)
        try:
            return self._server(router.connect_url, tls).send(call, seconds)
        except (Misconfigured, Refused, Unavailable) as error:
            if type(error) not in _DRUID_ERRORS:
                raise
            raise _DRUID_ERRORS[type(error)](SYSTEM, error.problem, fix=error.fix) from error

    def _server(self, url: str, tls: TlsConfig) -> Server:
        """Return the pool for an address, evicting the least recently used one if needed."""
        key = url, tls
        with self._lock:
            server = self._servers.pop(key, None) or Server(SYSTEM, url, tls.context, check=_CHECK)
            self._servers[key] = server
            if len(self._servers) > _MAX_SERVERS:
                self._servers.popitem(last=False)
            return server
