"""The life of a login through the hooks, on every version."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from tests.login.house import House, may

DENIED = "42501"


@pytest.fixture
def house(
    server: PostgresServer, openbao: OpenBaoServer, authority: Authority, tmp_path: Path
) -> Iterator[House]:
    with House(server, openbao, authority, tmp_path) as made:
        made.make_instance()
        made.begin()
        made.born()
        yield made


def closes(house: House, version: int) -> None:
    """Do what the message says, where PUBLIC can create objects in schema public."""
    house.make_login()
    reason, message = house.told("reader")
    if version < 15:
        assert (reason, "PUBLIC can create objects in schema public" in message) == (
            "ProvisioningFailed",
            True,
        )
        advice = message.partition("have a superuser run ")[2].partition(" there")[0]
        house.operator(*advice.split("; "), database=house.name)
        house.wait(60)
        reason, message = house.told("reader")
    assert reason == "Ready", message


def test_a_login_reads_writes_and_goes(house: House, version: int) -> None:
    house.owner("CREATE SCHEMA app", "CREATE TABLE app.early (id serial, a int)")
    closes(house, version)
    login = house.login_of("reader")
    house.owner("CREATE TABLE public.later (a int)")
    with house.session(login) as session:
        assert may(session, "TABLE app.early", "TABLE later", "TABLE app.early_id_seq") == "yes"
        assert may(session, "INSERT INTO later VALUES (1)") == DENIED
        assert may(session, "CREATE TABLE public.mine (a int)") == DENIED
        house.change("reader", access="ReadWrite")
        assert house.told("reader")[0] == "Ready"
        assert may(session, "INSERT INTO later VALUES (1)") == "yes"
        assert may(session, "INSERT INTO app.early (a) VALUES (1)") == "yes"
        assert may(session, "ALTER TABLE later ADD b int") == DENIED
        house.fire()
        assert may(session, "SELECT 1") != "yes"
        session.close()
    assert house.left_of_logins() == set()
    house.owner("TABLE later")


def test_a_tenant_goes_while_a_login_is_connected(house: House, version: int) -> None:
    closes(house, version)
    with house.session(house.login_of("reader")) as session:
        session.execute("BEGIN")
        house.delete()
        house.settle()
        session.close()
    assert house.gone()
    house.fire()
    assert house.left_of_logins() == set()
