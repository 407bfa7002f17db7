"""Validate the status in a response against the CRD of its parent."""

from __future__ import annotations

import re
from copy import deepcopy
from functools import cache

from hooks.shared.manifests import Manifest
from hooks_demo.shipped import crds
from metalocal.cluster.admission import pruned_fields
from metalocal.schema.validation import ObjectSchema

_INDEX = re.compile(r"\[\d+\]")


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
