"""Follows the procedures that replace one PostgreSQL server with another."""

import re
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from hooks.shared import manifests
from hooks_demo.servers.postgres import HBA, Credentials, PostgresServer, major_version
from tests.support.accounts.adoption import SCRAM
from tests.support.accounts.controller import LOGINS, TENANTS
from tests.support.accounts.drill import Drill
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.accounts.rotation import Account
from tests.support.docs import advice
from tests.support.docs.check_move import CHECK_MOVE
from tests.support.docs.pages import fenced, page_with_heading, section, sql_blocks
from tests.support.docs.writers import TABLE
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED
from tests.support.postgres_versions import PINNED
from tests.support.server.process import until

EMERGENCY = "The server is lost, or must go back to a backup"
CLOSE = "Close the old server"
REPLICATOR = Credentials("replicator", "the-replicator-password")
_WITH_REPLICATOR = (*HBA, "host replication replicator 127.0.0.1/32 scram-sha-256")
_FOR_THE_HARNESS = "hostnossl all postgres 127.0.0.1/32 scram-sha-256"
_ROUTES = {
    "Move to a standby": "standby",
    "Dump and restore a server": "dump",
    "Upgrade by logical replication": "logical --replicator=replicator",
}
_NEW_ADDRESS = '"host":"new.example.internal","hostaddr":"192.0.2.20"'


def rules_of(title):
    """Return a section's lines for pg_hba.conf, with the test's address."""
    block, *_ = fenced(section(page_with_heading(title), title), "text")
    return re.sub(r"[\d.]+/\d+", "127.0.0.1/32", block.text).splitlines()


def hba_file(server):
    ((file,),) = server.sql("SHOW hba_file")
    return Path(file)


def load_rules(server, rules):
    """Replace a server's pg_hba.conf, and wait until new sessions obey it."""
    loaded = "SELECT pg_conf_load_time()"
    before = server.sql(loaded)
    hba_file(server).write_text("\n".join([_FOR_THE_HARNESS, *rules, ""]))
    server.sql("SELECT pg_reload_conf()")
    until(lambda: server.sql(loaded) != before)


def start_catch_up(server, block):
    """Run the first query of a block, and return a function that repeats the second."""
    first, second = block.split("\n", 1)
    ((position,),) = advice.psql(server, f"{first}\n\\echo :closed_at")
    return partial(advice.psql, server, f"\\set closed_at {position}\n{second}")


class Closing:
    """Closes a server with the manual's rules and statements.

    Attributes:
        actions: what to do in each step, by a phrase of it.
    """

    def __init__(self, server, rules_before=(), rules_after=(), own_roles=()):
        """An operator puts its rules around the manual's, and keeps sessions of its own roles."""
        self._server = server
        self._rules_before = rules_before
        self._rules_after = rules_after
        self._remaining_roles = {server.superuser.name, *own_roles}
        self._reload, self._terminate = sql_blocks(CLOSE)
        self.actions = {
            "Save the old server's": self._replace_rules,
            "load the file": self._load_rules,
            "Terminate the sessions": partial(until, self._terminate_sessions),
        }

    def _replace_rules(self):
        rules = [*self._rules_before, *rules_of(CLOSE), *self._rules_after]
        hba_file(self._server).write_text("\n".join([*rules, ""]))

    def _load_rules(self):
        _, *listed = advice.psql(self._server, self._reload)
        ours = listed[len(self._rules_before) : len(listed) - len(self._rules_after)]
        assert {users for _, users, *_ in ours} >= {"{postgres}", "{replicator}"}
        assert {error for *_, error in listed} == {""}

    def _terminate_sessions(self):
        terminated = advice.psql(self._server, self._terminate)
        return {role for role, _ in terminated} <= self._remaining_roles


class Switch:
    """An administrator who moves an Instance from an old server to a new one."""

    def __init__(self, administrator, old, new):
        self._administrator = administrator
        self._old = old
        self._new = new
        self._shared_actions = {
            "Edit the Instance": partial(setattr, administrator.env, "postgres", new),
            "Restart the applications": administrator.applications.start,
        }
        administrator.name_server("old.example.internal", old, old.superuser)
        administrator.name_server("new.example.internal", new)
        compared = f"--new-host={new.hostaddr} --new-port={new.port}"
        administrator.placeholders["--new-host=new.example.internal"] = compared
        administrator.placeholders["=MAJOR"] = f"={major_version(new.programs)}"
        administrator.placeholders[_NEW_ADDRESS] = f'"port":{new.port}'
        administrator.placeholders["examples/check-move.sh"] = str(CHECK_MOVE)

    def recover(self, *conditions, actions, reactions=None):
        """Follow the steps for an emergency, which shut the old server down."""
        saved = hba_file(self._new).read_text().splitlines()
        restricted = rules_of(EMERGENCY)
        own_actions = {
            "Shut down the old server": self._old.shut_down,
            "admit only you and the controller": partial(load_rules, self._new, restricted),
            "as behind a NAT, stop them too": self._administrator.applications.stop,
            "put the saved `pg_hba.conf` back": partial(load_rules, self._new, saved),
        }
        all_actions = self._shared_actions | own_actions | actions
        self._administrator.follow(EMERGENCY, conditions, all_actions, reactions or {})

    def move(self, title, *conditions, actions):
        """Follow a planned procedure, which closes the old server."""
        self._administrator.placeholders["--route=ROUTE"] = f"--route={_ROUTES[title]}"
        all_actions = self._shared_actions | Closing(self._old).actions | actions
        self._administrator.follow(title, conditions, all_actions)


@contextmanager
def old_server(openbao, authority, directory, version=PINNED):
    """Yield an environment whose server has a role of its own for replication."""
    with (
        PostgresServer.start(
            directory / "old", authority, hba=_WITH_REPLICATOR, programs=programs_of(version)
        ) as server,
        TenantEnvironment(server, openbao, authority, directory) as env,
    ):
        server.sql(
            f"{SCRAM}; CREATE ROLE replicator LOGIN REPLICATION PASSWORD '{REPLICATOR.password}'"
        )
        env.make_instance()
        yield env


def provision(env):
    """Return a Drill, whose rotating Tenant has the table that the applications write to."""
    drill = Drill(env)
    Account(env).sql(TABLE)
    return drill


def create_custom_writer(env):
    """Return a rotated Custom login that may write only to the applications' table."""
    grants = [{"schema": "public", "tables": ["writes"], "access": "ReadWrite"}]
    env.create_ready_login("custom", access="Custom", grants=grants)
    account = Account(env, "custom")
    rotated = account.annotate(rotate_every="30d")
    assert rotated.name == f"{account.role}_a"
    return account


def assert_writes_only_its_table(account):
    with account.env.session(account.credentials()) as session:
        written = try_sql(session, "INSERT INTO writes (token) VALUES ('custom')")
        read = try_sql(session, "TABLE orders")
    assert written == SUCCEEDED
    assert read == DENIED


def create_tenant(env, suffix):
    """Create a further Tenant with the policy Retain, and return its name."""
    name = f"{env.name}{suffix}"
    env.make_tenant(name, deletionPolicy="Retain")
    env.settle(name)
    return name


def delete_tenant(env, name, policy):
    env.edit(name, deletionPolicy=policy)
    env.delete(name)
    env.settle(name)


def reasons(env):
    """Return the reasons of all Tenants and logins."""
    parents = (*env.cluster.list(TENANTS), *env.cluster.list(LOGINS))
    return {manifests.condition(each, "Ready")["reason"] for each in parents}
