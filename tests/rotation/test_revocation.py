"""rotate-now: no previous password works afterwards, and no previous session survives."""

import pytest

from tests.login.house import may
from tests.rotation.account import Account
from tests.tenant.fuse import Fuse, Killed


def test_without_a_schedule_the_role_stays_and_a_token_is_handled_once(house):
    account = Account(house)
    leaked = account.credentials()
    with house.session(leaked) as session:
        session.execute("ALTER ROLE CURRENT_USER PASSWORD 'changed'")
        session.execute("BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'pending'")  # locks the role
        first = account.annotate(rotate_now="one")
        assert may(session, "COMMIT") != "yes"
    assert (account.works(leaked), account.works(first)) == (False, True)
    assert (account.roles(), account.condition()[0]) == ([house.name], "Revoked")
    second = account.annotate(rotate_now="two")
    house.lose_status()
    assert account.annotate(rotate_now="one") == second != first


@pytest.mark.parametrize("write", range(5))
def test_an_interrupted_revocation_is_completed(house, write):
    account = Account(house)
    previous, leaked = account.credentials(), account.start()
    version = house.credential().version
    with house.session(previous) as old, house.session(leaked, "postgres") as new:
        house.annotate(rotate_now="leak")
        with pytest.raises(Killed):
            house.sync(wrap=Fuse("killed after", write).services)
        current = account.reconcile()
        assert "yes" not in (may(old, "SELECT 1"), may(new, "SELECT 1"))
    assert [account.works(each) for each in (previous, leaked, current)] == [False, False, True]
    assert house.credential().version == version + 1


def test_another_problem_does_not_delay_it(house):
    account = Account(house)
    leaked = account.credentials()
    house.edit(extensions=["nosuch"])
    current = account.annotate(rotate_now="leak")
    assert house.reason() == "InvalidSpec"
    assert (account.works(leaked), account.works(current)) == (False, True)


def test_a_role_that_an_administrator_disabled_stays_disabled(house):
    account = Account(house)
    leaked = account.credentials()
    house.operator("ALTER ROLE {me} NOLOGIN")
    account.annotate(rotate_now="leak")
    assert "is set to NOLOGIN" in house.says()[1]
    house.operator("ALTER ROLE {me} LOGIN")
    assert (account.works(leaked), account.works(account.reconcile())) == (False, True)
