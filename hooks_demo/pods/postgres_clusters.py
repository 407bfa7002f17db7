"""A simulator of PGO: each PostgresCluster gets one member, which is a real server.

Limitations: one member, regardless of the spec. `spec.users` is applied once, when the member
starts, without passwords or options. Only a cluster that was exported with PGO's finalizer gets a
status, and only the fields that the hooks wait for.
"""

import contextlib
import threading
from typing import TYPE_CHECKING

from hooks.shared import config_maps, manifests
from hooks_demo.pods.change_worker import ChangeWorker
from hooks_demo.pods.postgres import MemberServer, PodContext, PostgresPod
from hooks_demo.pods.postgres_users import create_users
from metalocal.cluster.edits import edit_status
from metalocal.cluster.kinds import ApiError, ApiKind

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from hooks.shared.manifests import Manifest

POSTGRES_CLUSTER = ApiKind(
    "postgres-operator.crunchydata.com/v1beta1",
    "PostgresCluster",
    "postgresclusters",
    namespaced=True,
)


def as_stored(manifest: Manifest) -> Manifest:
    """Convert a v1 PostgresCluster as the API server does with PGO's CRD: the fields stay."""
    if (manifest.get("apiVersion"), manifest.get("kind")) == (
        f"{POSTGRES_CLUSTER.group}/v1",
        POSTGRES_CLUSTER.kind,
    ):
        return manifest | {"apiVersion": POSTGRES_CLUSTER.api_version}
    return manifest


class PostgresClusters:
    """Runs the members of all PostgresClusters."""

    def __init__(
        self, context: PodContext, directory: Path, start_server: Callable[[Path], MemberServer]
    ) -> None:
        """Give each server a log directory below `directory`, which must exist."""
        self._context = context
        self._directory = directory
        self._start_server = start_server
        self._lock = threading.Lock()
        self._members: dict[str, PostgresPod] = {}
        self._worker = ChangeWorker(context.cluster, (POSTGRES_CLUSTER,), self.settle)

    def start(self) -> None:
        """Reconcile PostgresClusters in the background until `stop`."""
        self._worker.start()

    def stop(self) -> None:
        """Stop every member."""
        self._worker.stop()
        for pod in self._members.values():
            pod.stop()
        self._members.clear()

    def settle(self) -> None:
        """Start the missing members, and remove those of deleted clusters."""
        with self._lock:
            clusters = self._context.cluster.list(POSTGRES_CLUSTER)
            wanted = {manifests.uid(cluster): cluster for cluster in clusters}
            for uid in self._members.keys() - wanted.keys():
                self._members.pop(uid).remove()
            for uid in wanted.keys() - self._members.keys():
                # A terminating namespace accepts no new Pods.
                with contextlib.suppress(ApiError):
                    self._members[uid] = self._start_member(wanted[uid])
            for uid in self._members:
                if config_maps.is_managed(wanted[uid]):
                    self._report_reconciled(wanted[uid])

    def member(self, namespace: str, name: str) -> PostgresPod:
        """Return the member of a PostgresCluster, which must have been started."""
        cluster = self._context.cluster.get(POSTGRES_CLUSTER, namespace, name)
        return self._members[manifests.uid(cluster or {})]

    def server_of(self, cluster: Manifest) -> MemberServer | None:
        """Return the server of a PostgresCluster; None if it has not started or was removed."""
        member = self._members.get(manifests.uid(cluster))
        return member.server if member else None

    def _report_reconciled(self, cluster: Manifest) -> None:
        done = {"observedGeneration": manifests.generation(cluster), "usersRevision": "simulated"}
        edit_status(self._context.cluster, POSTGRES_CLUSTER, cluster, lambda old: old.update(done))

    def _start_member(self, cluster: Manifest) -> PostgresPod:
        server = self._start_server(self._directory / manifests.uid(cluster))
        owner = manifests.namespace(cluster), manifests.name(cluster)
        try:
            create_users(server, cluster)
            return PostgresPod(self._context, server, owner=owner)
        except BaseException:
            server.stop()
            raise
