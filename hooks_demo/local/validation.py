"""Validate the types in a spec, and the status in a response, against the CRD."""

import re
from collections.abc import Iterator
from copy import deepcopy
from functools import cache

from hooks.shared.manifests import Manifest
from hooks_demo.shipped import crds
from metalocal.cluster.admission import pruned_fields
from metalocal.schema.openapi import child_schema
from metalocal.schema.validation import ObjectSchema

_INDEX = re.compile(r"\[\d+\]")
_TYPES = {"object": "an object", "array": "a list", "integer": "an integer"}


def misplaced_structures(obj: Manifest) -> list[str]:
    """Describe each object or list in a spec for which the CRD has another type.

    The API server reports the keys inside such a value as unknown fields, which hides the mistake.
    """
    schema = child_schema(_schema(obj["kind"]).schema, "spec") or {}
    return list(_misplaced(obj.get("spec"), schema, "spec"))


def _misplaced(value: object, schema: Manifest, path: str) -> Iterator[str]:
    expected = schema.get("type")
    if not expected or not isinstance(value, dict | list):
        return
    found = "object" if isinstance(value, dict) else "array"
    if found != expected:
        wanted = _TYPES.get(expected, f"a {expected}")
        yield f"{path} must be {wanted}, not {_TYPES[found]}"
        if path == "spec.ingestion.spec":
            yield "To write it as an object, use spec.ingestion.nativeSpec"
    elif isinstance(value, dict):
        for key, each in value.items():
            yield from _misplaced(each, child_schema(schema, key) or {}, f"{path}.{key}")
    else:
        for index, each in enumerate(value):
            yield from _misplaced(each, schema.get("items") or {}, f"{path}[{index}]")


def status_problems(parent: Manifest, response: Manifest) -> list[str]:
    """Return what the API server would reject or prune, unless the parent already has it."""
    if "status" not in response:
        return []
    # A list item that only moved is not a new problem.
    known = {_INDEX.sub("", each) for each in _problems(parent)}
    found = _problems(parent | {"status": response["status"]})
    return [each for each in found if _INDEX.sub("", each) not in known]


def _problems(obj: Manifest) -> list[str]:
    schema = _schema(obj["kind"])
    stored = deepcopy(obj)
    schema.prepare(stored)
    pruned = pruned_fields(obj.get("status"), stored.get("status"), "status")
    return [
        *(f"{path}: unknown field, which the API server would prune" for path in pruned),
        *(str(each) for each in schema.problems(stored) if each.path.startswith("status")),
    ]


@cache
def _schema(kind: str) -> ObjectSchema:
    spec = next(each["spec"] for each in crds() if each["spec"]["names"]["kind"] == kind)
    stored = next(each for each in spec["versions"] if each["storage"])
    return ObjectSchema(stored["schema"]["openAPIV3Schema"])
