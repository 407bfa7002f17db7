"""A fake RADIUS server that rejects every user.

Amazon authenticates members of `rds_iam` with PAM: the server requests a cleartext password and
accepts only tokens. PostgreSQL's `radius` method looks the same on the wire, and is in every build.
"""

import hashlib
import socket
import threading
from typing import Self

_SECRET = "a-secret"
_REJECT = 3


class RejectingRadius:
    """Rejects every password. `rule` is the pg_hba.conf line that uses it."""

    def __init__(self) -> None:
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind(("127.0.0.1", 0))
        self.attempts = 0
        self._thread = threading.Thread(target=self._serve)

    @property
    def rule(self) -> str:
        port = self._socket.getsockname()[1]
        server = f'radiusservers="127.0.0.1" radiusports="{port}" radiussecrets="{_SECRET}"'
        return f"host all +rds_iam 127.0.0.1/32 radius {server}"

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._socket.sendto(b"", self._socket.getsockname())
        self._thread.join()
        self._socket.close()

    def _serve(self) -> None:
        while True:
            request, sender = self._socket.recvfrom(4096)
            if not request:
                return
            self.attempts += 1
            head = bytes([_REJECT, request[1], 0, 20])
            authenticator = hashlib.md5(
                head + request[4:20] + _SECRET.encode(), usedforsecurity=False
            )
            self._socket.sendto(head + authenticator.digest(), sender)
