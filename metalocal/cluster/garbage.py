"""Delete objects, and garbage-collect their dependents.

After each write, `collect` visits the changed objects. It deletes dependents without an owner,
handles the orphan finalizer, and empties terminating namespaces. All of this finishes before the
write returns, whereas the real collectors run in the background, seconds later.
"""

import copy
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.kinds import NAMESPACE, group_kind
from metalocal.cluster.store import NAMESPACES, key_for

if TYPE_CHECKING:
    from collections.abc import Sequence

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Propagation
    from metalocal.cluster.store import Key, Store

_ORPHAN = "orphan"


def delete(store: Store, key: Key, propagation: Propagation, now: str) -> None:
    """Remove an object, or set its deletionTimestamp if it must be finalized first."""
    obj = copy.deepcopy(store.get(key))
    if obj is None:
        return
    meta = obj["metadata"]
    finalizers = meta.get("finalizers") or []
    if propagation == "Orphan" and _ORPHAN not in finalizers:
        meta["finalizers"] = finalizers = [*finalizers, _ORPHAN]
    if not finalizers and key[0] != NAMESPACES:
        store.remove(key)
        return
    if not manifests.deleting(obj):
        meta |= {"deletionTimestamp": now, "deletionGracePeriodSeconds": 0}
        if "generation" in meta:
            meta["generation"] += 1
        if key[0] == NAMESPACES:
            obj["status"] = {"phase": "Terminating"}
    store.put(key, obj)


def collect(store: Store, now: str) -> None:
    """Run garbage collection for every changed object."""
    while store.touched:
        key, obj = store.touched.popleft()
        if store.get(key) is not None:
            _collect_object(store, key, now)
            continue
        uid = manifests.uid(obj)
        owners = [store.key_of(reference["uid"]) for reference in manifests.owners(obj)]
        namespace = key_for(NAMESPACE, None, key[1])
        for other in [*_dependents(store, uid), *filter(None, owners), namespace]:
            _collect_object(store, other, now)


def _collect_object(store: Store, key: Key, now: str) -> None:
    obj = store.get(key)
    if obj is None:
        return
    if key[0] == NAMESPACES and manifests.deleting(obj):
        _empty_namespace(store, key, now)
    elif manifests.deleting(obj):
        _orphan_dependents(store, key, obj)
    elif manifests.owners(obj):
        _check_owners(store, key, obj, now)


def _empty_namespace(store: Store, key: Key, now: str) -> None:
    content = store.keys(lambda other, _: other[1] == key[2])
    for other in content:
        if not manifests.deleting(store.get(other) or {}):
            delete(store, other, "Background", now)
    if not content:
        store.remove(key)


def _orphan_dependents(store: Store, key: Key, obj: Manifest) -> None:
    finalizers = obj["metadata"].get("finalizers") or []
    uid = manifests.uid(obj)
    if _ORPHAN in finalizers:
        for other in _dependents(store, uid):
            dependent = store.get(other) or {}
            kept = [one for one in manifests.owners(dependent) if one["uid"] != uid]
            _set_list(store, other, "ownerReferences", kept)
        _set_list(store, key, "finalizers", [one for one in finalizers if one != _ORPHAN])


def _check_owners(store: Store, key: Key, obj: Manifest, now: str) -> None:
    """Delete an object whose owners are all deleted; otherwise drop the dangling references."""
    alive = [owner for owner in manifests.owners(obj) if _owner_exists(store, obj, owner)]
    if alive:
        _set_list(store, key, "ownerReferences", alive)
    else:
        delete(store, key, "Background", now)


def _owner_exists(store: Store, obj: Manifest, reference: Manifest) -> bool:
    """Return whether the referenced owner exists, with a matching kind, name and namespace."""
    if store.is_external(reference["uid"]):
        return True
    kind, namespace, name = store.key_of(reference["uid"]) or ("", "", "")
    wanted = (group_kind(reference["apiVersion"], reference["kind"]), reference["name"])
    return (kind, name) == wanted and namespace in ("", manifests.namespace(obj))


def _dependents(store: Store, uid: str) -> list[Key]:
    return store.keys(lambda _, obj: any(ref["uid"] == uid for ref in manifests.owners(obj)))


def _set_list(store: Store, key: Key, field: str, values: Sequence[object]) -> None:
    obj = copy.deepcopy(store.get(key))
    if obj is None:
        return
    obj["metadata"].pop(field, None)
    if values:
        obj["metadata"][field] = list(values)
    store.put(key, obj)
