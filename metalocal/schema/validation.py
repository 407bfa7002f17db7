"""Validate objects against the structural schema of their CRD, as the API server does.

An `ObjectSchema` prunes and defaults an object, then lists all its problems in the API server's
wording: schema (openapi.py), list uniqueness and CEL rules (rules.py). `METADATA` is the schema of
object metadata, and `metadata_problems` checks what a schema cannot express.

Existing errors are reported again on update; admission.py ratchets them. Only the metadata values
that manifests commonly get wrong are checked.
"""

import copy
import re
from functools import cached_property
from typing import TYPE_CHECKING, Any

from metalocal.schema.openapi import Problem, SchemaValidator, child_schema, format_value
from metalocal.schema.rules import Node, broken_rules, check_rules

if TYPE_CHECKING:
    from collections.abc import Iterator

    from hooks.shared.manifests import Manifest

PRESERVE = "x-kubernetes-preserve-unknown-fields"
_LIST_TYPE = "x-kubernetes-list-type"
_ROOT = frozenset({"apiVersion", "kind", "metadata"})
_STRING: Manifest = {"type": "string"}
_INTEGER: Manifest = {"type": "integer"}
_BOOLEAN: Manifest = {"type": "boolean"}
_OWNER = ("apiVersion", "kind", "name", "uid")
_REFERENCE: Manifest = {
    "type": "object",
    "required": list(_OWNER),
    "properties": dict.fromkeys(_OWNER, _STRING | {"minLength": 1})
    | dict.fromkeys(("controller", "blockOwnerDeletion"), _BOOLEAN),
}
_FIELDS = {
    "labels": {"type": "object", "additionalProperties": _STRING},
    "annotations": {"type": "object", "additionalProperties": _STRING},
    "finalizers": {"type": "array", "items": _STRING},
    "ownerReferences": {"type": "array", "items": _REFERENCE},
    "managedFields": {"type": "array", "items": {"type": "object", PRESERVE: True}},
    **dict.fromkeys(("generation", "deletionGracePeriodSeconds"), _INTEGER),
    **dict.fromkeys(("name", "generateName", "namespace", "selfLink", "uid"), _STRING),
    **dict.fromkeys(("resourceVersion", "creationTimestamp", "deletionTimestamp"), _STRING),
}
METADATA: Manifest = {
    "type": "object",
    "properties": {key: field | {"nullable": True} for key, field in _FIELDS.items()},
}
"""The schema of the metadata of every object."""
_UNCHECKED = (
    "Invalid value: null: some validation rules were not checked because the object was invalid; "
    "correct the existing errors to complete validation"
)
_LABEL = r"[a-z0-9]([-a-z0-9]*[a-z0-9])?"
_SUBDOMAIN = rf"{_LABEL}(\.{_LABEL})*"
_LABEL_VALUE = r"(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?"
_LABEL_LENGTH, _SUBDOMAIN_LENGTH, _ANNOTATIONS_SIZE = 63, 253, 256 * 1024
_DNS_LABEL_KINDS = frozenset({("v1", "Namespace"), ("v1", "Service")})
"""The kinds whose names must be DNS labels."""
_JOB = ("batch/v1", "Job")
"""A Job's name becomes a label value on its Pods."""
_GENERATED_SUFFIX = "xxxxx"


class ObjectSchema:
    """The openAPIV3Schema of one version of a kind.

    Attributes:
        unchecked: the rules that cannot be checked here, because a function is missing.
    """

    def __init__(self, schema: Manifest) -> None:
        self.schema = schema
        self.unchecked = tuple(check_rules(schema))

    @cached_property
    def _validator(self) -> SchemaValidator:
        return SchemaValidator(self.schema)

    def prepare(self, obj: Manifest) -> None:
        """Drop unknown fields and needless nulls, then fill in defaults, in place."""
        _prune(obj, self.schema, kept=_ROOT)
        _prune(obj["metadata"], METADATA)
        _default(obj, self.schema)

    def default_status(self, obj: Manifest) -> None:
        """Set the schema's default status, in place, if the object has no status."""
        status = child_schema(self.schema, "status")
        if status and "status" not in obj:
            _default(obj, {"properties": {"status": status}})

    def problems(self, obj: Manifest, old: Manifest | None = None) -> list[Problem]:
        """List all problems; `old` is the stored object on update, None on creation."""
        nodes = list(_nodes(Node(self.schema, obj, old, "")))
        found = self._validator.problems(obj)
        found += [problem for node in nodes for problem in _duplicates(node)]
        if any(problem.blocking for problem in found):
            return [*found, Problem("", _UNCHECKED)]
        return found + [problem for node in nodes for problem in broken_rules(node)]


_WITH_METADATA = SchemaValidator({"type": "object", "properties": {"metadata": METADATA}})


def metadata_types(obj: Manifest) -> list[Problem]:
    """List the metadata fields that are missing or have the wrong type."""
    return _WITH_METADATA.problems(obj)


def metadata_problems(obj: Manifest, old: Manifest | None = None) -> list[Problem]:
    """List the problems of an object's metadata; `old` is the stored object on update."""
    meta = obj["metadata"]
    prefix = meta.get("generateName")
    name = meta.get("name") or (f"{prefix}{_GENERATED_SUFFIX}" if prefix else "")
    found = list(_name_problems(name, (obj["apiVersion"], obj["kind"])))
    found += [
        Problem(
            "metadata.labels", f"Invalid value: {format_value(value)}: must be a valid label value"
        )
        for value in (meta.get("labels") or {}).values()
        if len(value) > _LABEL_LENGTH or not re.fullmatch(_LABEL_VALUE, value)
    ]
    if sum(bool(one.get("controller")) for one in meta.get("ownerReferences") or ()) > 1:
        text = "Invalid value: Only one reference can have Controller set to true"
        found.append(Problem("metadata.ownerReferences", text))
    annotations = meta.get("annotations") or {}
    if sum(len(k.encode()) + len(v.encode()) for k, v in annotations.items()) > _ANNOTATIONS_SIZE:
        text = f"Too long: may not be more than {_ANNOTATIONS_SIZE} bytes"
        found.append(Problem("metadata.annotations", text))
    before = (old or {}).get("metadata") or {}
    added = sorted(set(meta.get("finalizers") or ()) - set(before.get("finalizers") or ()))
    if before.get("deletionTimestamp") and added:
        text = "no new finalizers can be added if the object is being deleted"
        text = f"Forbidden: {text}, found new finalizers {format_value(added)}"
        found.append(Problem("metadata.finalizers", text))
    return found


def _name_problems(name: str, kind: tuple[str, str]) -> Iterator[Problem]:
    if not name:
        text = "Required value: name or generateName is required"
        yield Problem("metadata.name", text, blocking=True)
        return
    label = kind in _DNS_LABEL_KINDS
    limit = _LABEL_LENGTH if label or kind == _JOB else _SUBDOMAIN_LENGTH
    if len(name) > limit:
        text = f"Invalid value: {format_value(name)}: must be no more than {limit} bytes"
        yield Problem("metadata.name", text)
    if not re.fullmatch(_LABEL if label else _SUBDOMAIN, name):
        what, chars = ("label", "'-'") if label else ("subdomain", "'-' or '.'")
        text = f"a lowercase RFC 1123 {what} must consist of lower case alphanumeric characters, "
        text += f"{chars}, and must start and end with an alphanumeric character"
        yield Problem("metadata.name", f"Invalid value: {format_value(name)}: {text}")


def _prune(value: object, schema: Manifest, kept: frozenset[str] = frozenset()) -> None:
    if isinstance(value, list):
        inherited = {PRESERVE: True} if schema.get(PRESERVE) else {}
        for item in value:
            _prune(item, {**inherited, **(schema.get("items") or {})})
    elif isinstance(value, dict):
        for key in [key for key in value if key not in kept]:
            child = child_schema(schema, key)
            if child is not None:
                _prune(value[key], child)
            elif not schema.get(PRESERVE):
                del value[key]


def _default(value: object, schema: Manifest) -> None:
    if isinstance(value, list):
        for item in value:
            _default(item, schema.get("items") or {})
    elif isinstance(value, dict):
        for key in {**(schema.get("properties") or {}), **value}:
            child = child_schema(schema, key)
            if child is None:
                continue
            if value.get(key) is None and not (key in value and child.get("nullable")):
                value.pop(key, None)
                if "default" in child:
                    value[key] = copy.deepcopy(child["default"])
            _default(value.get(key), child)


def _nodes(node: Node) -> Iterator[Node]:
    yield node
    if isinstance(node.value, dict):
        yield from _fields(node)
    elif isinstance(node.value, list):
        yield from _items(node)


def _fields(node: Node) -> Iterator[Node]:
    before = node.old if isinstance(node.old, dict) else {}
    for key, value in node.value.items():
        child = child_schema(node.schema, key)
        if child is not None:
            declared = key in node.schema.get("properties", ())
            path = f"{node.path}.{key}".lstrip(".") if declared else f"{node.path}[{key}]"
            yield from _nodes(Node(child, value, before.get(key), path))


def _items(node: Node) -> Iterator[Node]:
    # Only in a list of type map can an item be correlated with its previous value.
    before: dict[str, Any] = {}
    if node.schema.get(_LIST_TYPE) == "map" and isinstance(node.old, list):
        before = {_identity(node.schema, item): item for item in node.old}
    for index, item in enumerate(node.value):
        old = before.get(_identity(node.schema, item))
        child = node.schema.get("items") or {}
        yield from _nodes(Node(child, item, old, f"{node.path}[{index}]"))


def _duplicates(node: Node) -> Iterator[Problem]:
    if not isinstance(node.value, list) or node.schema.get(_LIST_TYPE) not in ("set", "map"):
        return
    seen: set[str] = set()
    for index, item in enumerate(node.value):
        identity = _identity(node.schema, item)
        if identity in seen:
            yield Problem(f"{node.path}[{index}]", f"Duplicate value: {identity}")
        seen.add(identity)


def _identity(schema: Manifest, item: object) -> str:
    if schema.get(_LIST_TYPE) == "map" and isinstance(item, dict):
        keys = schema.get("x-kubernetes-list-map-keys", ())
        item = {key: item[key] for key in keys if key in item}
    return format_value(item)
