"""No status names the admin role, and its advice works once the name is filled in."""

import pytest

from hooks.core.text import hide_admin, quote
from hooks.shared import manifests
from tests.support.accounts.privileges import IN_SYNC, assert_ready_with, match_of
from tests.support.docs.advice import commands_in
from tests.support.tables import rows

pytestmark = pytest.mark.matrix

PLACEHOLDER = "<admin role>"


@pytest.fixture
def admin(env):
    return env.postgres.admin.name


def run_advice(env, message, *setup):
    """Run the last statements of a message, with the admin role's name filled in."""
    statements = commands_in(message)[-1]
    filled_in = statements.replace(PLACEHOLDER, env.postgres.admin.name)
    env.as_superuser(*setup, filled_in, database=env.name)


@pytest.mark.exhaustive
def test_membership_in_the_admin_role(env, admin):
    # PostgreSQL rejects a cycle of memberships.
    env.as_superuser(f"REVOKE {{me}} FROM {admin} CASCADE", f"GRANT {admin} TO {{me}}")
    env.settle()
    message = env.ready()["message"]
    assert f"REVOKE {PLACEHOLDER} FROM" in message
    assert admin not in str(env.tenant()["status"])

    run_advice(env, message)
    env.as_superuser(f"GRANT {{me}} TO {admin} WITH ADMIN OPTION")
    env.settle()
    assert env.status().reason == "Ready"


@pytest.mark.exhaustive
def test_table_of_the_admin_role_keeps_its_own_name(env, admin):
    env.as_owner("CREATE TABLE t ()")
    env.create_ready_login()
    env.as_superuser(f"SET ROLE {admin}", f"CREATE TABLE {admin} ()", database=env.name)
    env.settle_login()
    message = match_of(env)
    assert f"have role {PLACEHOLDER} run GRANT SELECT ON TABLE public.{admin} TO" in message

    run_advice(env, message, f"SET ROLE {admin}")
    env.settle_login()
    assert_ready_with(env, IN_SYNC)


@pytest.mark.exhaustive
@rows(
    "grant",
    {
        "default privileges": "ALTER DEFAULT PRIVILEGES GRANT INSERT ON TABLES TO {reader}",
        "grant option": "GRANT INSERT ON t TO {reader}",
    },
)
def test_grant_by_the_admin_role_that_is_excess_and_blocks_a_deletion(env, admin, grant):
    env.as_owner("CREATE TABLE t ()", f"GRANT INSERT ON t TO {admin} WITH GRANT OPTION")
    env.create_ready_login()
    statement = grant.format(reader=f"{env.name}_reader")
    env.as_superuser(f"SET ROLE {admin}", statement, database=env.name)
    env.settle_login()
    assert PLACEHOLDER in match_of(env)
    assert admin not in str(env.login_manifest()["status"])

    env.request_deletion()
    env.settle_login()
    message = manifests.condition(env.login_manifest(), "Ready")["message"]
    assert PLACEHOLDER in message
    assert admin not in message

    run_advice(env, message)
    env.settle_login()
    assert env.login_resources() == set()


def test_role_with_the_name_of_the_placeholder_is_quoted():
    assert quote(hide_admin(PLACEHOLDER, "postgres")) == f'"{PLACEHOLDER}"'
