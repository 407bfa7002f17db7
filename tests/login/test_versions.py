"""PostgreSQLLogin lifecycle through the hooks, on every version."""

import pytest

from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.docs.advice import follow
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

pytestmark = [pytest.mark.e2e, pytest.mark.matrix]


@pytest.fixture
def env(shared_env):
    """A Tenant whose schema public is as the server created it."""
    shared_env.reset()
    shared_env.create_ready_tenant()
    return shared_env


def create_login_following_advice(env: TenantEnvironment, version: int) -> None:
    """Create a Ready login; before PostgreSQL 15, follow the advice to close schema public."""
    env.make_login()
    env.settle_login()
    reason, message = env.status_of("reader")
    if version < 15:
        assert reason == "ProvisioningFailed"
        assert "PUBLIC can create objects in schema public" in message
        follow(env.postgres, message)
        env.wait(60)
        env.settle_login()
        reason, message = env.status_of("reader")
    assert reason == "Ready", message


def test_login_reads_writes_and_is_deleted(env: TenantEnvironment, version: int) -> None:
    env.as_owner("CREATE SCHEMA app", "CREATE TABLE app.early (id serial, a int)")
    create_login_following_advice(env, version)
    login = env.credentials_of("reader")
    env.as_owner("CREATE TABLE public.later (a int)")
    with env.session(login) as session:
        assert (
            try_sql(session, "TABLE app.early", "TABLE later", "TABLE app.early_id_seq")
            == SUCCEEDED
        )
        assert try_sql(session, "INSERT INTO later VALUES (1)") == DENIED
        assert try_sql(session, "CREATE TABLE public.mine (a int)") == DENIED
        env.edit_login("reader", access="ReadWrite")
        env.settle_login()
        assert env.status_of("reader").reason == "Ready"
        assert try_sql(session, "INSERT INTO later VALUES (1)") == SUCCEEDED
        assert try_sql(session, "INSERT INTO app.early (a) VALUES (1)") == SUCCEEDED
        assert try_sql(session, "ALTER TABLE later ADD b int") == DENIED
        env.delete_login()
        assert try_sql(session, "SELECT 1") != SUCCEEDED
        session.close()
    assert env.login_resources() == set()
    env.as_owner("TABLE later")


def test_tenant_is_deleted_while_login_is_connected(env: TenantEnvironment, version: int) -> None:
    create_login_following_advice(env, version)
    with env.session(env.credentials_of("reader")) as session:
        session.execute("BEGIN")
        env.delete()
        env.settle()
        session.close()
    assert env.is_deleted()
    env.delete_login()
    assert env.login_resources() == set()
