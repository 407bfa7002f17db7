"""A revocation completes although each request to the vault takes four seconds."""

from contextlib import suppress

import pytest

from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import assert_locked_out, sealed, sync_with_slow_vault
from tests.support.faults import FaultInjector, Killed

pytestmark = pytest.mark.exhaustive

SECONDS = 4
SECONDS_ONCE_STORED = 3
"""An interrupted attempt's version is reused, which takes two requests to confirm."""
SYNCS = 4
"""Two for the revocation, and two to refresh the Secret and test it."""


def request(account):
    account.env.annotate(account.name, kind=account.kind, rotate_now="leak")


def lock_out(account):
    request(account)
    with sealed(account.env):
        account.env.sync(account.name, kind=account.kind)


def store_password(account):
    request(account)
    injector = FaultInjector("killed after", at=1)
    with suppress(Killed):
        account.env.sync(account.name, kind=account.kind, wrap=injector.services)


def change_password(account):
    """The holder of the leaked password has replaced it, so the test login fails."""
    account.sql("SET ROLE NONE; ALTER ROLE SESSION_USER PASSWORD 'taken over'")
    request(account)


def revoke_before(account):
    """The vault has many versions from before an earlier revocation."""
    for number in range(5):
        account.env.put(username=account.credentials().name, password=f"earlier-{number}")
    account.annotate(rotate_now="earlier")
    store_password(account)


@pytest.mark.parametrize("kind", ["Tenant", "login"])
@pytest.mark.parametrize("is_rotating", [False, True], ids=["static", "rotating"])
@pytest.mark.parametrize("begin", [request, lock_out, store_password, change_password])
def test_revocation_completes(env, leaver, kind, is_rotating, begin):
    seconds = SECONDS_ONCE_STORED if begin is store_password else SECONDS
    if kind == "login":
        env.create_ready_login()
    account = Account(env, "reader" if kind == "login" else "")
    leaver.keep(account.start() if is_rotating else account.credentials(), env.name)
    begin(account)

    for _ in range(SYNCS):
        sync_with_slow_vault(account, seconds)

    assert account.handled_token() == "leak"
    assert account.condition("Ready").reason == "Ready"
    assert account.works(account.credentials())
    assert_locked_out(leaver)


def test_revocation_searches_no_history(env):
    account = Account(env)
    revoke_before(account)

    for _ in range(SYNCS):
        sync_with_slow_vault(account, SECONDS_ONCE_STORED)

    assert account.handled_token() == "leak"
    assert account.works(account.credentials())


def test_revocation_recreates_a_missing_slot(env):
    account = Account(env)
    slot = account.start()
    env.as_superuser(f"DROP ROLE {slot.name}")
    request(account)

    for _ in range(SYNCS):
        sync_with_slow_vault(account, SECONDS)

    assert account.handled_token() == "leak"
    assert account.works(account.credentials())


def test_revocation_makes_five_requests_with_the_check_of_the_mount(env):
    account = Account(env)
    request(account)

    requests = sync_with_slow_vault(account, 0)

    assert requests == 5
    assert account.handled_token() == "leak"
