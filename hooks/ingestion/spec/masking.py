"""Mask the credentials in an ingestion spec.

A reader of the status can also read the spec, but logs and dashboards show the status alone.

Druid's own fields are masked by name. In the free-form maps that it passes on to other clients, any
key can hold a credential, so only known harmless keys keep their values. A query's parameters
count as such maps, so each keeps only its type.

JSON in an SQL statement is scanned, not parsed, so that it is masked even if it is malformed.

A list of secret names would always lag behind other clients. `context` holds Druid's own settings,
so it is masked by name. Hashes use the unmasked spec.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from decimal import Decimal
from itertools import chain, islice
from typing import Literal

from hooks.clients.druid.values import Document
from hooks.ingestion.spec import document
from hooks.shared.masking import (
    BEFORE_CLOSING_QUOTE,
    FREE_FORM_LIST,
    FREE_FORM_MAP,
    HARMLESS_KEY,
    JSON_TOKEN,
    MASK,
    PROPERTY_VALUE,
    PROVIDER_KEYS,
    QUERY_VALUE,
    SECRET_KEY,
    decoded,
    forms_of_literal,
    secret_arguments,
    user_infos,
)

_MAX_SECRETS = 200
_MAX_MATCHES = 1000
_MIN_SECRET_LENGTH = 4

_URL = re.compile(r'://(?:[^\s"\\]|\\++(?!"))++')
"""A URL without its scheme, including any URL in a parameter: `://host/a?next=s3://b`."""
_PARAMETERS = f"[?&#][^?&;#=]*+=({QUERY_VALUE})|;[^?&;#=]*+=({PROPERTY_VALUE})"
"""Captures the value in `?token=abc` as group 1, and that in `;password=abc` as group 2."""
_PARAMETER = re.compile(_PARAMETERS.format("."))
_QUOTED_PARAMETER = re.compile(_PARAMETERS.format(BEFORE_CLOSING_QUOTE))

_Place = Literal["public", "sql", "secret", "free-form"]
_Span = tuple[int, int]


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


def hide(text: str, content: Document, password: str = "") -> str:
    """Mask the secrets of an ingestion spec, and the Router's password, in a Druid message."""
    secrets = {one for one in _secrets(content, "public") if len(one) >= _MIN_SECRET_LENGTH}
    if len(secrets) > _MAX_SECRETS:
        return MASK  # searching for so many would take too long
    secrets -= {"true", "false"}
    if password:
        secrets.add(password)
    # Find them all first: masking one would make another that overlaps it unrecognizable.
    matches = (span for secret in secrets for span in _occurrences(secret, text))
    spans = list(islice(matches, _MAX_MATCHES + 1))
    if len(spans) > _MAX_MATCHES:
        return MASK
    spans += _url_credentials(text)
    # A secret with a space or a quote ends a URL early, so the rest of that URL is found only now.
    return _without_url_credentials(_mask_spans(text, spans))


def _occurrences(secret: str, text: str) -> Iterator[_Span]:
    end = 0
    while (start := text.find(secret, end)) >= 0:
        end = start + len(secret)
        yield start, end


def _members(value: Mapping[str, object], outer: _Place) -> Iterator[tuple[str, object, _Place]]:
    for key, item in value.items():
        yield key, item, _place_of(key, outer, is_map=isinstance(item, Mapping))


def _place_of(key: str, outer: _Place, *, is_map: bool) -> _Place:
    """Classify the value under a key of an object."""
    if outer == "free-form":
        return "public" if HARMLESS_KEY.fullmatch(key) else "free-form"
    if SECRET_KEY.search(key) or (outer == "secret" and key not in PROVIDER_KEYS):
        return "secret"
    if FREE_FORM_LIST.fullmatch(key) or (is_map and FREE_FORM_MAP.fullmatch(key)):
        return "free-form"
    return "sql" if key == "query" else "public"


def _is_secret(value: object, place: _Place) -> bool:
    if isinstance(value, str):
        return place in ("secret", "free-form") and value != ""
    return place == "free-form" and type(value) in (int, float, Decimal)


def _secrets(value: object, place: _Place) -> Iterator[str]:
    if _is_secret(value, place):
        text = str(value)
        yield text
        if text.lstrip().startswith("{"):  # such as the input source for EXTERN(?, ?)
            yield from _sql_secrets(text)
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
    values = [_json_values(statement)]
    for start, end in secret_arguments(statement):
        literal = statement[start:end]
        yield from forms_of_literal(literal)
        if literal.lstrip().startswith("{"):  # such as the headers of HTTP
            values.append(_json_values(literal, "free-form"))
    for token, value, place in chain.from_iterable(values):
        if _is_secret(value, place):
            for text in (token[0].strip('"'), value):
                yield from (text, text.replace("''", "'"))


def _masked_sql(statement: str) -> str:
    """Mask named arguments, and JSON such as the input source in EXTERN('{...}')."""
    statement = _mask_spans(statement, secret_arguments(statement))
    parts = []
    position = 0
    for token, value, place in _json_values(statement):
        redacted = MASK if _is_secret(value, place) else _without_url_credentials(value)
        if redacted != value:
            parts += [statement[position : token.start()], json.dumps(redacted)]
            position = token.end()
    return "".join(parts) + statement[position:]


def _json_values(
    statement: str, place: _Place = "public"
) -> Iterator[tuple[re.Match[str], str, _Place]]:
    """Yield the JSON strings in a statement, and the numbers of free-form maps, as text."""
    enclosing = [place]
    for token in JSON_TOKEN.finditer(statement):
        if token["colon"]:
            place = _place_of(decoded(token["string"]), enclosing[-1], is_map=bool(token["opens"]))
        elif token["string"]:
            yield token, decoded(token[0]), place
        elif token["number"]:
            if place == "free-form":
                yield token, token[0], place
        else:
            if token[0] in "{[":
                enclosing.append(place)
            elif token[0] in "}]" and len(enclosing) > 1:
                enclosing.pop()
            place = enclosing[-1]


def _without_url_credentials(text: str) -> str:
    """Mask the user information and the parameter values of every URL.

    They overlap if an `@` may belong to either, as in `me:a?b=c@d`. Both readings are masked then.
    """
    if "://" not in text:
        return text
    return _mask_spans(text, _url_credentials(text))


def _mask_spans(text: str, spans: Iterable[_Span]) -> str:
    """Mask parts of a text. Those that overlap or touch share one mask."""
    parts: list[str] = []
    position = 0
    for start, end in sorted(spans):
        if start > position or not parts:
            parts += [text[position:start], MASK]
        position = max(position, end)
    return "".join(parts) + text[position:]


def _url_credentials(text: str) -> Iterator[_Span]:
    yield from user_infos(text)
    apostrophe = text.find("'")
    for url in _URL.finditer(text):
        pattern = _QUOTED_PARAMETER if 0 <= apostrophe < url.start() else _PARAMETER
        for parameter in pattern.finditer(text, *url.span()):
            yield parameter.span(1 if parameter[1] else 2)
