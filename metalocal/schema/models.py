"""Derive the schemas of built-in kinds from the models of the `kubernetes` package.

The models give field names and types. They do not give defaults, integer ranges or the API
server's validation of values.
"""

import re
from functools import cache, cached_property
from typing import TYPE_CHECKING, get_args

from metalocal.schema.validation import METADATA, PRESERVE, ObjectSchema

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest
    from metalocal.schema.openapi import Problem

_SCALARS: dict[str, Manifest] = {
    "str": {"type": "string"},
    "int": {"type": "integer", "format": "int64"},
    "float": {"type": "number"},
    "bool": {"type": "boolean"},
    "bytes": {"type": "string", "format": "byte"},
    "datetime": {"type": "string", "format": "date-time"},
    "object": {"type": "object", PRESERVE: True},
    "IntOrString": {"x-kubernetes-int-or-string": True},
    "Quantity": {"type": ["string", "number"]},
}
# The models declare a Quantity as a string, but the API server also accepts a number (`cpu: 1`).
_QUANTITIES = frozenset(
    (
        *("allocatable", "allocatedResources", "averageValue", "capacity", "consumedCapacity"),
        *("default", "defaultRequest", "divisor", "hard", "limits", "max", "maxLimitRequestRatio"),
        *("maximumVolumeSize", "min", "overhead", "perContainer", "perPod", "podFixed", "quantity"),
        *("sizeLimit", "step", "tolerance", "used", "validValues"),
        *("capacityMultiplier", "deviceMultiplier"),
        *("V1CapacityRequirements.requests", "V1ResourceRequirements.requests"),
        "V1VolumeResourceRequirements.requests",
        *("V1Counter.value", "V1DeviceCapacity.value"),
        *("V2MetricTarget.value", "V2MetricValueStatus.value"),
    )
)


class ModelSchema(ObjectSchema):
    """The schema of a built-in kind, loaded on first use because the models import slowly."""

    def __init__(self, api_version: str, kind: str, additions: Manifest) -> None:
        """Take the kind, and a partial schema with defaults and constraints to add."""
        self._api_version = api_version
        self._kind = kind
        self._additions = additions
        self.unchecked = ()

    @cached_property
    def schema(self) -> Manifest:  # type: ignore[override]
        """Return the structural schema."""
        group, _, version = self._api_version.rpartition("/")
        name = f"{version.capitalize()}{self._kind}"
        # A name that occurs in several API groups has the group as a prefix: CoreV1Event.
        if not hasattr(_models(), name):
            name = (group.partition(".")[0] or "core").capitalize() + name
        return _merge(_type_schema(name), self._additions)

    def problems(self, obj: Manifest, old: Manifest | None = None) -> list[Problem]:  # noqa: ARG002
        """List the schema violations; built-in kinds have no CEL rules."""
        return self._validator.problems(obj)


def _models() -> object:
    from kubernetes.client import models  # noqa: PLC0415  slow to import

    return models


@cache
def _type_schema(name: str) -> Manifest:
    """Return the schema of a type as the models spell it, such as `List[V1Container]`."""
    if name in _SCALARS:
        return _SCALARS[name]
    if name == "V1ObjectMeta":
        return METADATA
    container, _, element = name.removesuffix("]").partition("[")
    if container == "List":
        return {"type": "array", "items": _type_schema(element) | {"nullable": True}}
    if container == "Dict":
        return {"type": "object", "additionalProperties": _type_schema(element.partition(", ")[2])}
    return {"type": "object", "properties": _properties(name)}


def _properties(name: str) -> Manifest:
    model = getattr(_models(), name)
    properties = {}
    for attribute, key in model.attribute_map.items():
        declared = model.openapi_types[attribute]
        if _QUANTITIES & {key, f"{name}.{key}"}:
            declared = re.sub(r"\bstr(?=]?$)", "Quantity", declared)
        elif declared == "object" and _accepts_integer(model.model_fields[attribute].annotation):
            declared = "IntOrString"
        properties[key] = _type_schema(declared)
    return properties


def _accepts_integer(annotation: object) -> bool:
    return annotation is int or any(map(_accepts_integer, get_args(annotation)))


def _merge(schema: Manifest, additions: Manifest) -> Manifest:
    return schema | {
        key: _merge(schema[key], value) if isinstance(value, dict) else value
        for key, value in additions.items()
    }
