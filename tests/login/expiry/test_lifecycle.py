"""A login is closed while the time in expires-at is in the past, and only then."""

from contextlib import suppress
from datetime import datetime

import pytest

from hooks.commands.why import LOGIN, text
from hooks.commands.why.json_output import document
from hooks.shared import manifests
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import try_sql
from tests.support.accounts.expiry import (
    FUTURE,
    LATER,
    PAST,
    create_expiring_login,
    expire_in_a_moment,
    marked,
    pass_time,
    valid_until,
)
from tests.support.accounts.privileges import entry
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import assert_locked_out
from tests.support.faults import FaultInjector, Killed
from tests.support.postgres.paused_client import PausedClient
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.postgres.statements import after_each_statement

WORKS = "The credentials in the Secret can log in to the database"
EXPIRED = (
    f"this login expired at {PAST}. A later time in expires-at, or removing that annotation, lets"
    " the same password log in again, unless you also set rotate-now. To end the access for good,"
    " delete this PostgreSQLLogin"
)


def conditions(account):
    return {each["type"]: each["status"] for each in account.manifest()["status"]["conditions"]}


@pytest.mark.matrix
def test_server_refuses_logins_by_itself_and_a_sync_ends_only_the_logins_sessions(
    env, account, holder
):
    env.create_ready_login("worker")
    credentials = account.credentials()
    holder.keep(credentials, env.name)
    with (
        env.session(env.owner_credentials()) as owner,
        env.session(env.credentials_of("worker")) as sibling,
    ):
        owner.execute("BEGIN; INSERT INTO invoices VALUES (2)")
        sibling.execute("BEGIN; TABLE invoices")
        env.events.take()

        expire_in_a_moment(account)
        assert holder.passwords() == []
        account.reconcile()

        assert try_sql(owner, "COMMIT") == SUCCEEDED
        assert try_sql(sibling, "TABLE invoices", "COMMIT") == SUCCEEDED
    assert_locked_out(holder)
    message = f"Ended the sessions of the expired role {account.role!r}"
    assert env.events.take() == [("reader", "SessionsEnded", message)]
    assert account.condition("Ready").reason == "Expired"
    assert account.credentials() == credentials
    assert account.attribute("rolcanlogin")


def test_expired_login_is_ready_without_a_warning_or_an_event(env, account):
    env.annotate("reader", kind=LOGINS, role_setings="{}")
    account.reconcile()
    assert conditions(account)["Warning"] == "True"
    pass_time(account)
    env.request_sync("now", LOGINS, "reader")

    account.reconcile()

    assert account.condition("Ready") == ("Expired", EXPIRED)
    assert conditions(account) == {"Ready": "True"}
    assert account.manifest()["status"]["phase"] == "Ready"
    assert account.manifest()["status"]["lastHandledSyncRequest"] == "now"
    assert env.events.take() == []


def test_role_has_the_time_before_it_can_log_in(env):
    def die_before_login(write):
        if write == "open":
            raise Killed

    env.make_login()
    env.annotate("reader", kind=LOGINS, expires_at=FUTURE)
    with suppress(Killed):
        env.sync("reader", kind=LOGINS, wrap=FaultInjector(before=die_before_login).services)

    query = "SELECT rolcanlogin, rolvaliduntil FROM pg_roles WHERE rolname = %s"
    state = env.postgres.sql(query, [f"{env.name}_reader"])
    assert state == [(False, datetime.fromisoformat(marked(FUTURE)))]


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_pending_time_is_shown_and_changes_without_disturbing_a_session(env, account, holder):
    holder.keep(account.credentials(), env.name)
    assert account.condition("Ready") == ("Ready", f"this login expires at {FUTURE}. {WORKS}")
    assert "Warning" not in conditions(account)

    for time in (LATER, FUTURE, "9999-12-31T23:59:59Z"):
        account.annotate(expires_at=time)
        assert valid_until(account) == marked(time)
        assert account.condition("Ready").message == f"this login expires at {time}. {WORKS}"
    account.annotate(expires_at=None)

    assert valid_until(account) is None
    assert "expires" not in account.condition("Ready").message
    assert holder.sessions() == [account.role]


@pytest.mark.exhaustive
@pytest.mark.parametrize("time", [LATER, None], ids=["later time", "removed"])
def test_edit_reopens_the_login_with_the_same_password(account, time):
    credentials = account.credentials()
    account.annotate(expires_at=PAST)
    assert not account.works(credentials)

    published = account.annotate(expires_at=time)

    assert published == credentials
    assert account.works(credentials)
    assert account.condition("Ready").reason == "Ready"
    assert conditions(account) == {"Ready": "True", "PrivilegesMatch": "True"}


@pytest.mark.exhaustive
def test_login_that_is_created_after_its_time_gets_nothing_until_it_has_a_later_one(env):
    account = create_expiring_login(env, PAST)
    assert account.condition("Ready").reason == "Expired"
    assert env.login_resources() == set()
    assert env.cluster.get(SECRET, NAMESPACE, "reader-login") is None

    credentials = account.annotate(expires_at=FUTURE)

    assert account.works(credentials)
    assert valid_until(account) == marked(FUTURE)


@pytest.mark.exhaustive
@pytest.mark.parametrize("time", [FUTURE, PAST], ids=["with a role", "without one"])
def test_expired_login_can_be_deleted(env, time):
    create_expiring_login(env, time)
    env.annotate("reader", kind=LOGINS, expires_at=PAST)
    env.settle_login()

    env.delete_login()

    assert env.login_resources() == set()


@pytest.mark.exhaustive
def test_mistake_holds_a_new_login_and_keeps_the_time_of_an_existing_one(env, account):
    new = create_expiring_login(env, "30d", "worker")
    account.annotate(expires_at=None, expire_at=LATER)

    assert new.condition("Ready").reason == "InvalidSpec"
    assert "such as 2030-01-31T17:00:00Z" in new.condition("Ready").message
    assert new.roles() == []
    assert valid_until(account) == marked(FUTURE)
    assert "Rename it to database.ddupan.top/expires-at" in account.condition("Warning").message


@pytest.mark.exhaustive
def test_login_that_is_not_ready_asks_for_a_sync_at_its_time_and_loses_its_sessions(
    env, account, holder, monkeypatch
):
    holder.keep(account.credentials(), env.name)
    env.edit(deletionPolicy="Retain")
    env.delete()
    env.settle()
    monkeypatch.setattr(env, "now", datetime.fromisoformat(FUTURE))
    env.wait(-1)

    before = env.sync_login()
    pass_time(account)
    env.sync_login()

    assert before.recheck == 1.5
    assert account.condition("Ready").reason == "TenantNotReady"
    assert_locked_out(holder)


@pytest.mark.exhaustive
def test_client_that_finishes_its_login_after_the_first_sync_is_ended_by_the_next(
    env, account, monkeypatch
):
    client = PausedClient(env, account.credentials())
    pass_time(account)
    monkeypatch.setattr(env, "now", datetime.fromisoformat(PAST))
    env.wait(0.5)
    intervals = []
    for _ in range(3):
        intervals.append(env.sync_login().recheck)
        env.wait(intervals[-1])

    with client.finish() as session:
        assert try_sql(session, "TABLE invoices") == SUCCEEDED
        env.sync_login()
        assert try_sql(session, "TABLE invoices") != SUCCEEDED
    assert intervals == [1, 2, 4]


@pytest.mark.exhaustive
def test_privileges_of_an_expired_login_are_narrowed_and_granted_when_it_reopens(env):
    env.as_owner("CREATE TABLE invoices (); CREATE TABLE pay (); CREATE TABLE audit ()")
    env.create_ready_login(access="Custom", grants=[entry("public", "invoices", "pay")])
    account = Account(env, "reader")
    readable = (
        "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace"
        " AND has_table_privilege(%s, oid, 'SELECT') ORDER BY 1"
    )
    account.annotate(expires_at=PAST)

    env.edit_login("reader", grants=[entry("public", "audit", "invoices")])
    account.reconcile()
    assert account.condition("Ready").reason == "Expired"
    assert conditions(account) == {"Ready": "True"}
    assert env.query_column(readable, account.role, database=env.name) == ["invoices"]

    account.annotate(expires_at=None)
    assert env.query_column(readable, account.role, database=env.name) == ["audit", "invoices"]


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_idle_sync_writes_nothing_before_the_time_and_after_it(env):
    env.create_ready_login()
    account = Account(env, "reader")
    for time in (FUTURE, PAST):
        account.annotate(expires_at=time)
        first = env.sync_login()
        injector = FaultInjector()
        env.effects.clear()

        second = env.sync("reader", kind=LOGINS, wrap=injector.services)

        assert injector.writes == []
        assert env.effects == []
        assert second == first


@pytest.mark.exhaustive
def test_login_without_the_annotation_makes_no_further_query(env, monkeypatch):
    def statements_of_an_idle_sync():
        statements.clear()
        env.sync_login()
        return list(statements)

    env.create_ready_login()
    account = Account(env, "reader")
    account.reconcile()
    statements = []
    after_each_statement(monkeypatch, lambda statement, _cursor: statements.append(statement))

    without = statements_of_an_idle_sync()
    account.annotate(expires_at=FUTURE)
    with_time = statements_of_an_idle_sync()
    account.annotate(expires_at=None)

    assert len(with_time) == len(without) + 1
    assert statements_of_an_idle_sync() == without


@pytest.mark.exhaustive
def test_why_shows_a_pending_time_and_then_the_expiry(env, account):
    def explain():
        manifest = account.manifest()
        arguments = (LOGIN, manifest, env.logins.explain(manifest, env.services()), "hooks")
        return " ".join(text(*arguments).split()), document(*arguments)

    printed, fields = explain()
    assert f"this login expires at {FUTURE}. ok TenantFound" in printed
    assert fields["message"] == f"this login expires at {FUTURE}. All checks passed"
    assert "warning" not in fields

    account.annotate(expires_at=PAST)
    printed, fields = explain()
    assert printed.startswith("PostgreSQLLogin team-a/reader has expired.")
    assert f"Expired: {EXPIRED}" in printed
    assert "infinity" not in printed
    assert (fields["ready"], fields["reason"]) == ("True", "Expired")
    assert manifests.condition(account.manifest(), "Ready")["message"] == fields["message"]
