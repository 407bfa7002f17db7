"""A refresh that has left another password in the Secret is repeated, with a backoff."""

from contextlib import contextmanager

import pytest

from hooks.account.secret.external_secret import STALE_REFRESH
from hooks.shared import manifests
from hooks_demo.external_secrets.controller import KvStore
from tests.support.accounts.rotation import Account

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def account(env):
    env.create_ready_tenant()
    return Account(env)


@contextmanager
def lagging_store(env):
    """Let External Secrets read only the present version, and yield the times of its reads."""
    present = {key: env.secret()[key] for key in ("username", "password")}
    times = set()

    def read(*_):
        times.add(env.now)
        return present

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(KvStore, "read", read)
        yield times


def run_for(env, seconds):
    """Sync as Metacontroller does: after each change of the child, and when a recheck is due."""
    while seconds > 0:
        before = env.child()
        response = env.sync()
        env.project()
        if env.child() == before:
            env.wait(min(response.recheck, seconds))
            seconds -= response.recheck


@pytest.mark.parametrize("is_ready", [True, False])
def test_secret_gets_the_new_password_within_seconds(env, account, is_ready):
    leaked = account.credentials()
    if not is_ready:
        env.edit(extensions=["unavailable"])
        run_for(env, 600)
    with lagging_store(env):
        published = account.annotate(rotate_now="leak")
    assert published == leaked
    assert not account.works(leaked)
    run_for(env, 6)
    assert account.works(account.credentials())


def test_secret_that_keeps_differing_is_refreshed_once_a_minute(env, account):
    with lagging_store(env) as reads:
        account.annotate(rotate_now="leak")
        run_for(env, 300)
        assert len(reads) < 15
        reads.clear()
        run_for(env, 300)
    assert len(reads) == 5
    assert env.reason() == "CredentialProjectionFailed"


def test_pending_refresh_is_not_requested_twice(env):
    env.create_ready_tenant()
    env.wait(600)
    env.annotate(rotate_now="leak")
    env.sync()
    env.sync()
    assert STALE_REFRESH not in manifests.annotations(env.child())
