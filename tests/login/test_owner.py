"""Privileges are granted and revoked as the Tenant's role: remediation when it cannot log in."""

from collections.abc import Iterator
from contextlib import ExitStack, suppress

import psycopg
import pytest

from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.docs.advice import advised, commands_in, follow, psql
from tests.support.postgres.sqlstates import SUCCEEDED

SHUT = {
    "NOLOGIN": "ALTER ROLE {me} NOLOGIN",
    "expired": "ALTER ROLE {me} VALID UNTIL '2001-01-01'",
    "limit": "ALTER ROLE {me} CONNECTION LIMIT 0",
}


@pytest.fixture(params=["ROLE", "DATABASE"])
def busy(env: TenantEnvironment, request: pytest.FixtureRequest) -> Iterator[TenantEnvironment]:
    """A Tenant whose application has reached its connection limit."""
    env.as_owner("CREATE TABLE rows (a int)")
    env.as_superuser(f"ALTER {request.param} {{me}} CONNECTION LIMIT 3")
    with ExitStack() as application:
        with suppress(psycopg.OperationalError):
            while True:
                application.enter_context(env.session(env.owner_credentials()))
        yield env


def run_advice(env: TenantEnvironment, message: str) -> None:
    """Run a message's statement verbatim, in the database that the message names."""
    if advised(message):
        follow(env.postgres, message)
    else:
        psql(env.postgres, *commands_in(message))


@pytest.mark.exhaustive
def test_login_blocked_by_owner_connection_limit_reports_fix(
    busy: TenantEnvironment,
) -> None:
    busy.make_login()
    busy.settle_login()
    run_advice(busy, busy.status_of("reader").message)
    busy.wait(60)
    busy.settle_login()
    assert busy.status_of("reader").reason == "Ready"
    busy.delete_login()
    assert busy.login_resources() == set()


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("how", SHUT)
def test_new_login_reports_fix_when_owner_cannot_log_in(env: TenantEnvironment, how: str) -> None:
    env.as_superuser(SHUT[how])
    env.make_login()
    env.settle_login()
    reason, message = env.status_of("reader")
    assert reason != "Ready"
    assert f"the database's owner '{env.name}'" in message
    run_advice(env, message)
    env.wait(60)
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"


@pytest.mark.exhaustive
@pytest.mark.parametrize("how", SHUT)
def test_deleting_login_reports_fix_when_owner_cannot_log_in(
    env: TenantEnvironment, how: str
) -> None:
    env.create_ready_login()
    env.as_superuser(SHUT[how])
    env.request_deletion()
    env.settle_login()
    message = env.status_of("reader").message
    assert f"the database's owner '{env.name}'" in message
    run_advice(env, message)
    env.wait(60)
    env.settle_login()
    assert env.is_login_deleted()
    assert env.login_resources() == set()


@pytest.mark.exhaustive
def test_access_change_reports_fix_when_owner_cannot_log_in(env: TenantEnvironment) -> None:
    env.as_owner("CREATE TABLE rows (a int)")
    env.create_ready_login()
    env.as_superuser("ALTER ROLE {me} CONNECTION LIMIT 0")
    env.edit_login("reader", access="ReadWrite")
    env.settle_login()
    reason, message = env.status_of("reader")
    assert reason != "Ready"
    run_advice(env, message)
    env.wait(60)
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    with env.session(env.credentials_of("reader")) as reader:
        assert try_sql(reader, "INSERT INTO rows VALUES (1)") == SUCCEEDED
