"""Rights are given and taken by the Tenant's own role, whatever keeps it from logging in."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import ExitStack, suppress

import psycopg
import pytest

from tests.login.environment import LoginEnvironment, may

SHUT = {
    "NOLOGIN": "ALTER ROLE {me} NOLOGIN",
    "expired": "ALTER ROLE {me} VALID UNTIL '2001-01-01'",
    "limit": "ALTER ROLE {me} CONNECTION LIMIT 0",
}


@pytest.fixture(params=["ROLE", "DATABASE"])
def busy(env: LoginEnvironment, request: pytest.FixtureRequest) -> Iterator[LoginEnvironment]:
    """A Tenant whose application has all connections that it may have."""
    env.owner("CREATE TABLE rows (a int)")
    env.operator(f"ALTER {request.param} {{me}} CONNECTION LIMIT 3")
    with ExitStack() as application:
        with suppress(psycopg.OperationalError):
            while True:
                application.enter_context(env.session(env.login()))
        yield env


def typed(env: LoginEnvironment, message: str) -> None:
    """Run the statement of a message as it stands, where it says so."""
    told = re.search(r"run ((?:ALTER|DROP) .*?)( there)?(?: \(\w{5}\))?$", message)
    assert told is not None, message
    inside = re.search(r"owns in database '(\w+)'", message)
    env.postgres.sql(told[1].encode(), database=inside[1] if told[2] and inside else "postgres")


def test_where_an_application_has_all_connections_a_login_says_how_to_make_room(
    busy: LoginEnvironment,
) -> None:
    busy.make_login()
    typed(busy, busy.login_status("reader")[1])
    busy.wait(60)
    assert busy.login_status("reader")[0] == "Ready"
    busy.delete_login()
    assert busy.left_of_logins() == set()


@pytest.mark.parametrize("how", SHUT)
def test_a_new_login_says_what_lets_the_tenants_role_in(env: LoginEnvironment, how: str) -> None:
    env.operator(SHUT[how])
    env.make_login()
    reason, message = env.login_status("reader")
    assert reason != "Ready"
    assert f"as role '{env.name}', which owns the database" in message
    typed(env, message)
    env.wait(60)
    assert env.login_status("reader")[0] == "Ready"


@pytest.mark.parametrize("how", SHUT)
def test_a_deleted_login_says_how_to_do_without_the_tenants_role(
    env: LoginEnvironment, how: str
) -> None:
    env.create_ready_login()
    env.operator(SHUT[how])
    env.request_deletion()
    _, message = env.login_status("reader")
    assert f"as role '{env.name}', which owns the database" in message
    typed(env, message)
    env.wait(60)
    assert env.settle_login() == {}
    assert env.left_of_logins() == set()


def test_a_change_of_access_says_what_it_waits_for(env: LoginEnvironment) -> None:
    env.owner("CREATE TABLE rows (a int)")
    env.create_ready_login()
    env.operator("ALTER ROLE {me} CONNECTION LIMIT 0")
    env.change("reader", access="ReadWrite")
    reason, message = env.login_status("reader")
    assert reason != "Ready"
    typed(env, message)
    env.wait(60)
    assert env.login_status("reader")[0] == "Ready"
    with env.session(env.credentials_of("reader")) as reader:
        assert may(reader, "INSERT INTO rows VALUES (1)") == "yes"
