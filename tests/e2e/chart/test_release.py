"""Helm install, upgrade and uninstall of the charts on a real API server."""

from collections.abc import Iterator

import pytest

from tests.e2e.chart.admin import Admin
from tests.e2e.chart.rendering import CHART, CRD_CHART
from tests.support.manifests.contracts import CONTRACTS
from tests.support.manifests.files import SAMPLES

NAMESPACE = "database-hooks"
HERE = ("--namespace", NAMESPACE)
ALL = ("--set", "druid.enabled=true", "--set", "initSql.enabled=true")
OURS = ("-l", "app.kubernetes.io/name=database-hooks")


@pytest.fixture(scope="module")
def installed(admin: Admin) -> Iterator[Admin]:
    """Install both charts as documented."""
    admin.run("kubectl", "create", "namespace", NAMESPACE)
    restricted = "pod-security.kubernetes.io/enforce=restricted"
    admin.run("kubectl", "label", "namespace", NAMESPACE, restricted)
    kinds = ("--set", "druid=true", "--set", "initSql=true")
    admin.run("helm", "install", "database-hooks-crds", CRD_CHART, *HERE, *kinds)
    admin.established()
    admin.run("helm", "install", "database-hooks", CHART, *HERE, *ALL)
    yield admin
    admin.run("kubectl", "delete", "namespace", NAMESPACE)


def names(admin: Admin, kind: str, *where: str) -> list[str]:
    return [item["metadata"]["name"] for item in admin.get(kind, *OURS, *where)["items"]]


def test_install_creates_controllers_and_cluster_roles(installed: Admin) -> None:
    assert names(installed, "compositecontrollers") == [
        "druidingestions.druid.apache.org",
        "postgresqlinstances.database.ddupan.top",
        "postgresqllogins.database.ddupan.top",
        "postgresqltenants.database.ddupan.top",
    ]
    assert names(installed, "decoratorcontrollers") == ["init-sql.database.ddupan.top"]
    assert names(installed, "clusterroles") == [
        "database-hooks",
        "database-hooks-druid",
        "database-hooks-druid-edit",
        "database-hooks-druid-secrets",
        "database-hooks-druid-view",
        "database-hooks-edit",
        "database-hooks-events",
        "database-hooks-init-sql",
        "database-hooks-target-secrets",
        "database-hooks-view",
    ]


def test_pods_are_admitted_to_restricted_namespace(installed: Admin) -> None:
    deployment = "deployment/database-hooks"
    replicas = "jsonpath={.status.replicas}=2"
    installed.run("kubectl", "wait", deployment, *HERE, f"--for={replicas}", "--timeout=30s")
    assert len(names(installed, "pods", *HERE)) == 2


def test_upgrade_changes_image_and_keeps_token(installed: Admin) -> None:
    token = ("secret", "database-hooks-token", *HERE)
    patch = '{"data":{"token":"b25jZQ=="}}'  # as the first Pod does
    installed.run("kubectl", "patch", *token, "--type=merge", "-p", patch)
    image = ("--set", "image.tag=0.2.0")
    installed.run("helm", "upgrade", "database-hooks", CHART, *HERE, *ALL, *image)
    (deployment,) = installed.get("deployments", *OURS, *HERE)["items"]
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    variables = {each["name"]: each.get("value") for each in container["env"]}
    assert container["image"] == "database-hooks:0.2.0"
    assert variables["INIT_SQL_IMAGE"] == "database-hooks:0.2.0"
    assert installed.get(*token)["data"] == {"token": "b25jZQ=="}


def test_server_side_dry_run_of_an_upgrade_succeeds(installed: Admin) -> None:
    """A client-side one cannot look up the Secrets, which the release does not own."""
    installed.run("helm", "upgrade", "database-hooks", CHART, *HERE, *ALL, "--dry-run=server")


def test_uninstall_keeps_only_crds_and_custom_resources(installed: Admin) -> None:
    installed.run("kubectl", "create", "namespace", "druid")
    installed.run("kubectl", "apply", "-f", SAMPLES / "druidingestion-sql.yaml")
    for release in ("database-hooks", "database-hooks-crds"):
        installed.run("helm", "uninstall", release, *HERE)
    kinds = "deployments,services,serviceaccounts,networkpolicies,poddisruptionbudgets"
    assert names(installed, kinds, *HERE) == []
    assert names(installed, "compositecontrollers,clusterroles,clusterrolebindings") == []
    kept = {f"{c.plural}.{c.group}" for c in CONTRACTS.values()}
    assert set(names(installed, "crds")) == kept
    assert len(installed.get("druidingestions", "-n", "druid")["items"]) == 1
