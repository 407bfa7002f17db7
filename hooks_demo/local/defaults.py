"""Default versions of the objects that a parent refers to, for fixtures that lack them."""

import re
from collections.abc import Iterable, Iterator

from hooks.ingestion.connection.secrets import ALLOWED
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.local.fixture import INSTANCE, TENANT, lookup
from hooks_demo.pods.postgres import LABEL
from hooks_demo.samples import opaque_secret

_API_VERSION = "database.ddupan.top/v1alpha1"
_PLACEHOLDER = "placeholder"


def instance(tenant: Manifest, children: Iterable[Manifest]) -> Manifest:
    """Return the Instance that a Tenant refers to."""
    endpoint: Manifest = {"host": "postgresql.example.internal", "hostaddr": "192.0.2.10"}
    for child in children:  # an ExternalSecret shows the real endpoint
        data = lookup(child, "spec", "target", "template", "data")
        host, port, mode = (lookup(data, key) for key in ("host", "port", "sslmode"))
        if host and mode and str(port).isdecimal():
            endpoint |= {"host": host, "port": int(port), "sslMode": mode}
    spec = {"endpoint": endpoint, "adminCredentialRef": {"name": "postgresql-admin"}}
    name = tenant["spec"]["instanceRef"]
    return _object(INSTANCE, "", name, apiVersion=_API_VERSION, spec=spec)


def tenant(login: Manifest, related: Iterable[Manifest]) -> Manifest:
    """Return the Tenant that a PostgreSQLLogin refers to."""
    name = login["spec"]["tenantRef"]
    namespace = manifests.namespace(login)
    identifier = re.sub(r"^(?=\d)", "t", re.sub(r"\W", "_", name))[:63]
    database = lookup(login, "status", "database") or identifier
    # The default role of a PostgreSQLLogin is <role of the Tenant>_<name>.
    suffix = "_" + re.sub(r"\W", "_", manifests.name(login))
    role = lookup(login, "status", "loginRole") or ""
    given = (manifests.name(each) for each in related if each["kind"] == INSTANCE)
    spec = {
        "instanceRef": lookup(login, "status", "instance") or next(given, "shared"),
        "database": database,
        "loginRole": role.removesuffix(suffix) if role.endswith(suffix) else database,
    }
    return _object(TENANT, namespace, name, apiVersion=_API_VERSION, spec=spec)


def router(ingestion: Manifest) -> Manifest:
    """Return the Router Service of a DruidIngestion's cluster."""
    cluster = ingestion["spec"].get("druidCluster", "")
    labels = {"druid_cr": cluster, "component": "router"}
    spec = {"selector": labels, "ports": [{"name": "router", "port": 8888}]}
    service = _object("Service", manifests.namespace(ingestion), f"{cluster}-router", spec=spec)
    service["metadata"]["labels"] = labels
    return service


def druid_secrets(ingestion: Manifest) -> Iterator[Manifest]:
    """Yield the Secrets that a DruidIngestion refers to, with placeholder values."""
    home = manifests.namespace(ingestion)
    auth, tls = (ingestion["spec"].get(key) or {} for key in ("auth", "tls"))
    references = (
        (auth.get("secretRef"), auth.get("usernameKey") or "OperatorUserName"),
        (auth.get("secretRef"), auth.get("passwordKey") or "OperatorPassword"),
        (tls.get("caSecretRef"), lookup(tls, "caSecretRef", "key") or "ca.crt"),
        (tls.get("clientCertSecretRef"), "tls.crt"),
        (tls.get("clientCertSecretRef"), "tls.key"),
    )
    wanted: dict[tuple[str, str], dict[str, str]] = {}
    for reference, key in references:
        if name := lookup(reference, "name"):
            namespace = lookup(reference, "namespace") or home
            wanted.setdefault((namespace, name), {})[key] = _PLACEHOLDER
    for (namespace, name), values in wanted.items():
        yield opaque_secret(namespace, name, values, annotations={ALLOWED: home})


def primary(cluster: Manifest) -> Manifest:
    """Return the running primary Pod of a PostgresCluster."""
    name = manifests.name(cluster)
    container = {"name": "database", "image": "postgres"}
    pod = _object(
        "Pod",
        manifests.namespace(cluster),
        f"{name}-instance1-0",
        spec={"containers": [container]},
        status={"containerStatuses": [container | {"state": {"running": {}}}]},
    )
    pod["metadata"] |= {
        "labels": {f"{LABEL}/cluster": name, f"{LABEL}/instance": f"{name}-instance1"},
        "annotations": {"status": '{"role":"primary"}'},
    }
    return pod


def init_sql(cluster: Manifest) -> Iterator[Manifest]:
    """Yield the ConfigMaps that a PostgresCluster refers to, with placeholder SQL."""
    annotation = manifests.annotations(cluster).get("database.ddupan.top/init-sql-from", "")
    field = [lookup(cluster, "spec", "databaseInitSQL", key) for key in ("name", "key")]
    for name, key in (field, annotation.partition("/")[::2]):
        if name and key:
            data = {str(key): "SELECT 1;\n"}
            yield _object("ConfigMap", manifests.namespace(cluster), name, data=data)


def _object(kind: str, namespace: str, name: str, **fields: object) -> Manifest:
    metadata = {"name": name, "namespace": namespace}
    return {"apiVersion": "v1", "kind": kind, "metadata": metadata, **fields}
