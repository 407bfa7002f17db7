"""The documented procedures end the access that they claim to, and applications keep theirs."""

import re
from base64 import b64decode
from contextlib import ExitStack
from functools import partial

import psycopg
import pytest

from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials, PostgresServer
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.adoption import adopt, create_role
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.environment import (
    TenantEnvironment,
    instance_message,
    major_version,
    try_sql,
)
from tests.support.accounts.privileges import close_public_schema
from tests.support.accounts.rotation import Account
from tests.support.docs import advice
from tests.support.docs.manual import Manual
from tests.support.docs.pages import commands, sql_blocks
from tests.support.docs.procedure import follow_steps, steps
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres.sqlstates import SUCCEEDED

pytestmark = pytest.mark.matrix


@pytest.fixture
def env(version, openbao, authority, tmp_path):
    """A server of its own, with a Tenant and its login `reader`."""
    programs = programs_of(version)
    with (
        PostgresServer.start(tmp_path / "server", authority, programs=programs) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.create_ready_tenant(deletionPolicy="Retain")
        close_public_schema(env)
        env.as_owner("CREATE TABLE invoices AS SELECT 1")
        env.create_ready_login()
        yield env


@pytest.fixture
def manual(env, tmp_path):
    secret = env.get(INSTANCES, "shared")["spec"]["adminCredentialRef"]["name"]
    return Manual(env, tmp_path, {"shared-postgresql-admin": secret})


@pytest.fixture
def leaver(env):
    with ExitStack() as stack:
        yield Leaver(env, stack)


class Leaver:
    """A person who keeps each password that they see, and a session that was opened with it."""

    def __init__(self, env, stack):
        self._env = env
        self._stack = stack
        self._held = []

    def keep(self, credentials, database):
        session = self._stack.enter_context(self._env.session(credentials, database))
        self._held.append((credentials, database, session))
        return session

    def passwords(self):
        """Return the roles whose passwords log in."""
        return [login.name for login, db, _ in self._held if can_log_in(self._env, login, db)]

    def sessions(self):
        """Return the roles whose sessions work."""
        return [login.name for login, _, s in self._held if try_sql(s, "SELECT") == SUCCEEDED]


def can_log_in(env, credentials, database):
    try:
        env.postgres.sql("SELECT", database=database, login=credentials)
    except psycopg.OperationalError:
        return False
    return True


def run_sql(env, script, login=None):
    """Run a block of the manual in the Instance's database, by default as the superuser."""
    script = script.replace("hooks_admin", env.postgres.admin.name).replace("orders", env.name)
    return advice.psql(env.postgres, script, login=login)


def read_as_applications(env):
    """Return what the Tenant and its login read with their Secrets."""
    return [account.sql("TABLE invoices") for account in (Account(env), Account(env, "reader"))]


def retain(manual, name):
    """Delete a Tenant, and keep its database and its Secret."""
    (delete,) = commands("Keep the Secret")
    manual.follow(delete.replace("orders", name))


def secret_of_tenant(env, name):
    data = env.get(SECRET, f"shared-{name}-postgresql", NAMESPACE)["data"]
    return Credentials(*(b64decode(data[key]).decode() for key in ("username", "password")))


def create_retained(env, manual):
    """Create a Tenant and delete it; return the credentials in its Secret."""
    name = f"{env.name}old"
    env.make_tenant(name, deletionPolicy="Retain")
    env.settle(name)
    retain(manual, name)
    return secret_of_tenant(env, name)


def adopt_retained(env, manual, name):
    env.make_tenant(name, deletionPolicy="Retain")
    env.settle(name)
    *_, approve = commands("Adopt a database")
    manual.follow(approve.replace("orders", name))


def follow_team_leaver(env, manual, retained, leftovers=()):
    def remove_leftovers():
        (mark,) = sql_blocks("Remove a leftover login")
        for name in leftovers:
            run_sql(env, mark.replace("reader", name), env.postgres.admin)
            env.create_ready_login(name)
            env.delete_login(name)

    actions = {
        "Recreate the Tenant": partial(adopt_retained, env, manual, retained),
        "Remove each login": remove_leftovers,
        "Delete the Tenants": partial(retain, manual, retained),
    }
    return follow_steps("Someone leaves a team", manual.follow, actions=actions)


def rotate_admin_password(env, manual):
    """Follow the procedure, and return the new credentials."""
    title = "Rotate an admin password"
    new = Credentials(env.postgres.admin.name, "the-new-password")
    (manual.home / "username").write_text(new.name)
    (manual.home / "password").write_text(new.password)
    actions = {
        "\\password": partial(set_password, env, new, env.postgres.superuser),
        "terminate the role's sessions": partial(run_sql, env, *sql_blocks(title)),
    }
    follow_steps(title, manual.follow, actions=actions)
    return new


def set_password(env, credentials, login):
    statement = f"ALTER ROLE {credentials.name} PASSWORD '{credentials.password}'"
    run_sql(env, f"SET password_encryption = 'scram-sha-256'; {statement}", login)


def test_team_leaver_keeps_no_password_and_no_session(env, manual, leaver):
    reader = Account(env, "reader")
    leaver.keep(Account(env).credentials(), env.name)
    leaver.keep(reader.start(), env.name)
    leaver.keep(reader.next_interval(), env.name)
    retained = create_retained(env, manual)
    leaver.keep(retained, retained.name)
    env.create_ready_login("worker")
    leaver.keep(env.credentials_of("worker"), env.name)
    env.remove(LOGINS, env.login_manifest("worker"))

    listed, _ = follow_team_leaver(env, manual, retained.name, ["worker"])

    assert re.search(rf"team-a/{retained.name} +retained", listed)
    assert re.search(r"LOGIN WITHOUT AN OBJECT.*\nteam-a/worker", listed)
    assert leaver.passwords() == []
    assert leaver.sessions() == []
    assert read_as_applications(env) == [[(1,)], [(1,)]]
    assert can_log_in(env, secret_of_tenant(env, retained.name), retained.name)


@pytest.mark.exhaustive
def test_rotation_of_the_admin_password_ends_the_old_sessions(env, manual, leaver):
    leaver.keep(env.postgres.admin, "postgres")

    rotate_admin_password(env, manual)

    assert leaver.passwords() == []
    assert leaver.sessions() == []
    assert manifests.condition(env.get(INSTANCES, "shared"), "Ready")["status"] == "True"


@pytest.mark.exhaustive
def test_administrator_keeps_no_password_that_they_have_read_or_set(env, manual, leaver):
    admin = env.postgres.admin
    reader = Account(env, "reader")
    previous = Credentials(reader.start().name, "set-by-the-leaver")
    reader.next_interval()
    retained = Credentials(create_retained(env, manual).name, "set-by-the-leaver")
    own = Credentials("spare", "set-by-the-leaver")
    run_sql(env, "CREATE ROLE spare LOGIN IN ROLE orders", admin)
    for credentials in (previous, retained, own):
        set_password(env, credentials, admin)
        leaver.keep(credentials, "postgres")
    leaver.keep(admin, "postgres")

    def disable_unknown_roles():
        listed = run_sql(env, *sql_blocks("Find out who can connect"), env.postgres.admin)
        unregistered = {role for role, described, _ in listed if not described}
        (unknown,) = unregistered - {"postgres", admin.name}
        disable, *_ = sql_blocks("Remove an admin role")
        run_sql(env, disable.replace("hooks_admin", unknown))

    def rotate():
        env.postgres.admin = rotate_admin_password(env, manual)

    actions = {
        "Rotate the admin password": rotate,
        "Disable each role": disable_unknown_roles,
        "Someone leaves a team": partial(follow_team_leaver, env, manual, retained.name),
    }
    follow_steps("An administrator leaves", manual.follow, actions=actions)

    assert leaver.passwords() == []
    assert leaver.sessions() == []
    assert read_as_applications(env) == [[(1,)], [(1,)]]


def remove_admin_role(env):
    disable, regrant, drop = sql_blocks("Remove an admin role")
    run_sql(env, disable + (regrant if major_version(env) >= 16 else "") + drop)


def create_user_of_provider(env, *roles):
    """Return a user that administers these roles, and is not a superuser."""
    user = create_role(env, "of_provider")
    grant = f"GRANT {', '.join(roles)} TO of_provider WITH ADMIN OPTION"
    run_sql(env, f"ALTER ROLE of_provider CREATEDB CREATEROLE; {grant}")
    return user


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_managed", [False, True])
def test_new_admin_role_replaces_the_old_one(env, leaver, is_managed):
    accounts = (Account(env), Account(env, "reader"))
    previous = {account: account.start() for account in accounts}
    leaver.keep(env.postgres.admin, "postgres")
    new = Credentials("new_admin", "the-new-password")
    run_sql(env, sql_blocks("The admin role")[0].replace("hooks_admin", new.name))
    set_password(env, new, env.postgres.superuser)
    env.make_instance(login=new)
    user = create_user_of_provider(env, "hooks_admin", new.name) if is_managed else None
    (reassign,) = re.findall("`(REASSIGN .*?)`", steps("Change the admin role")[2].text)
    run_sql(env, reassign, user)
    env.sync_instance()
    if major_version(env) >= 16:
        message = instance_message(env).replace("<admin role>", new.name)
        advice.follow(env.postgres, message, user)
    for account in accounts:
        account.next_interval()

    remove_admin_role(env)

    assert leaver.passwords() == []
    assert leaver.sessions() == []
    assert read_as_applications(env) == [[(1,)], [(1,)]]
    assert [account.works(each) for account, each in previous.items()] == [True, True]
    rotated = [account.next_interval().name for account in accounts]
    assert rotated == [f"{account.role}_a" for account in accounts]


@pytest.mark.exhaustive
def test_rotated_accounts_outlive_the_only_admin_role(env):
    Account(env).rotate_twice()
    Account(env, "reader").rotate_twice()
    env.restart()
    run_sql(env, "DROP SCHEMA tenant_registry CASCADE")

    remove_admin_role(env)

    assert env.query_column("SELECT rolname FROM pg_roles WHERE rolcreaterole") == ["postgres"]
    assert read_as_applications(env) == [[(1,)], [(1,)]]


@pytest.mark.exhaustive
@pytest.mark.matrix(since=16)
def test_memberships_stay_if_the_user_is_not_a_true_superuser(env):
    Account(env).start()
    user = create_user_of_provider(env, "hooks_admin")
    _, regrant, _ = sql_blocks("Remove an admin role")

    with pytest.raises(advice.StatementFailed, match="permission denied"):
        run_sql(env, regrant, user)

    assert read_as_applications(env) == [[(1,)], [(1,)]]


@pytest.mark.exhaustive
def test_database_of_an_existing_tenant_is_not_closed(env):
    run_sql(env, *sql_blocks("Close a retained database"), env.postgres.admin)

    assert read_as_applications(env) == [[(1,)], [(1,)]]


@pytest.mark.exhaustive
def test_closed_database_admits_nobody_until_it_is_adopted_and_enabled(env, leaver):
    leaver.keep(Account(env).start(), env.name)
    leaver.keep(Account(env).next_interval(), env.name)
    leaver.keep(env.credentials_of("reader"), env.name)
    env.delete()
    env.settle()

    run_sql(env, *sql_blocks("Close a retained database"), env.postgres.admin)
    env.settle_login()

    assert leaver.passwords() == []
    assert leaver.sessions() == []

    env.make_tenant(deletionPolicy="Retain")
    env.annotate(rotate_every="30d")
    env.settle()
    adopt(env, "--apply", "retained")
    for account in (Account(env), Account(env, "reader")):
        env.annotate(account.name, kind=account.kind, rotate_now="reopened")
        env.settle(account.name, kind=account.kind)
        (enable,) = re.findall(r'ALTER ROLE "\w+" LOGIN', account.condition("Ready").message)
        run_sql(env, enable, env.postgres.admin)
        env.settle(account.name, kind=account.kind)

    assert leaver.passwords() == []
    assert read_as_applications(env) == [[(1,)], [(1,)]]
