"""Mask the credentials in an ingestion spec.

A reader of the status can also read the spec, but logs and dashboards show the status alone.

Druid's own fields are masked by name. In the free-form maps that it passes on to other clients, any
key can hold a credential, so only known harmless keys keep their values. `metalocal` applies the
same rules to recordings.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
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

_AFTER_SCHEME = re.compile(r'(?<=://)(?:(?!://)[^\s"])++')
_USER_INFO = re.compile(r"\A(?:[^/:\[]*+:(?!\d++(?![\w@:+=-]))\S*|[^/?]*)@")
"""A password may contain an unescaped slash, unless it looks like a port."""
_PARAMETER = re.compile(r"([?&;][\w.%-]++=)[^&;#'\\]++")

_Place = Literal["public", "secret", "free-form"]


def masked(value: object, place: _Place = "public") -> object:
    """Return a copy without the values that may be credentials."""
    if _is_secret(value, place):
        return MASK
    match value:
        case str():
            return _without_url_credentials(value)
        case list():
            return [masked(item, place) for item in value]
        case Mapping():
            return {key: masked(item, _place_of(key, item, place)) for key, item in value.items()}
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


def _place_of(key: str, value: object, outer: _Place) -> _Place:
    """Classify the value under a key of an object."""
    if outer == "free-form":
        return "public" if HARMLESS_KEY.fullmatch(key) else "free-form"
    if _SECRET_KEY.search(key) or (outer == "secret" and key not in _PROVIDER_KEYS):
        return "secret"
    is_map = isinstance(value, Mapping) and FREE_FORM_MAP.fullmatch(key)
    return "free-form" if is_map else "public"


def _is_secret(value: object, place: _Place) -> bool:
    if isinstance(value, str):
        return place != "public" and value != ""
    return place == "free-form" and type(value) in (int, float, Decimal)


def _secrets(value: object, place: _Place) -> Iterator[str]:
    if _is_secret(value, place):
        yield str(value)
    elif isinstance(value, list):
        for item in value:
            yield from _secrets(item, place)
    elif isinstance(value, Mapping):
        for key, item in value.items():
            yield from _secrets(item, _place_of(key, item, place))


def _without_url_credentials(text: str) -> str:
    """Mask the user information and the parameter values of every URL."""

    def replace(url: re.Match[str]) -> str:
        return _PARAMETER.sub(rf"\1{MASK}", _USER_INFO.sub(f"{MASK}@", url[0]))

    return _AFTER_SCHEME.sub(replace, text)
