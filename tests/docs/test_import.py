"""The import from another operator, and the search for a role's members after a leak."""

import re
from contextlib import ExitStack

import psycopg
import pytest

from tests.support.accounts.adoption import adopt, create_role
from tests.support.accounts.environment import CLOSE_PUBLIC_SCHEMA, major_version, try_sql
from tests.support.accounts.rotation import Account
from tests.support.docs.advice import psql
from tests.support.docs.manual import Manual
from tests.support.docs.pages import commands, sql_blocks
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

pytestmark = pytest.mark.matrix

MOVETOKUBE = "Import from movetokube's postgres-operator"
READ = "SELECT FROM app.invoices, app.queue"
WRITE = "INSERT INTO app.invoices DEFAULT VALUES; INSERT INTO app.queue DEFAULT VALUES"
MIGRATE = "ALTER TABLE app.invoices ADD x int; ALTER TABLE app.invoices DROP x"


def run_as_superuser(env, block):
    """Run a block in the Tenant's database, and return its rows."""
    return psql(env.postgres, re.sub("billing|orders", env.name, block), env.name)


def attempt(env, login, statement):
    try:
        with env.session(login) as session:
            return try_sql(session, statement)
    except psycopg.OperationalError:
        return "no login"


def unexpected_members(env):
    """Return the rows of the documented query, without those that the page says to expect."""
    query, _ = sql_blocks("Members of the role")
    expected = {env.postgres.admin.name, f"{env.name}_a", f"{env.name}_b"}
    return [row for row in run_as_superuser(env, query) if row[0] not in expected]


@pytest.fixture
def users(env):
    """An owner, a reader and a writer, in a database with the layout of movetokube's operator."""
    groups = {"api": "group", "bi": "reader", "jobs": "writer"}
    env.as_superuser(*(f'CREATE ROLE "{env.name}-{group}"' for group in groups.values()))
    env.as_superuser(f'CREATE DATABASE {{me}} OWNER "{env.name}-group"')
    run_as_superuser(env, 'CREATE SCHEMA app AUTHORIZATION "billing-group"')
    created = []
    for name, group in groups.items():
        user = create_role(env, f"{env.name}-{name}-x7Kq2p")
        role = f'"billing-{group}"'
        login = f'"billing-{name}-x7Kq2p"'
        run_as_superuser(env, f"GRANT {role} TO {login}; ALTER ROLE {login} SET role {role}")
        created.append(user)
    owner, _, writer = created
    run_as_superuser(env, 'GRANT USAGE, CREATE ON SCHEMA app TO "billing-writer"')
    outcome = attempt(env, owner, "CREATE TABLE app.invoices (id serial)")
    assert outcome == SUCCEEDED
    outcome = attempt(env, writer, "CREATE TABLE app.queue (id serial)")
    assert outcome == SUCCEEDED
    run_as_superuser(env, 'GRANT USAGE ON SCHEMA app TO "billing-reader"')
    for privileges, kind, group in (
        ("SELECT", "TABLES", "reader"),
        ("SELECT, INSERT, UPDATE, DELETE", "TABLES", "writer"),
        ("USAGE, SELECT", "SEQUENCES", "writer"),
        ("ALL", "TABLES", "group"),
        ("ALL", "SEQUENCES", "group"),
    ):
        grant = f"GRANT {privileges} ON"
        to = f'TO "billing-{group}"'
        run_as_superuser(env, f"{grant} ALL {kind} IN SCHEMA app {to}")
        run_as_superuser(env, f"ALTER DEFAULT PRIVILEGES IN SCHEMA app {grant} {kind} {to}")
    yield created
    # The import has granted CONNECT to every unmanaged role of the shared server.
    env.as_superuser("DROP DATABASE {me} WITH (FORCE)")


def import_database(env, manual):
    _annotate, dry_run, apply, _delete = commands(MOVETOKUBE)
    env.make_tenant()
    env.settle()
    assert env.status().reason == "Conflict"
    for statement in re.findall(r"have a superuser run (.*)", adopt(env).output):
        run_as_superuser(env, statement)
    plan = manual.follow(dry_run)
    assert re.findall(r": (\w+): .*\(not done", plan) == ["imported", "credential"]
    manual.follow(apply)


@pytest.mark.exhaustive
def test_import_from_movetokube_keeps_access_until_its_users_are_removed(env, users):
    def work(*logins):
        tasks = (f"{MIGRATE}; {WRITE}", READ, WRITE)
        return [attempt(env, login, task) for login, task in zip(logins, tasks, strict=True)]

    import_database(env, Manual(env, env.directory, {"billing": env.name}))
    assert env.reason() == "Ready"
    assert work(*users) == [SUCCEEDED] * 3
    run_as_superuser(env, *sql_blocks(MOVETOKUBE))
    assert work(*users) == [SUCCEEDED] * 3

    if major_version(env) < 15:
        env.as_superuser(CLOSE_PUBLIC_SCHEMA, database=env.name)
    env.create_ready_login("reader")
    env.create_ready_login("worker", access="ReadWrite")
    logins = env.credentials_of("reader"), env.credentials_of("worker")
    tenant = Account(env).annotate(rotate_now="leak")
    Account(env).sql("CREATE TABLE app.later ()")
    readers = *users, *logins
    later = [attempt(env, each, "TABLE app.later") for each in readers]
    assert later == [SUCCEEDED, DENIED, DENIED, SUCCEEDED, SUCCEEDED]
    assert [row[0] for row in unexpected_members(env)] == [f'"{users[0].name}"']

    removal = "".join(sql_blocks("Remove the previous users"))
    with env.session(users[0]) as forgotten:
        for role in ("api-x7Kq2p", "bi-x7Kq2p", "jobs-x7Kq2p", "reader", "writer"):
            run_as_superuser(env, removal.replace("api-x7Kq2p", role))
        assert try_sql(forgotten, READ) != SUCCEEDED
    assert work(*users) == ["no login"] * 3
    assert unexpected_members(env) == []
    assert work(tenant, *logins) == [SUCCEEDED] * 3
    env.settle()
    assert env.status().reason == "Ready"
    env.settle_login("worker")
    assert env.status_of("worker").reason == "Ready"


@pytest.mark.exhaustive
def test_members_that_outlast_a_revocation_are_found_and_lose_access(env):
    env.create_ready_tenant()
    account = Account(env)
    account.start()
    account.sql("CREATE TABLE public.t ()")
    names = [f"{env.name}_{name}" for name in ("intruder", "friend", "slot")]
    members = intruder, friend, slot = [create_role(env, name) for name in names]
    env.as_superuser(
        f"GRANT CONNECT ON DATABASE {{me}} TO {', '.join(names)}",
        f"ALTER ROLE {intruder.name} NOINHERIT",
        f"GRANT {{me}} TO {intruder.name} WITH ADMIN OPTION",
        f"GRANT {{me}} TO {slot.name} GRANTED BY {intruder.name}",
        f"GRANT {intruder.name} TO {friend.name}",
        f"GRANT {env.name}_a TO {slot.name}",
    )
    account.annotate(rotate_now="first")
    as_owner = f"SET ROLE {env.name}; TABLE public.t"

    with ExitStack() as stack:
        sessions = [stack.enter_context(env.session(each)) for each in members]
        outcomes = [try_sql(each, as_owner) for each in sessions]
        assert outcomes == [SUCCEEDED] * 3
        found = unexpected_members(env)
        assert {member for member, _, _ in found} == set(names)
        for _, _, statement in found:
            env.postgres.sql(statement)
        _, terminate = sql_blocks("Members of the role")
        run_as_superuser(env, terminate.replace("'intruder', 'friend'", repr(names)[1:-1]))
        assert SUCCEEDED not in [try_sql(each, "TABLE public.t") for each in sessions]

    assert [attempt(env, each, as_owner) for each in members] == [DENIED] * 3
    assert unexpected_members(env) == []
    rotated = account.annotate(rotate_now="second")
    assert account.works(rotated)
    assert env.reason() == "Ready"
