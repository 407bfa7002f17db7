"""A login for a Tenant's database, through a real API server: to Ready, changed, and gone."""

from __future__ import annotations

from typing import Any

import pytest

from hooks.core import manifests
from hooks.core.manifests import Manifest
from tests.app.running import until
from tests.e2e.apiserver.operation import Operation
from tests.e2e.apiserver.refusals import refusals, rules
from tests.e2e.apiserver.tenants import API, log_in, provided
from tests.e2e.apiserver.test_life import KEYS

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


def login(tenant: Manifest, **spec: Any) -> Manifest:
    """Return a login for a Tenant, which is named after it."""
    name = f"{manifests.name(tenant)}-reader"
    return {
        "apiVersion": API,
        "kind": "PostgreSQLLogin",
        "metadata": {"name": name, "namespace": manifests.namespace(tenant)},
        "spec": {"tenantRef": manifests.name(tenant), **spec},
    }


@pytest.fixture(scope="module")
def in_use(shared: Operation) -> Manifest:
    """A login that is Ready."""
    wanted = login(provided(shared))
    shared.administrator.apply(wanted)
    return shared.becomes_ready("pglogin", manifests.name(wanted), "team-a")


def test_a_login_becomes_ready_is_changed_and_goes(shared: Operation) -> None:
    who, tenant = shared.administrator, provided(shared)
    wanted = login(tenant)
    name, database = manifests.name(wanted), manifests.name(tenant)
    who.apply(wanted)
    found = shared.becomes_ready("pglogin", name, "team-a")
    assert log_in(shared, found) == (f"{database}_{database}_reader", database)
    assert shared.secret("team-a", f"{name}-login").keys() == KEYS
    who.apply(login(tenant, access="ReadWrite"))
    until(lambda: shared.get("pglogin", name, "team-a")["status"]["access"] == "ReadWrite")
    line = who.kubectl("get", "pglogin", name, "-n", "team-a", "--no-headers").split()
    assert line[:-1] == [name, database, "ReadWrite", "Ready", f"{name}-login", "True"]
    selector = f"--field-selector=spec.tenantRef={database}"
    printed = who.kubectl("get", "pglogin", "-n", "team-a", selector, "-o", "name")
    assert printed.split() == [f"postgresqllogin.database.ddupan.top/{name}"]
    who.kubectl("delete", "pglogin", name, "-n", "team-a", "--timeout=60s")
    roles = "SELECT true FROM pg_roles WHERE rolname = %s"
    assert shared.installation.postgres.sql(roles, [found["status"]["loginRole"]]) == []
    secret = ("get", "secret", f"{name}-login", "-n", "team-a", "--ignore-not-found", "-o", "name")
    until(lambda: who.kubectl(*secret) == "")


def test_an_idle_login_is_not_written(shared: Operation, in_use: Manifest) -> None:
    """A status that were pruned, or defaulted, would be written at every sync."""
    named = ("pglogin", manifests.name(in_use), "team-a")

    def rest() -> Manifest:
        for _ in range(2):
            shared.looks_again(*named)
        found: Manifest = shared.get(*named)["status"]
        return found

    before, asked = rest(), shared.status_writes()
    assert (rest(), shared.status_writes()) == (before, asked)


def test_a_login_that_came_first_is_woken_by_its_tenant(shared: Operation) -> None:
    late = provided(shared)
    name = f"{manifests.name(late)}x"
    early = login({"metadata": {"name": name, "namespace": "team-a"}})
    shared.administrator.apply(early)
    until(lambda: "status" in shared.get("pglogin", manifests.name(early), "team-a"))
    meta = {"name": name, "namespace": "team-a"}
    shared.administrator.apply(
        {"apiVersion": API, "kind": "PostgreSQLTenant", "metadata": meta, "spec": late["spec"]}
    )
    shared.becomes_ready("pglogin", manifests.name(early), "team-a")


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"tenantRef": "another"}, "tenantRef"),
        ({"loginRole": "another"}, "loginRole"),
        ({"credential": {"secretName": "another"}}, "credential.secretName"),
    ],
    ids=IMMUTABLE,
)
def test_what_is_in_use_is_immutable(
    shared: Operation, in_use: Manifest, spec: dict[str, Any], field: str
) -> None:
    changed = {
        "apiVersion": API,
        "kind": "PostgreSQLLogin",
        "metadata": {"name": manifests.name(in_use), "namespace": "team-a"},
        "spec": in_use["spec"] | spec,
    }
    assert refusals(shared, changed) == [f"spec.{field}: Invalid value: {IMMUTABLE[field]}"]


def test_every_rule_is_known() -> None:
    assert set(rules("postgresqllogins")) == {*IMMUTABLE.values(), TOO_LONG}
