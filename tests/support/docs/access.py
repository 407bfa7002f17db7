"""Follows the sections of the manual that end access, and observes what a leaver keeps."""

import re
from base64 import b64decode
from functools import partial
from typing import NamedTuple

import psycopg

from hooks_demo.servers.postgres import Credentials
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import NAMESPACE
from tests.support.accounts.environment import try_sql
from tests.support.accounts.rotation import Account
from tests.support.docs import advice
from tests.support.docs.pages import commands, sql_blocks
from tests.support.docs.procedure import follow_steps
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.server.process import until

COMPARE = "Find the rows without an object"
CLOSE = "Close a retained database"


class ComparedRow(NamedTuple):
    kind: str
    name: str
    database: str
    instance_is_here: str
    uid_without_object: str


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


def disabling(role):
    """Return the statements that disable a role."""
    (statements,) = sql_blocks("Disable a role")
    return statements.replace("legacy", role)


def who_can_connect(env):
    """Return each listed role with its object, which is empty for an unregistered one."""
    listed = run_sql(env, *sql_blocks("Find out who can connect"), env.postgres.admin)
    return [(role, described) for role, described, _ in listed]


def compare_rows(env, manual, namespace=NAMESPACE):
    """Return the rows of a namespace, compared with the cluster."""
    (listing,) = commands(COMPARE)
    (query,) = sql_blocks(COMPARE)
    variables = manual.follow(listing.replace(NAMESPACE, namespace))
    return [ComparedRow(*row) for row in run_sql(env, variables + query, env.postgres.admin)]


def recorded_uid(env, name, table="tenant"):
    query = f"SELECT uid::text FROM tenant_registry.{table} WHERE name = %s"  # noqa: S608
    (uid,) = env.query_column(query, name)
    return uid


def closing(uid, *, even_if_not_retained=False):
    """Return the statement that closes a row."""
    (statement,) = sql_blocks(CLOSE)
    if even_if_not_retained:
        statement = statement.replace("false AS even_if", "true AS even_if")
    return statement.replace("OLD_UID", uid)


def close(env, uid, *, even_if_not_retained=False):
    """Close a row; return for each reported role `closed`, or the reason why it is not.

    As the manual advises, the statement is repeated while sessions are ending.
    """
    statement = closing(uid, even_if_not_retained=even_if_not_retained)
    report = {}

    def attempt():
        report.update(run_sql(env, statement, env.postgres.admin))
        return "NOT CLOSED: has sessions" not in report.values()

    until(attempt)
    return {role: result.removeprefix("NOT CLOSED: ") for role, result in report.items()}


def server_time(server):
    return advice.psql(server, "SELECT pg_catalog.now()")[0][0]


def earlier_sessions(server, revoked_at, databases=None, login=None):
    """Return the role of each listed session by its PID; without `databases`, of all of them."""
    (query,) = sql_blocks("End the earlier sessions")
    if databases is None:
        query = re.sub(r".*-- omit this line.*\n", "", query)
    else:
        query = query.replace("'archive', 'orders'", ", ".join(f"'{each}'" for each in databases))
    listed = advice.psql(server, query.replace("REVOKED_AT", revoked_at), login=login)
    return {int(pid): role for pid, role, *_ in listed}


def end_earlier_sessions(server, revoked_at, databases=None):
    for pid in earlier_sessions(server, revoked_at, databases):
        server.sql("SELECT pg_terminate_backend(%s)", [pid])
    until(lambda: not earlier_sessions(server, revoked_at, databases))
