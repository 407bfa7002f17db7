"""The life of a login through the hooks, on every version."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from tests.login.environment import LoginEnvironment, may

DENIED = "42501"


@pytest.fixture
def env(
    server: PostgresServer, openbao: OpenBaoServer, authority: Authority, tmp_path: Path
) -> Iterator[LoginEnvironment]:
    with LoginEnvironment(server, openbao, authority, tmp_path) as made:
        made.make_instance()
        made.begin()
        made.create_ready_tenant()
        yield made


def closes(env: LoginEnvironment, version: int) -> None:
    """Do what the message says, where PUBLIC can create objects in schema public."""
    env.make_login()
    reason, message = env.login_status("reader")
    if version < 15:
        assert (reason, "PUBLIC can create objects in schema public" in message) == (
            "ProvisioningFailed",
            True,
        )
        advice = message.partition("have a superuser run ")[2].partition(" there")[0]
        env.operator(*advice.split("; "), database=env.name)
        env.wait(60)
        reason, message = env.login_status("reader")
    assert reason == "Ready", message


def test_a_login_reads_writes_and_goes(env: LoginEnvironment, version: int) -> None:
    env.owner("CREATE SCHEMA app", "CREATE TABLE app.early (id serial, a int)")
    closes(env, version)
    login = env.credentials_of("reader")
    env.owner("CREATE TABLE public.later (a int)")
    with env.session(login) as session:
        assert may(session, "TABLE app.early", "TABLE later", "TABLE app.early_id_seq") == "yes"
        assert may(session, "INSERT INTO later VALUES (1)") == DENIED
        assert may(session, "CREATE TABLE public.mine (a int)") == DENIED
        env.change("reader", access="ReadWrite")
        assert env.login_status("reader")[0] == "Ready"
        assert may(session, "INSERT INTO later VALUES (1)") == "yes"
        assert may(session, "INSERT INTO app.early (a) VALUES (1)") == "yes"
        assert may(session, "ALTER TABLE later ADD b int") == DENIED
        env.delete_login()
        assert may(session, "SELECT 1") != "yes"
        session.close()
    assert env.left_of_logins() == set()
    env.owner("TABLE later")


def test_a_tenant_goes_while_a_login_is_connected(env: LoginEnvironment, version: int) -> None:
    closes(env, version)
    with env.session(env.credentials_of("reader")) as session:
        session.execute("BEGIN")
        env.delete()
        env.settle()
        session.close()
    assert env.gone()
    env.delete_login()
    assert env.left_of_logins() == set()
