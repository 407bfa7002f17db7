"""Validate CustomResourceDefinitions as the API server does.

The outer structure of a CRD is validated by a schema, like any other object. The schemas inside it
are traversed, and each level is validated by `_NODE`.

Default values are not checked against the schema, and updates not against the previous CRD.
"""

import re
from typing import TYPE_CHECKING, Any

from metalocal.schema.expressions import check_pattern, program
from metalocal.schema.openapi import Problem, SchemaValidator, format_value
from metalocal.schema.validation import PRESERVE, ObjectSchema

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from hooks.shared.manifests import Manifest

_STRING, _BOOLEAN, _NUMBER = {"type": "string"}, {"type": "boolean"}, {"type": "number"}
_COUNT = {"type": "integer", "minimum": 0}
_OBJECT, _ARRAY = {"type": "object"}, {"type": "array"}
_ANYTHING = _OBJECT | {PRESERVE: True}
_RULES = "x-kubernetes-validations"
_TYPES = ("type", "x-kubernetes-int-or-string", PRESERVE)
"""A typed schema must set one of these."""
_NAME = r"[a-z]([-a-z0-9]*[a-z0-9])?"


def _object(*required: str, **properties: Any) -> Manifest:  # noqa: ANN401 - schemas are untyped
    return {"type": "object", "required": list(required), "properties": properties}


def _list(items: Manifest) -> Manifest:
    return {"type": "array", "items": items}


_VERSION = _object(
    *("name", "served", "storage", "schema"),
    name=_STRING,
    served=_BOOLEAN,
    storage=_BOOLEAN,
    deprecated=_BOOLEAN,
    deprecationWarning=_STRING,
    schema=_object("openAPIV3Schema", openAPIV3Schema=_ANYTHING),
    subresources=_object(
        status=_ANYTHING,
        scale=_object(
            *("specReplicasPath", "statusReplicasPath"),
            specReplicasPath=_STRING,
            statusReplicasPath=_STRING,
            labelSelectorPath=_STRING,
        ),
    ),
    additionalPrinterColumns=_list(
        _object(
            *("name", "type", "jsonPath"),
            **dict.fromkeys(("name", "type", "format", "description", "jsonPath"), _STRING),
            priority={"type": "integer"},
        )
    ),
    selectableFields=_list(_object("jsonPath", jsonPath=_STRING)),
)
_DEFINITION = _object(
    "spec",
    status=_ANYTHING,
    spec=_object(
        *("group", "names", "scope", "versions"),
        group=_STRING,
        scope=_STRING | {"enum": ["Cluster", "Namespaced"]},
        names=_object(
            *("kind", "plural"),
            **dict.fromkeys(("kind", "plural", "singular", "listKind"), _STRING),
            **dict.fromkeys(("shortNames", "categories"), _list(_STRING)),
        ),
        versions=_list(_VERSION) | {"minItems": 1},
        conversion=_ANYTHING,
        preserveUnknownFields=_BOOLEAN,
    ),
)
_RULE = _object(
    "rule",
    **dict.fromkeys(("rule", "message", "messageExpression", "reason", "fieldPath"), _STRING),
    optionalOldSelf=_BOOLEAN,
)
_FIELDS: dict[str, Manifest] = {
    **dict.fromkeys(
        ("description", "title", "format", "pattern", "id", "$schema", "$ref"), _STRING
    ),
    **dict.fromkeys(("x-kubernetes-list-type", "x-kubernetes-map-type"), _STRING),
    **dict.fromkeys(("nullable", "uniqueItems", "exclusiveMinimum", "exclusiveMaximum"), _BOOLEAN),
    **dict.fromkeys((PRESERVE, "x-kubernetes-int-or-string"), _BOOLEAN),
    "x-kubernetes-embedded-resource": _BOOLEAN,
    **dict.fromkeys(("minimum", "maximum", "multipleOf"), _NUMBER),
    **dict.fromkeys(("minLength", "minItems", "minProperties"), _COUNT),
    **dict.fromkeys(("maxLength", "maxItems", "maxProperties"), _COUNT),
    **dict.fromkeys(("allOf", "anyOf", "oneOf", "enum"), _ARRAY),
    **dict.fromkeys(("required", "x-kubernetes-list-map-keys"), _list(_STRING)),
    **dict.fromkeys(("not", "items", "properties", "externalDocs"), _OBJECT),
    "type": _STRING | {"enum": ["array", "boolean", "integer", "number", "object", "string"]},
    _RULES: _list(_RULE),
    "additionalProperties": {},
    "default": {},
    "example": {},
}
_NODE = SchemaValidator({"type": "object", "properties": _FIELDS})


class DefinitionSchema(ObjectSchema):
    """The schema of CustomResourceDefinitions."""

    def __init__(self) -> None:
        super().__init__(_DEFINITION)

    def problems(self, obj: Manifest, old: Manifest | None = None) -> list[Problem]:
        """List all problems; the embedded schemas are checked only if the rest is valid."""
        return super().problems(obj, old) or list(_problems(obj))


DEFINITION = DefinitionSchema()


def _problems(crd: Manifest) -> Iterator[Problem]:
    spec = crd["spec"]
    group, plural = spec["group"], spec["names"]["plural"]
    if crd["metadata"].get("name") != f"{plural}.{group}":
        text = f"must be spec.names.plural and spec.group: {plural}.{group}"
        yield _invalid("metadata.name", crd["metadata"].get("name"), text)
    if "." not in group:
        yield _invalid("spec.group", group, "should be a domain with at least one dot")
    yield from _name_problems(spec)
    if sum(version["storage"] for version in spec["versions"]) != 1:
        text = "must have exactly one version marked as storage version"
        yield Problem("spec.versions", f"Invalid value: {text}")
    for index, version in enumerate(spec["versions"]):
        path = f"spec.versions[{index}].schema.openAPIV3Schema"
        schema = version["schema"]["openAPIV3Schema"]
        is_schemaless = schema.get(PRESERVE) and "type" not in schema
        if schema.get("type") != "object" and not is_schemaless:
            yield _invalid(f"{path}.type", schema.get("type"), "must be object at the root")
        yield from _schema_problems(schema, path)


def _name_problems(spec: Manifest) -> Iterator[Problem]:
    names = {f"spec.versions[{at}].name": each["name"] for at, each in enumerate(spec["versions"])}
    names["spec.names.plural"] = spec["names"]["plural"]
    for path, name in names.items():
        if not re.fullmatch(_NAME, name):
            text = "must consist of lower case letters, digits and '-', and begin with a letter"
            yield _invalid(path, name, text)
    kind = spec["names"]["kind"]
    if not re.fullmatch(_NAME, kind.lower()):
        text = "must consist of letters, digits and '-', and begin with a letter"
        yield _invalid("spec.names.kind", kind, text)


def _schema_problems(schema: Manifest, path: str, *, typed: bool = True) -> Iterator[Problem]:
    """Yield the problems of a schema and its nested schemas.

    Args:
        schema: the value to validate, which may have any type.
        path: its path in the CRD.
        typed: it must declare a type; a schema in allOf, anyOf, oneOf or not need not.
    """
    if wrong := _NODE.problems(schema, path):
        yield from wrong
        return
    yield from _node_problems(schema, path, typed=typed)
    inside = {f"properties[{name}]": each for name, each in schema.get("properties", {}).items()}
    if "items" in schema:
        inside["items"] = schema["items"]
    if not isinstance(schema.get("additionalProperties", True), bool):
        inside["additionalProperties"] = schema["additionalProperties"]
    for name, child in inside.items():
        yield from _schema_problems(child, f"{path}.{name}", typed=typed)
    parts = {"not": schema["not"]} if "not" in schema else {}
    for key in ("allOf", "anyOf", "oneOf"):
        parts |= {f"{key}[{index}]": part for index, part in enumerate(schema.get(key, ()))}
    for name, part in parts.items():
        yield from _schema_problems(part, f"{path}.{name}", typed=False)


def _node_problems(schema: Manifest, path: str, *, typed: bool) -> Iterator[Problem]:
    for key in sorted(schema.keys() - _FIELDS.keys()):
        yield Problem(f"{path}.{key}", "unknown field")
    if typed and not any(schema.get(key) for key in _TYPES):
        yield Problem(f"{path}.type", "Required value: must not be empty")
    if typed and schema.get("type") == "array" and "items" not in schema:
        yield Problem(f"{path}.items", "Required value: must be specified")
    yield from _compile_problems(check_pattern, schema.get("pattern"), f"{path}.pattern")
    for index, rule in enumerate(schema.get(_RULES, ())):
        for key in ("rule", "messageExpression"):
            yield from _compile_problems(program, rule.get(key), f"{path}.{_RULES}[{index}].{key}")


def _compile_problems(
    compile_: Callable[[str], object], text: str | None, path: str
) -> Iterator[Problem]:
    """Yield why a pattern or a rule does not compile."""
    try:
        if text:
            compile_(text)
    except ValueError as error:
        yield _invalid(path, text, str(error))


def _invalid(path: str, value: object, text: str) -> Problem:
    return Problem(path, f"Invalid value: {format_value(value)}: {text}")
