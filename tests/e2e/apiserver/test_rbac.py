"""The controller is granted exactly the RBAC permissions that it uses.

The permissions are first restricted as metacontroller/base/rbac.yaml describes. Otherwise, access
to all Secrets would mask the permission for admin Secrets.
"""

from collections.abc import Iterator

import pytest

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from tests.e2e.apiserver.ingestions import druid, sample, sql_from_config_map, submitted
from tests.e2e.apiserver.permissions import (
    USER,
    Permission,
    given,
    permissions_used,
    refused,
    revoked,
)
from tests.support.cluster.installation import NAMESPACE, OVERLAY
from tests.support.cluster.operation import Operation
from tests.support.cluster.tenants import API, create_ready_tenant, login, run_adopt, tenant
from tests.support.server.process import run_why, until

TARGET_SECRETS, DRUID_SECRETS = "database-hooks-target-secrets", "database-hooks-druid-secrets"
READER, ADMIN_SECRETS = "clusterrole/database-hooks", "role/database-hooks-admin-secrets"
TENANTS = "postgresqltenants.database.ddupan.top"
INSTANCES = "postgresqlinstances.database.ddupan.top"
GET_ADMIN_SECRET = Permission(ADMIN_SECRETS, "get", "secrets")
LIST_TENANTS = Permission(READER, "list", TENANTS)
LIST_INSTANCES = Permission(READER, "list", INSTANCES)
GET_TENANT = Permission(READER, "get", TENANTS)
OF_A_LOGIN = [
    Permission(READER, verb, "postgresqllogins.database.ddupan.top") for verb in ("get", "list")
]
OF_A_TENANT = [
    Permission(READER, "get", INSTANCES),
    Permission(READER, "get", "externalsecrets.external-secrets.io"),
    Permission(READER, "get", "secretstores.external-secrets.io"),
    Permission(f"clusterrole/{TARGET_SECRETS}", "get", "secrets"),
]
GET_DRUID_SECRET = Permission(f"clusterrole/{DRUID_SECRETS}", "get", "secrets")
OF_AN_INGESTION = [GET_DRUID_SECRET] + [
    Permission("clusterrole/database-hooks-druid", "get", resource)
    for resource in ("namespaces", "services", "configmaps", "druidingestions.druid.apache.org")
]
PERMISSIONS = [
    GET_TENANT,
    *OF_A_LOGIN,
    *OF_A_TENANT,
    GET_ADMIN_SECRET,
    LIST_TENANTS,
    LIST_INSTANCES,
    Permission("clusterrole/database-hooks-events", "create", "events"),
]
LIST_ROUTERS = Permission("clusterrole/database-hooks-druid", "list", "services")
LIST_PEERS = Permission(
    "clusterrole/database-hooks-druid", "list", "druidingestions.druid.apache.org"
)
PERMISSIONS += [*OF_AN_INGESTION, LIST_ROUTERS, LIST_PEERS]
OWN_SECRETS = "role/database-hooks-own-secrets"
OF_THE_FIRST_POD = {Permission(OWN_SECRETS, verb, "secrets") for verb in ("get", "update")}
"""Used before the controller starts. Without them there is no token, so no test could run."""


@pytest.fixture(scope="module")
def narrow(shared: Operation) -> Iterator[Operation]:
    """Allow reading Secrets only in team-a, and in the namespaces that a test binds."""
    admin = shared.administrator
    admin.kubectl("delete", "clusterrolebinding", TARGET_SECRETS, DRUID_SECRETS)
    bind(shared, TARGET_SECRETS, "team-a")
    yield shared
    admin.kubectl("delete", "rolebinding", TARGET_SECRETS, "-n", "team-a")
    admin.kubectl("apply", "-k", OVERLAY)


def bind(operation: Operation, role: str, namespace: str) -> None:
    """Bind a ClusterRole in one namespace, as the manifests' comments describe."""
    operation.administrator.kubectl(
        *("create", "rolebinding", role, "-n", namespace),
        *(f"--clusterrole={role}", f"--serviceaccount={NAMESPACE}:{NAMESPACE}"),
    )


def test_secrets_are_readable_only_in_bound_namespaces(narrow: Operation) -> None:
    create_ready_tenant(narrow)
    other_tenant = tenant()
    other_tenant["metadata"]["namespace"] = "team-b"
    narrow.administrator.apply(other_tenant)
    await_reason(narrow, other_tenant, "no RBAC permission to get secrets in namespace team-b")
    name = manifests.name(other_tenant)
    narrow.administrator.kubectl("delete", "pgtenant", name, "-n", "team-b")


def test_granted_permissions_match_used_permissions(narrow: Operation) -> None:
    before = len(narrow.installation.control_plane.audited())
    exercise_all(narrow)
    since = narrow.installation.control_plane.audited()[before:]
    events = [event for event in since if event["user"]["username"] == USER]
    assert [event["requestURI"] for event in events if refused(event)] == []
    used = {permission for event in events for permission in permissions_used(event)}
    assert used == set(PERMISSIONS)
    assert given(narrow) == set(PERMISSIONS) | OF_THE_FIRST_POD


@pytest.mark.variants("release")
@pytest.mark.parametrize("permission", OF_A_TENANT, ids=str)
def test_tenant_reports_missing_permission(narrow: Operation, permission: Permission) -> None:
    wanted = tenant()
    with revoked(narrow, permission):
        narrow.administrator.apply(wanted)
        await_reason(
            narrow, wanted, f"no RBAC permission to {permission.verb} {permission.resource}"
        )


def test_unreadable_tenant_is_not_reconciled(narrow: Operation) -> None:
    wanted = tenant()
    with revoked(narrow, GET_TENANT):
        narrow.administrator.apply(wanted)
        until(lambda: f"no RBAC permission to get {TENANTS}" in narrow.pod.lines())
        unsynced = narrow.get("pgtenant", manifests.name(wanted), "team-a")
        assert unsynced["status"] == {"observedGeneration": 0}


def test_instance_reports_missing_admin_secret_permission(narrow: Operation) -> None:
    wanted = instance(narrow)
    with revoked(narrow, GET_ADMIN_SECRET):
        narrow.administrator.apply(wanted)
        await_reason(narrow, wanted, f"no RBAC permission to get secrets in namespace {NAMESPACE}")
    narrow.administrator.kubectl("delete", "pginstance", manifests.name(wanted))


def test_instance_deletion_requires_permission_to_list_tenants(narrow: Operation) -> None:
    wanted = instance(narrow)
    name = manifests.name(wanted)
    narrow.administrator.apply(wanted)
    narrow.await_ready("pginstance", name)
    with revoked(narrow, LIST_TENANTS):
        narrow.administrator.kubectl("delete", "pginstance", name, "--wait=false")
        await_reason(narrow, wanted, f"no RBAC permission to list {TENANTS}")


def test_adopt_requires_permission_to_list_instances(narrow: Operation) -> None:
    found = create_ready_tenant(narrow)
    with revoked(narrow, LIST_INSTANCES):
        code, output = run_adopt(narrow, found)
    assert code == 1
    assert f"no RBAC permission to list {INSTANCES}" in output


def test_ingestion_requires_permission_to_read_its_secret(narrow: Operation) -> None:
    wanted = sql_from_config_map("forbidden")
    with druid(narrow, "forbidden", seconds=None):
        narrow.administrator.apply(wanted)
        await_reason(narrow, wanted, "no RBAC permission to get secrets in namespace forbidden")
        bind(narrow, DRUID_SECRETS, "forbidden")
        submitted(narrow, wanted)
        narrow.administrator.kubectl("delete", "namespace", "forbidden")


def exercise_all(operation: Operation) -> None:
    """Exercise every operation of the controller."""
    ingest(operation)
    found = create_ready_tenant(operation, deletionPolicy="Delete")
    dry_run = run_adopt(operation, found)
    assert dry_run.code == 0
    reader = login(found)
    operation.administrator.apply(reader)
    operation.await_ready("pglogin", manifests.name(reader), "team-a")
    operation.administrator.kubectl("delete", "pglogin", manifests.name(reader), "-n", "team-a")
    wanted = instance(operation)
    operation.administrator.apply(wanted)
    operation.await_ready("pginstance", manifests.name(wanted))
    operation.administrator.kubectl("delete", "pginstance", manifests.name(wanted))
    name = manifests.name(found)
    operation.administrator.kubectl("delete", "pgtenant", name, "-n", "team-a")


def ingest(operation: Operation) -> None:
    """Submit with credentials, then delete the namespace, which loses its Service first."""
    with druid(operation, "passing", seconds=None):
        bind(operation, DRUID_SECRETS, "passing")
        batch = sample("native-batch") | {"metadata": {"name": "rules", "namespace": "passing"}}
        batch["spec"]["ingestion"]["rules"] = [{"type": "loadForever"}]
        submitted(operation, batch)
        wanted = sql_from_config_map("passing")
        submitted(operation, wanted)
        target = f"passing/{manifests.name(wanted)}"
        _, output = run_why("druidin", target, operation.pod.environment)
        assert "ok Submitted" in output
        operation.administrator.kubectl("delete", "service", "--all", "-n", "passing")
        operation.administrator.kubectl("delete", "namespace", "passing")


def instance(operation: Operation) -> Manifest:
    """Return another Instance of the same server."""
    spec = operation.get("pginstance", "shared")["spec"]
    meta = {"name": manifests.name(tenant())}
    return {"apiVersion": API, "kind": "PostgreSQLInstance", "metadata": meta, "spec": spec}


def await_reason(operation: Operation, wanted: Manifest, words: str) -> None:
    """Wait until an object is not Ready for this reason."""
    kind = wanted["kind"]
    name = manifests.name(wanted)
    namespace = manifests.namespace(wanted) or "default"
    until(
        lambda: (
            words
            in str(
                manifests.condition(operation.get(kind, name, namespace), "Ready").get("message")
            )
        )
    )
