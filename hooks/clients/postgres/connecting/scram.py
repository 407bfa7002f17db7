"""SCRAM verifiers and keys, with a salt and an iteration count that the controller chooses.

An owner can set a verifier with any iteration count, and keep a client that trusts the server busy
for minutes. So the keys are computed here, and any other verifier fails authentication at once.

Unlike libpq's, this derivation does not normalize Unicode, so passwords must be printable ASCII.
"""

import base64
import hashlib
import hmac
from functools import lru_cache

from hooks.clients.postgres.errors import SYSTEM
from hooks.clients.postgres.values import Credentials
from hooks.core.errors import Refused

ITERATIONS = 4096
"""PostgreSQL's default, which every driver accepts."""

_HASH = "sha256"


def verifier(credentials: Credentials) -> str:
    """Return the verifier that the server stores; it cannot be used to log in."""
    client, server = _keys(credentials)
    stored = hashlib.new(_HASH, client).digest()
    return f"SCRAM-SHA-256${ITERATIONS}:{_text(credentials.salt)}${_text(stored)}:{_text(server)}"


def login_parameters(credentials: Credentials) -> dict[str, str]:
    """Return the libpq parameters for logging in with precomputed keys.

    The password is unused, but without one libpq would read a password file.
    """
    client, server = _keys(credentials)
    keys = {"scram_client_key": _text(client), "scram_server_key": _text(server)}
    return keys | {"password": "unused"}


@lru_cache(1024)
def _keys(credentials: Credentials) -> tuple[bytes, bytes]:
    # Other characters would have to be normalized exactly as each driver does it.
    if not (credentials.password.isascii() and credentials.password.isprintable()):
        raise Refused(
            SYSTEM,
            "a Tenant's password must be of printable ASCII characters",
            fix="store one without others, such as a trailing newline",
        )
    salted = hashlib.pbkdf2_hmac(_HASH, credentials.password.encode(), credentials.salt, ITERATIONS)
    return hmac.digest(salted, b"Client Key", _HASH), hmac.digest(salted, b"Server Key", _HASH)


def _text(key: bytes) -> str:
    return base64.b64encode(key).decode()
