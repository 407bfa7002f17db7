"""Read the salt of a role's SCRAM verifier from the start of a login.

Only a superuser can read pg_authid, and libpq does not expose the server's challenge. No password
is involved: the connection is closed before the client's proof is due.
"""

import base64
import re
import secrets
import struct
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

from hooks.clients.postgres.connecting import certificate
from hooks.clients.postgres.errors import NO_SCRAM, SYSTEM, of_login
from hooks.clients.postgres.values import Endpoint
from hooks.core.deadline import Deadline
from hooks.core.errors import Unavailable

_PROTOCOL = 3 << 16
_MD5 = struct.pack("!i", 5)
_SASL = struct.pack("!i", 10)
_MAX_MESSAGE = 8192
# The code field of an ErrorResponse, such as C28000 between two NUL bytes.
_SQLSTATE = re.compile(rb"\0C([0-9A-Z]{5})\0")
# Authentication request 11, with the nonce, the salt and the count: r=3rfc,s=c2FsdA==,i=4096
_SERVER_FIRST = re.compile(
    rb"\0\0\0\x0br=[^,]+,s=((?:[A-Za-z0-9+/]{4})*[A-Za-z0-9+/]{2}(?:==|[A-Za-z0-9+/][A-Za-z0-9+/=]))"
    rb",i=([0-9]{1,10})"
)
_MALFORMED = "the server's authentication request is malformed"


@dataclass(frozen=True, slots=True)
class Challenge:
    """How the server asks for a password. It invents a salt for a role without a SCRAM verifier."""

    method: Literal["scram", "md5"]
    salt: bytes = field(default=b"", repr=False)
    iterations: int = 0


def read(endpoint: Endpoint, role: str, deadline: Deadline, *, ca_file: Path | None) -> Challenge:
    """Return the challenge for a role in endpoint.database.

    Raises:
        EffectError: the connection failed, or pg_hba.conf has neither SCRAM nor md5 for the role.
    """
    with certificate.connect(
        endpoint, deadline, ca_file=ca_file, tls=endpoint.ssl_mode != "disable"
    ) as connection:

        def receive(size: int) -> bytes:
            data = b""
            while len(data) < size:
                connection.settimeout(deadline.timeout(SYSTEM))
                if not (chunk := connection.recv(size - len(data))):
                    break
                data += chunk
            return data

        return exchange(connection.sendall, receive, role, endpoint.database)


def exchange(
    send: Callable[[bytes], None], receive: Callable[[int], bytes], role: str, database: str
) -> Challenge:
    """Run the startup protocol up to SCRAM's server-first message."""
    send(_framed(struct.pack("!i", _PROTOCOL) + f"user\0{role}\0database\0{database}\0\0".encode()))
    request = _authentication_request(receive)
    if request.startswith(_MD5):
        return Challenge("md5")
    if not request.startswith(_SASL) or b"SCRAM-SHA-256\0" not in request:
        raise NO_SCRAM.error()
    first = f"n,,n=,r={secrets.token_hex(16)}".encode()
    send(b"p" + _framed(b"SCRAM-SHA-256\0" + struct.pack("!i", len(first)) + first))
    server_first = _SERVER_FIRST.match(_authentication_request(receive))
    if server_first is None:
        raise Unavailable(SYSTEM, _MALFORMED)
    return Challenge("scram", base64.b64decode(server_first[1]), int(server_first[2]))


def _framed(body: bytes) -> bytes:
    return struct.pack("!i", len(body) + 4) + body


def _authentication_request(receive: Callable[[int], bytes]) -> bytes:
    kind = receive(1)
    size = int.from_bytes(receive(4)) - 4
    if 0 < size <= _MAX_MESSAGE and len(body := receive(size)) == size:
        if kind == b"R":
            return body
        if kind == b"E" and (code := _SQLSTATE.search(body)):
            raise of_login(code[1].decode())
    raise Unavailable(SYSTEM, _MALFORMED)
