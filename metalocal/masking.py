"""Mask credentials by their position: under a sensitive key, in URLs, PEM, embedded JSON and SQL.

Text is scanned, not parsed, so that a malformed document is masked too and keeps its layout.
"""

import base64
import json
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Literal

from hooks.shared.masking import (
    BEFORE_CLOSING_QUOTE,
    JSON_TOKEN,
    MASK,
    PROPERTY_VALUE,
    PROVIDER_KEYS,
    QUERY_VALUE,
    SECRET_KEY,
    decoded,
    secret_arguments,
    user_infos,
)

_PLACEHOLDER = re.compile(r"\*\*\*|replaced-\d+")

_REFERENCE = re.compile(
    r".*(Ref|Refs|Name|Names|URL)|(username|password)Key|imagePullSecrets|serviceAccountToken|.*/.*"
)
"""Names of fields that only point to a credential, and of labels, annotations and groups."""

_MAX_EMBEDDING = 8
_AFTER_PASSWORD = re.compile(
    r"""(?ix)
    password\s*+=?\s*+(?:
        ''(?P<doubled>[^'\s][^']*+)'' | E'(?P<escaped>(?:[^'\\]|''|\\.)++)
        | (?:U&)?'(?P<single>(?:[^']|'')++) | (?P<tag>\$\w*+\$)(?P<dollar>(?s:.*?))(?:(?P=tag)|\Z))
    | password\s*+(?!=>(?:\s|[\w&\\]*+['"]))
      =\s*+(?:"(?P<double>[^"\n]++) | (?P<bare>[^\s"'&;,\\]++))
    """
)
_VALUES = ("doubled", "escaped", "single", "dollar", "double", "bare")
_LINE = re.compile(r"(?m)^([ \t-]*+([\w.-]++)[ \t]*+[:=][ \t]*+)([^\s{\[|>][^\r\n]*+)")
"""A line of YAML or of a properties file, with a scalar value."""
_TEMPLATE = re.compile(r"""["']?(\{\{ *\.|\$[({])""")
_BLOCK = re.compile(r"(?m)^[ \t-]*+([\w.-]++):[ \t\r]*+$")
"""A line of YAML that opens a map or a list."""

_URL = re.compile(r'://(?:[^\s"\\]|\\++(?![nrt"]))++')
"""Includes any further URL, which may be the value of a parameter. In JSON, an escape ends it."""
_PARAMETER_NAME = re.compile(r"[?&;#]([^?&;#=]*+)=(?!\{\{|\$[({])")
_SECRET_PARAMETER = re.compile(r"(?i)(.*[_.-])?(auth|code|jwt|key|pass|pwd|sig|signature)\Z")
_PRIVATE_KEY = re.compile(
    r"(-----BEGIN [A-Z0-9 ]{0,20}PRIVATE KEY(?: BLOCK)?-----)"
    r"""((?:\\++[nr/]|(?!-----END)[^"'\\])++)"""
)
"""A key that was cut off ends with its string."""
_ENCODED_PEM = re.compile(r"LS0tLS1CRUdJTi[A-Za-z0-9+/]++=*+")
"""Base64 of a text that starts with -----BEGIN."""

_Place = Literal["public", "secret", "free-form"]
_Span = tuple[int, int]


@dataclass(frozen=True, slots=True)
class FreeForm:
    """The maps of a document in which any key can hold a credential, as can any URL parameter.

    Attributes:
        maps: matches their names.
        lists: matches the names of the lists of such maps.
        harmless: matches the keys whose values are kept.
    """

    maps: re.Pattern[str]
    lists: re.Pattern[str]
    harmless: re.Pattern[str]


class Masker:
    """Masks documents, and remembers the values that it removed."""

    def __init__(self, free_form: FreeForm | None = None) -> None:
        self.removed: set[str] = set()
        self._free_form = free_form

    def masked(self, value: Any, place: _Place = "public") -> Any:  # noqa: ANN401  a JSON value
        """Return a copy of a document without its credentials."""
        if isinstance(value, str):
            return self._string(value, place)
        if isinstance(value, list):
            return [self.masked(each, place) for each in value]
        if not isinstance(value, dict):
            return MASK if place == "free-form" and type(value) in (int, float) else value
        if value.get("kind") == "Secret":  # its data has placeholders already
            return value | {key: self.masked(value[key]) for key in value.keys() & {"metadata"}}
        if "remoteRef" in value:  # an entry of an ExternalSecret, which consists of names
            return value
        outer: _Place = "public" if place == "secret" and "secretName" in value else place
        return {
            key: self.masked(each, self._place_of(key, outer, is_map=isinstance(each, dict)))
            for key, each in value.items()
        }

    def masked_query(self, url: str) -> str:
        """Return a URL, or a part of one, without the credentials in its parameters."""
        return self._mask_spans(url, self._parameters(url, 0, len(url), is_quoted=False))

    def _place_of(self, name: str, outer: _Place, *, is_map: bool = False) -> _Place:
        """Classify the value under a key of an object."""
        if self._free_form and outer == "free-form":
            return "public" if self._free_form.harmless.fullmatch(name) else "free-form"
        if _is_secret(name, inside=outer == "secret"):
            return "secret"
        return "free-form" if self._is_free_form(name, is_map=is_map) else "public"

    def _is_free_form(self, name: str, *, is_map: bool) -> bool:
        if self._free_form is None:
            return False
        if is_map and self._free_form.maps.fullmatch(name):
            return True
        return self._free_form.lists.fullmatch(name) is not None

    def _string(self, text: str, place: _Place, depth: int = 0) -> str:
        if place != "public":
            return self._mask(text)
        is_json = False
        if '"' in text and depth < _MAX_EMBEDDING:
            with suppress(ValueError, RecursionError):
                found = json.loads(text)
                is_json = True
                if isinstance(found, dict) and "apiVersion" in found:  # a last-applied annotation
                    return self._embedded_object(text, found)
            text = self._embedded_json(text, depth)
        if not is_json:  # its strings are masked already, and a literal must not outlast one
            text = self._mask_spans(text, secret_arguments(text))
        text = _PRIVATE_KEY.sub(lambda key: key[1] + self._mask(key[2]), text)
        text = _ENCODED_PEM.sub(self._encoded_pem, text)
        text = self._mask_spans(text, self._url_credentials(text))
        if "\n" in text:
            text = self._lines(text)
        return _AFTER_PASSWORD.sub(self._after_password, text)

    def _embedded_object(self, text: str, found: dict[str, Any]) -> str:
        if found.get("kind") == "Secret":
            return self._mask(text)
        masked = self.masked(found)
        return text if masked == found else json.dumps(masked, separators=(",", ":"))

    def _embedded_json(self, text: str, depth: int) -> str:
        place: _Place = "public"
        enclosing = [place]

        def replace(token: re.Match[str]) -> str:
            nonlocal place
            if token["number"]:
                return json.dumps(MASK) if place == "free-form" else token[0]
            if token["string"] is None:
                if token[0] in "{[":
                    enclosing.append(place)
                elif token[0] in "}]" and len(enclosing) > 1:
                    enclosing.pop()
                place = enclosing[-1]
                return token[0]
            value = decoded(token["string"])
            if token["colon"]:
                place = self._place_of(value, enclosing[-1], is_map=bool(token["opens"]))
                return token[0]
            masked = self._string(value, place, depth + 1)
            return token[0] if masked == value else json.dumps(masked, ensure_ascii=False)

        return JSON_TOKEN.sub(replace, text)

    def _lines(self, text: str) -> str:
        """Mask YAML or properties. Nesting is not tracked: one free-form map affects every line."""
        has_map = any(self._is_free_form(name, is_map=True) for name in _BLOCK.findall(text))

        def replace(line: re.Match[str]) -> str:
            place = self._place_of(line[2], "free-form" if has_map else "public")
            return line[0] if place == "public" else line[1] + self._mask(line[3])

        return _LINE.sub(replace, text)

    def _url_credentials(self, text: str) -> Iterator[_Span]:
        """Find the credentials in URLs. With HTTP, the user name is often a token too."""
        for start, end in user_infos(text):
            user_end = start + len(text[start:end].partition(":")[0])
            if text.endswith(("http://", "https://"), 0, start):
                yield start, user_end
            if user_end < end:
                yield user_end + 1, end
        apostrophe = text.find("'")
        for url in _URL.finditer(text):
            yield from self._parameters(text, *url.span(), is_quoted=0 <= apostrophe < url.start())

    def _parameters(self, text: str, start: int, end: int, *, is_quoted: bool) -> Iterator[_Span]:
        """Find the values of secret parameters, also inside the value of another parameter."""
        character = BEFORE_CLOSING_QUOTE if is_quoted else "."
        while name := _PARAMETER_NAME.search(text, start, end):
            start = name.end()
            if self._free_form or SECRET_KEY.search(name[1]) or _SECRET_PARAMETER.match(name[1]):
                pattern = PROPERTY_VALUE if name[0].startswith(";") else QUERY_VALUE
                if value := re.compile(pattern.format(character)).match(text, start, end):
                    yield value.span()
                    start = value.end()

    def _mask_spans(self, text: str, spans: Iterable[_Span]) -> str:
        """Mask parts of a text. They overlap if an `@` may end a password or be in a parameter."""
        merged: list[_Span] = []
        for start, end in sorted(spans):
            if merged and start <= merged[-1][1]:
                merged[-1] = merged[-1][0], max(merged[-1][1], end)
            else:
                merged.append((start, end))
        parts, position = [], 0
        for start, end in merged:
            parts += [text[position:start], self._mask(text[start:end])]
            position = end
        return "".join(parts) + text[position:]

    def _encoded_pem(self, match: re.Match[str]) -> str:
        whole_groups = match[0][: len(match[0].rstrip("=")) // 4 * 4]
        if b"PRIVATE KEY" not in base64.b64decode(whole_groups):
            return match[0]
        self.removed.add(match[0])
        return base64.b64encode(MASK.encode()).decode()

    def _after_password(self, match: re.Match[str]) -> str:
        group = next(each for each in _VALUES if match[each] is not None)
        if match[group].startswith(("{{", "$(", "${")):
            return match[0]
        start, end = (each - match.start() for each in match.span(group))
        return match[0][:start] + self._mask(match[group]) + match[0][end:]

    def _mask(self, text: str) -> str:
        if not text or _PLACEHOLDER.fullmatch(text) or _TEMPLATE.match(text):
            return text
        self.removed.add(text)
        return MASK


def _is_secret(name: str, *, inside: bool) -> bool:
    if _REFERENCE.fullmatch(name):
        return False
    return bool(SECRET_KEY.search(name)) or (inside and name not in PROVIDER_KEYS)


def masked_fields(value: object, path: str = "") -> Iterator[str]:
    """Yield the path of each field that contains a placeholder."""
    if isinstance(value, dict) and value.get("kind") == "Secret":
        yield path
    elif isinstance(value, dict | list):
        for key, each in value.items() if isinstance(value, dict) else enumerate(value):
            yield from masked_fields(each, f"{path}.{key}" if path else str(key))
    elif isinstance(value, str) and _PLACEHOLDER.search(value):
        yield path
