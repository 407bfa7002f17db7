"""Metacontroller's webhook contract: its requests, and the responses that are safe to send.

Metacontroller treats a 200 as complete: it replaces the status, deletes every child that is not
listed, and crashes on a null item. Each response is therefore validated here. An invalid one is a
bug and becomes a 500, which changes nothing in the cluster.

A CompositeController owns its parent and gets a Response. A DecoratorController adds to an object
that another controller owns and gets a Decoration.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from hooks.shared import manifests
from hooks.shared.manifests import Manifest

MAX_CHILD_BYTES = 250 * 1024
"""A child is repeated in its last-applied annotation; all annotations of an object
may hold 256 KiB."""
MAX_CA_KIB = 240
"""The limit for the certificates in a Secret, which are part of such a child."""

Objects = Mapping[str, Mapping[str, Manifest]]
"""Objects as Metacontroller groups them: `Kind.group/version` -> `namespace/name` -> object."""


class BadRequest(Exception):
    """The body is not what Metacontroller sends; nothing was done."""


class UnsafeResponse(Exception):
    """The response is unsafe to send; this is a bug."""


@dataclass(frozen=True, slots=True)
class Request:
    """A sync or finalize request, in the format of `version: v2` hooks.

    Attributes:
        decorates: the request is from a DecoratorController, whose `object` is the parent and whose
            `attachments` are the children. Always false for customize requests.
    """

    parent: Manifest
    children: Objects = field(default_factory=dict)
    related: Objects = field(default_factory=dict)
    finalizing: bool = False
    controller: Manifest = field(default_factory=dict)
    decorates: bool = False

    def observed(self) -> Iterator[Manifest]:
        """Yield every observed child, terminating ones too."""
        for group in self.children.values():
            yield from group.values()


@dataclass(frozen=True, slots=True)
class Response:
    """The response to sync and finalize of a CompositeController.

    Attributes:
        status: replaces the parent's status.
        children: all children that should exist; those left out are deleted.
        recheck: seconds until the next sync, or None.
        finalized: the finalizer can be removed; only ever true in finalize.
        logged: additional fields for the request's log line and metrics.
    """

    status: Manifest
    children: tuple[Manifest, ...] = ()
    recheck: float | None = None
    finalized: bool = False
    logged: Mapping[str, object] = field(default_factory=dict, compare=False)

    @property
    def ready(self) -> Manifest:
        """Return the Ready condition, empty when there is none."""
        return manifests.condition({"status": self.status}, "Ready")


@dataclass(frozen=True, slots=True)
class Decoration:
    """The response to sync and finalize of a DecoratorController.

    Attributes:
        children: all attachments that should exist; those left out are deleted.
        annotations: the annotations to set on the object; None removes one, others stay.
        status: replaces the object's whole status, unless the object was changed since it
            was observed; None leaves it.
        recheck: seconds until the next sync, or None.
        finalized: the finalizer can be removed; only ever true in finalize.
        ready: the object's state as a Ready condition, only for the log.
    """

    children: tuple[Manifest, ...] = ()
    annotations: Mapping[str, str | None] = field(default_factory=dict)
    status: Manifest | None = None
    recheck: float | None = None
    finalized: bool = False
    ready: Manifest = field(default_factory=dict, compare=False)


def parse(body: bytes) -> Request:
    """Read a request body.

    Raises:
        BadRequest: it is not JSON, or not a Metacontroller request.
    """
    try:
        document = json.loads(body)
    except (ValueError, RecursionError) as error:
        raise BadRequest("the body is not JSON") from error
    if not isinstance(document, dict):
        raise BadRequest("the body is not a JSON object")
    decorates = "object" in document
    parent = document.get("object" if decorates else "parent")
    if parent is None and "request" in document:
        raise BadRequest("the body is a recorded call: send it to `hooks serve --local` instead")
    if not isinstance(parent, dict) or not isinstance(parent.get("metadata"), dict):
        raise BadRequest("parent is missing or not an object with metadata")
    if not manifests.name(parent):
        raise BadRequest("parent.metadata.name is missing")
    finalizing = document.get("finalizing", False)
    if not isinstance(finalizing, bool):
        raise BadRequest("finalizing is not a boolean")
    return Request(
        parent=parent,
        children=_objects(document, "attachments" if decorates else "children"),
        related=_objects(document, "related"),
        finalizing=finalizing,
        controller=document.get("controller") or {},
        decorates=decorates,
    )


def _objects(document: Manifest, key: str) -> Objects:
    groups = document.get(key) or {}
    shaped = isinstance(groups, dict) and all(
        isinstance(group, dict) and all(isinstance(item, dict) for item in group.values())
        for group in groups.values()
    )
    if not shaped:
        raise BadRequest(f"{key} is not a map of kinds to maps of objects")
    return groups


def render(
    response: Response | Decoration, *, kinds: frozenset[tuple[str, str]], finalizing: bool
) -> bytes:
    """Serialize a response deterministically.

    Args:
        response: what the hook has returned.
        kinds: the (apiVersion, kind) pairs that the controller's manifest lists as children.
        finalizing: whether the request was for the finalize hook.

    Raises:
        UnsafeResponse: the response would crash Metacontroller, or delete a child by mistake.
    """
    for problem in _problems(response, kinds, finalizing=finalizing):
        raise UnsafeResponse(problem)
    document: Manifest = {}
    if response.status is not None:
        document["status"] = response.status
    if isinstance(response, Response):
        document["children"] = list(response.children)
    else:
        document["attachments"] = list(response.children)
        if response.annotations:
            document["annotations"] = dict(response.annotations)
    if response.recheck is not None and response.recheck > 0:
        document["resyncAfterSeconds"] = response.recheck
    if finalizing:
        document["finalized"] = response.finalized
    return json.dumps(document, sort_keys=True, separators=(",", ":")).encode()


def _problems(
    response: Response | Decoration, kinds: frozenset[tuple[str, str]], *, finalizing: bool
) -> Iterator[str]:
    if response.finalized and not finalizing:
        yield "finalized outside of finalize"
    yield from (f"status{path} is null" for path in manifests.nulls(response.status or {}))
    seen: set[tuple[str, str, str]] = set()
    for child in response.children:
        kind = (str(child.get("apiVersion")), str(child.get("kind")))
        identity = (kind[1], manifests.namespace(child), manifests.name(child))
        label = "/".join(identity)
        if kind not in kinds:
            yield f"{label} is of a kind that the controller does not list"
        if not identity[2]:
            yield f"{label} has no name"
        if identity in seen:
            yield f"{label} is listed twice"
        seen.add(identity)
        yield from (f"{label}{path} is null" for path in manifests.nulls(child))
        if len(json.dumps(child).encode()) >= MAX_CHILD_BYTES:
            yield f"{label} is larger than {MAX_CHILD_BYTES} bytes"


def must_finalize(request: Request) -> bool:
    """Return whether a finalize request is for a real deletion.

    It is not if a live parent only stopped matching a labelSelector, or if this controller's
    finalizer was already removed and another one keeps the parent.
    """
    meta = manifests.metadata(request.parent)
    controller = manifests.name(request.controller)
    finalizer = f"metacontroller.io/compositecontroller-{controller}"
    return bool(meta.get("deletionTimestamp")) and finalizer in (meta.get("finalizers") or ())


def released(request: Request) -> Response:
    """Return the response that removes the finalizer and changes nothing else."""
    return Response(manifests.status(request.parent), unchanged_children(request), finalized=True)


def unchanged_children(request: Request) -> tuple[Manifest, ...]:
    """Return the children as they are, so that nothing changes.

    Under dynamic apply that is each child's last-applied annotation. Under server-side apply
    there is none, and the observed child is cut down to the parts that a hook can send.
    """
    return tuple(_last_applied(child) or _trim_child(child) for child in request.observed())


def _last_applied(child: Manifest) -> Manifest | None:
    text = manifests.annotations(child).get(manifests.LAST_APPLIED)
    try:
        applied = json.loads(text) if isinstance(text, str) else None
    except ValueError:
        return None
    same = isinstance(applied, dict) and manifests.name(applied) == manifests.name(child)
    return applied if same else None


def _trim_child(child: Manifest) -> Manifest:
    meta = manifests.metadata(child)
    notes = {
        key: value
        for key, value in manifests.annotations(child).items()
        if key != manifests.LAST_APPLIED
    }
    kept: Manifest = {
        "name": meta.get("name"),
        "namespace": meta.get("namespace"),
        "labels": meta.get("labels") or None,
        "annotations": notes or None,
    }
    trimmed: Manifest = manifests.without_nulls(
        {key: value for key, value in child.items() if key != "status"} | {"metadata": kept}
    )
    return trimmed
