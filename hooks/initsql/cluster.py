"""The fields of a PostgresCluster that `Reconciler` uses."""

from copy import deepcopy
from dataclasses import dataclass, field


@dataclass(slots=True)
class DatabaseInitSQL:
    """The source of the SQL: a ConfigMap in the cluster's namespace, and a key of its data."""

    name: str
    key: str


@dataclass(slots=True)
class ClusterSpec:
    """The init SQL field of `spec`."""

    database_init_sql: DatabaseInitSQL | None = None


@dataclass(slots=True)
class ClusterStatus:
    """The init SQL field of `status`: the name of the ConfigMap whose SQL was applied."""

    database_init_sql: str | None = None


@dataclass(slots=True)
class PostgresCluster:
    """One cluster."""

    namespace: str
    name: str
    spec: ClusterSpec = field(default_factory=ClusterSpec)
    status: ClusterStatus = field(default_factory=ClusterStatus)

    def deep_copy(self) -> PostgresCluster:
        """Return an independent copy, as `copy.deepcopy` does."""
        return deepcopy(self)
