"""The TLS configuration for a Router: the trusted CAs and the client certificate.

Certificates are passed as bytes, because they come from Secrets. OpenSSL loads a client certificate
only from a file, so it gets an anonymous one in memory.
"""

import ctypes
import os
import ssl
from dataclasses import dataclass, field
from pathlib import Path

from hooks.clients.druid.values import Router, Untrusted
from hooks.clients.tls import create_tls_context

SYSTEM = "Druid"

_NO_CA = "the CA bundle contains no PEM certificate"
_MFD_CLOEXEC = 1


@dataclass(frozen=True, slots=True)
class TlsConfig:
    """The TLS settings of a connection.

    Attributes:
        ca_pem: the trusted CAs; None for the system's.
        client_pem: the client's certificate chain and key.
    """

    ca_pem: bytes | None = field(default=None, repr=False)
    client_pem: tuple[bytes, bytes] | None = field(default=None, repr=False)
    verify: bool = True

    @classmethod
    def of(cls, router: Router, ca_file: Path | None) -> TlsConfig:
        """Return the settings for a Router.

        The CA file is read every time, because it may be replaced.
        """
        if not router.url.startswith("https:"):
            return cls()
        ca_pem = router.ca_pem
        if ca_pem is None and ca_file and router.verify:
            try:
                ca_pem = ca_file.read_bytes()
            except OSError as error:
                raise Untrusted(SYSTEM, "DRUID_CA_FILE cannot be read") from error
        return cls(ca_pem, router.client_pem, router.verify)

    def context(self) -> ssl.SSLContext:
        """Create the TLS context.

        Raises:
            Untrusted: a certificate or key is invalid.
        """
        context = self._verifying() if self.verify else _unverified_context()
        if self.client_pem:
            chain, key = self.client_pem
            try:
                _load_client_certificate(context, chain, key)
            except OSError, ValueError:
                # The cause may quote the key.
                text = "the client certificate or its key is invalid"
                raise Untrusted(SYSTEM, text) from None
        return context

    def _verifying(self) -> ssl.SSLContext:
        if self.ca_pem is None:
            return create_tls_context()
        if not self.ca_pem:
            # An empty bundle would select the system's CAs.
            raise Untrusted(SYSTEM, _NO_CA)
        try:
            return create_tls_context(cadata=self.ca_pem.decode("ascii", "backslashreplace"))
        except (OSError, ValueError) as error:
            raise Untrusted(SYSTEM, _NO_CA) from error


def _unverified_context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


def _load_client_certificate(context: ssl.SSLContext, chain: bytes, key: bytes) -> None:
    # Some builds of Python, such as conda-forge's, lack os.memfd_create.
    descriptor = ctypes.CDLL(None, use_errno=True).memfd_create(b"client.pem", _MFD_CLOEXEC)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    try:
        with os.fdopen(descriptor, "wb", closefd=False) as file:
            file.write(chain.rstrip(b"\n") + b"\n" + key)
        # Without a password OpenSSL would ask for one on the terminal.
        context.load_cert_chain(f"/proc/self/fd/{descriptor}", password="")
    finally:
        os.close(descriptor)
