"""A Custom login reads the columns that spec.columnGrants lists, and no others."""

# ruff: noqa: S608  the names in the statements are the test's own

import pytest

from hooks.login.grants import MAX_NAMES
from hooks.login.privileges import ABSENT_RECHECK, NAMED_RECHECK
from hooks.shared import manifests
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.privileges import (
    IN_SYNC,
    MISSING,
    allowed,
    assert_ready_with,
    columns,
    dump,
    empty_entry,
    entry,
    match_of,
    restore,
    set_access,
)
from tests.support.accounts.rotation import Account

USERS = "CREATE TABLE app.users (id serial, name text, secret text)"
NO_TABLE = [empty_entry("public")]
LISTED = [columns("app", "users", "id", "name")]
ID, NAME, SECRET = (f"SELECT {each} FROM app.users" for each in ("id", "name", "secret"))
OTHERS = ["TABLE app.users_id_seq", "UPDATE app.users SET name = ''", "DELETE FROM app.users"]


def usable(env, *more):
    return allowed(env, ID, NAME, SECRET, *OTHERS, *more)


@pytest.fixture
def role(env):
    """The role of a Ready login that may only read two columns."""
    env.as_owner("CREATE SCHEMA app", USERS)
    env.create_ready_login(access="Custom", grants=NO_TABLE, columnGrants=LISTED)
    return f"{env.name}_reader"


@pytest.mark.matrix
def test_columns_follow_manual_grants_recreation_renaming_and_removal(env, role):
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert usable(env, "TABLE app.users") == [ID, NAME]
    env.effects.clear()
    idle = env.sync_login()
    repeated = env.sync_login()
    assert repeated == idle
    assert env.effects == []
    assert idle.recheck == NAMED_RECHECK

    for change in (
        f"GRANT SELECT ON app.users TO {role}",  # revoking it erases the column grants too
        f"GRANT ALL (name, secret) ON app.users TO {role} WITH GRANT OPTION",
        f"DROP TABLE app.users; {USERS}",
        "ALTER TABLE app.users DROP name, ADD name text",
    ):
        env.as_owner(change)
        env.settle_login()
        assert_ready_with(env, IN_SYNC, change)
        assert usable(env) == [ID, NAME], change

    env.as_owner("ALTER TABLE app.users RENAME name TO old")
    env.settle_login()
    assert_ready_with(env, MISSING)
    response = env.sync_login()
    assert response.recheck == ABSENT_RECHECK
    assert match_of(env).endswith('do not exist: column "app"."users"."name"')
    assert allowed(env, ID, "SELECT old FROM app.users") == [ID]

    set_access(env, [empty_entry("app")])
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, ID) == []


@pytest.mark.exhaustive
@pytest.mark.matrix
@pytest.mark.usefixtures("role")
def test_rotation_restore_and_deletion(env):
    older = dump(env)
    set_access(env, NO_TABLE, columnGrants=[columns("app", "users", "id")])
    assert_ready_with(env, IN_SYNC)
    reader = Account(env, "reader")
    current = reader.rotate_twice()
    assert current.name == f"{reader.role}_b"
    assert usable(env) == [ID]
    for options in ((), ("--no-acl",)):
        restore(env, older, *options)
        env.settle_login()
        assert_ready_with(env, IN_SYNC)
        assert usable(env) == [ID]
    env.delete_login()
    assert env.login_resources() == set()
    assert reader.roles() == []


@pytest.mark.exhaustive
@pytest.mark.usefixtures("role")
def test_whole_table_overrides_columns_with_a_warning_and_can_be_narrowed_again(env):
    def warning():
        return manifests.condition(env.get(LOGINS, "reader", NAMESPACE), "Warning").get("message")

    set_access(env, [entry("app", "users")], columnGrants=LISTED)
    assert_ready_with(env, IN_SYNC)
    assert usable(env) == [ID, NAME, SECRET, OTHERS[0]]
    assert 'spec.columnGrants hides no column of table "app"."users"' in warning()
    set_access(env, "ReadWrite")
    assert_ready_with(env, IN_SYNC)
    set_access(env, NO_TABLE, columnGrants=LISTED)
    assert_ready_with(env, IN_SYNC)
    assert usable(env) == [ID, NAME]
    assert warning() is None


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_views_partitioned_tables_absent_objects_and_extension_types(env):
    env.as_owner("""
        CREATE SCHEMA ext; CREATE EXTENSION citext SCHEMA ext; CREATE SEQUENCE s;
        CREATE TABLE t (a int, b ext.citext) PARTITION BY LIST (a);
        CREATE TABLE part PARTITION OF t DEFAULT; CREATE VIEW v AS TABLE t
    """)
    listed = [columns("public", "t", "a"), columns("public", "v", "a"), columns("public", "part")]
    env.create_ready_login(access="Custom", grants=NO_TABLE, columnGrants=listed)
    reads = ["SELECT a FROM t", "SELECT a FROM v"]
    others = ["SELECT b FROM v", "SELECT count(*) FROM part"]
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *reads, *others) == reads

    listed += [columns("x", "t", "a"), columns("public", "x", "a"), columns("public", "t", "b")]
    listed += [columns("public", "s", "last_value")]
    set_access(env, NO_TABLE, columnGrants=listed)
    assert_ready_with(env, MISSING)
    assert 'schema "x"; table "public"."x"; column "public"."s"."last_value"' in match_of(env)
    assert 'For schema "ext", add the entry {schema: "ext", tables: []}' in match_of(env)


@pytest.mark.exhaustive
def test_more_listed_columns_than_access_control_lists_are_supported(env):
    tables = {f"t{t}": [f"c{t}_{c}" for c in range(MAX_NAMES)] for t in range(25)}
    env.as_owner(*(f"CREATE TABLE {t} ({' int, '.join(c)} int)" for t, c in tables.items()))
    listed = [columns("public", table, *names) for table, names in tables.items()]
    env.create_ready_login(access="Custom", grants=NO_TABLE, columnGrants=listed)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, "TABLE t24") == ["TABLE t24"]


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_listed_columns_stay_readable_while_a_locked_table_delays_the_narrowing(env):
    env.as_owner("CREATE SCHEMA app", USERS, "CREATE TABLE app.busy ()")
    env.create_ready_login()
    env.edit_login("reader", access="Custom", grants=NO_TABLE, columnGrants=LISTED)
    with env.session(env.owner_credentials()) as migration:
        migration.execute("BEGIN; LOCK TABLE app.busy")
        env.sync_login()
        assert usable(env) == [ID, NAME]

    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert usable(env, "TABLE app.busy") == [ID, NAME]
