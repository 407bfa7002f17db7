"""TLS for the HTTP clients: a context for private CAs, and a connection that reloads it."""

import ssl
from collections.abc import Callable
from typing import Any, override

from urllib3.connection import HTTPSConnection

Trust = Callable[[], ssl.SSLContext]
"""Creates the TLS context of a new connection, so that CAs and certificates can be replaced."""


def create_tls_context(*, cafile: str | None = None, cadata: str | None = None) -> ssl.SSLContext:
    """Return a TLS context that trusts these CAs, or the system's if none are given.

    Each connection gets a new one, so that a replaced CA file takes effect without a restart.

    Raises:
        OSError: the file does not exist or contains no certificate.
    """
    context = ssl.create_default_context(cafile=cafile, cadata=cadata)
    # By default, Python requires certificate extensions that many private CAs omit.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


class TlsConnection(HTTPSConnection):
    """A connection with its own TLS context. One that a pool shares could never forget a CA."""

    socket_class = ssl.SSLSocket

    def __init__(self, trust: Trust, **options: Any) -> None:  # noqa: ANN401  passed on to urllib3
        super().__init__(**options)
        self._trust = trust

    @override
    def connect(self) -> None:
        """Create the context, connect, and perform the TLS handshake."""
        self.ssl_context = self._trust()
        self.ssl_context.sslsocket_class = self.socket_class
        self.cert_reqs = self.ssl_context.verify_mode
        super().connect()
        self.is_verified = True  # as configured; avoids a warning on every connection
