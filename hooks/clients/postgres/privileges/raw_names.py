r"""Read and send names as the server's own bytes, if one of them does not convert to UTF-8.

An SQL_ASCII database stores whatever a client sends, and other encodings have characters that
Unicode lacks. One such name fails a whole read of the catalog. The session then becomes *raw*: the
server converts nothing, and each byte that is not UTF-8 is spelled as an escape, as in `gr\xf6sse`.
Such a name is ordinary text, which any status, Event or log can hold. When the session sends it
again, the escapes turn back into the bytes.

A session stays raw until it is closed. Only those that are opened to read or change a login's
privileges come here, and the pool of admin sessions never gets one.

Quoting stays valid, because no server encoding has an ASCII byte inside a character, and no escape
stands for a quote.
"""

import json
import re
from collections.abc import Callable, Iterable, Sequence
from functools import wraps
from typing import Concatenate, override

import psycopg
from psycopg.abc import Buffer
from psycopg.adapt import Dumper, Loader

from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.errors import translating
from hooks.core.errors import EffectError

_NO_CONVERSION = "SQL_ASCII"
_NOT_CONVERTIBLE = ("22021", "22P05")
"""The SQLSTATEs character_not_in_repertoire and untranslatable_character."""

_ESCAPE = re.compile(rb"\\x(5c|[89a-f][0-9a-f])")
"""Stands for a byte outside ASCII, or for a backslash that would otherwise begin an escape."""
_SURROGATE = re.compile("[\udc80-\udcff]")
_SURROGATE_OFFSET = 0xDC00

# Python lacks a codec for some of the server's encodings, and maps others differently.
_IN_DATABASE_ENCODING = """
    SELECT name, convert(name, 'UTF8', getdatabaseencoding()) FROM unnest(%s::bytea[]) name
"""
_NO_NAME = b"\0"
"""No object has this name."""


def when_needed[**P, T](
    read: Callable[Concatenate[PostgresConnection, P], T],
) -> Callable[Concatenate[PostgresConnection, P], T]:
    """Decorate a read, so that it is repeated in a raw session if a name does not convert.

    The names that the session has read before are spelled differently, and must not be sent again.
    """

    @wraps(read)
    def attempt(connection: PostgresConnection, /, *args: P.args, **kwargs: P.kwargs) -> T:
        try:
            return read(connection, *args, **kwargs)
        except (psycopg.Error, EffectError, UnicodeDecodeError) as error:
            if _is_raw(connection) or not _is_conversion_error(error):
                raise
        _make_raw(connection)
        return read(connection, *args, **kwargs)

    return attempt


def encode(connection: PostgresConnection, statement: str) -> bytes:
    """Return the bytes to send for a statement that contains names which the session has read."""
    return unescape(statement) if _is_raw(connection) else statement.encode()


@translating("cannot convert the listed names to the database's encoding")
def of_spec(connection: PostgresConnection, names: Iterable[str]) -> dict[str, bytes]:
    """Return what `textsend` yields in this session for each of a spec's names."""
    in_utf8 = {name: name.encode() for name in names}
    if not _is_raw(connection):
        return in_utf8
    converted = _convert(connection, [name for name in in_utf8.values() if not name.isascii()])
    return {name: converted.get(encoded, encoded) for name, encoded in in_utf8.items()}


def escape(data: bytes, *, is_json: bool = False) -> str:
    """Spell the server's bytes as text. In JSON, each new escape needs a doubled backslash."""
    prefix = r"\\x" if is_json else r"\x"
    unambiguous = _ESCAPE.sub(rb"\\x5cx\1", data)
    text = unambiguous.decode(errors="surrogateescape")
    return _SURROGATE.sub(lambda byte: f"{prefix}{ord(byte[0]) - _SURROGATE_OFFSET:x}", text)


def unescape(text: str) -> bytes:
    """Return the bytes that `escape` has spelled."""
    return _ESCAPE.sub(lambda match: bytes.fromhex(match[1]), text.encode())


def has_escape(name: str) -> bool:
    """Return whether a name that was read may be spelled differently than in a spec."""
    return _ESCAPE.search(name.encode()) is not None


def _convert(connection: PostgresConnection, names: Sequence[bytes]) -> dict[bytes, bytes]:
    """Convert names from UTF-8. One that the encoding lacks fails them all, so it is searched."""
    if not names:
        return {}
    try:
        return dict(connection.rows(_IN_DATABASE_ENCODING, [names]))
    except psycopg.errors.UntranslatableCharacter:
        if len(names) == 1:
            return {names[0]: _NO_NAME}
    middle = len(names) // 2
    return _convert(connection, names[:middle]) | _convert(connection, names[middle:])


def _is_conversion_error(error: psycopg.Error | EffectError | UnicodeDecodeError) -> bool:
    # A UTF-8 database sends its names unchecked, also a role's that another database has created.
    if isinstance(error, UnicodeDecodeError):
        return True
    code = error.code if isinstance(error, EffectError) else error.sqlstate
    return code in _NOT_CONVERTIBLE


def _is_raw(connection: PostgresConnection) -> bool:
    return connection.info.parameter_status("client_encoding") == _NO_CONVERSION


@translating("cannot set the session's encoding")
def _make_raw(connection: PostgresConnection) -> None:
    connection.rows(t"SET client_encoding = {_NO_CONVERSION:l}")
    adapters = connection.adapters
    adapters.register_loader("name", _TextLoader)
    adapters.register_loader("text", _TextLoader)
    adapters.register_loader("json", _JsonLoader)
    adapters.register_dumper(str, _TextDumper)


class _TextLoader(Loader):
    @override
    def load(self, data: Buffer) -> str:
        return escape(bytes(data))


class _JsonLoader(Loader):
    @override
    def load(self, data: Buffer) -> object:
        return json.loads(escape(bytes(data), is_json=True))


class _TextDumper(Dumper):
    @override
    def dump(self, obj: str) -> bytes:
        return unescape(obj)
