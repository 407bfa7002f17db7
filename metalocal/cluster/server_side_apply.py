"""Server-side apply: merge what a manager applies into the stored object, as the API server does.

A manager owns the fields that it applied last. An owned field that it omits is removed, a field
that it specifies is set regardless of its owner, and all other fields are kept. The same rules
apply to each item of a list of type map.

Conflicts are never reported, as with `--force`. A field that two managers own is removed when
either omits it. The lists of built-in kinds are recognized by their field names.
"""

import copy
import json
from typing import TYPE_CHECKING, Any

from hooks.shared import manifests
from metalocal.schema.openapi import child_schema

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest
    from metalocal.cluster.kinds import Resource

_MAP_KEYS = "x-kubernetes-list-map-keys"
_TYPE = "x-kubernetes-list-type"
_METADATA: Manifest = {
    "properties": {
        "ownerReferences": {_TYPE: "map", _MAP_KEYS: ["uid"]},
        "finalizers": {_TYPE: "set"},
    }
}
# The keys of lists in built-in kinds, by the list's name.
_BUILTIN_LIST_KEYS = {
    "conditions": ("type",),
    "containers": ("name",),
    "env": ("name",),
    "ephemeralContainers": ("name",),
    "hostAliases": ("ip",),
    "imagePullSecrets": ("name",),
    "initContainers": ("name",),
    "ports": ("containerPort", "port", "protocol"),
    "volumeDevices": ("devicePath",),
    "volumeMounts": ("mountPath",),
    "volumes": ("name",),
}


class FieldOwners:
    """What each manager applied last, by the UID of the object."""

    def __init__(self) -> None:
        self._last: dict[tuple[str, str], Manifest] = {}

    def merged(
        self, live: Manifest, desired: Manifest, manager: str, resource: Resource
    ) -> Manifest:
        """Return the live object as it would be after the apply."""
        last = self._last.get((manifests.uid(live), manager), {})
        kind, schema = resource.kind, resource.schema.schema
        schema = {**schema, "properties": {**schema.get("properties", {}), "metadata": _METADATA}}
        merged: Manifest = _Merge(builtin=kind.is_builtin).maps(live, last, desired, schema)
        return merged

    def record(self, obj: Manifest, desired: Manifest, manager: str) -> None:
        """Remember what a manager has applied."""
        self._last[manifests.uid(obj), manager] = copy.deepcopy(desired)


class _Merge:
    """One merge. With `builtin`, the keys of a list are looked up by its field name."""

    def __init__(self, *, builtin: bool) -> None:
        self._builtin = builtin

    def maps(self, live: Manifest, last: Manifest, desired: Manifest, schema: Manifest) -> Manifest:
        result = copy.deepcopy(live)
        for key in last.keys() - desired.keys():
            left = self._without(result.get(key), last[key], child_schema(schema, key) or {}, key)
            if left is None:
                result.pop(key, None)
            else:
                result[key] = left
        for key, value in desired.items():
            child = child_schema(schema, key) or {}
            result[key] = self._value(result.get(key), last.get(key), value, child, key)
        return result

    def _value(self, live: Any, last: Any, desired: Any, schema: Manifest, name: str) -> Any:  # noqa: ANN401 - JSON values
        if isinstance(live, dict) and isinstance(desired, dict):
            return self.maps(live, last if isinstance(last, dict) else {}, desired, schema)
        if isinstance(live, list) and isinstance(desired, list):
            return self._lists(live, last if isinstance(last, list) else [], desired, schema, name)
        return copy.deepcopy(desired)

    def _lists(
        self, live: list[Any], last: list[Any], desired: list[Any], schema: Manifest, name: str
    ) -> list[Any]:
        keys = self._keys(schema, name, [*live, *desired])
        if keys is None:
            return copy.deepcopy(desired)
        wanted = {_identity(keys, item): item for item in desired}
        before = {_identity(keys, item): item for item in last}
        found = {_identity(keys, item): item for item in live}
        items = schema.get("items") or {}
        result = [
            self._value(item, before.get(identity), wanted[identity], items, name)
            if identity in wanted
            else item
            for identity, item in found.items()
            if identity in wanted or identity not in before
        ]
        return result + [item for identity, item in wanted.items() if identity not in found]

    def _keys(self, schema: Manifest, name: str, items: list[Any]) -> tuple[str, ...] | None:
        """Return the fields that identify list items: empty for a set, None for an atomic list."""
        if schema.get(_TYPE) == "set":
            return ()
        if schema.get(_TYPE) == "map":
            return tuple(schema[_MAP_KEYS])
        keyed = self._builtin and all(isinstance(item, dict) for item in items)
        return _BUILTIN_LIST_KEYS.get(name) if keyed else None

    def _without(self, live: Any, last: Any, schema: Manifest, name: str) -> Any:  # noqa: ANN401 - JSON values
        """Return what remains of a field that a manager no longer applies; None if nothing does."""
        if isinstance(live, dict) and isinstance(last, dict):
            return self.maps(live, last, {}, schema) or None
        if isinstance(live, list) and isinstance(last, list):
            keyed = self._keys(schema, name, live) is not None
            return (self._lists(live, last, [], schema, name) if keyed else None) or None
        return None


def _identity(keys: tuple[str, ...], item: Any) -> str:  # noqa: ANN401 - a JSON value
    if keys and isinstance(item, dict):
        item = {key: item[key] for key in keys if key in item and item[key] != "TCP"}
    return json.dumps(item, sort_keys=True)
