"""The fields that Metacontroller has added since the release that metalocal imitates."""

import re

_IMITATED = "4.17.2"
_ADDED_IN = {
    "spec.childResources[].ignoreStatusChanges": "4.19.0",
    "spec.attachments[].ignoreStatusChanges": "4.19.0",
    "spec.resources[].allowDeleteParent": "4.22.0",
    "gracePeriodSeconds": "4.20.0",
    "deleteParent": "4.22.0",
}
"""By the path in a controller, or in a sync or finalize response."""


def hint(path: str) -> str:
    """Return what to append to the error for an unknown field; empty if no release has it."""
    release = _ADDED_IN.get(re.sub(r"\[\d+\]", "[]", path))
    if release is None:
        return ""
    return f" (added in Metacontroller {release}; metalocal imitates {_IMITATED})"
