"""Preparation of a new database before its owner can log in, and the Secret once Ready."""

import pytest

from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.environment import TenantEnvironment
from tests.support.faults import FaultInjector


def works(env: TenantEnvironment) -> bool:
    """Log in with the values of the Secret, as an application does."""
    secret = env.secret()
    login = Credentials(secret["username"], secret["password"])
    return env.postgres.sql("SELECT true", login=login, database=secret["database"]) == [(True,)]


def test_prepare_is_skipped_when_previous_database_needed_none(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    env.reset()
    env.make_tenant()
    injector = FaultInjector()
    env.sync(wrap=injector.services)
    assert injector.writes[-2:] == ["secure_database", "open"]


def test_secret_works_after_password_change_during_provisioning(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    env.reset()
    env.make_tenant(extensions=["pg_trgm"])
    env.sync()
    env.as_superuser("ALTER ROLE {me} PASSWORD 'another'")
    env.settle()
    assert env.status().reason == "Ready"
    assert works(env)


@pytest.mark.exhaustive
def test_prepare_is_skipped_for_database_opened_by_earlier_release(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant(extensions=["pg_trgm"])
    before = env.comparable_state()
    env.postgres.sql(
        "UPDATE tenant_registry.tenant SET opened = false, extensions = '{}' WHERE name = %s",
        [env.name],
    )
    env.restart()
    injector = FaultInjector()
    env.sync(wrap=injector.services)
    assert injector.writes == ["open", "record_extensions"]
    assert env.reason() == "Ready"
    assert env.comparable_state() == before
