"""The kustomize base: the Deployment and its RBAC permissions."""

from pathlib import Path
from typing import Any

import pytest

from hooks.commands.make_secrets import CERTIFICATE, TOKEN
from tests.support.manifests.files import BASE, ROOT, Manifest, json_patch, load

YAML_FILES = sorted(
    path
    for folder in ("crds", "samples", "metacontroller")
    for path in (ROOT / folder).rglob("*.yaml")
)
OBJECTS = load(
    *(
        path
        for path in sorted(BASE.glob("*.yaml"))
        if path.stem not in {"kustomization", "user-roles"}
    )
)


def one(kind: str, name: str = "database-hooks") -> Manifest:
    """Return the object of a kind and name."""
    found: Manifest
    (found,) = (o for o in OBJECTS if o["kind"] == kind and o["metadata"]["name"] == name)
    return found


def pod() -> Manifest:
    """Return the pod's spec."""
    found: Manifest = one("Deployment")["spec"]["template"]["spec"]
    return found


def container() -> Manifest:
    """Return the one container."""
    found: Manifest
    (found,) = pod()["containers"]
    return found


def keys_with_null(value: Any, path: str = "") -> list[str]:
    """Return the paths with a null value, which indicate an indentation error."""
    items = value.items() if isinstance(value, dict) else enumerate(value)
    found = []
    for key, child in items:
        if child is None:
            found.append(f"{path}.{key}")
        elif isinstance(child, dict | list):
            found += keys_with_null(child, f"{path}.{key}")
    return found


@pytest.mark.parametrize("path", YAML_FILES, ids=lambda path: str(path.relative_to(ROOT)))
def test_every_document_is_an_object_without_nulls(path: Path) -> None:
    """Except for JSON patches, which are lists, and the values file for another chart."""
    patch = path.read_text().startswith("- op:")
    required = {"apiVersion", "kind"}
    if patch or path.stem == "kube-state-metrics":
        required = {"op", "path"} if patch else {path.stem}
    for document in json_patch(path) if patch else load(path):
        assert required <= document.keys()
        assert keys_with_null(document) == []


def test_base_lists_all_its_files_and_no_crd() -> None:
    (kustomization,) = load(BASE / "kustomization.yaml")
    files = {path.name for path in BASE.glob("*.yaml")} - {"kustomization.yaml"}
    assert sorted(kustomization["resources"]) == sorted(files)
    assert [o["kind"] for o in OBJECTS if o["kind"] == "CustomResourceDefinition"] == []


def test_reapplying_base_preserves_secret_data() -> None:
    """kubectl, Helm and Argo CD preserve a field that no manifest has ever set."""
    secrets = [one for one in OBJECTS if one["kind"] == "Secret"]
    assert {one["metadata"]["name"] for one in secrets} == {TOKEN, CERTIFICATE}
    assert [key for one in secrets for key in one] == ["apiVersion", "kind", "metadata"] * 2
    for secret in secrets:
        assert secret["metadata"]["annotations"] == {"kustomize.toolkit.fluxcd.io/ssa": "merge"}


def test_pod_meets_restricted_security_standard() -> None:
    security = pod()["securityContext"]
    assert security["runAsNonRoot"] is True
    assert security["seccompProfile"] == {"type": "RuntimeDefault"}
    contexts = [each["securityContext"] for each in (container(), *pod()["initContainers"])]
    restricted = {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
    }
    assert contexts == [restricted] * 2
    assert not {"hostNetwork", "hostPID", "hostIPC"} & pod().keys()
    kinds = {key for volume in pod()["volumes"] for key in volume if key != "name"}
    assert kinds == {"secret", "configMap"}
    labels = one("Namespace")["metadata"]["labels"]
    assert labels["pod-security.kubernetes.io/enforce"] == "restricted"


def test_grace_period_covers_in_flight_requests() -> None:
    """Five seconds for the endpoint's removal, and 35 for the requests in flight."""
    assert container()["lifecycle"] == {"preStop": {"sleep": {"seconds": 5}}}
    assert pod()["terminationGracePeriodSeconds"] >= 5 + 35


def test_probes_use_service_target_port() -> None:
    (port,) = container()["ports"]
    assert port == {"name": "http", "containerPort": 8080, "protocol": "TCP"}
    probe_target = {"port": "http", "scheme": "HTTPS"}
    assert container()["livenessProbe"]["httpGet"] == {"path": "/healthz", **probe_target}
    assert container()["readinessProbe"]["httpGet"] == {"path": "/readyz", **probe_target}
    (served,) = one("Service")["spec"]["ports"]
    assert served["port"] == 8080
    assert served["targetPort"] == "http"


def test_all_selectors_match_pod_labels() -> None:
    deployment = one("Deployment")["spec"]
    labels = deployment["template"]["metadata"]["labels"]
    assert deployment["selector"]["matchLabels"] == labels
    assert one("Service")["spec"]["selector"] == labels
    assert one("PodDisruptionBudget")["spec"]["selector"]["matchLabels"] == labels
    assert one("NetworkPolicy")["spec"]["podSelector"]["matchLabels"] == labels


def test_rollout_and_drain_keep_one_pod_available() -> None:
    deployment = one("Deployment")["spec"]
    assert deployment["replicas"] > one("PodDisruptionBudget")["spec"]["maxUnavailable"]
    assert deployment["strategy"]["rollingUpdate"]["maxUnavailable"] == 0


def test_disruption_budget_never_blocks_node_drain() -> None:
    budget = one("PodDisruptionBudget")["spec"]
    assert budget["maxUnavailable"] == 1
    assert "minAvailable" not in budget
    assert budget["unhealthyPodEvictionPolicy"] == "AlwaysAllow"


def test_no_environment_variable_holds_a_secret() -> None:
    sources = [e["valueFrom"] for e in container()["env"] if "valueFrom" in e]
    assert [source for source in sources if "secretKeyRef" in source] == []
    mounts = {m["name"]: m["mountPath"] for m in container()["volumeMounts"]}
    files = {e["name"]: e.get("value") for e in container()["env"]}
    assert files["HOOK_TOKEN_FILES"] == f"{mounts['token']}/token,{mounts['token']}/previous"


def test_rbac_is_read_only_except_for_events_and_own_two_secrets() -> None:
    rules = {
        (role["kind"], role["metadata"]["name"], group, resource): rule["verbs"]
        for role in OBJECTS
        if role["kind"] in {"Role", "ClusterRole"}
        for rule in role["rules"]
        for group in rule["apiGroups"]
        for resource in rule["resources"]
    }
    own = "database.ddupan.top"
    assert rules == {
        ("ClusterRole", "database-hooks", own, "postgresqltenants"): ["get", "list"],
        ("ClusterRole", "database-hooks", own, "postgresqlinstances"): ["get", "list"],
        ("ClusterRole", "database-hooks", own, "postgresqllogins"): ["get", "list"],
        ("ClusterRole", "database-hooks", "external-secrets.io", "externalsecrets"): ["get"],
        ("ClusterRole", "database-hooks", "external-secrets.io", "secretstores"): ["get"],
        ("ClusterRole", "database-hooks-target-secrets", "", "secrets"): ["get"],
        ("ClusterRole", "database-hooks-events", "", "events"): ["create"],
        ("Role", "database-hooks-admin-secrets", "", "secrets"): ["get"],
        ("Role", "database-hooks-own-secrets", "", "secrets"): ["get", "update"],
    }
    (rule,) = one("Role", "database-hooks-own-secrets")["rules"]
    assert rule["resourceNames"] == [TOKEN, CERTIFICATE]


def test_every_role_is_bound_to_the_service_account() -> None:
    subject = {"kind": "ServiceAccount", "name": "database-hooks", "namespace": "database-hooks"}
    bindings = [o for o in OBJECTS if o["kind"].endswith("RoleBinding")]
    assert [b["subjects"] for b in bindings] == [[subject]] * len(bindings)
    bound = {(b["roleRef"]["kind"], b["roleRef"]["name"]) for b in bindings}
    roles = {(o["kind"], o["metadata"]["name"]) for o in OBJECTS if o["kind"].endswith("Role")}
    assert bound == roles
    assert pod()["serviceAccountName"] == one("ServiceAccount")["metadata"]["name"]
