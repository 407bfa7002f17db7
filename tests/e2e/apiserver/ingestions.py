"""DruidIngestion builders and a Druid simulator behind a Kubernetes Service."""

from collections.abc import Iterator
from contextlib import contextmanager

import yaml

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.druid.server import Behaviour, DruidServer
from tests.support.cluster.operation import Operation
from tests.support.docs.pages import ROOT

CLUSTER = "tiny-cluster"
LOGIN = "druid-login"
STATEMENTS = "statements"


def sample(name: str) -> Manifest:
    """Return the DruidIngestion of a sample."""
    path = ROOT / "samples" / f"druidingestion-{name}.yaml"
    found: Manifest = yaml.safe_load(path.read_text())
    return found


def sql_from_config_map(namespace: str) -> Manifest:
    """Return an ingestion with credentials, whose SQL statement is in a ConfigMap."""
    ingestion = sample("sql")
    ingestion["metadata"]["namespace"] = namespace
    reference = {"configMapKeyRef": {"name": STATEMENTS, "key": "load.sql"}}
    ingestion["spec"]["ingestion"] = {"type": "sql", "specFrom": reference}
    ingestion["spec"]["auth"] = {"secretRef": {"name": LOGIN}}
    return ingestion


@contextmanager
def druid(
    operation: Operation, namespace: str, *, seconds: float | None, tls: bool = True
) -> Iterator[DruidServer]:
    """Run a Druid simulator, and create a namespace with its Service, Secret and statement.

    Args:
        operation: the running installation.
        namespace: the namespace to create.
        seconds: how long a task runs before it succeeds; None for forever.
        tls: whether it has a certificate, which only this run of the controller trusts.
    """
    admin = operation.administrator
    admin.kubectl("create", "namespace", namespace)
    admin.kubectl(
        *("create", "secret", "generic", LOGIN, "-n", namespace),
        *("--from-literal=OperatorUserName=any", "--from-literal=OperatorPassword=any"),
    )
    query = sample("sql")["spec"]["ingestion"]["nativeSpec"]["query"]
    admin.kubectl(
        *("create", "configmap", STATEMENTS, "-n", namespace, f"--from-literal=load.sql={query}"),
    )
    certificate = operation.pod.druid if tls else None
    with DruidServer(Behaviour(seconds=seconds), certificate=certificate) as server:
        admin.apply(_router(namespace, server.port, "https" if tls else "http"))
        yield server


def _router(namespace: str, port: int, scheme: str) -> Manifest:
    meta = {
        "name": "druid-routers",
        "namespace": namespace,
        "labels": {"druid_cr": CLUSTER, "component": "router"},
    }
    spec = {
        "type": "ExternalName",
        "externalName": "localhost",
        "ports": [{"name": scheme, "port": port}],
    }
    return {"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": spec}


def submitted(operation: Operation, ingestion: Manifest) -> Manifest:
    """Create an ingestion, and return it once Druid has accepted it."""
    operation.administrator.apply(ingestion)
    name = manifests.name(ingestion)
    namespace = manifests.namespace(ingestion)
    operation.administrator.kubectl(
        *("wait", f"druidin/{name}", "-n", namespace, "--timeout=60s"),
        "--for=condition=Submitted",
    )
    return operation.get("druidin", name, namespace)
