"""Nothing but an edit of expires-at reopens an expired login, and no edit lifts another lock."""

from itertools import count

import pytest

from hooks import clients
from hooks.clients.postgres.values import RETIRED_AT
from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.controller import LOGINS
from tests.support.accounts.environment import try_sql
from tests.support.accounts.expiry import (
    FUTURE,
    LATER,
    PAST,
    marked,
    pass_time,
    set_time,
    valid_until,
)
from tests.support.accounts.withdrawal import (
    assert_locked_out,
    hanging,
    replace_recorded_oid,
    run_advice,
    sealed,
    sync_until,
    sync_with_slow_vault,
)
from tests.support.faults import FaultInjector
from tests.support.postgres.sqlstates import SUCCEEDED

pytestmark = pytest.mark.exhaustive

OWN_PASSWORD = "SET password_encryption = 'scram-sha-256'; ALTER ROLE CURRENT_USER PASSWORD 'mine'"


def is_retired(account):
    return account.attribute(f"rolvaliduntil = '{RETIRED_AT}'")


@pytest.mark.matrix
def test_open_roles_of_a_rotation_expire_and_reopen_and_the_retired_one_stays_retired(
    env, account, holder
):
    for credentials in (account.start(), account.next_interval()):
        holder.keep(credentials, env.name)
    slots = [f"{account.role}_a", f"{account.role}_b"]
    assert [valid_until(account, slot) for slot in slots] == [marked(FUTURE)] * 2

    published = account.annotate(expires_at=PAST)
    assert_locked_out(holder)
    assert account.next_interval() == published
    assert account.condition().reason is None
    assert "nextRotation" not in env.logins.explain(account.manifest(), env.services()).details

    account.annotate(expires_at=LATER, rotate_every="3650d")
    assert holder.passwords() == slots
    assert is_retired(account)
    assert account.condition().reason == "OnSchedule"
    assert account.condition("Warning").reason is None


@pytest.mark.parametrize("time", [LATER, None], ids=["moved", "removed"])
def test_retired_original_role_returns_with_the_current_time(env, account, time):
    account.rotate_twice()
    account.annotate(expires_at=time)
    assert is_retired(account)
    assert "RoleRetiredAgain" not in env.events.take_reasons()

    published = account.annotate(rotate_every=None)

    assert published.name == account.role
    assert valid_until(account) == (time and marked(time))


@pytest.mark.parametrize("outage", [sealed, hanging])
def test_sessions_end_while_the_vault_is_down(env, account, holder, outage):
    holder.keep(account.credentials(), env.name)
    pass_time(account)

    with outage(env) as wrap:
        response = env.sync("reader", kind=LOGINS, wrap=wrap)

    assert_locked_out(holder)
    assert account.condition("Ready").reason == "Expired"
    assert len(response.children) == 1


def test_sessions_end_although_each_request_to_the_vault_takes_seconds(env, account, holder):
    holder.keep(account.credentials(), env.name)
    pass_time(account)

    sync_with_slow_vault(account, 4.9)

    assert_locked_out(holder)


@pytest.mark.parametrize("begin", ["BEGIN", "SELECT"], ids=["open transaction", "committed"])
def test_password_that_the_holder_has_set_expires_too(env, account, holder, begin):
    stored = account.credentials()
    own = Credentials(account.role, "mine")
    session = holder.keep(stored, env.name)
    assert try_sql(session, begin, OWN_PASSWORD) == SUCCEEDED

    account.annotate(expires_at=PAST)
    assert_locked_out(holder)
    assert not account.works(own)

    account.annotate(expires_at=FUTURE)
    assert account.works(stored)
    assert not account.works(own)


@pytest.mark.parametrize("rotations", [0, 1, 2])
def test_revocation_does_not_reopen_an_expired_login(env, account, holder, rotations):
    for rotate in (account.start, account.next_interval)[:rotations]:
        rotate()
    holder.keep(account.credentials(), env.name)
    account.annotate(expires_at=PAST)
    expired = manifests.condition(account.manifest(), "Ready")
    env.wait(10)

    new = account.annotate(rotate_now="leak")
    assert account.handled_token() == "leak"
    assert manifests.condition(account.manifest(), "Ready") == expired
    assert not account.works(new)

    account.annotate(expires_at=FUTURE)
    assert account.works(new)
    assert_locked_out(holder)


@pytest.mark.parametrize("time", [PAST, FUTURE], ids=["after the time", "with an extension"])
def test_revocation_with_a_sealed_vault_leaves_no_old_password(env, account, holder, time):
    holder.keep(account.credentials(), env.name)
    account.annotate(expires_at=PAST)
    set_time(account, time, rotate_now="leak")

    with sealed(env):
        account.reconcile()
        reported = account.manifest()["status"]
        env.wait(10)
        account.reconcile()
        assert account.manifest()["status"] == reported
        assert account.condition("Ready").reason == "DependencyUnavailable"
        assert_locked_out(holder)
    account.reconcile()
    new = account.annotate(expires_at=FUTURE)

    assert account.works(new)
    assert_locked_out(holder)


@pytest.mark.parametrize("rotations", [0, 1])
def test_password_that_was_replaced_in_the_vault_does_not_return(env, account, rotations):
    if rotations:
        account.start()
    old = account.annotate(expires_at=PAST)
    new = Credentials(old.name, "written-while-it-was-expired")
    store = env.services().credentials
    path = f"{env.path}/reader"
    store.store(path, clients.Credentials(new.name, new.password), after=store.read(path).version)
    env.events.take()
    account.reconcile()
    assert account.condition("Ready").reason == "Expired"
    message = f"Set the stored password on the expired role {new.name!r}"
    assert env.events.take() == [("reader", "PasswordChanged", message)]
    idle = FaultInjector()
    env.sync("reader", kind=LOGINS, wrap=idle.services)
    assert idle.writes == []

    with sealed(env):
        account.annotate(expires_at=FUTURE)
        assert not account.works(old)

    assert account.reconcile() == new
    assert account.works(new)
    assert account.condition("Ready").reason == "Ready"


def test_reopening_waits_for_a_narrowing_that_fails(env, account):
    env.edit_login("reader", access="ReadWrite")
    account.reconcile()
    credentials = account.annotate(expires_at=PAST)
    env.as_superuser("ALTER ROLE {me} NOLOGIN")
    env.edit_login("reader", access="ReadOnly")

    account.annotate(expires_at=FUTURE)
    assert not account.works(credentials)
    assert account.condition("Ready").reason == "ProvisioningFailed"

    env.as_superuser("ALTER ROLE {me} LOGIN")
    account.reconcile()
    with env.session(credentials) as session:
        assert try_sql(session, "SELECT FROM invoices") == SUCCEEDED
        assert try_sql(session, "DELETE FROM invoices") != SUCCEEDED


def test_extension_waits_for_a_revocation_that_fails(env, account, holder):
    holder.keep(account.credentials(), env.name)
    account.annotate(expires_at=PAST)
    set_time(account, FUTURE, rotate_now="leak")
    injector = FaultInjector("refused", at=0)

    env.sync("reader", kind=LOGINS, wrap=injector.services)
    assert injector.writes[0] == "lock_out"
    assert_locked_out(holder)

    new = account.reconcile()
    assert account.works(new)
    assert_locked_out(holder)


@pytest.mark.parametrize("lock", ["NOLOGIN", "VALID UNTIL '2001-01-01'", "VALID UNTIL 'today'"])
def test_administrators_lock_outlasts_an_extension_and_a_removal(env, account, lock):
    credentials = account.credentials()
    account.annotate(expires_at=PAST)
    env.as_superuser(f"ALTER ROLE {account.role} {lock}")
    account.reconcile()

    for time in (FUTURE, None):
        account.annotate(expires_at=time)
        assert not account.works(credentials)
        assert account.condition("Ready").reason == "ProvisioningFailed"


def test_advice_for_an_administrators_earlier_time_restores_that_of_the_annotation(env, account):
    env.as_superuser(f"ALTER ROLE {account.role} VALID UNTIL '2001-01-01'")
    credentials = account.reconcile()

    run_advice(env, account.condition("Ready").message)

    assert account.works(credentials)
    assert valid_until(account) == marked(FUTURE)


def test_administrators_infinity_lasts_until_the_next_sync(env, account, holder):
    credentials = account.annotate(expires_at=PAST)
    env.as_superuser(f"ALTER ROLE {account.role} VALID UNTIL 'infinity'")
    holder.keep(credentials, env.name)

    env.sync_login()

    assert_locked_out(holder)


def test_slot_with_another_oid_is_reported_instead_of_the_expiry(env, account, holder):
    slot = account.start()
    holder.keep(slot, env.name)
    replace_recorded_oid(env, slot.name)

    account.annotate(expires_at=PAST)
    reason, message = account.condition("Ready")
    assert reason == "Conflict"
    assert holder.sessions() == [slot.name]

    run_advice(env, message)
    account.reconcile()
    assert account.condition("Ready").reason == "Expired"
    assert_locked_out(holder)


@pytest.mark.release
@pytest.mark.parametrize("fault", ["crash", "deadline"])
def test_expiry_is_all_or_nothing_and_converges_after_each_statement(
    env, account, holder, monkeypatch, fault
):
    open_roles = (account.start(), account.next_interval())
    outcomes = set()
    for step in count(1):
        for credentials in open_roles:
            holder.keep(credentials, env.name)
        set_time(account, PAST)
        if not sync_until(account, monkeypatch, step, fault):
            break
        (works,) = {account.works(each) for each in open_roles}
        has_sessions = bool(holder.sessions())
        outcomes.add((works, has_sessions))
        assert account.condition("Ready").reason != "Expired" or not has_sessions, step
        assert account.manifest()["status"]["phase"] == "Ready", step
        account.reconcile()
        assert account.condition("Ready").reason == "Expired", step
        assert holder.sessions() == [], step
        account.annotate(expires_at=FUTURE)
        assert is_retired(account), step
    assert outcomes == {(True, True), (False, True), (False, False)}


@pytest.mark.release
def test_extension_with_a_revocation_reopens_no_old_password_after_any_statement(
    account, monkeypatch
):
    for step in count(1):
        leaked = account.annotate(expires_at=PAST)
        set_time(account, FUTURE, rotate_now=f"leak-{step}")
        is_interrupted = sync_until(account, monkeypatch, step, "crash")
        assert not account.works(leaked), step
        new = account.reconcile()
        assert account.works(new), step
        assert not account.works(leaked), step
        if not is_interrupted:
            break
    assert step > 10
