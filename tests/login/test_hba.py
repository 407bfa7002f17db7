"""The documented pg_hba.conf lines admit the required roles and no others."""

from collections.abc import Iterator

import psycopg
import pytest

from hooks_demo.servers.postgres import HBA, Credentials
from tests.support.accounts.environment import TenantEnvironment
from tests.support.postgres.sqlstates import INVALID_AUTHORIZATION

pytestmark = pytest.mark.exhaustive

NOT_ADMITTED, NO_CONNECT = "pg_hba.conf", "permission denied for database"


@pytest.fixture
def guarded(env: TenantEnvironment) -> Iterator[TenantEnvironment]:
    yield env
    env.set_hba_rules(*HBA)


def refused(env: TenantEnvironment, login: Credentials, database: str) -> str:
    """Return the error of a login attempt; empty if it succeeds."""
    try:
        with env.session(login, database):
            return ""
    except psycopg.OperationalError as error:
        return str(error)


def test_documented_hba_lines_admit_only_intended_roles(guarded: TenantEnvironment) -> None:
    env = guarded
    admin, tenants, login = env.documented_hba_rules()[0]
    other_role = Credentials(f"stranger_{env.name}", "a-password")
    env.as_superuser(f"CREATE ROLE {other_role.name} LOGIN PASSWORD '{other_role.password}'")
    env.set_hba_rules(admin, tenants)
    env.make_login()
    env.settle_login()
    reason, message = env.status_of("reader")
    assert reason == "ProvisioningFailed", message
    assert INVALID_AUTHORIZATION in message, message
    env.set_hba_rules(admin, tenants, login)
    env.wait(60)
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    env.settle()
    assert env.status().reason == "Ready"
    for who in (other_role, env.credentials_of("reader")):
        assert NOT_ADMITTED in refused(env, who, "postgres")
    assert NOT_ADMITTED in refused(env, other_role, env.name)


def test_catch_all_hba_line_keeps_unmanaged_role_out_of_tenant_database(
    guarded: TenantEnvironment,
) -> None:
    env = guarded
    admin, *_ = env.documented_hba_rules()[0]
    other_role = Credentials(f"stranger_{env.name}", "a-password")
    env.as_superuser(f"CREATE ROLE {other_role.name} LOGIN PASSWORD '{other_role.password}'")
    env.set_hba_rules(admin, *env.documented_hba_rules()[1])
    env.create_ready_login()
    env.settle()
    assert env.status().reason == "Ready"
    assert NOT_ADMITTED in refused(env, other_role, "postgres")
    assert NO_CONNECT in refused(env, other_role, env.name)
