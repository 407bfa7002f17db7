"""PostgreSQLLogin lifecycle and validation on a real API server."""

from __future__ import annotations

from typing import Any

import pytest

from hooks.core import manifests
from hooks.core.manifests import Manifest
from tests.e2e.apiserver.refusals import refusals, rules
from tests.support.cluster.operation import Operation
from tests.support.cluster.tenants import API, KEYS, create_ready_tenant, log_in, login
from tests.support.server.process import until

AGAIN = "restore the previous value, or create another PostgreSQLLogin"
IMMUTABLE = {
    "tenantRef": f"spec.tenantRef is immutable: {AGAIN}",
    "loginRole": f"spec.loginRole is immutable once the credential exists: {AGAIN}",
    "credential.secretName": (
        "spec.credential.secretName is immutable once the credential exists (it defaults to"
        f" <name>-login): {AGAIN}"
    ),
}
TOO_LONG = (
    "metadata.name must have at most 247 characters"
    " (<name>-login is the name of the ExternalSecret)"
)
UNPAIRED = (
    "spec.grants is required with access Custom, and not allowed otherwise: set both, or neither"
)
SYSTEM_SCHEMA = "system schemas are not allowed: remove the entry"


@pytest.fixture(scope="module")
def in_use(shared: Operation) -> Manifest:
    """A login that is Ready."""
    wanted = login(create_ready_tenant(shared))
    shared.administrator.apply(wanted)
    return shared.await_ready("pglogin", manifests.name(wanted), "team-a")


def test_login_is_created_updated_and_deleted(shared: Operation) -> None:
    admin, tenant = shared.administrator, create_ready_tenant(shared)
    wanted = login(tenant)
    name, database = manifests.name(wanted), manifests.name(tenant)
    admin.apply(wanted)
    found = shared.await_ready("pglogin", name, "team-a")
    assert log_in(shared, found) == (f"{database}_{database}_reader", database)
    assert shared.secret("team-a", f"{name}-login").keys() == KEYS
    admin.apply(login(tenant, access="ReadWrite"))
    until(lambda: shared.get("pglogin", name, "team-a")["status"]["access"] == "ReadWrite")
    line = admin.kubectl("get", "pglogin", name, "-n", "team-a", "--no-headers").split()
    assert line[:-1] == [name, database, "ReadWrite", "Ready", f"{name}-login", "True"]
    selector = f"--field-selector=spec.tenantRef={database}"
    printed = admin.kubectl("get", "pglogin", "-n", "team-a", selector, "-o", "name")
    assert printed.split() == [f"postgresqllogin.database.ddupan.top/{name}"]
    admin.kubectl("delete", "pglogin", name, "-n", "team-a", "--timeout=60s")
    roles = "SELECT true FROM pg_roles WHERE rolname = %s"
    assert shared.installation.postgres.sql(roles, [found["status"]["loginRole"]]) == []
    secret = ("get", "secret", f"{name}-login", "-n", "team-a", "--ignore-not-found", "-o", "name")
    until(lambda: admin.kubectl(*secret) == "")


def test_idle_login_causes_no_status_writes(shared: Operation, in_use: Manifest) -> None:
    """A status that the API server prunes or defaults would be rewritten on every sync."""
    named = ("pglogin", manifests.name(in_use), "team-a")

    def rest() -> Manifest:
        for _ in range(2):
            shared.trigger_sync(*named)
        found: Manifest = shared.get(*named)["status"]
        return found

    before, writes = rest(), shared.status_writes()
    assert (rest(), shared.status_writes()) == (before, writes)


def test_login_created_before_its_tenant_becomes_ready(shared: Operation) -> None:
    late = create_ready_tenant(shared)
    name = f"{manifests.name(late)}x"
    early = login({"metadata": {"name": name, "namespace": "team-a"}})
    shared.administrator.apply(early)
    until(lambda: "status" in shared.get("pglogin", manifests.name(early), "team-a"))
    meta = {"name": name, "namespace": "team-a"}
    shared.administrator.apply(
        {"apiVersion": API, "kind": "PostgreSQLTenant", "metadata": meta, "spec": late["spec"]}
    )
    shared.await_ready("pglogin", manifests.name(early), "team-a")


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"tenantRef": "another"}, "tenantRef"),
        ({"loginRole": "another"}, "loginRole"),
        ({"credential": {"secretName": "another"}}, "credential.secretName"),
    ],
    ids=IMMUTABLE,
)
def test_ready_login_rejects_immutable_field_changes(
    shared: Operation, in_use: Manifest, spec: dict[str, Any], field: str
) -> None:
    changed = {
        "apiVersion": API,
        "kind": "PostgreSQLLogin",
        "metadata": {"name": manifests.name(in_use), "namespace": "team-a"},
        "spec": in_use["spec"] | spec,
    }
    assert refusals(shared, changed) == [f"spec.{field}: Invalid value: {IMMUTABLE[field]}"]


def test_grants_are_validated_and_applied(shared: Operation) -> None:
    tenant, grants = create_ready_tenant(shared), [{"schema": "public", "tables": ['É "1"']}]
    for spec, message in (
        ({"access": "Custom"}, UNPAIRED),
        ({"grants": grants}, UNPAIRED),
        ({"access": "Custom", "grants": [{"schema": "pg_catalog"}]}, SYSTEM_SCHEMA),
        ({"access": "Custom", "grants": [{"schema": "a\0"}]}, r"should match '^[^\x00]*$'"),
    ):
        (refusal,) = refusals(shared, login(tenant, **spec))
        assert refusal.endswith(message)
    wanted = login(tenant, access="Custom", grants=grants)
    shared.administrator.apply(wanted)
    found = shared.await_ready("pglogin", manifests.name(wanted), "team-a")
    assert found["status"]["access"] == "Custom"
    assert manifests.condition(found, "PrivilegesMatch")["message"].endswith('."É ""1"""')


def test_crd_has_expected_validation_rules() -> None:
    assert set(rules("postgresqllogins")) == {
        *IMMUTABLE.values(),
        TOO_LONG,
        UNPAIRED,
        SYSTEM_SCHEMA,
    }
