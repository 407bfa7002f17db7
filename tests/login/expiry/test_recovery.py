"""An expired login after a restore of the server, a rebuild of the cluster or the vault's loss."""

import pytest

from metalocal.cluster.kinds import SECRET
from tests.support.accounts.adoption import adopt
from tests.support.accounts.closing import delete_without_finalizer, open_roles
from tests.support.accounts.controller import NAMESPACE
from tests.support.accounts.drill import rebuild
from tests.support.accounts.expiry import FUTURE, PAST, marked, pass_time, set_time, valid_until
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import assert_locked_out

pytestmark = pytest.mark.exhaustive


def lose_vault(env):
    for path in (env.path, f"{env.path}/reader"):
        env.services().credentials.destroy(path)


@pytest.mark.parametrize("time", [FUTURE, None], ids=["extension", "removal"])
def test_dump_from_before_an_edit_works_again_after_a_sync(env, account, restore, time):
    credentials = account.annotate(expires_at=PAST)
    restore()
    set_time(account, time)
    assert valid_until(account) == marked(PAST)

    code, output = adopt(env, "--apply", "restored")
    assert code == 0, output
    env.settle()
    account.reconcile()

    assert account.works(credentials)
    assert valid_until(account) == (time and marked(time))


def test_rebuilt_cluster_adopts_an_expired_login_and_ends_its_sessions(env, account, holder):
    credentials = account.credentials()
    holder.keep(credentials, env.name)
    pass_time(account)
    rebuild(env)
    env.settle()
    env.settle_login()
    assert account.condition("Ready").reason != "Expired"
    assert holder.sessions() == [account.role]

    code, output = adopt(env, "--apply", "retained,instance")
    assert code == 0, output
    assert holder.passwords() == []
    env.settle()
    env.settle_login()

    assert env.reason() == "Ready"
    assert account.condition("Ready").reason == "Expired"
    assert_locked_out(holder)
    assert env.cluster.get(SECRET, NAMESPACE, "reader-login") is None
    assert account.annotate(expires_at=FUTURE) == credentials


def test_adoption_does_not_reopen_a_closed_login_whose_successor_has_expired(env, account):
    credentials = account.credentials()
    delete_without_finalizer(env)
    env.sync_instance()
    assert open_roles(env) == []
    env.make_login()
    set_time(account, PAST)

    code, output = adopt(env, "--apply", "retained")

    assert code == 0, output
    assert not account.works(credentials)
    assert account.annotate(expires_at=FUTURE) == credentials
    assert account.works(credentials)


def test_adoption_by_an_expired_login_keeps_an_administrators_later_lock(env, account):
    env.as_superuser(f"ALTER ROLE {account.role} VALID UNTIL 'today'")
    locked = valid_until(account)
    delete_without_finalizer(env)
    env.sync_instance()
    env.make_login()
    set_time(account, PAST)

    code, output = adopt(env, "--apply", "retained")
    assert code == 0, output

    set_time(account, FUTURE)
    env.sync_login()
    assert valid_until(account) == locked
    assert "has expired (VALID UNTIL)" in account.condition("Ready").message


@pytest.mark.parametrize("fix", ["extend", "delete"])
def test_expired_login_does_not_hold_back_the_refill_of_its_tenant(env, account, fix):
    owner = Account(env)
    before = owner.credentials()
    credentials = account.annotate(expires_at=PAST)
    lose_vault(env)

    code, output = adopt(env, "--apply", "refill")
    assert code == 1
    assert "has expired (expires-at)" in output
    assert "infinity" not in output
    assert owner.reconcile() == before
    assert env.reason() == "Ready"

    if fix == "extend":
        account.annotate(expires_at=FUTURE)
        code, output = adopt(env, "--apply", "refill")
    else:
        env.delete_login()
        code, output = adopt(env)
    assert code == 0, output
    assert account.works(credentials) is (fix == "extend")


def test_new_password_adopts_an_expired_login_after_the_loss_of_cluster_and_vault(env, account):
    """An extension cannot help here, because no sync changes a role before its adoption."""
    before = Account(env).credentials()
    account.annotate(expires_at=PAST)
    secrets = env.cluster.list(SECRET, NAMESPACE)
    rebuild(env)
    for secret in secrets:
        metadata = {key: secret["metadata"][key] for key in ("name", "namespace", "annotations")}
        env.cluster.create(secret | {"metadata": metadata})
    lose_vault(env)
    code, output = adopt(env, "--apply", "retained,instance,refill")
    assert code == 1
    assert "expiring-logins.md#after-a-recovery" in output

    code, output = adopt(env, "--apply", "retained,credential")
    assert code == 0, output
    env.settle()
    env.settle_login()

    assert Account(env).credentials() == before
    assert account.condition("Ready").reason == "Expired"
    assert account.works(account.annotate(expires_at=FUTURE))
