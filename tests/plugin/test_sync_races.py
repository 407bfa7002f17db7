"""`kubectl hooks sync` while objects change, disappear or are never synced."""

import pytest

from hooks.account.instance import APPLY_SECONDS
from hooks.core.report import HANDLED_SYNC_REQUEST
from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.controller import LOGINS, NAMESPACE, TENANTS
from tests.support.builders import merged

ALL = f"sync --all -n {NAMESPACE}"


def first(kubectl, accident):
    """Let an accident take the place of the first syncs."""
    usual = kubectl.between_polls

    def once():
        kubectl.between_polls = usual
        accident()

    kubectl.between_polls = once


@pytest.mark.exhaustive
def test_request_that_another_client_removed_is_repeated(env, kubectl):
    env.create_ready_tenant()
    env.create_ready_login()
    stripped = {"metadata": {"annotations": None}}
    first(kubectl, lambda: env.cluster.replace(merged(env.tenant(), stripped)))
    outcome = kubectl.plugin(ALL)
    lines = [f"pgtenant team-a/{env.name}: Ready", "pglogin team-a/reader: Ready"]
    assert outcome.code == 0
    assert outcome.stdout == [*lines, "2 of 2 objects are Ready."]


def test_ready_status_from_before_the_request_does_not_count(env, kubectl):
    env.create_ready_tenant()
    kubectl.between_polls = lambda: None
    outcome = kubectl.plugin(f"sync pgtenant/{env.name} -n team-a --timeout=30s")
    assert outcome.code == 1
    assert kubectl.seconds == 30
    assert outcome.stdout[0].startswith(f"pgtenant team-a/{env.name}: timed out")


def test_objects_that_are_deleted_meanwhile_fail_without_a_timeout(env, kubectl):
    env.make_tenant()
    gone = env.make_tenant(f"{env.name}gone")
    login = env.make_login()
    kubectl.before["patch"] = lambda: (env.remove(TENANTS, gone), kubectl.before.clear())
    first(kubectl, lambda: (env.delete(), env.remove(LOGINS, login)))
    outcome = kubectl.plugin(ALL)
    states = [line.partition(": ")[2] for line in outcome.stdout[:-1]]
    assert outcome.code == 1
    assert states == ["being deleted", "deleted", "deleted"]
    outcome = kubectl.plugin(ALL)
    assert "has no PostgreSQLTenant" in outcome.stderr[0]


def test_login_is_not_awaited_if_its_tenant_fails(env, kubectl):
    env.as_superuser(f"CREATE ROLE {env.name}")
    env.make_tenant()
    env.make_login()
    outcome = kubectl.plugin(ALL)
    states = [line.split(": ")[1] for line in outcome.stdout[:-1]]
    assert outcome.code == 1
    assert states == ["Conflict", "waits for its Tenant"]


def test_obstacles_are_named_before_any_wait(env, kubectl):
    def run_failing_sync(name):
        outcome = kubectl.plugin(f"sync pgtenant/{name} -n team-a")
        assert outcome.code == 1
        assert kubectl.seconds == 0
        return outcome.stderr[0]

    env.make_tenant()
    error = run_failing_sync("absent")
    assert "there is no pgtenant/absent" in error
    kubectl.forbidden.add("patch")
    error = run_failing_sync(env.name)
    assert error == "hooks: patch is forbidden"
    crd = next(each for each in kubectl.crds if each["spec"]["names"]["kind"] == TENANTS.kind)
    schema = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    del schema["properties"]["status"]["properties"][HANDLED_SYNC_REQUEST]
    error = run_failing_sync(env.name)
    assert "the CRD of PostgreSQLTenant is too old" in error


def test_missing_instance_or_tenant_ends_the_wait(env, kubectl):
    def later():
        env.wait(APPLY_SECONDS)
        usual()

    usual, kubectl.between_polls = kubectl.between_polls, later
    env.make_tenant("lost", instanceRef="absent")
    env.make_login()
    outcome = kubectl.plugin(f"{ALL} --timeout=5s")
    states = [line.split(": ")[1] for line in outcome.stdout[:-1]]
    assert outcome.code == 1
    assert states == ["InstanceNotReady", "TenantNotReady"]


@pytest.mark.exhaustive
def test_login_that_works_is_ready_although_its_tenant_fails(env, kubectl):
    env.create_ready_tenant()
    env.create_ready_login()
    env.edit(extensions=["missing"])
    outcome = kubectl.plugin(ALL)
    assert outcome.stdout[0] == "pglogin team-a/reader: Ready"


@pytest.mark.exhaustive
def test_login_that_lacks_privileges_counts_as_ready_and_fails(env, kubectl):
    env.create_ready_tenant()
    env.create_ready_login(access="Custom", grants=[{"schema": "public", "tables": ["absent"]}])
    code, (_, login, summary), _ = kubectl.plugin(ALL)
    assert code == 1
    _, state, *_ = login.split(": ")
    assert state == "Ready, but MissingPrivileges"
    assert summary == "2 of 2 objects are Ready, 1 of them with missing or unverified privileges."


def test_rejected_admin_password_ends_the_wait(env, kubectl):
    env.make_instance(login=Credentials(env.postgres.admin.name, "not-the-password"))
    outcome = kubectl.plugin("sync pginstance/shared --timeout=2s")
    env.make_instance()
    assert outcome.stdout[0].startswith("pginstance shared: AuthenticationFailed: ")
