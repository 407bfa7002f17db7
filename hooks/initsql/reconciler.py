"""A reconcile step that runs `spec.databaseInitSQL` once, for use in other programs.

The SQL must be idempotent. It runs again if the status is lost, or if the field is removed and set
again.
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
    """The `data` of a ConfigMap, and the keys of its `binaryData`."""

    @property
    def data(self) -> Mapping[str, str]: ...

    @property
    def binary(self) -> Collection[str]: ...


@runtime_checkable
class ConfigMaps(Protocol):
    """A source of ConfigMaps, as an alternative to a Kubernetes client."""

    def read(self, namespace: str, name: str) -> ConfigMap:
        """Read a ConfigMap; an exception propagates to the caller of `Reconciler`."""
        ...


class Reconciler:
    """Runs init SQL for programs that load and store the PostgresClusters themselves."""

    def __init__(
        self,
        kubernetes: Kubernetes | ConfigMaps | None = None,
        pods: PodExec | None = None,
        *,
        config_maps: ConfigMaps | None = None,
    ) -> None:
        """Read ConfigMaps with `kubernetes` or `config_maps`, and run SQL with `pods`."""
        reader = kubernetes or config_maps
        if reader is None or pods is None:
            raise TypeError("Reconciler requires pods and either kubernetes or config_maps")
        self._reader = reader
        self._pods = pods

    def reconcile_database_init_sql(
        self, cluster: PostgresCluster, instances: ObservedInstances | None
    ) -> None:
        """Run the SQL unless it was applied, and update `cluster.status.database_init_sql`.

        If no instance is writable, the status stays unset: call again later.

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
        config_map = self._reader.read(namespace, source.name)
        return sql_in({"data": config_map.data, "binaryData": config_map.binary}, source.key)
