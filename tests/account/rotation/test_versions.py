"""Credential rotation on every version, and on a minor version that cannot support it."""

import pytest

from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.servers.programs import programs
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.accounts.rotation import (
    Account,
    assert_lifecycle_of_both_kinds,
    attempt_blocked_rotation,
)

pytestmark = [pytest.mark.e2e, pytest.mark.matrix]


def test_rotation_lifecycle_completes_for_tenant_and_login(env):
    assert_lifecycle_of_both_kinds(env)


def test_revocation_removes_membership_granted_by_slot(env):
    account = Account(env)
    other = f"aside_{env.name}"
    slot = account.start()
    env.as_superuser("CREATE ROLE {aside}")
    with env.session(slot) as session:
        try_sql(session, "SET ROLE NONE", f"GRANT {slot.name} TO {other}")  # possible before 15
    account.annotate(rotate_now="leak")
    assert env.query_column(
        "SELECT pg_has_role(%s::name, %s::name, 'MEMBER')", other, env.name
    ) == [False]


@pytest.mark.matrix(since=17, before=18)
def test_rotation_is_blocked_on_server_with_discard_all_bug(openbao, authority, tmp_path):
    old = programs("postgresql=17.0")
    with (
        PostgresServer.start(tmp_path / "postgres", authority, programs=old) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.reset()
        env.create_ready_tenant()
        message = attempt_blocked_rotation(Account(env))
        assert "Upgrade to the latest minor version" in message
