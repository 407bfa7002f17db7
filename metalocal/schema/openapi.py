"""Validate a value against a structural schema, using JSON Schema.

OpenAPI 3.0 follows Draft 4, so jsonschema does the validation. The Kubernetes differences
(nullable, int-or-string, int32/int64, Go's regular expressions) are translated, and errors use the
API server's wording.

Only the formats in `_FORMATS` are checked; the real server also ignores unknown formats.
"""

import base64
import ipaddress
import json
import uuid
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any

from jsonschema import Draft4Validator, FormatChecker
from jsonschema.exceptions import ValidationError
from jsonschema.validators import extend

from metalocal.schema.expressions import matches

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from hooks.shared.manifests import Manifest

_KEYWORDS = frozenset(
    (
        *("type", "format", "enum", "required", "pattern", "minLength", "maxLength", "multipleOf"),
        *("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"),
        *("minItems", "maxItems", "minProperties", "maxProperties"),
    )
)
_MESSAGES = {
    "pattern": "should match '{}'",
    "minLength": "should be at least {} chars long",
    "minimum": "should be greater than or equal to {}",
    "maximum": "should be less than or equal to {}",
    "minItems": "should have at least {} items",
    "minProperties": "should have at least {} properties",
    "format": "must be of type {}",
    "anyOf": "must validate at least one schema (anyOf)",
    "oneOf": "must validate one and only one schema (oneOf)",
    "not": "must not validate the schema (not)",
}


@dataclass(frozen=True, slots=True)
class Problem:
    """One validation error. A `blocking` one prevents the evaluation of CEL rules."""

    path: str
    text: str
    blocking: bool = False

    def __str__(self) -> str:
        return f"{self.path or '<nil>'}: {self.text}"


class SchemaValidator:
    """A structural schema, ready to validate."""

    def __init__(self, schema: Manifest) -> None:
        self._validator = _VALIDATOR(_json_schema(schema), format_checker=_format_checker())

    def problems(self, value: object, path: str = "") -> list[Problem]:
        """List all problems of the value at a path, sorted by their paths."""
        errors = self._validator.iter_errors(value)
        return sorted((_problem(error, path) for error in errors), key=lambda each: each.path)


def child_schema(schema: Manifest, key: str) -> Manifest | None:
    """Return the schema of a key of an object, None when the key is unknown."""
    child: Manifest | None = (schema.get("properties") or {}).get(key)
    extra = schema.get("additionalProperties")
    if child is None and extra:
        return extra if isinstance(extra, dict) else {}
    return child


def format_value(value: object) -> str:
    """Format a value as in the API server's messages. The result also identifies set items."""
    return json.dumps(value, ensure_ascii=False, sort_keys=True, separators=(",", ":"))


def _problem(error: ValidationError, path: str) -> Problem:
    for step in error.absolute_path:
        path += f"[{step}]" if isinstance(step, int) else f".{step}"
    path = path.lstrip(".")
    keyword = str(error.validator)
    limit: Any = error.validator_value
    value: Any = error.instance
    match keyword:
        case "required":
            return Problem(path, "Required value", blocking=True)
        case "enum":
            allowed = ", ".join(
                format_value(v if isinstance(v, str) else format_value(v)) for v in limit
            )
            text = f"Unsupported value: {format_value(value)}: supported values: {allowed}"
            return Problem(path, text, blocking=True)
        case "maxLength":
            return Problem(path, f"Too long: may not be more than {limit} bytes", blocking=True)
        case "maxItems" | "maxProperties":
            text = f"Too many: {len(value)}: must have at most {limit} items"
            return Problem(path, text, blocking=True)
        case "type":
            wanted = limit[0] if isinstance(limit, list) else limit
            got = format_value(_type_name(value))
            text = f"Invalid value: {got}: {path} in body must be of type {wanted}: {got}"
            return Problem(path, text, blocking=True)
        case _:
            detail = _MESSAGES.get(keyword, f"breaks {keyword} {{}}").format(limit)
            value = "<omitted>" if limit == "byte" else value  # it may be a password
            return Problem(path, f"Invalid value: {format_value(value)}: {path} in body {detail}")


def _type_name(value: object) -> str:
    names = {bool: "boolean", int: "integer", float: "number", str: "string", list: "array"}
    return "null" if value is None else names.get(type(value), "object")


def _json_schema(schema: Manifest) -> Manifest:
    result = {key: value for key, value in schema.items() if key in _KEYWORDS}
    for key in ("items", "not", "additionalProperties"):
        if isinstance(schema.get(key), dict):
            result[key] = _json_schema(schema[key])
    for key in ("allOf", "anyOf", "oneOf"):
        if key in schema:
            result[key] = [_json_schema(part) for part in schema[key]]
    if "properties" in schema:
        result["properties"] = {k: _json_schema(v) for k, v in schema["properties"].items()}
    if schema.get("x-kubernetes-int-or-string"):
        result["type"] = ["integer", "string"]
    if schema.get("nullable") and "type" in result:
        types = result["type"]
        result["type"] = [*(types if isinstance(types, list) else [types]), "null"]
    return result


def _required(_: object, names: list[str], value: object, __: object) -> Iterator[ValidationError]:
    missing = [name for name in names if isinstance(value, dict) and name not in value]
    return (ValidationError("missing", path=[name]) for name in missing)


def _pattern(_: object, pattern: str, value: object, __: object) -> Iterator[ValidationError]:
    if isinstance(value, str) and not matches(pattern, value):
        yield ValidationError("no match")


def _parses(parse: Callable[[str], object]) -> Callable[[object], bool]:
    def check(value: object) -> bool:
        if isinstance(value, str):
            parse(value)
        return True

    return check


def _integer(bits: int) -> Callable[[object], bool]:
    limit = 2 ** (bits - 1)
    return lambda value: not isinstance(value, int) or -limit <= value < limit


def _date_time(value: str) -> None:
    if "T" not in value.upper() or datetime.fromisoformat(value).tzinfo is None:
        raise ValueError(value)


def _base64(value: str) -> None:
    base64.b64decode(value.replace("\r", "").replace("\n", ""), validate=True)


_FORMATS: dict[str, Callable[[object], bool]] = {
    "int32": _integer(32),
    "int64": _integer(64),
    "byte": _parses(_base64),
    "date-time": _parses(_date_time),
    "ipv4": _parses(ipaddress.IPv4Address),
    "ipv6": _parses(ipaddress.IPv6Address),
    "cidr": _parses(ipaddress.ip_interface),
    "uuid": _parses(uuid.UUID),
}


def _format_checker() -> FormatChecker:
    checker = FormatChecker(formats=())
    for name, check in _FORMATS.items():
        checker.checks(name, raises=ValueError)(check)
    return checker


_VALIDATOR = extend(  # type: ignore[no-untyped-call]  # the stubs leave it untyped
    Draft4Validator, {"required": _required, "pattern": _pattern}
)
