"""Accessors for Kubernetes objects in JSON form.

A manifest is deliberately untyped, because it is what the API server sent. These accessors return
typed values.
"""

from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from typing import Any

Manifest = dict[str, Any]

LAST_APPLIED = "metacontroller.k8s.io/last-applied-configuration"
SYSTEM_FIELDS = (
    "selfLink",
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "managedFields",
)
"""The metadata fields that the API server sets."""


def metadata(manifest: Manifest) -> Manifest:
    """Return metadata, empty when there is none."""
    return manifest.get("metadata") or {}


def name(manifest: Manifest) -> str:
    """Return metadata.name, empty when there is none."""
    return str(metadata(manifest).get("name") or "")


def namespace(manifest: Manifest) -> str:
    """Return metadata.namespace; empty for a cluster-scoped object."""
    return str(metadata(manifest).get("namespace") or "")


def title(manifest: Manifest) -> str:
    """Return an object's kind, namespace and name, for use in messages."""
    return f"{manifest.get('kind')} {namespace(manifest)}/{name(manifest)}".replace(" /", " ", 1)


def uid(manifest: Manifest) -> str:
    """Return metadata.uid, empty when there is none."""
    return str(metadata(manifest).get("uid") or "")


def generation(manifest: Manifest) -> int:
    """Return metadata.generation, 0 when there is none."""
    return int(metadata(manifest).get("generation") or 0)


def deleting(manifest: Manifest) -> bool:
    """Return whether the object is being deleted."""
    return bool(metadata(manifest).get("deletionTimestamp"))


def annotations(manifest: Manifest) -> Mapping[str, str]:
    """Return metadata.annotations."""
    return metadata(manifest).get("annotations") or {}


def spec_text(manifest: Manifest, key: str) -> str | None:
    """Return a non-empty string field of a spec that has not been validated."""
    spec = manifest.get("spec")
    value = spec.get(key) if isinstance(spec, dict) else None
    return value if isinstance(value, str) and value else None


def owners(manifest: Manifest) -> list[Manifest]:
    """Return metadata.ownerReferences."""
    return metadata(manifest).get("ownerReferences") or []


def controller(manifest: Manifest) -> Manifest | None:
    """Return the reference to the controlling owner, or None when nothing controls it."""
    return next((each for each in owners(manifest) if each.get("controller")), None)


def controller_uid(manifest: Manifest) -> str | None:
    """Return the UID of the controlling owner, or None when nothing controls it."""
    reference = controller(manifest)
    return None if reference is None else str(reference.get("uid") or "")


def status(manifest: Manifest) -> Manifest:
    """Return the status, empty when there is none."""
    return manifest.get("status") or {}


def condition(manifest: Manifest, type_: str) -> Manifest:
    """Return the status condition of that type, empty when there is none."""
    for entry in status(manifest).get("conditions") or ():
        if entry.get("type") == type_:
            matching: Manifest = entry
            return matching
    return {}


def timestamp(text: object) -> datetime | None:
    """Parse an RFC 3339 timestamp; return None if the value is not one."""
    if not isinstance(text, str):
        return None
    try:
        parsed = datetime.fromisoformat(text)
    except ValueError:
        return None
    return parsed if parsed.tzinfo else parsed.replace(tzinfo=UTC)


def nulls(value: object, path: str = "") -> Iterator[str]:
    """Yield the path of every null inside, as `.spec.items[0]`."""
    if value is None:
        yield path or "."
    elif isinstance(value, Mapping):
        for key, item in value.items():
            yield from nulls(item, f"{path}.{key}")
    elif isinstance(value, list | tuple):
        for index, item in enumerate(value):
            yield from nulls(item, f"{path}[{index}]")


def without_nulls(value: object) -> Any:  # noqa: ANN401  any JSON value
    """Return a deep copy without nulls: members that are null are dropped."""
    if isinstance(value, Mapping):
        return {key: without_nulls(item) for key, item in value.items() if item is not None}
    if isinstance(value, list | tuple):
        return [without_nulls(item) for item in value if item is not None]
    return value
