"""The bearer tokens that authenticate Metacontroller."""

import hmac
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

import structlog

Tokens = Callable[[], Sequence[bytes]]
"""Returns the tokens that are currently valid."""

_log = structlog.get_logger(__name__)


def has_valid_token(header: str, tokens: Sequence[bytes]) -> bool:
    """Return whether an Authorization header contains one of the tokens."""
    scheme, _, given = header.partition(" ")
    candidate = given.strip().encode("latin-1", "replace")
    # Compare every token, so that the timing does not reveal which one matched.
    matches = [hmac.compare_digest(candidate, token) for token in tokens if token]
    return scheme.lower() == "bearer" and any(matches)


class TokenFiles:
    """The bearer tokens in a set of files, reloaded when a file changes.

    A missing or empty file provides no token, so deleting a file revokes its token.
    """

    def __init__(self, paths: Iterable[Path]) -> None:
        self._paths = tuple(paths)
        self._seen: dict[Path, tuple[object, bytes]] = {}

    def __call__(self) -> list[bytes]:
        """Return the tokens that are currently valid."""
        return [token for token in map(self._read, self._paths) if token]

    def _read(self, path: Path) -> bytes:
        before, token = self._seen.get(path, (None, b""))
        try:
            status = path.stat()
            fingerprint: object = (status.st_ino, status.st_size, status.st_mtime_ns)
            if fingerprint != before:
                token = path.read_bytes().strip()
        except OSError as error:
            fingerprint = str(error)
            token = b""
        if fingerprint != before and not token:
            _log.warning("token_file_unusable", path=str(path))
        self._seen[path] = (fingerprint, token)
        return token
