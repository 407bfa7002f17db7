"""Adoption of the roles of PostgreSQLLogins, and of passwords from Secrets."""

import re
from contextlib import suppress

import pytest

from hooks.tenant.adopt import adopt
from hooks_demo.servers.postgres import Credentials
from tests.support.accounts import adoption
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.drill import rebuild
from tests.support.accounts.environment import try_sql
from tests.support.accounts.restore import run_adoption
from tests.support.faults import FaultInjector, Killed
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.postgres_versions import NEWEST, OLDEST

pytestmark = pytest.mark.custom(since=NEWEST)


@pytest.fixture
def env(env):
    env.create_ready_tenant(deletionPolicy="Retain")
    env.create_ready_login()
    return env


def role_of(env):
    return env.query_column(
        "SELECT a::text FROM pg_authid a WHERE rolname = %s", f"{env.name}_reader"
    )


def follow_advice(env, message):
    (steps,) = re.findall(rf"adopt pgtenant/{env.name} -n team-a --apply (\S+)$", message)
    code, output = adoption.adopt(env, "--apply", steps)
    assert code == 0, output
    return steps


@pytest.mark.custom(since=OLDEST)
def test_login_that_appears_later_is_adopted_by_the_command_in_its_status(env):
    before = role_of(env)
    credentials = env.credentials_of("reader")
    rebuild(env, without=["reader"])
    run_adoption(env, "retained", "instance")
    env.settle()
    env.make_login()
    env.settle_login()
    reason, message = env.status_of("reader")
    assert reason == "Conflict"
    assert role_of(env) == before
    applied_steps = follow_advice(env, message)
    assert applied_steps == "retained"
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    assert role_of(env) == before
    assert env.credentials_of("reader") == credentials


@pytest.mark.exhaustive
def test_login_without_approval_or_with_another_oid_is_not_adopted(env):
    env.remove(LOGINS, env.get(LOGINS, "reader", NAMESPACE))
    env.make_login()
    env.query_column(
        "UPDATE tenant_registry.login SET role_oid = 7 WHERE database_name = %s", env.name
    )
    before = env.login_rows()
    for steps in ((), ("retained",), ("restored",)):
        run_adoption(env, *steps)
    assert env.login_rows() == before
    env.settle_login()
    applied_steps = follow_advice(env, env.status_of("reader").message)
    assert applied_steps == "retained,restored"


@pytest.mark.exhaustive
@pytest.mark.custom(since=OLDEST)
def test_objects_that_are_being_deleted_are_not_given_anything_to_drop(env):
    rebuild(env)
    env.request_deletion()
    before = role_of(env)
    run_adoption(env, "retained", "instance")
    env.settle_login()
    assert env.is_login_deleted()
    assert role_of(env) == before
    rebuild(env)
    env.delete()
    plan = run_adoption(env, "retained", "instance")
    assert "is being deleted" in plan.problems[0]


@pytest.mark.exhaustive
def test_interrupted_adoption_of_a_login_can_be_repeated(env):
    before = role_of(env)
    for number in range(5):
        rebuild(env)
        with suppress(Killed):
            run_adoption(
                env, "retained", "instance", injector=FaultInjector("killed after", at=number)
            )
        env.settle()
        env.settle_login()
        run_adoption(env, "retained", "instance")
        env.settle()
        assert env.status().reason == "Ready"
        env.settle_login()
        assert env.status_of("reader").reason == "Ready"
        assert role_of(env) == before


@pytest.mark.exhaustive
def test_moved_tenant_does_not_take_over_logins(env):
    env.remove(LOGINS, env.get(LOGINS, "reader", NAMESPACE))
    env.delete()
    env.settle()
    before = env.login_rows()
    heir = f"{env.name}heir"
    env.make_tenant(heir, database=env.name, loginRole=env.name)
    env.make_login(tenantRef=heir)
    for _ in range(2):
        adopt(env.services(), env.config, (NAMESPACE, heir), frozenset({"moved", "retained"}))
        env.settle(heir)
    env.settle_login()
    assert "of another Tenant" in env.status_of("reader").message
    assert env.login_rows() == before
    env.services().credentials.destroy(f"postgresql/{NAMESPACE}/{heir}")


@pytest.mark.exhaustive
def test_dry_run_of_a_move_warns_that_new_logins_can_read_more(env):
    env.delete_login()
    env.delete()
    env.settle()
    database = env.name
    env.name = f"{database}heir"
    env.make_tenant(database=database, loginRole=database)
    dry_run = adoption.adopt(env)
    assert "without the old one's row security policies and revokes" in dry_run.output


@pytest.mark.exhaustive
def test_move_ends_the_sessions_and_the_password_of_the_previous_tenant(env):
    database = env.name
    previous = env.owner_credentials()
    env.delete()
    env.settle()
    with env.session(previous) as session:
        env.name = f"{database}heir"
        env.make_tenant(database=database, loginRole=database)
        run_adoption(env, "moved")
        assert try_sql(session, "SELECT 1") != SUCCEEDED
    current = env.owner_credentials()
    env.name = database
    assert not adoption.has_access(env, previous)
    assert adoption.has_access(env, current)


@pytest.mark.exhaustive
@pytest.mark.custom(since=OLDEST)
def test_login_without_any_password_gets_a_new_one_and_keeps_its_role(env):
    oid = "SELECT oid FROM pg_roles WHERE rolname = %s", f"{env.name}_reader"
    before = env.query_column(*oid)
    owner = env.owner_credentials()
    rebuild(env)
    env.services().credentials.destroy(f"{env.path}/reader")
    run_adoption(env, "retained", "instance")
    env.settle()
    env.settle_login()
    assert "apply the steps listed by" in env.status_of("reader").message
    plan = run_adoption(env, "retained", "credential")
    assert plan.required == {"retained", "credential"}
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    assert env.query_column(*oid) == before
    assert env.owner_credentials() == owner


@pytest.mark.exhaustive
@pytest.mark.parametrize("held", ["a wrong password", "another role's credentials"])
def test_secret_that_does_not_log_in_as_the_role_is_not_stored(env, held):
    other = env.credentials_of("reader")
    values = Credentials(env.name, "wrong") if held == "a wrong password" else other
    env.services().credentials.destroy(env.path)
    env.change_secret(username=values.name, password=values.password)
    plan = run_adoption(env, "refill")
    assert plan.required == {"credential"}
    assert env.credential() is None


@pytest.mark.exhaustive
def test_refill_does_not_undo_a_password_change(env):
    env.put(username=env.name, password="a-new-one")
    plan = run_adoption(env, "refill")
    assert plan.required == set()
    assert env.owner_credentials().password == "a-new-one"


@pytest.mark.exhaustive
def test_credential_step_replaces_a_password_that_could_be_refilled(env):
    before = env.owner_credentials()
    env.services().credentials.destroy(env.path)
    result = adoption.adopt(env, "--apply", "credential")
    assert result.code == 0
    env.settle()
    assert env.status().reason == "Ready"
    assert env.owner_credentials() != before


@pytest.mark.exhaustive
def test_login_deletion_drops_nothing_after_its_tenant_was_handed_over(env):
    before = role_of(env)
    for change in (
        "UPDATE tenant_registry.tenant SET uid = md5(name)::uuid",
        "UPDATE tenant_registry.tenant SET instance_uid = md5(database_name)::uuid",
        "UPDATE tenant_registry.login SET instance_uid = md5(database_name)::uuid",
    ):
        env.query_column(f"{change} WHERE database_name = %s", env.name)
    env.request_deletion()
    env.settle_login()
    assert "If another cluster has adopted its database" in env.status_of("reader").message
    assert role_of(env) == before
