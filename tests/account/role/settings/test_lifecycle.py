"""Declared role settings are set, kept and reset, and never disturb the controller."""

from contextlib import closing
from dataclasses import replace
from typing import NamedTuple

import pytest

from hooks.account.options.setting_values import ALLOWED
from hooks.clients import Credentials
from hooks.clients.instances import endpoint_of
from hooks.core.options import PREFIX
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.drill import rebuild
from tests.support.accounts.environment import NOTHING, major_version
from tests.support.accounts.privileges import close_public_schema
from tests.support.accounts.restore import run_adoption
from tests.support.accounts.role_settings import (
    assert_idle,
    most_hostile,
    other_warnings,
    shown,
    stored,
    warning,
)
from tests.support.accounts.rotation import Account, attempt_blocked_rotation
from tests.support.docs.examples import examples
from tests.support.docs.pages import DOCS

pytestmark = pytest.mark.matrix

DECLARED = '{search_path: "app, public", statement_timeout: 30s}'
STORED = {"search_path=app, public", "statement_timeout=30s"}


def create(env, kind, text=DECLARED):
    """Create an account with the annotation, and sync it once."""
    if kind == "tenant":
        env.make_tenant(deletionPolicy="Delete")
        env.annotate(role_settings=text)
        env.sync()
    else:
        env.create_ready_tenant()
        close_public_schema(env)
        env.make_login()
        env.annotate("reader", kind=LOGINS, role_settings=text)
        env.sync_login()
    env.project()
    return Account(env, "reader" if kind == "login" else "")


def by_hand(account, change):
    account.env.as_superuser(f"ALTER ROLE {account.role} IN DATABASE {{me}} {change}")


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("kind", ["tenant", "login"])
def test_settings_are_set_changed_and_reset(env, kind):
    account = create(env, kind)
    assert shown(account, "search_path", "statement_timeout") == ("app, public", "30s")
    account.reconcile()
    assert warning(account) is None
    assert_idle(account)

    by_hand(account, "SET work_mem = '7MB'")
    by_hand(account, "RESET search_path")
    account.reconcile()
    assert stored(account) == {*STORED, "work_mem=7MB"}

    account.annotate(role_settings='search_path: $user, "Sales Data"\ntimezone: europe/berlin')
    assert shown(account, "search_path", "TimeZone", "statement_timeout") == (
        '"$user", "Sales Data"',
        "Europe/Berlin",
        "0",
    )
    assert_idle(account)

    by_hand(account, "SET timezone = 'Asia/Tokyo'")
    account.annotate(role_settings=None)
    assert stored(account) == {"work_mem=7MB", "TimeZone=Asia/Tokyo"}
    by_hand(account, """SET search_path = "$user", "Sales Data" """)  # no longer the controller's
    assert_idle(account)


@pytest.mark.exhaustive
@pytest.mark.parametrize("kind", ["tenant", "login"])
def test_surprising_values_are_applied_with_a_warning(env, kind):
    account = create(env, kind, "TimeZone: GMT+8\nDateStyle: SQL, DMY")
    account.reconcile()
    assert warning(account) == (
        f"annotation {PREFIX}role-settings: TimeZone GMT+8 gives sessions the offset -08, because"
        " PostgreSQL counts hours west of Greenwich. Use the name of a time zone, such as"
        f" Asia/Singapore for +08 or Pacific/Pitcairn for -08. Annotation {PREFIX}role-settings:"
        " DateStyle SQL, DMY breaks psycopg and other drivers. Use the format ISO, and format"
        " dates with to_char"
    )
    assert stored(account) == {"TimeZone=GMT+8", "DateStyle=SQL, DMY"}
    with env.session(account.credentials()) as session, pytest.raises(NotImplementedError):
        session.execute("SELECT now()").fetchone()
    assert_idle(account)
    account.annotate(role_settings="TimeZone: Asia/Singapore\nDateStyle: ISO, DMY")
    assert warning(account) is None


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("kind", ["tenant", "login"])
def test_lost_case_is_reported_until_the_path_is_written_as_in_sql(env, kind):
    account = create(env, kind, "search_path: Sales, public")
    env.annotate(schemas="Sales")
    env.settle()
    account.reconcile()
    assert "search_path has 'sales', but the Tenant lists the schema 'Sales'" in warning(account)
    assert shown(account, "search_path") == ("sales, public",)

    account.annotate(role_settings='search_path: "Sales", public')
    assert warning(account) is None
    assert account.sql("SELECT current_schema()") == [("Sales",)]


def test_documented_example_applies(env):
    found = (
        each["metadata"].get("annotations", {}) for each in examples(DOCS / "guides/databases.md")
    )
    (text,) = filter(None, (each.get(f"{PREFIX}role-settings") for each in found))
    account = create(env, "tenant", text)
    assert stored(account) == STORED


def refused_by(env):
    """Return annotations that only the server can refuse, with a part of each fix."""
    cases = {
        "timezone: Mars/Olympus": "does not accept 'Mars/Olympus'; pg_timezone_names",
        "datestyle: ISO, SQL": "Correct DateStyle",
    }
    if major_version(env) < 17:
        cases["transaction_timeout: 1min"] = "needs PostgreSQL 17 or later"
    return cases


@pytest.mark.exhaustive
def test_mistake_undoes_nothing_and_causes_no_write(env):
    account = create(env, "tenant")
    for text, fix in {"role: postgres": "Remove role", **refused_by(env)}.items():
        account.annotate(role_settings=f"jit: off\n{text}")
        assert fix in warning(account)
        assert stored(account) == STORED
        assert_idle(account)
    by_hand(account, "RESET ALL")
    account.annotate(role_settings=None, role_setings="jit: off")
    assert "Rename it" in warning(account)
    assert stored(account) == STORED


def test_value_that_the_server_refuses_holds_a_new_object(env):
    env.make_tenant()
    for text, fix in refused_by(env).items():
        env.annotate(role_settings=text)
        env.settle()
        reason, message = env.status()
        assert reason == "InvalidSpec"
        assert fix in message
        assert env.snapshot() == NOTHING
    env.annotate(role_settings=None)
    env.settle()
    close_public_schema(env)
    env.make_login()
    env.annotate("reader", kind=LOGINS, role_settings="timezone: Mars/Olympus")
    env.settle_login()
    assert env.status_of("reader").reason == "InvalidSpec"
    assert env.login_resources() == set()


@pytest.mark.exhaustive
@pytest.mark.parametrize("kind", ["tenant", "login"])
def test_settings_hold_through_rotation(env, kind):
    account = create(env, kind)
    for credentials in (previous := account.start(), account.next_interval()):
        assert shown(account, "search_path", credentials=credentials) == ("app, public",)
    # Rotation copies settings only while the account is Ready, which it is not without its Secret.
    env.annotate(account.name, kind=account.kind, role_settings="work_mem: 5MB")
    env.remove(SECRET, secret_of(account))
    env.sync(account.name, kind=account.kind)
    assert [stored(account, role) for role in account.roles()] == [{"work_mem=5MB"}] * 3
    assert shown(account, "work_mem", credentials=previous) == ("5MB",)
    env.project()
    account.reconcile()
    assert_idle(account)


def secret_of(account):
    name = account.manifest()["status"]["credential"]["secretRef"]["name"]
    return account.env.get(SECRET, name, NAMESPACE)


class Accounts(NamedTuple):
    owner: Account
    reader: Account


def create_both_accounts(env):
    reader = create(env, "login")
    reader.reconcile()
    owner = Account(env)
    owner.annotate(role_settings=DECLARED)
    return Accounts(owner, reader)


@pytest.mark.exhaustive
def test_adoption_keeps_the_record_even_with_a_refused_value(env):
    accounts = create_both_accounts(env)
    for each in accounts:
        env.annotate(each.name, kind=each.kind, role_settings="timezone: Mars/Olympus")
    rebuild(env)
    adoption = run_adoption(env, "retained", "instance")
    assert adoption.problems == ()
    for each in accounts:
        each.reconcile()
        assert "Mars/Olympus" in warning(each)
        assert stored(each) == STORED
        each.annotate(role_settings=None)
        assert stored(each) == set()


@pytest.mark.exhaustive
def test_settings_hold_through_the_restore_of_a_dump(env, restore):
    accounts = create_both_accounts(env)
    for each in accounts:
        each.start()
    restore()
    for role in accounts.reader.roles():  # as if its database had been dumped without --create
        env.as_superuser(f"ALTER ROLE {role} IN DATABASE {{me}} RESET ALL")
    adoption = run_adoption(env, "restored")
    assert adoption.problems == ()
    for each in accounts:
        each.reconcile()
        assert warning(each) is None
        assert shown(each, "search_path") == ("app, public",)
        each.annotate(role_settings="statement_timeout: 30s")
        assert stored(each, each.credentials().name) == {"statement_timeout=30s"}


@pytest.mark.exhaustive
def test_settings_apply_before_the_registry_is_migrated(env):
    env.create_ready_tenant()
    account = Account(env)
    rename = "ALTER TABLE tenant_registry.tenant RENAME {} TO {}"
    env.as_superuser(rename.format("role_settings", "hidden"))
    try:
        account.annotate(role_settings=DECLARED)
        assert "until the registry is migrated" in warning(account)
        assert stored(account) == STORED
        assert_idle(account)
    finally:
        env.as_superuser(rename.format("hidden", "role_settings"))
    account.reconcile()
    account.annotate(role_settings=None)
    assert warning(account) is None
    assert stored(account) == set()


def test_value_in_another_encoding_is_corrected(env):
    env.make_tenant()
    env.annotate(encoding="LATIN1", locale="C", role_settings=DECLARED)
    env.settle()
    env.as_owner("ALTER ROLE {me} IN DATABASE {me} SET search_path = 'é'")
    account = Account(env)
    account.reconcile()
    assert warning(account) is None
    assert stored(account) == STORED


@pytest.mark.exhaustive
def test_value_in_another_encoding_does_not_block_a_revocation(env):
    env.make_tenant()
    env.annotate(encoding="LATIN1", locale="C")
    env.settle()
    env.as_owner("ALTER ROLE {me} SET search_path = 'é'")
    account = Account(env)
    leaked = account.credentials()
    current = account.annotate(rotate_now="leak")
    assert not account.works(leaked)
    assert account.works(current)
    message = attempt_blocked_rotation(account)
    assert "reset some of them" in message


def test_no_allowed_parameter_reaches_the_controllers_sessions(env):
    account = create(env, "tenant", most_hostile(env))
    endpoint = replace(endpoint_of(env.get(INSTANCES, "shared")), database=env.name)
    login = Credentials(account.credentials().name, account.credentials().password)
    query = "SELECT name, source FROM pg_settings WHERE name = ANY(%s)"
    opened = env.services().postgres._open(endpoint, login, require_auth="scram-sha-256")  # noqa: SLF001
    with closing(opened) as session:
        sources = dict(session.rows(query, [list(ALLOWED)]))
    parameters = [entry.partition("=")[0] for entry in stored(account)]
    assert sources == dict.fromkeys(parameters, "client")


@pytest.mark.exhaustive
def test_syncs_that_write_succeed_with_the_most_hostile_values(env):
    env.make_tenant(deletionPolicy="Delete", extensions=["citext"])
    env.annotate(role_settings=most_hostile(env), schemas="trap")
    env.settle()
    close_public_schema(env)
    env.as_superuser(
        "CREATE FUNCTION trap.current_database() RETURNS int LANGUAGE sql AS 'SELECT 1 / 0'",
        "SET ROLE {me}; CREATE TABLE trap.pg_class (); CREATE TABLE public.orders (id serial)",
        database=env.name,
    )
    owner = Account(env)
    published = owner.rotate_twice()
    assert published.name == f"{env.name}_b"

    env.edit(extensions=["citext", "hstore"])
    owner.annotate(schemas="trap, audit")
    assert other_warnings(owner) is None
    assert env.extensions() == {"citext", "hstore"}
    assert env.query_column("SELECT to_regnamespace('audit')::text", database=env.name) == ["audit"]

    env.make_login(access="ReadWrite")
    env.annotate("reader", kind=LOGINS, role_settings=most_hostile(env))
    env.settle_login()
    reader = Account(env, "reader")
    published = reader.rotate_twice()
    assert published.name == f"{reader.role}_b"
    may_insert = "SELECT has_table_privilege(%s, 'public.orders', 'INSERT')"
    assert env.query_column(may_insert, reader.role, database=env.name) == [True]
    env.edit_login("reader", access="ReadOnly")
    for each in (reader, owner):
        leaked = each.credentials()
        published = each.annotate(rotate_now="leak")
        assert published != leaked
        assert other_warnings(each) is None
        assert stored(each, f"{each.role}_b") == stored(owner)
    assert env.query_column(may_insert, reader.role, database=env.name) == [False]

    env.delete_login()
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert owner.roles() == []
    assert reader.roles() == []
