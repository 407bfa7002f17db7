"""Manifests for databaseInitSQL tests: PostgresClusters, their instances, and RBAC."""

import json
from pathlib import Path

import yaml

from hooks.initsql.spec import FROM
from hooks.shared.manifests import Manifest
from metalocal.metacontroller.writes import controller_reference
from tests.support.docs.pages import ROOT
from tests.support.initsql import pgo

LABEL = "database.ddupan.top/init-sql"
PREFIX = "postgres-operator.crunchydata.com"
TEAM = "team-a"
IMAGE = "registry.example.com/any:1"
_RBAC = "rbac.authorization.k8s.io"
_RESTRICTED = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
_READ = ["get", "list", "watch"]
_WRITE = [*_READ, "create", "update", "patch", "delete"]


def _rule(group: str, resources: str, verbs: list[str]) -> Manifest:
    return {"apiGroups": [group], "resources": resources.split(), "verbs": verbs}


METACONTROLLER_RBAC: tuple[Manifest, ...] = (
    {
        "apiVersion": f"{_RBAC}/v1",
        "kind": "ClusterRole",
        "metadata": {"name": "metacontroller"},
        "rules": [
            _rule("metacontroller.k8s.io", "*", ["*"]),
            _rule("apiextensions.k8s.io", "customresourcedefinitions", _READ),
            _rule("", "namespaces pods configmaps secrets", _READ),
            _rule("", "events", ["create", "patch", "list"]),
            _rule("", "serviceaccounts", _WRITE),
            _rule("batch", "jobs", _WRITE),
            _rule(_RBAC, "roles rolebindings", _WRITE),
            _rule(PREFIX, "postgresclusters", [*_READ, "update"]),
            _rule(PREFIX, "postgresclusters/status postgresclusters/finalizers", ["update"]),
            # Not used by Metacontroller itself, but it grants this to a Job.
            _rule("", "pods/exec", ["get", "create"]),
        ],
    },
    {
        "apiVersion": f"{_RBAC}/v1",
        "kind": "ClusterRoleBinding",
        "metadata": {"name": "metacontroller"},
        "roleRef": {"apiGroup": _RBAC, "kind": "ClusterRole", "name": "metacontroller"},
        "subjects": [
            {"kind": "ServiceAccount", "name": "metacontroller", "namespace": "database-hooks"}
        ],
    },
)
"""Metacontroller's permissions: those that it needs for init SQL, and those that it grants."""


def kinds(*, managed: bool) -> Manifest:
    """Return the PostgresCluster CRD: ours, or one that prunes unknown fields like PGO's."""
    if not managed:
        name = "postgresclusters.postgres-operator.crunchydata.com"
        found: Manifest = yaml.safe_load((ROOT / f"crds/init-sql/{name}.yaml").read_text())
        return found
    crd_manifest = pgo.crd()
    for version in crd_manifest["spec"]["versions"]:
        version |= {"storage": True}
        version["schema"]["openAPIV3Schema"]["type"] = "object"
    crd_manifest["spec"]["names"] |= {
        "listKind": "PostgresClusterList",
        "singular": "postgrescluster",
    }
    head = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"}
    return head | {"metadata": {"name": f"postgresclusters.{PREFIX}"}} | crd_manifest


def manifest(path: Path, address: str) -> Manifest:
    """Return a controller with its webhooks at `address`, because Services have no endpoints."""
    found: Manifest = yaml.safe_load(path.read_text())
    for hook in found["spec"]["hooks"].values():
        webhook = hook["webhook"]
        del webhook["service"], webhook["caBundle"]
        webhook["url"] = f"http://{address}{webhook.pop('path')}"
    return found


def team(name: str) -> Manifest:
    """Return a namespace that enforces the restricted Pod Security Standard."""
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    meta = {"name": name, "labels": labels}
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": meta}


def config_map(name: str, sql: str) -> Manifest:
    """Return the ConfigMap with a cluster's SQL."""
    meta = {"name": f"{name}-sql", "namespace": TEAM}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"init.sql": sql}}


def postgres_cluster(name: str, *, managed: bool) -> Manifest:
    """Return a cluster that requests init SQL."""
    meta: Manifest = {"name": name, "namespace": TEAM, "labels": {LABEL: "enabled"}}
    spec: Manifest = {"databaseInitSQL": {"name": f"{name}-sql", "key": "init.sql"}}
    if managed:
        meta["annotations"] = {FROM: f"{name}-sql/init.sql"}
        meta["finalizers"] = [pgo.FINALIZER]
        spec = {"postgresVersion": 17}
    head = {"apiVersion": f"{PREFIX}/v1beta1", "kind": "PostgresCluster"}
    return head | {"metadata": meta, "spec": spec}


def backup(owner: Manifest) -> Manifest:
    """Return a backup Job as PGO creates it."""
    name, head = owner["metadata"]["name"], {"apiVersion": "batch/v1", "kind": "Job"}
    meta = {
        "name": f"{name}-backup",
        "namespace": TEAM,
        "labels": {f"{PREFIX}/cluster": name, f"{PREFIX}/pgbackrest-backup": "manual"},
        "ownerReferences": [controller_reference(owner)],
    }
    template = {"spec": _pod_spec("pgbackrest") | {"restartPolicy": "Never"}}
    return head | {"metadata": meta, "spec": {"suspend": True, "template": template}}


def instance(name: str) -> Manifest:
    """Return the only instance of a cluster, annotated as Patroni's primary."""
    meta = {
        "name": f"{name}-00-0",
        "namespace": TEAM,
        "labels": {f"{PREFIX}/cluster": name, f"{PREFIX}/instance": f"{name}-00"},
        "annotations": {"status": json.dumps({"role": "primary", "state": "running"})},
    }
    return {"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": _pod_spec("database")}


def running() -> Manifest:
    """Return the status of an instance whose container runs."""
    entry = {
        "name": "database",
        "image": IMAGE,
        "imageID": "",
        "ready": True,
        "restartCount": 0,
        "state": {"running": {"startedAt": "2026-01-01T00:00:00Z"}},
    }
    return {"phase": "Running", "containerStatuses": [entry]}


def _pod_spec(container: str) -> Manifest:
    return {
        "containers": [{"name": container, "image": IMAGE, "securityContext": _RESTRICTED}],
        "securityContext": {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
    }
