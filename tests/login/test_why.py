"""`hooks why pglogin`: the gates of a login, and what to type next."""

from __future__ import annotations

from hooks.commands.why import LOGIN, text
from hooks.login.deletion import DELETION_GATES
from hooks.login.gates import PROVISIONING_GATES
from tests.login.environment import LoginEnvironment
from tests.tenant.world import LOGINS, NAMESPACE


def shown(env: LoginEnvironment, name: str) -> str:
    found = env.get(LOGINS, name, NAMESPACE)
    return text(LOGIN, found, env.logins.explain(found, env.services()), "database-hooks")


def test_a_ready_login_has_passed_every_gate(env: LoginEnvironment) -> None:
    env.create_ready_login()
    said = shown(env, "reader")
    assert said.startswith("PostgreSQLLogin team-a/reader is Ready")
    assert [f"ok {gate.name}" in said for gate in PROVISIONING_GATES] == [True] * len(
        PROVISIONING_GATES
    )


def test_a_login_without_a_tenant_names_the_command_that_shows_those_that_are_there(
    env: LoginEnvironment,
) -> None:
    env.make_login("early", tenantRef="missing")
    env.settle_login("early")
    said = shown(env, "early")
    assert "-> TenantFound" in said
    assert "kubectl -n team-a get pgtenant -o wide" in said
    assert "docs/runbook.md#tenantnotready" in said


def test_a_login_that_is_deleted_shows_what_is_left(env: LoginEnvironment) -> None:
    env.create_ready_login()
    env.request_deletion()
    said = shown(env, "reader")
    assert "-> DeletionRecorded" in said
    assert DELETION_GATES[-1].name in said
