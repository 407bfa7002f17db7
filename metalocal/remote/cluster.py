"""The `Cluster` implementation for a real API server.

Kinds are discovered once. A watch of a kind starts at the first `list` that is made while there is
a listener.

Events of different kinds are not ordered, and `apply` is a forced server-side apply. Kinds that
other clients install later are not discovered.
"""

import contextlib
import threading
import time
import urllib.parse
from datetime import UTC
from functools import cached_property, partial
from typing import TYPE_CHECKING, Self

from hooks.shared import manifests
from metalocal.cluster.kinds import CRD, EVENT, ApiError, ApiKind, kinds_of, warning_event
from metalocal.remote.client import KubeClient
from metalocal.remote.watch import Informer

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Sequence
    from datetime import datetime
    from pathlib import Path

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Change, Listener, Propagation

_SERVED_SECONDS, _POLL_SECONDS = 30.0, 0.1
_APPLY = "application/apply-patch+yaml"
_PAGE_SIZE = "500"
_NOT_FOUND = 404

_Manifests = list["Manifest"]


class KubeCluster:
    """The API server of a kubeconfig. Leaving the `with` block ends its watches.

    Attributes:
        namespace: the namespace of the current context.
    """

    def __init__(self, kubeconfig: Path, now: Callable[[], datetime]) -> None:
        self._client = KubeClient(kubeconfig)
        self.namespace = self._client.namespace
        self._now = now
        self._lock = threading.Lock()
        self._listeners: tuple[Listener, ...] = ()
        self._informers: dict[ApiKind, Informer] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """End all watches."""
        with self._lock:
            informers, self._informers = self._informers, {}
        for informer in informers.values():
            informer.close()

    @cached_property
    def _served(self) -> dict[ApiKind, bool]:
        """Return the kinds discovered on first use, and whether each has a status subresource."""
        return dict(_discover(self._client))

    @property
    def kinds(self) -> Sequence[ApiKind]:
        """Return the kinds that were discovered on first use, or after applying a CRD."""
        return tuple(self._served)

    @property
    def with_status(self) -> Collection[ApiKind]:
        """Return the kinds whose status is a subresource."""
        return {kind for kind, has_status in self._served.items() if has_status}

    @property
    def events(self) -> Sequence[Manifest]:
        """Return the Events of all namespaces, oldest first."""
        return sorted(self.list(EVENT), key=lambda event: str(event.get("firstTimestamp") or ""))

    def get(self, kind: ApiKind, namespace: str | None, name: str) -> Manifest | None:
        """Return one object, None when there is none."""
        try:
            return self._client.request("GET", _path(kind, namespace, name))
        except ApiError as error:
            if error.status == _NOT_FOUND:
                return None
            raise

    def list(self, kind: ApiKind, namespace: str | None = None) -> list[Manifest]:
        """Return the objects of a kind by namespace and name."""
        self._ensure_informer(kind)
        found, _ = self._list_all(kind, namespace)
        return sorted(found, key=lambda obj: (manifests.namespace(obj), manifests.name(obj)))

    def create(self, obj: Manifest) -> Manifest:
        """Create an object, without its status."""
        path = _path(self._kind(obj), manifests.namespace(obj))
        return self._client.request("POST", path, body=obj)

    def replace(self, obj: Manifest) -> Manifest:
        """Write everything but status."""
        return self._client.request("PUT", self._object_path(obj), body=obj)

    def replace_status(self, obj: Manifest) -> Manifest:
        """Write status and nothing else."""
        return self._client.request("PUT", f"{self._object_path(obj)}/status", body=obj)

    def apply(self, obj: Manifest, *, manager: str = "metalocal", dry: bool = False) -> Manifest:
        """Run a forced server-side apply. The namespace defaults to that of the context.

        After applying a CRD, wait until its kind is served.
        """
        kind = self._kind(obj)
        namespace = manifests.namespace(obj) or self.namespace
        applied = self._client.request(
            "PATCH",
            _path(kind, namespace, manifests.name(obj)),
            query={"fieldManager": manager, "force": "true"} | ({"dryRun": "All"} if dry else {}),
            body=obj,
            content_type=_APPLY,
        )
        if kind == CRD and not dry:
            self._await_served(applied)
        return applied

    def _await_served(self, crd: Manifest) -> None:
        deadline = time.monotonic() + _SERVED_SECONDS
        wanted = {(kind.api_version, kind.kind) for kind in kinds_of(crd)}
        while not wanted <= {(kind.api_version, kind.kind) for kind in self.kinds}:
            if time.monotonic() > deadline:
                text = f"{manifests.name(crd)} is not served after {_SERVED_SECONDS:g} s"
                raise ApiError(504, "Timeout", text)
            time.sleep(_POLL_SECONDS)  # noqa: TID251  polls
            del self._served

    def delete(
        self,
        kind: ApiKind,
        namespace: str | None,
        name: str,
        *,
        uid: str | None = None,
        propagation: Propagation = "Background",
    ) -> None:
        """Delete an object. One with finalizers stays until the last is removed."""
        options: Manifest = {"apiVersion": "v1", "kind": "DeleteOptions"}
        options["propagationPolicy"] = propagation
        if uid is not None:
            options["preconditions"] = {"uid": uid}
        self._client.request("DELETE", _path(kind, namespace, name), body=options)

    def subscribe(self, listener: Listener) -> Callable[[], None]:
        """Call a listener for each change of a watched kind; return a function to unsubscribe."""
        with self._lock:
            self._listeners = (*self._listeners, listener)

        def unsubscribe() -> None:
            with self._lock:
                self._listeners = tuple(one for one in self._listeners if one is not listener)

        return unsubscribe

    def record_event(self, obj: Manifest, reason: str, message: str) -> None:
        """Record a Warning Event for an object; one that cannot be written is dropped."""
        event = warning_event(obj, reason, message)
        now = self._now().astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        event |= {"count": 1, "firstTimestamp": now, "lastTimestamp": now}
        with contextlib.suppress(ApiError):
            before = self.get(EVENT, manifests.namespace(event), manifests.name(event))
            if before is None:
                self.create(event)
            else:
                self.replace({**before, "count": before["count"] + 1, "lastTimestamp": now})

    def _ensure_informer(self, kind: ApiKind) -> None:
        with self._lock:
            if self._listeners and kind not in self._informers:
                self._informers[kind] = Informer(
                    self._client, _path(kind, None), partial(self._list_all, kind), self._notify
                )

    def _notify(self, change: Change, obj: Manifest, /) -> None:
        for listener in self._listeners:
            listener(change, obj)

    def _list_all(self, kind: ApiKind, namespace: str | None = None) -> tuple[_Manifests, str]:
        """Return all objects and the list's version, adding the kind that built-in lists omit."""
        found: _Manifests = []
        query = {"limit": _PAGE_SIZE}
        while True:
            page = self._client.request("GET", _path(kind, namespace), query=query)
            found += page["items"] or []
            if not page["metadata"].get("continue"):
                break
            query["continue"] = page["metadata"]["continue"]
        named = [{"apiVersion": kind.api_version, "kind": kind.kind, **obj} for obj in found]
        return named, str(page["metadata"]["resourceVersion"])

    def _object_path(self, obj: Manifest) -> str:
        return _path(self._kind(obj), manifests.namespace(obj), manifests.name(obj))

    def _kind(self, obj: Manifest) -> ApiKind:
        for kind in self.kinds:
            if (kind.api_version, kind.kind) == (obj.get("apiVersion"), obj.get("kind")):
                return kind
        raise ApiError(404, "NotFound", "the server could not find the requested resource")


def _path(kind: ApiKind, namespace: str | None, name: str = "") -> str:
    parts = ["apis" if kind.group else "api", *kind.api_version.split("/")]
    if kind.namespaced and namespace:
        parts += ["namespaces", namespace]
    parts.append(kind.plural)
    if name:
        parts.append(name)
    return "".join(f"/{urllib.parse.quote(part, safe='')}" for part in parts)


def _discover(client: KubeClient) -> Iterator[tuple[ApiKind, bool]]:
    """Yield the kinds of all versions that can be listed, and whether they have a status."""
    groups = client.request("GET", "/apis")["groups"]
    versions = [served["groupVersion"] for group in groups for served in group["versions"]]
    for path in ("/api/v1", *(f"/apis/{version}" for version in versions)):
        found = _version(client, path)
        names = {entry["name"] for entry in found["resources"]}
        for entry in found["resources"]:
            if "list" in entry["verbs"] and "/" not in entry["name"]:
                kind, plural, namespaced = entry["kind"], entry["name"], entry["namespaced"]
                served = ApiKind(found["groupVersion"], kind, plural, namespaced=namespaced)
                yield served, f"{plural}/status" in names


def _version(client: KubeClient, path: str) -> Manifest:
    """Return the resources of an API version, which may have been removed since discovery."""
    try:
        return client.request("GET", path)
    except ApiError as error:
        if error.status == _NOT_FOUND:
            return {"resources": []}
        raise
