"""Update one object as a controller does: read, modify, write, and retry on conflict."""

from typing import TYPE_CHECKING

from metalocal.cluster.kinds import ApiError

if TYPE_CHECKING:
    from collections.abc import Callable

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Cluster
    from metalocal.cluster.kinds import ApiKind


def edit(
    cluster: Cluster, kind: ApiKind, obj: Manifest, change: Callable[[Manifest], None]
) -> Manifest | None:
    """Update everything but the status; return None if the object no longer exists."""
    return _edit(cluster, kind, obj, change, cluster.replace)


def edit_status(
    cluster: Cluster, kind: ApiKind, obj: Manifest, change: Callable[[Manifest], None]
) -> Manifest | None:
    """Update the status, which is passed to `change`; return None if the object was deleted."""

    def change_status(live: Manifest) -> None:
        change(live.setdefault("status", {}))

    return _edit(cluster, kind, obj, change_status, cluster.replace_status)


def _edit(
    cluster: Cluster,
    kind: ApiKind,
    obj: Manifest,
    change: Callable[[Manifest], None],
    write: Callable[[Manifest], Manifest],
) -> Manifest | None:
    meta = obj["metadata"]
    while True:
        live = cluster.get(kind, meta.get("namespace"), meta["name"])
        if live is None or live["metadata"]["uid"] != meta["uid"]:
            return None
        change(live)
        try:
            return write(live)
        except ApiError as error:
            if error.reason == "NotFound":
                return None
            if error.reason != "Conflict":
                raise
