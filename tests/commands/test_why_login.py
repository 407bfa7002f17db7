"""`hooks why pglogin`: the gates of a PostgreSQLLogin and the suggested next command."""

import pytest

from hooks.commands.why import LOGIN, text
from hooks.login.deletion import DELETION_GATES
from hooks.login.gates import PROVISIONING_GATES
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.privileges import entry


def shown(env: TenantEnvironment, name: str) -> str:
    found = env.get(LOGINS, name, NAMESPACE)
    return text(LOGIN, found, env.logins.explain(found, env.services()), "database-hooks")


def test_why_shows_all_gates_passed_for_ready_login(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.create_ready_login()
    output = shown(env, "reader")
    assert output.startswith("PostgreSQLLogin team-a/reader is Ready")
    assert [f"ok {gate.name}" in output for gate in PROVISIONING_GATES] == [True] * len(
        PROVISIONING_GATES
    )


def test_why_suggests_listing_tenants_when_tenant_is_missing(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    env.make_login("early", tenantRef="missing")
    env.settle_login("early")
    output = shown(env, "early")
    assert "-> TenantFound" in output
    assert "kubectl -n team-a get pgtenant -o wide" in output
    assert "docs/reference/reasons.md#tenantnotready" in output


def test_why_shows_remaining_gates_for_deleting_login(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.create_ready_login()
    env.request_deletion()
    output = shown(env, "reader")
    assert "-> DeletionRecorded" in output
    assert DELETION_GATES[-1].name in output


@pytest.mark.exhaustive
def test_why_shows_what_differs_and_how_to_sync_after_a_table_is_recreated(env):
    env.create_ready_tenant()
    env.as_owner("CREATE TABLE pay ()")
    env.create_ready_login(access="Custom", grants=[entry("public", "pay")])
    env.as_owner("DROP TABLE pay; CREATE TABLE pay ()")
    output = " ".join(shown(env, "reader").split())
    assert "Reconciling: a sync is needed, which starts with: granting role" in output
    assert "lacks SELECT on table public.pay" in output
    assert "Next: kubectl hooks sync pglogin/reader -n team-a" in output
    assert "--watch" not in output
    env.sync_login()
    assert "Next:" not in shown(env, "reader")
