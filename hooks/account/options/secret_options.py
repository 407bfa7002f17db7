"""Parse the labels, annotations and extra keys of a Secret. Each ValueError names the fix."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field

import yaml

from hooks.account.options import secret_template, yaml_fixes
from hooks.core.names import DNS_SUBDOMAIN, MAX_NAME

# Metacontroller copies the ExternalSecret into an annotation, which must stay below 256 KiB.
MAX_TEXT = 4096
MAX_PLACEHOLDERS = 64

MANAGED_BY = "app.kubernetes.io/managed-by"

_RESERVED = re.compile(
    r"([^/]*\.)?(ddupan\.top|external-secrets\.io|metacontroller(\.k8s)?\.io)/"
    rf"|kubernetes\.io/|kubectl\.kubernetes\.io/|{re.escape(MANAGED_BY)}\Z"
)
"""The start of a key that a controller owns, such as `reconcile.external-secrets.io/`."""
_NAME = re.compile(r"[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?")
"""A label's value, or a key without its prefix, such as `part-of`."""
_NAME_RULE = "at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends"
_DATA_KEY = re.compile(r"(?!\.\.|\.\Z)[-A-Za-z0-9_.]{1,253}")
"""A key of a Secret, such as `DB_URL` or `.pgpass`, but not `.` or `..data`."""


@dataclass(frozen=True, slots=True)
class Entries:
    """A valid annotation, and the mapping that it contains."""

    text: str = ""
    values: Mapping[str, str] = field(default_factory=dict)


def parse_annotations(text: str) -> Entries:
    """Parse the annotations of a Secret."""
    values = _mapping(text)
    for number, key in enumerate(values, 1):
        prefix, slash, name = key.rpartition("/")
        is_prefix = not slash or (len(prefix) <= MAX_NAME and DNS_SUBDOMAIN.match(prefix))
        if not (is_prefix and _NAME.fullmatch(name)):
            raise ValueError(f"name entry {number} with an optional DNS prefix and {_NAME_RULE}")
        if _RESERVED.match(key):
            raise ValueError(f"remove {key}, which is reserved")
    return Entries(text, values)


def parse_labels(text: str) -> Entries:
    """Parse the labels of a Secret."""
    entries = parse_annotations(text)
    for key, value in entries.values.items():
        if value and not _NAME.fullmatch(value):
            raise ValueError(f"give {key} a value of {_NAME_RULE}")
    return entries


def parse_keys(text: str) -> Entries:
    """Parse the extra keys of a Secret."""
    values = _mapping(text)
    placeholders = 0
    for number, (key, value) in enumerate(values.items(), 1):
        if not _DATA_KEY.fullmatch(key):
            rule = "at most 253 letters, digits, '-', '_' and '.', not starting with '..'"
            raise ValueError(f"name entry {number} with {rule}")
        if key in secret_template.STANDARD_KEYS:
            raise ValueError(f"rename {key}, which is a standard key of the Secret")
        try:
            placeholders += len(secret_template.placeholders_in(value))
        except ValueError as error:
            raise ValueError(f"in {key}, {error}") from None
    if placeholders > MAX_PLACEHOLDERS:
        raise ValueError(f"use at most {MAX_PLACEHOLDERS} placeholders")
    return Entries(text, values)


def _mapping(text: str) -> dict[str, str]:
    scalars = _scalars(text)
    values = {}
    for number, (key, value) in enumerate(zip(scalars[::2], scalars[1::2], strict=True), 1):
        if key in values:
            raise ValueError(f"remove entry {number}, which repeats a name")
        if not re.sub("[\t\r\n]", "", value).isprintable():
            raise ValueError(f"remove the unprintable characters from entry {number}")
        values[key] = value
    return values


def _scalars(text: str) -> list[str]:
    """Return the keys and values of one flat mapping, as written: `true` and `010` stay text."""
    scalars = []
    is_open = False
    has_ended = False
    fix = yaml_fixes.SYNTAX
    try:
        for event in yaml.parse(text + "\n", yaml.BaseLoader):
            if isinstance(event, yaml.MappingStartEvent) and not (is_open or has_ended):
                is_open = True
            elif isinstance(event, yaml.MappingEndEvent):
                is_open = False
                has_ended = True
            elif isinstance(event, yaml.NodeEvent) and event.anchor:
                fix = yaml_fixes.ANCHORS
                break
            elif isinstance(event, yaml.ScalarEvent) and is_open and not event.tag:
                scalars.append(event.value)
            elif isinstance(event, yaml.NodeEvent):
                break
        else:
            return scalars
    except (yaml.YAMLError, ValueError, OverflowError) as error:  # or an escape beyond Unicode
        fix = yaml_fixes.syntax(error, text)
    raise ValueError(fix)
