"""Mask the credentials in an ingestion spec.

A reader of the status can also read the spec, but logs and dashboards show the status alone.

Druid's own fields are masked by name. In the free-form maps that it passes on to other clients, any
key can hold a credential, so only known harmless keys keep their values. `metalocal` applies the
same rules to recordings.

JSON in an SQL statement is scanned, not parsed, so that it is masked even if it is malformed.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from decimal import Decimal
from typing import Literal

from hooks.clients.druid.values import Document
from hooks.ingestion.spec import document

MASK = "***"
_MAX_SECRETS = 200
_MIN_SECRET_LENGTH = 4
_SECRET_KEY = re.compile(
    r"passw|passphrase|secret|credential|jaas|token|(access|api|private|storage)[_.\-]?key", re.I
)
_PROVIDER_KEYS = ("type", "variable")
"""Inside a secret object, these only refer to a provider."""

FREE_FORM_MAP = re.compile(r"(?i).*(properties|headers)|(client)?config")
HARMLESS_KEY = re.compile(
    r"""(?ix) type | variables?
    | bootstrap\.servers | (client|group)\.id | client\.(rack|dns\.lookup) | security\.protocol
    | auto\.offset\.reset | enable\.auto\.commit | isolation\.level | .*\.(ms|bytes|records)
    | sasl\.(mechanism|kerberos\.service\.name) | (.*\.)?ssl\.(key|trust)store\.(location|type)
    | ssl\.(protocol|enabled\.protocols|endpoint\.identification\.algorithm)
    | accept | content-type | user-agent | protocol | region | assumeRoleArn
    """
)

_JSON_TOKEN = re.compile(
    r'(?P<string>"(?:[^"\\\n{]|\\.|\{(?!\s*+"\w))*+"?)(?:\s*+(?P<colon>:)(?=\s*+(?P<opens>\{)|))?'
    r"|(?P<number>-?\d[\d.eE+-]*+)|[{}\[\],]"
)
"""A string ends where an object begins, so that a stray quote in the SQL cannot hide its keys."""

_AFTER_SCHEME = re.compile(r'(?<=://)(?:(?!://)[^\s"])++')
_USER_INFO = re.compile(r"([^/:\[]*+:(?!\d++(?![\w@:+=-]))\S*|[^/?]*)@")
"""A password may contain an unescaped slash, unless it looks like a port."""
_URL = re.compile(r'://(?:[^\s"\\]|\\++(?!"))++')
"""Includes any further URL, which may be the value of a parameter."""
_PARAMETERS = r"[?&#][^?&;#=]*+=((?:(?!&){0})++)|;[^?&;#=]*+=((?:(?!;[\w.-]++=){0})++)"
"""A value in a query ends at an ampersand, and a JDBC property at the next property."""
_PARAMETER = re.compile(_PARAMETERS.format("."))
_QUOTED_PARAMETER = re.compile(_PARAMETERS.format(r"(?:[^']|''|'(?=\w))"))
"""After an apostrophe in the text, a value also ends at what looks like the closing one."""

_Place = Literal["public", "sql", "secret", "free-form"]


def masked(value: object, place: _Place = "public") -> object:
    """Return a copy without the values that may be credentials."""
    if _is_secret(value, place):
        return MASK
    match value:
        case str():
            return _without_url_credentials(_masked_sql(value) if place == "sql" else value)
        case list():
            return [masked(item, place) for item in value]
        case Mapping():
            return {key: masked(item, inner) for key, item, inner in _members(value, place)}
        case _:
            return value


def masked_text(text: str, content: Document) -> str:
    """Return the text of an ingestion spec; it keeps its layout if there is nothing to mask."""
    redacted = masked(content)
    return text if redacted == content else document.write(redacted)


def hide(text: str, content: Document) -> str:
    """Mask the secrets of an ingestion spec in a Druid message, which may quote them."""
    found = {one for one in _secrets(content, "public") if len(one) >= _MIN_SECRET_LENGTH}
    if len(found) > _MAX_SECRETS:
        return MASK  # searching for so many would take too long
    for one in sorted(found - {"true", "false"}, key=len, reverse=True):
        text = text.replace(one, MASK)
    return _without_url_credentials(text)


def _members(value: Mapping[str, object], outer: _Place) -> Iterator[tuple[str, object, _Place]]:
    for key, item in value.items():
        yield key, item, _place_of(key, outer, is_map=isinstance(item, Mapping))


def _place_of(key: str, outer: _Place, *, is_map: bool) -> _Place:
    """Classify the value under a key of an object."""
    if outer == "free-form":
        return "public" if HARMLESS_KEY.fullmatch(key) else "free-form"
    if _SECRET_KEY.search(key) or (outer == "secret" and key not in _PROVIDER_KEYS):
        return "secret"
    if is_map and FREE_FORM_MAP.fullmatch(key):
        return "free-form"
    return "sql" if key == "query" else "public"


def _is_secret(value: object, place: _Place) -> bool:
    if isinstance(value, str):
        return place in ("secret", "free-form") and value != ""
    return place == "free-form" and type(value) in (int, float, Decimal)


def _secrets(value: object, place: _Place) -> Iterator[str]:
    if _is_secret(value, place):
        yield str(value)
    elif isinstance(value, str) and place == "sql":
        yield from _sql_secrets(value)
    elif isinstance(value, list):
        for item in value:
            yield from _secrets(item, place)
    elif isinstance(value, Mapping):
        for _, item, inner in _members(value, place):
            yield from _secrets(item, inner)


def _sql_secrets(statement: str) -> Iterator[str]:
    """Yield each secret as Druid may quote it: from the statement, from the JSON, or decoded."""
    for token, value, place in _json_values(statement):
        if _is_secret(value, place):
            for text in (token[0].strip('"'), value):
                yield from (text, text.replace("''", "'"))


def _masked_sql(statement: str) -> str:
    """Mask the JSON in a statement, such as the input source in EXTERN('{...}')."""
    parts, position = [], 0
    for token, value, place in _json_values(statement):
        redacted = MASK if _is_secret(value, place) else _without_url_credentials(value)
        if redacted != value:
            parts += [statement[position : token.start()], json.dumps(redacted)]
            position = token.end()
    return "".join(parts) + statement[position:]


def _json_values(statement: str) -> Iterator[tuple[re.Match[str], str, _Place]]:
    """Yield the JSON strings in a statement, and the numbers of free-form maps, as text."""
    place: _Place = "public"
    enclosing = [place]
    for token in _JSON_TOKEN.finditer(statement):
        if token["colon"]:
            place = _place_of(_decoded(token["string"]), enclosing[-1], is_map=bool(token["opens"]))
        elif token["string"]:
            yield token, _decoded(token[0]), place
        elif token["number"]:
            if place == "free-form":
                yield token, token[0], place
        else:
            if token[0] in "{[":
                enclosing.append(place)
            elif token[0] in "}]" and len(enclosing) > 1:
                enclosing.pop()
            place = enclosing[-1]


def _decoded(literal: str) -> str:
    if "\\" in literal:
        with suppress(ValueError):
            return str(json.loads(literal, strict=False))
    return literal.strip('"')


def _without_url_credentials(text: str) -> str:
    """Mask the user information and the parameter values of every URL.

    They overlap if an `@` may belong to either, as in `me:a?b=c@d`. Both readings are masked then.
    """
    if "://" not in text:
        return text
    parts, position = [], 0
    for start, end in sorted(_url_credentials(text)):
        if start > position:
            parts += [text[position:start], MASK]
        position = max(position, end)
    return "".join(parts) + text[position:]


def _url_credentials(text: str) -> Iterator[tuple[int, int]]:
    for url in _AFTER_SCHEME.finditer(text):
        if user_info := _USER_INFO.match(text, *url.span()):
            yield user_info.span(1)
    apostrophe = text.find("'")
    for url in _URL.finditer(text):
        pattern = _QUOTED_PARAMETER if 0 <= apostrophe < url.start() else _PARAMETER
        for parameter in pattern.finditer(text, *url.span()):
            yield parameter.span(1 if parameter[1] else 2)
