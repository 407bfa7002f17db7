"""What a message of a login, or the runbook, advises leads to Ready, or to gone."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest

from hooks_demo.servers.openbao import MOUNT
from tests.login.house import House
from tests.tenant.world import LOGINS, NAMESPACE


def open_schema(house: House) -> None:
    for statement in (
        "ALTER SCHEMA public OWNER TO postgres",
        "GRANT CREATE ON SCHEMA public TO PUBLIC",
    ):
        house.operator(statement, database=house.name)
    house.make_login()


def close_schema(house: House) -> None:
    _, message = house.told("reader")
    advice = message.partition("have a superuser run ")[2].partition(" there")[0]
    house.operator(*advice.split("; "), database=house.name)


def lose_owners_password(house: House) -> None:
    house.kv.delete_latest_version_of_secret(house.path, mount_point=MOUNT)
    house.make_login()


def restore_owners_password(house: House) -> None:
    house.kv.undelete_secret_versions(house.path, versions=[1], mount_point=MOUNT)


def drop_role(house: House) -> None:
    house.hired()
    house.operator(f'DROP OWNED BY "{house.name}_reader"', database=house.name)
    house.operator(f'REVOKE ALL ON DATABASE {{me}} FROM "{house.name}_reader"')
    house.operator(f'DROP ROLE "{house.name}_reader"')


def create_again(house: House) -> None:
    house.fire()
    house.make_login()


def another_instance(house: House) -> None:
    house.hired()
    house.operator("UPDATE tenant_registry.login SET instance_name = 'elsewhere'")


def same_role(house: House) -> None:
    house.hired("worker")
    house.make_login(loginRole=f"{house.name}_worker")


def other_role(house: House) -> None:
    house.change("reader", loginRole=f"{house.name}_another")


Step = Callable[[House], None]
CASES: dict[str, tuple[Step, Step]] = {
    "PUBLIC can create objects in schema": (open_schema, close_schema),
    "the password of the Tenant's own role is not at": (
        lose_owners_password,
        restore_owners_password,
    ),
    "delete and recreate this PostgreSQLLogin": (drop_role, create_again),
    "the Tenant is on another one now": (another_instance, create_again),
    "choose another spec.loginRole": (same_role, other_role),
}
TRIED = {
    *CASES,
    "a transaction that creates tables is open",
    "the login owns objects",
    "which owns the database",
}
"""With those that test_life.py, test_owner.py and the tests of the client bring about."""


@pytest.mark.parametrize("says", CASES)
def test_the_advice_leads_to_ready(house: House, says: str) -> None:
    trouble, way_out = CASES[says]
    trouble(house)
    reason, message = house.told("reader")
    assert (reason == "Ready", bool(re.search(re.escape(says), message))) == (False, True), message
    way_out(house)
    house.wait(60)
    assert house.told("reader")[0] == "Ready", house.get(LOGINS, "reader", NAMESPACE)["status"]
