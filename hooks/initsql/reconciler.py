"""`spec.databaseInitSQL` for other programs: the step of their reconciliation that runs it once.

It may run the SQL again: a status can be lost, and the field taken away and added back. Whoever
writes the SQL makes it repeatable.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Protocol, runtime_checkable

from hooks.clients import Kubernetes
from hooks.clients.pods.values import PodExec
from hooks.initsql.cluster import (
    ClusterSpec,
    ClusterStatus,
    DatabaseInitSQL,
    PostgresCluster,
)
from hooks.initsql.instances import ObservedInstances
from hooks.initsql.script import MissingKey, read_sql, run_on_primary, sql_in

__all__ = [
    "ClusterSpec",
    "ClusterStatus",
    "DatabaseInitSQL",
    "MissingKey",
    "PostgresCluster",
    "Reconciler",
]


class ConfigMap(Protocol):
    """The texts of a ConfigMap, and the names of its keys that have none."""

    @property
    def data(self) -> Mapping[str, str]: ...

    @property
    def binary(self) -> Collection[str]: ...


@runtime_checkable
class ConfigMaps(Protocol):
    """Reads ConfigMaps for the step, in the place of an API server."""

    def read(self, namespace: str, name: str) -> ConfigMap:
        """Read a ConfigMap, or raise what the caller of the step is to see."""
        ...


class Reconciler:
    """Runs the SQL of clusters, for programs that hold the clusters themselves."""

    def __init__(
        self,
        kubernetes: Kubernetes | ConfigMaps | None = None,
        pods: PodExec | None = None,
        *,
        config_maps: ConfigMaps | None = None,
    ) -> None:
        """Take what reads ConfigMaps, and what runs SQL in Pods."""
        reader = kubernetes or config_maps
        if reader is None or pods is None:
            raise TypeError("Reconciler requires pods and either kubernetes or config_maps")
        self._reader, self._pods = reader, pods

    def reconcile_database_init_sql(
        self, cluster: PostgresCluster, instances: ObservedInstances | None
    ) -> None:
        """Bring `cluster.status.database_init_sql` to what `cluster.spec` asks for.

        Returns without setting it when no instance takes writes now: call again later.

        Raises:
            EffectError: the ConfigMap cannot be read, lacks the key, or the SQL failed.
        """
        source = cluster.spec.database_init_sql
        if source is None:
            cluster.status.database_init_sql = None
        elif cluster.status.database_init_sql is None:
            sql = self._sql(cluster.namespace, source)
            if run_on_primary(sql, cluster.namespace, instances, self._pods):
                cluster.status.database_init_sql = source.name

    def _sql(self, namespace: str, source: DatabaseInitSQL) -> str:
        if not isinstance(self._reader, ConfigMaps):
            return read_sql(self._reader, namespace, source)
        found = self._reader.read(namespace, source.name)
        return sql_in({"data": found.data, "binaryData": found.binary}, source.key)
