"""Read a cluster's SQL from its ConfigMap, and run it on the writable instance."""

from hooks.clients import Kubernetes, Resource
from hooks.clients.pods.values import NotFound, PodExec
from hooks.core.errors import EffectError
from hooks.initsql.cluster import DatabaseInitSQL
from hooks.initsql.instances import DATABASE, ObservedInstances
from hooks.shared.manifests import Manifest

CONFIG_MAPS = Resource("", "v1", "configmaps")


class MissingKey(EffectError):
    """The ConfigMap exists but does not contain the key."""

    def __str__(self) -> str:
        return self.detail


def sql_in(config_map: Manifest, key: str) -> str:
    """Return the SQL that a ConfigMap has under a key, or raise MissingKey."""
    data: dict[str, str] = config_map.get("data") or {}
    if key in data:
        return data[key]
    text = f"ConfigMap did not contain expected key: {key}"
    if key in (config_map.get("binaryData") or {}):
        text += " (it is in binaryData: the file is not UTF-8 text)"
    raise MissingKey("Kubernetes", text)


def read_sql(kubernetes: Kubernetes, namespace: str, source: DatabaseInitSQL) -> str:
    """Read the SQL, or raise NotFound or MissingKey."""
    config_map = kubernetes.get(CONFIG_MAPS, source.name, namespace)
    if config_map is None:
        raise NotFound("Kubernetes", f'configmaps "{source.name}" not found', code="404")
    return sql_in(config_map, source.key)


def run_on_primary(
    sql: str, namespace: str, instances: ObservedInstances | None, pods: PodExec
) -> bool:
    """Run the SQL on the writable instance; return False if there is none.

    Raises:
        EffectError: the SQL failed, or may have.
    """
    pod = instances.writable_pod(DATABASE) if instances is not None else None
    if pod is not None:
        pods.exec(namespace, pod, container=DATABASE, stdin=sql)
    return pod is not None
