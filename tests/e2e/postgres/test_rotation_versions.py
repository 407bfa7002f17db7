"""Credential rotation on every version, and on a minor version that cannot support it."""

from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.servers.programs import programs
from tests.e2e.postgres.test_drift_versions import env, environment
from tests.login.environment import LoginEnvironment, may
from tests.rotation.account import Account, assert_lifecycle_of_both_kinds
from tests.rotation.test_schedule import blocked

__all__ = ["env", "environment"]


def test_lifecycle(env):
    assert_lifecycle_of_both_kinds(env)


def test_a_membership_that_a_slot_granted_does_not_survive_a_revocation(env):
    account, other = Account(env), f"aside_{env.name}"
    slot = account.start()
    env.operator("CREATE ROLE {aside}")
    with env.session(slot) as session:
        may(session, "SET ROLE NONE", f"GRANT {slot.name} TO {other}")  # possible before 15
    account.annotate(rotate_now="leak")
    assert env.asked("SELECT pg_has_role(%s::name, %s::name, 'MEMBER')", other, env.name) == [False]


def test_a_server_that_loses_the_role_on_discard_all_is_named(openbao, authority, tmp_path):
    old = programs("postgresql=17.0")
    with (
        PostgresServer.start(tmp_path / "postgres", authority, programs=old) as server,
        LoginEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.begin()
        env.create_ready_tenant()
        assert "upgrade to the latest minor version" in blocked(Account(env))
