"""The types of setting values, each with its validation and error message."""

import re
from pathlib import Path
from typing import Annotated
from urllib.parse import urlsplit

from pydantic import AfterValidator, BeforeValidator

from hooks.core.durations import GO_AMOUNT
from hooks.settings.ca_files import certificates_for_secrets

_DNS_LABEL = r"[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?"
"""One part of a DNS name, such as `team-a`."""


def split_commas(text: object) -> object:
    """Split a comma-separated string; leave any other value to type validation."""
    return [part.strip() for part in text.split(",")] if isinstance(text, str) else text


def _matching(pattern: str, what: str) -> AfterValidator:
    def check(text: str) -> str:
        if not re.fullmatch(pattern, text):
            raise ValueError(f"must be {what}")
        return text

    return AfterValidator(check)


def _file(path: Path) -> Path:
    if not path.is_file():
        raise ValueError(f"file not found: {path}")
    return path


def _ca_file(path: Path) -> Path:
    try:
        certificates_for_secrets(_file(path))
    except OSError as error:
        raise ValueError(f"cannot be read: {error.strerror}") from error
    return path


def _url(text: str) -> str:
    try:
        parts = urlsplit(text)
        is_valid = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0
    except ValueError:
        is_valid = False
    if not is_valid:
        raise ValueError("must be an http:// or https:// URL")
    if "@" in parts.netloc or "?" in text or "#" in text or re.search(r"\s", text):
        raise ValueError("must not contain credentials, a query, a fragment or whitespace")
    return text.rstrip("/")


def _path(text: str) -> str:
    path = text.strip("/")
    if not all(re.fullmatch(r"(?!\.\.?$)[A-Za-z0-9._-]+", part) for part in path.split("/")):
        raise ValueError("must be a path whose segments contain letters, digits, '.', '_' or '-'")
    return path


def _switch(text: object) -> object:
    if text not in ("true", "false", True, False):
        raise ValueError("must be true or false")
    return text


Address = Annotated[str, _matching(r"\S*:\d{1,5}", "host:port or :port")]
Host = Annotated[str, _matching(r"[a-z0-9.-]+(:\d{1,5})?", "a lowercase host name")]
Namespace = Annotated[str, _matching(_DNS_LABEL, "a valid namespace name")]
ObjectName = Annotated[
    str, _matching(rf"(?=.{{1,253}}$){_DNS_LABEL}(\.{_DNS_LABEL})*", "a valid object name")
]
Identifier = Annotated[
    str, _matching(r"(?!pg_)[a-z_][a-z0-9_]{0,62}", "a lowercase identifier without the prefix pg_")
]
Duration = Annotated[
    str, _matching(rf"(?=.*[1-9])({GO_AMOUNT})+", "a positive Go duration, such as 1h or 90s")
]
Role = Annotated[str, _matching(r"(?!public$)[^\0]{1,63}", "a role name other than public")]
Roles = Annotated[tuple[Role, ...], BeforeValidator(split_commas)]
Switch = Annotated[bool, BeforeValidator(_switch)]
File = Annotated[Path, AfterValidator(_file)]
CaFile = Annotated[Path, AfterValidator(_ca_file)]
Url = Annotated[str, AfterValidator(_url)]
RelativePath = Annotated[str, AfterValidator(_path)]
Image = Annotated[str, _matching(r"[^\s@:/][^\s]*", "an image reference")]
Quantity = Annotated[
    str, _matching(r"\d+(\.\d+)?(m|k|Ki|M|Mi|G|Gi)?", "a Kubernetes quantity, such as 128Mi")
]
