"""Open an archive on the user's machine, and refuse any other file before a Pod is created."""

import io
import sys
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import IO, TYPE_CHECKING, override

from hooks.plugin.kubectl import Usage

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

_FORMATS = "an archive of pg_dump -Fc or -Ft"
_COMPRESSED = (b"\x1f\x8b", b"\x28\xb5\x2f\xfd", b"\xfd7zXZ", b"BZh", b"PK\x03", b'\4"M')
"""How the files of gzip, zstd, xz, bzip2, zip and lz4 begin."""


def name(path: Path) -> str:
    """Return what messages call the file."""
    return "standard input" if str(path) == "-" else str(path)


@contextmanager
def opened(path: Path, psql: str) -> Iterator[IO[bytes]]:
    """Yield the file, or standard input for `-`. `psql` is the command that takes plain SQL."""
    if str(path) == "-" and (not sys.stdin or sys.stdin.isatty()):
        raise Usage(f"with -f -, pipe {_FORMATS} into the command")
    try:
        source = nullcontext(sys.stdin.buffer) if str(path) == "-" else path.open("rb")
    except OSError as error:
        raise Usage(f"{path}: {error.strerror}: name {_FORMATS}") from error
    with source as file:
        start = file.read(16)
        if not start.startswith((b"PGDMP", b"toc.dat\0")):
            raise Usage(f"{name(path)} {_problem(start, psql)}")
        yield io.BufferedReader(_Rewound(start, file))


def _problem(start: bytes, psql: str) -> str:
    if start.startswith(_COMPRESSED):
        return "is compressed: decompress it first, or into a pipe with -f -"
    if any(each in start.replace(b"\0", b"") for each in (b"PGDMP", b"\xfetoc.dat")):
        return "was converted as text, as by > in PowerShell: use pg_dump -Fc -f FILE"
    if not start:
        return "is empty: dump again with pg_dump -Fc"
    return (
        f"is not {_FORMATS}. Pipe plain SQL into {psql}, but that does not check that the database"
        " is empty, maps no roles, and can stop halfway"
    )


class _Rewound(io.RawIOBase):
    """A stream with its start put back. A pipe cannot seek, and `peek` may return a single byte."""

    def __init__(self, start: bytes, rest: IO[bytes]) -> None:
        self._start = io.BytesIO(start)
        self._rest = rest

    @override
    def readable(self) -> bool:
        return True

    @override
    def readinto(self, buffer: WriteableBuffer) -> int:
        view = memoryview(buffer)[: 2**16]
        chunk = self._start.read(len(view)) or self._rest.read(len(view))
        view[: len(chunk)] = chunk
        return len(chunk)
