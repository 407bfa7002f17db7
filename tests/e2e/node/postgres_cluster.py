"""A minimal PostgresCluster with one Pod, modelled on those of Crunchy's operator."""

import json

from hooks.shared.manifests import Manifest
from tests.e2e.node.images import POSTGRES
from tests.support.cluster.administrator import Administrator

NAMESPACE = "postgres"

_PREFIX = "postgres-operator.crunchydata.com"
_START = """
test -e "$PGDATA/PG_VERSION" || initdb --no-sync --auth-local=peer --auth-host=reject >/dev/null
exec postgres -c listen_addresses= -c unix_socket_directories="$PGHOST" -c fsync=off
"""
_RESTRICTED = {
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "readOnlyRootFilesystem": True,
}


def make_namespace(admin: Administrator) -> None:
    """Create the namespace, which enforces the restricted Pod Security Standard."""
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    admin.apply(
        {
            "apiVersion": "v1",
            "kind": "Namespace",
            "metadata": {"name": NAMESPACE, "labels": labels},
        }
    )
    admin.await_service_account(NAMESPACE)


def start(admin: Administrator, name: str) -> None:
    """Start the primary of a cluster, and wait until it is ready."""
    admin.apply(_primary(name))
    args = ("-n", NAMESPACE, f"pod/{name}-00-0", "--for=condition=Ready", "--timeout=60s")
    admin.kubectl("wait", *args)


def request_init_sql(admin: Administrator, name: str, sql: str) -> None:
    """Create a PostgresCluster that requests init SQL, and its ConfigMap."""
    meta = {"name": f"{name}-init-sql", "namespace": NAMESPACE}
    config_map = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta}
    labels = {"database.ddupan.top/init-sql": "enabled"}
    cluster = {
        "apiVersion": f"{_PREFIX}/v1beta1",
        "kind": "PostgresCluster",
        "metadata": {"name": name, "namespace": NAMESPACE, "labels": labels},
        "spec": {"databaseInitSQL": {"name": meta["name"], "key": "init.sql"}},
    }
    admin.apply(config_map | {"data": {"init.sql": sql}}, cluster)


def query(admin: Administrator, name: str, sql: str, *, database: str = "postgres") -> list[str]:
    """Run a query as the superuser, and return its rows."""
    args = ("exec", "-n", NAMESPACE, f"{name}-00-0", "-c", "database", "--")
    return admin.kubectl(*args, "psql", "-XAtc", sql, database).splitlines()


def _primary(name: str) -> Manifest:
    labels = {f"{_PREFIX}/cluster": name, f"{_PREFIX}/instance": f"{name}-00"}
    member = {"role": "primary", "state": "running"}
    ready = {"exec": {"command": ["pg_isready"]}, "periodSeconds": 1}
    container = {
        "name": "database",
        "image": POSTGRES,
        "imagePullPolicy": "Never",
        "command": ["sh", "-ec", _START],
        "env": [
            {"name": "PGDATA", "value": "/pgdata/pg15"},
            {"name": "PGHOST", "value": "/tmp"},  # noqa: S108  inside the Pod
        ],
        "readinessProbe": ready,
        "securityContext": _RESTRICTED,
        "volumeMounts": [
            {"name": "data", "mountPath": "/pgdata"},
            {"name": "tmp", "mountPath": "/tmp"},  # noqa: S108  inside the Pod
        ],
    }
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": f"{name}-00-0",
            "namespace": NAMESPACE,
            "labels": labels,
            "annotations": {"status": json.dumps(member)},
        },
        "spec": {
            "containers": [container],
            "terminationGracePeriodSeconds": 1,
            "securityContext": {
                "runAsNonRoot": True,
                "fsGroup": 1026,
                "seccompProfile": {"type": "RuntimeDefault"},
            },
            "volumes": [{"name": "data", "emptyDir": {}}, {"name": "tmp", "emptyDir": {}}],
        },
    }
