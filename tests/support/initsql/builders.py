"""Builders for PostgresClusters, Pods, Jobs and hook requests."""

import json
from dataclasses import dataclass, field, replace
from typing import Any

from hooks.clients import Services
from hooks.core import contract
from hooks.core.contract import Decoration, Request
from hooks.core.deadline import Deadline
from hooks.initsql.hooks import InitSqlHooks
from hooks.initsql.job import KINDS, Config
from hooks.initsql.spec import FROM
from hooks.shared.manifests import LAST_APPLIED, Manifest
from hooks_demo.local.objects import group
from tests.support.builders import EARLIER, NOW, merged
from tests.support.kubernetes import SimulatedApi
from tests.support.server.stubs import services as nowhere

NAMESPACE, NAME, UID = "team-a", "hippo", "11111111-2222-3333-4444-555555555555"
SQL = "CREATE TABLE t AS SELECT 1 AS n;"

CONFIG = Config(
    image="registry.example/database-hooks:1",
    pull_policy="IfNotPresent",
    pull_secrets=(),
    deadline_seconds=600,
    cpu="100m",
    memory="256Mi",
)


def cluster(**changes: Any) -> Manifest:
    """Return a PostgresCluster that requests init SQL in spec.databaseInitSQL."""
    return merged(
        {
            "apiVersion": "postgres-operator.crunchydata.com/v1beta1",
            "kind": "PostgresCluster",
            "metadata": {"name": NAME, "namespace": NAMESPACE, "uid": UID, "generation": 3},
            "spec": {"databaseInitSQL": {"name": "seed", "key": "init.sql"}},
        },
        changes,
    )


def managed(**changes: Any) -> Manifest:
    """Return a PostgresCluster that PGO manages, which requests init SQL by annotation."""
    meta = {
        "managedFields": [{"manager": "postgrescluster-controller", "subresource": "status"}],
        "annotations": {FROM: "seed/init.sql"},
    }
    status = {"observedGeneration": 3, "usersRevision": "8d969eef6e"}
    return merged(cluster(metadata=meta, spec={"databaseInitSQL": None}, status=status), changes)


def pod(
    role: str = "primary",
    *,
    instance: str = "hippo-instance1-abcd",
    suffix: str = "0",
    **changes: Any,
) -> Manifest:
    """Return the running Pod of an instance."""
    return merged(
        {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {
                "name": f"{instance}-{suffix}",
                "namespace": NAMESPACE,
                "labels": {
                    "postgres-operator.crunchydata.com/cluster": NAME,
                    "postgres-operator.crunchydata.com/instance": instance,
                    "postgres-operator.crunchydata.com/role": "master",
                },
                "annotations": {"status": json.dumps({"state": "running", "role": role})},
            },
            "status": {"containerStatuses": [{"name": "database", "state": {"running": {}}}]},
        },
        changes,
    )


def config_map(sql: str = SQL, key: str = "init.sql") -> Manifest:
    """Return the ConfigMap of the SQL."""
    meta = {"name": "seed", "namespace": NAMESPACE}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {key: sql}}


def ended(job: Manifest, condition: str, *, at: str = EARLIER, reason: str = "") -> Manifest:
    """Return a Job that has ended."""
    entry = {"type": condition, "status": "True", "lastTransitionTime": at, "reason": reason}
    return merged(job, {"status": {"conditions": [entry]}})


def job_pod(job: Manifest, state: str, *, container: str = "init-sql", **details: str) -> Manifest:
    """Return the Pod of a Job, with a container in a state."""
    name = job["metadata"]["name"]
    labels = job["spec"]["template"]["metadata"]["labels"]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": f"{name}-x7k2p",
            "namespace": NAMESPACE,
            "labels": labels | {"batch.kubernetes.io/job-name": name},
        },
        "status": {"containerStatuses": [{"name": container, "state": {state: details}}]},
    }


@dataclass
class MemoryPods:
    """A fake pods/exec client that records the namespace, Pod, container and SQL."""

    ran: list[tuple[str, str, str, str]] = field(default_factory=list)
    error: Exception | None = None

    def exec(self, namespace: str, pod: str, *, container: str, stdin: str) -> None:
        if self.error is not None:
            raise self.error
        self.ran.append((namespace, pod, container, stdin))


def services(api: SimulatedApi | None = None) -> Services:
    """Return services with only a Kubernetes client."""
    kubernetes = (api or SimulatedApi()).client()
    return replace(nowhere(Deadline()), kubernetes=kubernetes, now=NOW)


def request(parent: Manifest, *observed: Manifest) -> Request:
    """Return a request for a cluster, with its Jobs and their RBAC objects as attachments."""
    child_kinds = {kind for _, kind in KINDS}
    return Request(
        parent=parent,
        children=group([each for each in observed if each["kind"] in child_kinds]),
        related=group([each for each in observed if each["kind"] not in child_kinds]),
        decorates=True,
    )


def sync(parent: Manifest, *observed: Manifest, api: SimulatedApi | None = None) -> Decoration:
    """Run the sync hook, and validate its response as the server does."""
    hooks = InitSqlHooks(CONFIG, lambda _action, _outcome: None)
    response = hooks.sync(request(parent, *observed), services(api))
    contract.render(response, kinds=KINDS, finalizing=False)
    return response


def created_children(response: Decoration) -> tuple[Manifest, ...]:
    """Return the children of a response as Metacontroller sends them after creating them."""
    return tuple(
        merged(child, {"metadata": {"annotations": {LAST_APPLIED: json.dumps(child)}}})
        for child in response.children
    )
