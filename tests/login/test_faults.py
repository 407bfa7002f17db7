"""Whatever write is cut off, lost or doubled, a login's life ends the same."""

from __future__ import annotations

import re
from contextlib import suppress

import pytest

from hooks.core import manifests
from tests.login.house import House, may
from tests.tenant.fuse import Fault, Fuse, Killed
from tests.tenant.world import LOGINS, NAMESPACE

PROVISIONING = [
    "insert_row",
    "reserve",
    "store",
    "create_role",
    "set_access",
    "record_access",
    "open",
]
REMOVING = [
    "mark",
    "forbid_login",
    "revoke_all",
    "drop_role",
    "destroy",
    "delete_row",
]


def picture(house: House) -> str:
    """Return what there is of the login, without what differs from one life to the next."""
    found = house.cluster.get(LOGINS, NAMESPACE, "reader") or {}
    rights = house.asked(
        "SELECT defaclacl::text FROM pg_default_acl ORDER BY 1", database=house.name
    )
    columns = "(state, access, opened, rights_in IS NOT NULL)"
    rows = house.asked(
        f"SELECT {columns}::text FROM tenant_registry.login WHERE database_name = %s",  # noqa: S608  a constant
        house.name,
    )
    seen = (rows, rights, (found.get("status") or {}).get("phase"), house.left_of_logins())
    return re.sub(r"t[0-9a-f]{10}", "NAME", repr(seen))


def life(house: House, fault: Fault | None) -> list[str]:
    """Let a login come and go, each write going wrong once; return how it looks at both ends."""
    house.begin()
    house.born()
    house.owner("CREATE TABLE rows (a int)")
    house.make_login()
    ends = []
    for writes in (PROVISIONING, REMOVING):
        begun: list[str] = []
        for _ in range(25):
            found = house.cluster.get(LOGINS, NAMESPACE, "reader")
            ready = manifests.condition(found or {}, "Ready").get("status") == "True"
            if found is None or (ready and not manifests.deleting(found)):
                break
            fuse = Fuse(fault, spared=frozenset(begun))
            with suppress(Killed):
                house.sync("reader", wrap=fuse.services, kind=LOGINS)
            house.project()
            begun += fuse.writes
        assert list(dict.fromkeys(begun)) == writes
        ends.append(picture(house))
        if writes is PROVISIONING:
            with house.session(house.login_of("reader")) as session:
                assert may(session, "TABLE rows") == "yes"
            house.ask_to_leave()
    return ends


@pytest.fixture(scope="module")
def undisturbed(street: House) -> list[str]:
    ready, gone = life(street, None)
    assert "'Ready'" in ready
    assert gone == repr(([], [], None, set()))
    return [ready, gone]


@pytest.mark.parametrize("fault", ["killed after", "reply lost", "done twice"])
def test_a_life_with_a_fault_at_every_write_ends_as_one_without(
    street: House, undisturbed: list[str], fault: Fault
) -> None:
    assert life(street, fault) == undisturbed
