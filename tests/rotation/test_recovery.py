"""A rotating account after a restore or an adoption."""

import json

from tests.login.test_restored import restore, run
from tests.rotation.account import Account

__all__ = ["restore"]


def test_slots_from_a_dump_are_adopted_with_their_tenant(house, restore):
    house.hired()
    accounts = Account(house), Account(house, "reader")
    before = [each.start() for each in accounts]
    restore()
    assert house.after()[0] == "Conflict"
    run(house, "restored")
    for account, credentials in zip(accounts, before, strict=True):
        assert account.works(credentials)
        assert account.next_interval().name == f"{account.role}_b"


def test_a_server_restored_from_before_the_rotation_gets_the_slot_back(house):
    account = Account(house)
    current = account.start()
    house.operator(f"DROP ROLE {current.name}")
    house.asked("UPDATE tenant_registry.tenant SET rotation = NULL WHERE name = %s", house.name)
    house.sync()
    assert (account.works(current), house.after()[0]) == (True, "Ready")


def test_a_vault_restored_to_a_retired_role_enables_it_again(house):
    account = Account(house)
    first = account.credentials()
    account.start()
    account.next_interval()
    house.put(username=first.name, password=first.password)
    assert (account.reconcile(), account.works(first), house.reason()) == (first, True, "Ready")


def test_a_revoked_password_from_a_vault_backup_is_revoked_again(house):
    account = Account(house)
    leaked = account.credentials()
    # The registry remembers a revocation that the vault's content predates.
    state = json.dumps({"revoked_before": f"v2 {house.credential().created.rstrip('Z')}1Z"})
    house.asked(
        "UPDATE tenant_registry.tenant SET rotation = %s WHERE name = %s", state, house.name
    )
    assert (account.works(account.reconcile()), account.works(leaked)) == (True, False)


def retained(house):
    account = Account(house)
    account.start()
    current = account.next_interval()
    house.edit(deletionPolicy="Retain")
    house.delete()
    assert (house.settle(), account.works(current)) == ({}, True)
    return account, current


def test_a_retained_database_keeps_its_credential_and_rotates_after_adoption(house):
    account, current = retained(house)
    house.make_tenant()
    house.annotate(rotate_every="30d")
    run(house, "retained")
    assert account.reconcile() == current
    assert account.next_interval().name == f"{house.name}_a"


def test_a_moved_database_refuses_the_slots_of_its_previous_tenant(house):
    account, current = retained(house)
    database, house.name = house.name, "successor"
    house.make_tenant(database=database, loginRole=database)
    run(house, "moved")
    assert house.after()[0] == "Ready"
    house.name = database
    assert not account.works(current)
