"""An in-memory Kubernetes API that follows the semantics of the API server.

Every write is validated (admission.py), stored under a new resourceVersion (store.py),
garbage-collected (garbage.py), and then sent to the listeners.

It runs in one process and has no history or general dry run. A terminating namespace is removed
with its last object.
"""

import contextlib
import copy
import uuid
from collections import Counter
from datetime import UTC
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster import admission, garbage
from metalocal.cluster.builtin import BUILTIN, add_job_selector, missing_images
from metalocal.cluster.interface import Change, Listener, Propagation
from metalocal.cluster.kinds import (
    CRD,
    EVENT,
    NAMESPACE,
    ApiError,
    ApiKind,
    Resource,
    already_exists,
    bad_request,
    conflict,
    group_kind,
    invalid,
    not_found,
    resources_of,
    warning_event,
)
from metalocal.cluster.server_side_apply import FieldOwners
from metalocal.cluster.store import Store, key_for

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
    from datetime import datetime

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.store import Key


class MemoryCluster:
    """A cluster that serves the built-in kinds, the initial CRDs and any CRD created later."""

    def __init__(
        self,
        crds: Iterable[Manifest],
        clock: Callable[[], datetime],
        *,
        namespaces: Iterable[str] = ("default",),
        seed: uuid.UUID | None = None,
    ) -> None:
        """Create the cluster.

        Args:
            crds: the manifests of the initial CRDs.
            clock: returns the current time.
            namespaces: the initial namespaces.
            seed: the seed for UIDs; with the same seed, the same objects get the same UIDs.
        """
        self._resources = {(r.kind.api_version, r.kind.kind): r for r in BUILTIN}
        for crd in crds:
            self.define(crd)
        self._seed = seed or uuid.uuid4()
        self._creations: Counter[Key] = Counter()
        self._clock = clock
        self._store = Store()
        self._owners = FieldOwners()
        for name in namespaces:
            self.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})

    def fork(self, wanted: Callable[[Manifest], bool]) -> MemoryCluster:
        """Return an independent cluster that starts with the objects that match `wanted`."""
        other = MemoryCluster([], self._clock, namespaces=(), seed=self._seed)
        other._resources = dict(self._resources)
        other._creations = self._creations.copy()
        other._store = self._store.fork(wanted)
        return other

    @property
    def resources(self) -> Sequence[Resource]:
        """Return the served resources."""
        return tuple(self._resources.values())

    @property
    def kinds(self) -> Sequence[ApiKind]:
        """Return the kinds that are served."""
        return tuple(resource.kind for resource in self._resources.values())

    @property
    def with_status(self) -> Collection[ApiKind]:
        """Return the kinds whose status is a subresource."""
        return {resource.kind for resource in self._resources.values() if resource.has_status}

    @property
    def resource_version(self) -> str:
        """Return the resourceVersion that a list would have now."""
        return str(self._store.version)

    @property
    def events(self) -> Sequence[Manifest]:
        """Return the Events, oldest first."""
        return sorted(self.list(EVENT), key=lambda event: str(event["firstTimestamp"]))

    def get(self, kind: ApiKind, namespace: str | None, name: str) -> Manifest | None:
        """Return one object, None when there is none."""
        with self._store.reading():
            found = self._store.get(key_for(kind, namespace, name))
            return None if found is None else self._view(found, kind)

    def list(self, kind: ApiKind, namespace: str | None = None) -> list[Manifest]:
        """Return the objects of a kind by namespace and name."""
        with self._store.reading():
            name = str(kind)
            keys = self._store.keys(lambda k, _: k[0] == name and namespace in (None, "", k[1]))
            return [self._view(self._store.get(key) or {}, kind) for key in keys]

    def create(self, obj: Manifest) -> Manifest:
        """Create an object, without its status."""
        with self._writing():
            return self._create(admission.canonical(obj))

    def replace(self, obj: Manifest) -> Manifest:
        """Write everything but status."""
        with self._writing():
            resource, key, old = self._stored(obj)
            new = admission.updated(resource, admission.canonical(obj), old)
            return self._put(resource, key, new)

    def load(self, obj: Manifest) -> Manifest:
        """Store an object unchanged, with its status, bypassing defaults and validation.

        Use this for an object from another cluster, or one that an older CRD accepted. Only a CRD
        must be valid, because its kind is then served.
        """
        with self._writing():
            new = admission.canonical(obj)
            resource = self._resource(new)
            if resource.kind == CRD:
                if problems := resource.schema.problems(new):
                    raise invalid(CRD, manifests.name(new), problems)
                self.define(new)
            key = key_for(resource.kind, manifests.namespace(new), manifests.name(new))
            old = self._store.get(key)
            generated = {"uid": self._uid(resource.kind, key), "creationTimestamp": self._now()}
            new["metadata"] = {**generated, **new["metadata"]}
            if resource.has_generation:
                changed = old is not None and old.get("spec") != new.get("spec")
                least = manifests.generation(old or {}) + changed
                new["metadata"]["generation"] = max(manifests.generation(new), least, 1)
            return self._view(self._store.load(key, new), resource.kind)

    def replace_status(self, obj: Manifest) -> Manifest:
        """Write status and nothing else."""
        with self._writing():
            resource, key, old = self._stored(obj)
            new = admission.status_updated(resource, admission.canonical(obj), old)
            return self._put(resource, key, new)

    def apply(self, obj: Manifest, *, manager: str = "metalocal", dry: bool = False) -> Manifest:
        """Run a forced server-side apply. The namespace defaults to `default`."""
        with self._writing():
            desired = admission.canonical(obj)
            resource = self._resource(desired)
            if resource.kind.namespaced:
                desired["metadata"].setdefault("namespace", "default")
            key = key_for(resource.kind, manifests.namespace(desired), manifests.name(desired))
            live = self.get(resource.kind, key[1], key[2])
            if live is None:
                if dry:
                    return admission.created(resource, desired)
                written = self._create(copy.deepcopy(desired))
            else:
                merged = self._owners.merged(live, desired, manager, resource)
                written = admission.updated(resource, merged, live)
                if dry:
                    return written
                written = self._put(resource, key, written)
            self._owners.record(written, desired, manager)
            return written

    def unknown_fields(self, obj: Manifest) -> Sequence[str]:
        """Return the paths of the fields that are not in the object's schema."""
        return admission.unknown_fields(self._resource(obj).schema, obj)

    def unchecked_rules(self, obj: Manifest) -> Sequence[str]:
        """Return a message for each CEL rule of a CRD that cannot be evaluated here."""
        rules = (
            rule
            for resource in self._resources.values()
            if (obj.get("kind"), manifests.name(obj)) == (CRD.kind, resource.kind.resource)
            for rule in resource.schema.unchecked
        )
        return [f"this rule is not checked here: {rule}" for rule in dict.fromkeys(rules)]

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
        with self._writing():
            key = key_for(kind, namespace, name)
            old = self._store.get(key)
            if old is None:
                raise not_found(kind, name)
            if uid not in (None, manifests.uid(old)):
                why = f"UID in precondition: {uid}, UID in object meta: {manifests.uid(old)}"
                raise conflict(kind, name, f"Precondition failed: {why}")
            garbage.delete(self._store, key, propagation, self._now())

    def subscribe(self, listener: Listener) -> Callable[[], None]:
        """Call a listener for each future change, once per served version of the kind.

        Returns:
            A function that unsubscribes the listener.
        """

        def notify(change: Change, obj: Manifest, /) -> None:
            name = group_kind(obj["apiVersion"], obj["kind"])
            for kind in [kind for kind in self.kinds if str(kind) == name]:
                listener(change, self._view(obj, kind))

        return self._store.subscribe(notify)

    def record_event(self, obj: Manifest, reason: str, message: str) -> None:
        """Record a Warning Event for an object; a repeat only increments its count.

        An Event that cannot be written, for example in a deleted namespace, is dropped.
        """
        event = warning_event(obj, reason, message)
        with contextlib.suppress(ApiError), self._writing():
            key = key_for(EVENT, manifests.namespace(event), manifests.name(event))
            old = self._store.get(key) or {}
            event["count"] = old.get("count", 0) + 1
            event["lastTimestamp"] = self._now()
            event["firstTimestamp"] = old.get("firstTimestamp", event["lastTimestamp"])
            if old:
                resource = self._resource(event)
                self._put(resource, key, admission.updated(resource, event, old))
            else:
                self._create(event)

    @contextlib.contextmanager
    def _writing(self) -> Iterator[None]:
        with self._store.writing():
            yield
            garbage.collect(self._store, self._now())

    def _now(self) -> str:
        return self._clock().astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")

    def _uid(self, kind: ApiKind, key: Key) -> str:
        """Return the UID of a new object, which differs each time its name is reused."""
        self._creations[key] += 1
        _, namespace, name = key
        identity = f"{kind.api_version}/{kind.kind}/{namespace}/{name}/{self._creations[key]}"
        return str(uuid.uuid5(self._seed, identity))

    def define(self, crd: Manifest) -> None:
        """Serve the kind of a valid CRD."""
        for resource in resources_of(crd):
            self._resources[resource.kind.api_version, resource.kind.kind] = resource

    def _resource(self, obj: Manifest) -> Resource:
        found = self._resources.get((str(obj.get("apiVersion")), str(obj.get("kind"))))
        if found is None:
            raise ApiError(404, "NotFound", "the server could not find the requested resource")
        if not isinstance(obj.get("metadata"), dict):
            raise bad_request("metadata is missing")
        return found

    def _stored(self, obj: Manifest) -> tuple[Resource, Key, Manifest]:
        resource = self._resource(obj)
        key = key_for(resource.kind, manifests.namespace(obj), manifests.name(obj))
        old = self.get(resource.kind, key[1], key[2])
        if old is None:
            raise not_found(resource.kind, key[2])
        return resource, key, old

    def _create(self, obj: Manifest) -> Manifest:
        resource = self._resource(obj)
        meta = obj["metadata"]
        if meta.get("generateName") and not meta.get("name"):
            prefix = meta["generateName"]
            at = key_for(resource.kind, manifests.namespace(obj), prefix)
            identity = self._uid(resource.kind, at)
            meta["name"] = f"{prefix}{identity[:5]}"
        new = admission.created(resource, obj)
        if problems := missing_images(new):
            raise invalid(resource.kind, manifests.name(new), problems)
        key = key_for(resource.kind, manifests.namespace(new), manifests.name(new))
        if resource.kind.namespaced:
            self._require_namespace(resource.kind, key)
        if self._store.get(key) is not None:
            raise already_exists(resource.kind, key[2])
        meta |= {"uid": self._uid(resource.kind, key), "creationTimestamp": self._now()}
        if resource.has_generation:
            meta["generation"] = 1
        add_job_selector(new)
        if resource.kind == NAMESPACE:
            new["status"] = {"phase": "Active"}
        return self._put(resource, key, new)

    def _put(self, resource: Resource, key: Key, new: Manifest) -> Manifest:
        """Store a validated object. If it is a CRD, start serving its kind."""
        if resource.kind == CRD:
            self.define(new)
        old = self._store.get(key)
        stored = new if old is None else {**new, "apiVersion": old["apiVersion"]}
        return self._view(self._store.put(key, stored), resource.kind)

    def _require_namespace(self, kind: ApiKind, key: Key) -> None:
        if not key[1]:
            raise bad_request("an empty namespace may not be set during creation")
        found = self._store.get(key_for(NAMESPACE, None, key[1]))
        if found is None:
            raise not_found(NAMESPACE, key[1])
        if manifests.deleting(found):
            why = f"unable to create new content in namespace {key[1]} because it is being "
            text = f'{kind.resource} "{key[2]}" is forbidden: {why}terminated'
            raise ApiError(403, "Forbidden", text)

    def _view(self, obj: Manifest, kind: ApiKind) -> Manifest:
        """Return a copy of a stored object in the requested version.

        The API server applies a CRD's default status on read, so an object that was stored
        before the CRD had that default gets it too.
        """
        seen = copy.deepcopy(obj) | {"apiVersion": kind.api_version}
        if not kind.is_builtin and (resource := self._resources.get((kind.api_version, kind.kind))):
            resource.schema.default_status(seen)
        return seen
