"""Parse hook responses as strictly as Metacontroller does.

A response is validated before it is applied: an unknown or duplicate key fails the sync, and a null
in a list crashes the process. Children and attachments have their own decoder, in which the last of
duplicate keys wins.
"""

import json
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from metalocal.metacontroller import releases
from metalocal.metacontroller.state import RunnerCrashed, SyncError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from hooks.shared.manifests import Manifest
    from metalocal.metacontroller.config import HookName

_COMPOSITE_FIELDS = frozenset({"status", "children", "resyncAfterSeconds", "finalized"})
_DECORATOR_FIELDS = frozenset(
    {"labels", "annotations", "status", "attachments", "resyncAfterSeconds", "finalized"}
)
_OBJECTS = frozenset({"children", "attachments"})
_CUSTOMIZE_FIELDS = frozenset({"relatedResources"})
_RULE_FIELDS = frozenset(
    {"apiVersion", "resource", "labelSelector", "namespaceSelector", "namespace", "names"}
)
_SELECTORS = ("labelSelector", "namespaceSelector")
_SELECTOR_FIELDS = frozenset({"matchLabels", "matchExpressions"})


@dataclass(frozen=True, slots=True)
class CompositeResponse:
    """The response of a CompositeController's hook."""

    status: Manifest
    children: list[Manifest]
    resync_after: float
    finalized: bool


@dataclass(frozen=True, slots=True)
class DecoratorResponse:
    """The response of a DecoratorController's hook.

    A label or annotation that is None is removed. A status of None leaves the status unchanged.
    """

    labels: Mapping[str, str | None]
    annotations: Mapping[str, str | None]
    status: Manifest | None
    attachments: list[Manifest]
    resync_after: float
    finalized: bool


def parse_composite(name: HookName, body: bytes, *, strict: bool) -> CompositeResponse:
    """Parse the sync or finalize response of a CompositeController.

    Raises:
        SyncError: The response is invalid.
        RunnerCrashed: A child is null.
    """
    document = _decoded(name, body, _COMPOSITE_FIELDS if strict else None)
    return CompositeResponse(
        status=_typed(document, "status", dict) or {},
        children=_objects(name, document, "children"),
        resync_after=float(_typed(document, "resyncAfterSeconds", (int, float)) or 0),
        finalized=bool(_typed(document, "finalized", bool)),
    )


def parse_decorator(name: HookName, body: bytes, *, strict: bool) -> DecoratorResponse:
    """Parse the sync or finalize response of a DecoratorController.

    Raises:
        SyncError: The response is invalid.
        RunnerCrashed: An attachment is null.
    """
    document = _decoded(name, body, _DECORATOR_FIELDS if strict else None)
    return DecoratorResponse(
        labels=_string_map(document, "labels"),
        annotations=_string_map(document, "annotations"),
        status=_typed(document, "status", dict),
        attachments=_objects(name, document, "attachments"),
        resync_after=float(_typed(document, "resyncAfterSeconds", (int, float)) or 0),
        finalized=bool(_typed(document, "finalized", bool)),
    )


def parse_customize(body: bytes, *, strict: bool) -> list[Manifest]:
    """Parse a customize response, and return its rules.

    Raises:
        SyncError: The response is invalid.
        RunnerCrashed: A rule is null.
    """
    document = _decoded("customize", body, _CUSTOMIZE_FIELDS if strict else None)
    found = _items(document, "relatedResources")
    for rule in found:
        _typed(rule, "namespace", str)
        if any(not isinstance(name, str) for name in _typed(rule, "names", list) or ()):
            raise SyncError("can't unmarshal webhookResponse: names has the wrong type")
        selectors = [_typed(rule, key, dict) or {} for key in _SELECTORS]
        if strict:
            _reject_unknown("customize", rule, _RULE_FIELDS)
            for selector in selectors:
                _reject_unknown("customize", selector, _SELECTOR_FIELDS)
    return found


class _JsonObject(dict[str, Any]):
    """A JSON object that keeps track of duplicate keys."""

    def __init__(self, pairs: list[tuple[str, Any]]) -> None:
        super().__init__(pairs)
        self.names = [key for key, _ in pairs]

    @property
    def duplicates(self) -> list[str]:
        return sorted({name for name in self.names if self.names.count(name) > 1})


def _decoded(name: str, body: bytes, known: frozenset[str] | None) -> Manifest:
    try:
        document = json.loads(body)
        checked = json.loads(body, object_pairs_hook=_JsonObject)
    except ValueError as error:
        raise SyncError(f"{name} hook failed: can't unmarshal webhookResponse") from error
    if document is None:
        return {}
    if not isinstance(document, dict):
        raise SyncError(f"{name} hook failed: can't unmarshal webhookResponse: not an object")
    if known is not None:
        _reject_unknown(name, document, known)
        _reject_duplicates(name, {key: checked[key] for key in checked if key not in _OBJECTS})
        _reject_duplicate_keys(name, checked)
    return document


def _reject_unknown(name: str, document: Manifest, known: frozenset[str]) -> None:
    unknown = sorted(document.keys() - known)
    if unknown:
        hints = {key: "" if name == "customize" else releases.hint(key) for key in unknown}
        texts = ", ".join(f'unknown field "{key}"{hint}' for key, hint in hints.items())
        raise SyncError(f"{name} hook failed: strict validation failed: {texts}")


def _reject_duplicates(name: str, value: object) -> None:
    if isinstance(value, _JsonObject):
        _reject_duplicate_keys(name, value)
    if isinstance(value, dict):
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            _reject_duplicates(name, item)


def _reject_duplicate_keys(name: str, value: _JsonObject) -> None:
    if value.duplicates:
        texts = ", ".join(f'duplicate field "{key}"' for key in value.duplicates)
        raise SyncError(f"{name} hook failed: strict validation failed: {texts}")


def _objects(name: str, document: Mapping[str, Any], key: str) -> list[Manifest]:
    found = _items(document, key)
    for obj in found:
        if not isinstance(obj.get("kind"), str) or not obj["kind"]:
            raise SyncError(f"{name} hook failed: Object 'Kind' is missing")
    return found


def _string_map(document: Mapping[str, Any], key: str) -> dict[str, str | None]:
    found: dict[str, str | None] = _typed(document, key, dict) or {}
    if any(not isinstance(value, str | None) for value in found.values()):
        raise SyncError(f"can't unmarshal webhookResponse: {key} has a non-string value")
    return found


def _items(document: Mapping[str, Any], key: str) -> list[Manifest]:
    """Return a list of objects; a missing or null value is an empty list.

    Raises:
        SyncError: The value is not a list of objects.
        RunnerCrashed: An item is null.
    """
    items = _typed(document, key, list) or []
    for item in items:
        if item is None:
            raise RunnerCrashed(f"panic: nil pointer dereference: {key} has a null item")
        if not isinstance(item, dict):
            raise SyncError(f"can't unmarshal webhookResponse: an item of {key} is not an object")
    return list(items)


def _typed(document: Mapping[str, Any], key: str, wanted: type[Any] | tuple[type[Any], ...]) -> Any:  # noqa: ANN401 - a JSON value of the wanted type, or None
    value = document.get(key)
    if value is None:
        return None
    if not isinstance(value, wanted) or (isinstance(value, bool) and wanted is not bool):
        raise SyncError(f"can't unmarshal webhookResponse: {key} has the wrong type")
    return value
