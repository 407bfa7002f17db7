"""PostgresCluster.spec.databaseInitSQL: SQL from a ConfigMap, run once on the primary.

Start with `hooks.py`. A sync gathers the facts (`facts.py`), evaluates the gates (`gates.py`) and
returns a Job (`job.py`) and a report (`status.py`). It runs no SQL: the Job does, in `attempt.py`.

The names that are exported here are a library for other programs (`reconciler.py`). No hook or Job
uses `Reconciler`; it shares `script.py` with them.
"""

from hooks.initsql.cluster import (
    ClusterSpec,
    ClusterStatus,
    DatabaseInitSQL,
    PostgresCluster,
)
from hooks.initsql.instances import ObservedInstances
from hooks.initsql.reconciler import Reconciler

__all__ = [
    "ClusterSpec",
    "ClusterStatus",
    "DatabaseInitSQL",
    "ObservedInstances",
    "PostgresCluster",
    "Reconciler",
]
