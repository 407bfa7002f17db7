"""Generate objects that a CRD accepts, with values at the boundaries of its schema."""

import re
from collections.abc import Mapping, Sequence
from functools import cache
from random import Random
from typing import Any

from hooks.core.names import DNS_SUBDOMAIN, MAX_NAME
from hooks.shared.manifests import Manifest
from hooks_demo.shipped import crds
from metalocal.cluster.admission import unknown_fields
from metalocal.schema.validation import ObjectSchema, metadata_problems

Choices = Mapping[str, Sequence[object]]
"""Values that are meaningful to the controller, by path, such as spec.access."""

_ALPHABETS = ("abcxyz", "abc019", "abcdef_", "abcdefgh-.", "aB_-. /'\"\\\n%é\U0001f418")
_ANNOTATION = {"type": "string", "maxLength": 40_000}
_NAME = {"type": "string", "minLength": 1, "maxLength": MAX_NAME, "pattern": DNS_SUBDOMAIN.pattern}
_CHANGED = 0.15
"""The share of fields that get a generated value. Most stay, so that syncs get past validation."""


@cache
def _schema_of(kind: str) -> ObjectSchema:
    (crd,) = (each for each in crds() if each["spec"]["names"]["kind"] == kind)
    (version,) = crd["spec"]["versions"]
    return ObjectSchema(version["schema"]["openAPIV3Schema"])


class Generator:
    """Generates variants of a working object, and validates statuses against the same CRD."""

    def __init__(self, kind: str, seed: int) -> None:
        self.schema = _schema_of(kind)
        self.random = Random(f"{kind} {seed}")  # noqa: S311  test data

    def variant(self, base: Manifest, choices: Choices, annotations: Choices) -> Manifest:
        """Return `base` with another spec and annotations, and often another name."""
        while True:
            meta = base["metadata"] | {"annotations": self._annotations(annotations)}
            if self.random.random() < 0.5:
                meta["name"] = self.text(_NAME)
            found = self.edited(base | {"metadata": meta}, choices)
            if not metadata_problems(found) and not self.schema.problems(found):
                return found

    def edited(self, base: Manifest, choices: Choices) -> Manifest:
        """Return `base` with another spec, which the CRD's validation rules may reject."""
        spec = self._value(self.schema.schema["properties"]["spec"], base["spec"], "spec", choices)
        found = base | {"spec": spec}
        self.schema.prepare(found)
        return found

    def problems(self, parent: Manifest, status: Manifest) -> list[str]:
        """Return what the API server would reject or prune in an update of the status."""
        updated = parent | {"status": status}
        rejected = [str(each)[:200] for each in self.schema.problems(updated, parent)]
        return rejected + [f"{path} is pruned" for path in unknown_fields(self.schema, updated)]

    def text(self, schema: Manifest) -> str:
        """Return a string that is very short, very long, or about as long as a common limit."""
        least = schema.get("minLength", 0)
        most = min(schema.get("maxLength", 300), 300_000)
        lengths = (least, 8, 8, 52, 63, 64, 235, 247, 1025, most - 1, most)
        while True:
            length = self.random.choice([each for each in lengths if least <= each <= most])
            found = "".join(self.random.choices(self.random.choice(_ALPHABETS), k=length))
            if re.search(schema.get("pattern", "").replace("$", r"\Z"), found):
                return found

    def _annotations(self, known: Choices) -> dict[str, str]:
        found = {}
        for key, values in known.items():
            if self.random.random() < 2 * _CHANGED:
                misspelt = key[: self.random.choice((None, None, None, -1))]
                found[misspelt] = str(self.random.choice([*values, self.text(_ANNOTATION)]))
        return found

    def _value(self, schema: Manifest, base: Any, path: str, choices: Choices) -> Any:
        if path in choices:
            return self.random.choice(choices[path])
        if "properties" not in schema:
            is_kept = base is not None and self.random.random() > _CHANGED
            return base if is_kept else self._leaf(schema, path, choices)
        found = dict(base or {})
        for name, child in schema["properties"].items():
            below = f"{path}.{name}"
            share = 0.5 if any(each.startswith(below) for each in choices) else _CHANGED
            if name in found or name in schema.get("required", ()) or self.random.random() < share:
                found[name] = self._value(child, found.get(name), below, choices)
        return found

    def _leaf(self, schema: Manifest, path: str, choices: Choices) -> Any:
        choose = self.random.choice
        match schema["type"]:
            case "string":
                return choose(schema["enum"]) if "enum" in schema else self.text(schema)
            case "integer":
                return choose((schema["minimum"], schema["maximum"]))
            case "boolean":
                return choose((True, False))
            case "array":
                size = choose((0, 1, 2, schema["maxItems"]))
                items = [self._value(schema["items"], None, f"{path}[]", choices) for _ in range(3)]
                if schema.get("x-kubernetes-list-type") != "set":
                    return self.random.choices(items, k=size)
                return sorted({self._value(schema["items"], None, "", {}) for _ in range(size)})
            case _:
                values = (None, 2**63 - 1, 0.1, [], {"type": None}, self.text(_ANNOTATION)[:300])
                return {choose(("type", "period", "password")): choose(values)}
