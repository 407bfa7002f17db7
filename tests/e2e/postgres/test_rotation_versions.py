"""Credential rotation on every version, and on a minor version that cannot support it."""

from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.servers.programs import programs
from tests.e2e.postgres.test_drift_versions import environment, house
from tests.login.house import House, may
from tests.rotation.account import Account, assert_lifecycle_of_both_kinds
from tests.rotation.test_schedule import blocked

__all__ = ["environment", "house"]


def test_lifecycle(house):
    assert_lifecycle_of_both_kinds(house)


def test_a_membership_that_a_slot_granted_does_not_survive_a_revocation(house):
    account, other = Account(house), f"aside_{house.name}"
    slot = account.start()
    house.operator("CREATE ROLE {aside}")
    with house.session(slot) as session:
        may(session, "SET ROLE NONE", f"GRANT {slot.name} TO {other}")  # possible before 15
    account.annotate(rotate_now="leak")
    assert house.asked("SELECT pg_has_role(%s::name, %s::name, 'MEMBER')", other, house.name) == [
        False
    ]


def test_a_server_that_loses_the_role_on_discard_all_is_named(openbao, authority, tmp_path):
    old = programs("postgresql=17.0")
    with (
        PostgresServer.start(tmp_path / "postgres", authority, programs=old) as server,
        House(server, openbao, authority, tmp_path) as house,
    ):
        house.make_instance()
        house.begin()
        house.born()
        assert "upgrade to the latest minor version" in blocked(Account(house))
