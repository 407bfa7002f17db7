"""rotate-now: no previous password works afterwards, and no previous session survives."""

import pytest

from tests.login.environment import may
from tests.rotation.account import Account
from tests.tenant.fuse import Fuse, Killed


def test_without_a_schedule_the_role_stays_and_a_token_is_handled_once(env):
    account = Account(env)
    leaked = account.credentials()
    with env.session(leaked) as session:
        session.execute("ALTER ROLE CURRENT_USER PASSWORD 'changed'")
        session.execute("BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'pending'")  # locks the role
        first = account.annotate(rotate_now="one")
        assert may(session, "COMMIT") != "yes"
    assert (account.works(leaked), account.works(first)) == (False, True)
    assert (account.roles(), account.condition()[0]) == ([env.name], "Revoked")
    second = account.annotate(rotate_now="two")
    env.lose_status()
    assert account.annotate(rotate_now="one") == second != first


@pytest.mark.parametrize("write", range(5))
def test_an_interrupted_revocation_is_completed(env, write):
    account = Account(env)
    previous, leaked = account.credentials(), account.start()
    version = env.credential().version
    with env.session(previous) as old, env.session(leaked, "postgres") as new:
        env.annotate(rotate_now="leak")
        with pytest.raises(Killed):
            env.sync(wrap=Fuse("killed after", write).services)
        current = account.reconcile()
        assert "yes" not in (may(old, "SELECT 1"), may(new, "SELECT 1"))
    assert [account.works(each) for each in (previous, leaked, current)] == [False, False, True]
    assert env.credential().version == version + 1


def test_another_problem_does_not_delay_it(env):
    account = Account(env)
    leaked = account.credentials()
    env.edit(extensions=["nosuch"])
    current = account.annotate(rotate_now="leak")
    assert env.reason() == "InvalidSpec"
    assert (account.works(leaked), account.works(current)) == (False, True)


def test_a_role_that_an_administrator_disabled_stays_disabled(env):
    account = Account(env)
    leaked = account.credentials()
    env.operator("ALTER ROLE {me} NOLOGIN")
    account.annotate(rotate_now="leak")
    assert "is set to NOLOGIN" in env.says()[1]
    env.operator("ALTER ROLE {me} LOGIN")
    assert (account.works(leaked), account.works(account.reconcile())) == (False, True)
