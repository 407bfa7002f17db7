"""A reported problem blocks neither a password change nor a downgrade."""

# ruff: noqa: S608  the names in the statements are the test's own

import pytest

from hooks_demo.servers.openbao import MOUNT
from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.environment import try_sql
from tests.support.accounts.privileges import attempt, follow
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

pytestmark = pytest.mark.exhaustive

PASSWORD = "a-new-password"


def alter_login(change):
    return lambda env: env.as_superuser(f"ALTER ROLE {env.name}_reader {change}")


def retain_tenant(env):
    env.edit(deletionPolicy="Retain")
    env.delete()
    env.settle()
    assert env.is_deleted()


def change_login_password(env):
    values = {"username": f"{env.name}_reader", "password": PASSWORD}
    env.kv.create_or_update_secret(f"{env.path}/reader", values, mount_point=MOUNT)


def assert_new_password_works(env):
    assert env.secret()["password"] == PASSWORD
    with env.session(Credentials(env.name, PASSWORD)):
        pass


TENANT_PROBLEMS = {
    "attribute": lambda env: env.as_superuser("ALTER ROLE {me} CREATEDB BYPASSRLS"),
    "membership": lambda env: env.as_superuser("GRANT pg_read_server_files TO {me}"),
    "template": lambda env: env.as_superuser("ALTER DATABASE {me} IS_TEMPLATE true"),
    "unknown extension": lambda env: env.edit(extensions=["nonesuch"]),
    "untrusted extension": lambda env: env.edit(extensions=["dblink"]),
    "immutable field": lambda env: env.force_spec(loginRole="other"),
}


@pytest.mark.parametrize("problem", TENANT_PROBLEMS)
def test_tenant_password_change_applies_despite_reported_problem(env, problem):
    TENANT_PROBLEMS[problem](env)
    env.settle()
    reported = env.status()
    env.put(username=env.name, password=PASSWORD)
    env.settle()
    assert env.status() == reported
    assert reported.reason != "Ready"
    assert_new_password_works(env)


@pytest.mark.matrix
def test_replication_role_gets_password_or_remediation(env):
    env.as_superuser("ALTER ROLE {me} REPLICATION")
    env.put(username=env.name, password=PASSWORD)
    env.settle()
    if (
        int(env.query_column("SHOW server_version_num")[0]) < 160000
    ):  # only a superuser can alter it
        env.wait(7200)  # past the refresh interval
        env.project()
        with env.session(Credentials(env.name, env.secret()["password"])):
            pass
        follow(env, env.ready()["message"])
        env.settle()
    assert_new_password_works(env)


LOGIN_PROBLEMS = {
    "attribute": alter_login("REPLICATION"),
    "NOLOGIN": alter_login("NOLOGIN"),
    "lost credential": lambda env: env.services().credentials.destroy(f"{env.path}/reader"),
    "open schema": lambda env: env.as_owner("GRANT CREATE ON SCHEMA public TO PUBLIC"),
    "deleted Tenant": retain_tenant,
}


@pytest.mark.parametrize("problem", LOGIN_PROBLEMS)
def test_downgrade_applies_to_open_sessions_despite_reported_problem(env, problem):
    env.as_owner("CREATE TABLE t ()")
    env.create_ready_login(access="ReadWrite")
    with env.session(env.credentials_of("reader")) as session:
        LOGIN_PROBLEMS[problem](env)
        env.edit_login("reader", access="ReadOnly")
        env.settle_login()
        assert env.status_of("reader").reason != "Ready"
        assert try_sql(session, "DELETE FROM t") == DENIED


def test_access_upgrade_waits_while_problem_is_reported(env):
    env.as_owner("CREATE TABLE t ()")
    env.create_ready_login()
    retain_tenant(env)
    env.edit_login("reader", access="ReadWrite")
    change_login_password(env)
    env.settle_login()
    assert env.status_of("reader").reason == "TenantNotReady"
    assert attempt(env, "DELETE FROM t") == DENIED
    assert env.credentials_of("reader").password == PASSWORD


def test_failing_password_change_does_not_block_downgrade(env):
    env.as_owner("CREATE TABLE t ()")
    env.create_ready_login(access="ReadWrite")
    with env.session(env.credentials_of("reader")) as session:
        session.execute("ALTER ROLE CURRENT_USER PASSWORD 'mine'")
        session.execute("BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'locked'")
        env.edit_login("reader", access="ReadOnly")
        env.sync_login()
        assert try_sql(session, "ROLLBACK", "DELETE FROM t") == DENIED


def test_failing_downgrade_does_not_block_password_change(env):
    env.create_ready_login(access="ReadWrite")
    with env.session(env.owner_credentials()) as owner:
        owner.execute("SELECT pg_advisory_lock(hashtextextended(%s, 0))", [f"{env.name}_reader"])
        env.edit_login("reader", access="ReadOnly")
        env.settle_login()
        assert env.status_of("reader").reason == "ProvisioningFailed"
        change_login_password(env)
        env.settle_login()
        assert env.status_of("reader").reason == "ProvisioningFailed"
    assert env.credentials_of("reader").password == PASSWORD
    assert attempt(env, "SELECT") == SUCCEEDED


def test_role_with_unrecorded_oid_is_untouched(env):
    env.create_ready_login(access="ReadWrite")
    env.as_superuser(
        f"UPDATE tenant_registry.login SET role_oid = 1 WHERE database_name = '{env.name}'"
    )
    env.edit_login("reader", access="ReadOnly")
    change_login_password(env)
    env.effects.clear()
    env.settle_login()
    assert env.status_of("reader").reason == "Conflict"
    assert env.effects == []


def test_downgrade_needs_no_catalog_that_only_the_advice_reads(env):
    env.as_owner("CREATE TABLE t (a int)")
    env.create_ready_login(access="ReadWrite")
    env.as_superuser("REVOKE SELECT ON pg_sequence, pg_operator FROM PUBLIC", database=env.name)
    env.edit_login("reader", access="ReadOnly")
    env.sync_login()
    assert attempt(env, "DELETE FROM t") == DENIED
