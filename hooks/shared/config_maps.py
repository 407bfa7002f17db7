"""Which key of which ConfigMap a hook reads. A recording leaves out all other keys."""

from hooks.shared import manifests
from hooks.shared.manifests import Manifest

LABEL = "database.ddupan.top/init-sql"
"""The label by which the controller selects PostgresClusters."""
DECORATOR = "decorator"

FIELD = "databaseInitSQL"
FROM = "database.ddupan.top/init-sql-from"
"""Replaces the spec field if Crunchy's operator manages the cluster. Example:
`my-configmap/init.sql`
"""

_FINALIZER = "postgres-operator.crunchydata.com/finalizer"
_FIELD_MANAGER = "postgrescluster-controller"


def of_ingestion(parent: Manifest) -> tuple[str, str]:
    """Return a DruidIngestion's name and key; both are empty if they are unset or invalid."""
    holder: object = parent
    for step in ("spec", "ingestion", "specFrom", "configMapKeyRef"):
        holder = holder.get(step) if isinstance(holder, dict) else None
    fields = holder if isinstance(holder, dict) else {}
    name = fields.get("name")
    key = fields.get("key")
    return (name, key) if isinstance(name, str) and isinstance(key, str) else ("", "")


def of_cluster(cluster: Manifest) -> tuple[str, str] | None:
    """Return the name and key of a PostgresCluster's init SQL; None if it requests none."""
    if not is_annotated(cluster):
        return in_spec(cluster)
    text = manifests.annotations(cluster).get(FROM)
    if text is None:
        return None
    name, _, key = text.partition("/")
    return name, key


def in_spec(cluster: Manifest) -> tuple[str, str] | None:
    """Return the name and key in the spec of a PostgresCluster, which may be ignored."""
    spec = cluster.get("spec")
    reference = spec.get(FIELD) if isinstance(spec, dict) else None
    if reference is None:
        return None
    fields = reference if isinstance(reference, dict) else {}
    return str(fields.get("name") or ""), str(fields.get("key") or "")


def is_annotated(cluster: Manifest) -> bool:
    """Return whether annotations take the place of the fields in the spec and the status."""
    label = (manifests.metadata(cluster).get("labels") or {}).get(LABEL)
    # Until the operator first writes to a cluster, only the annotation shows that it manages it.
    is_requested = FROM in manifests.annotations(cluster)
    prefers_annotation = not in_spec(cluster) or label == DECORATOR
    return is_managed(cluster) or (is_requested and prefers_annotation)


def is_managed(cluster: Manifest) -> bool:
    """Return whether Crunchy's operator manages a PostgresCluster."""
    meta = manifests.metadata(cluster)
    managers = {entry.get("manager") for entry in meta.get("managedFields") or ()}
    return _FIELD_MANAGER in managers or _FINALIZER in (meta.get("finalizers") or ())
