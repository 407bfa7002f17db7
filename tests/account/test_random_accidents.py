"""A Secret that logs in keeps doing so, whatever happens to the vault, the pooler and the cluster.

Hours pass between any two events, with External Secrets running.
"""

from contextlib import ExitStack, suppress

import psycopg
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.postgres import PostgresServer
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.adoption import adopt
from tests.support.accounts.connections import busy, dead_address
from tests.support.accounts.controller import INSTANCES, NAMESPACE
from tests.support.accounts.rotation import INTERVAL, Account
from tests.support.accounts.vault_backup import VaultBackup, restorable_environment
from tests.support.docs.manual import Manual
from tests.support.faults import FAULTS, FaultInjector, Killed

pytestmark = pytest.mark.exhaustive


@pytest.fixture(scope="module")
def shared_env(authority, tmp_path_factory):
    directory = tmp_path_factory.mktemp("env")
    limit = {"max_connections": "40"}
    with (
        PostgresServer.start(directory / "postgres", authority, settings=limit) as server,
        restorable_environment(server, authority, directory) as env,
    ):
        yield env


class Accidents:
    """A Ready Tenant, with a method for each event. Every sync checks the Secret."""

    def __init__(self, env, stack):
        env.reset()
        env.create_ready_tenant()
        self.env = env
        self.account = Account(env)
        self.backups = [VaultBackup(env.openbao)]
        # The server under its other name takes the place of a working pooler.
        working = f"127.0.0.1:{env.postgres.port}"
        self.addresses = {"working": working, "dead": stack.enter_context(dead_address())}
        self.load = stack.enter_context(ExitStack())
        self.changes, self.is_changing = 0, False

    def has_secret(self):
        return self.env.cluster.get(SECRET, NAMESPACE, self.env.target) is not None

    def has_child(self):
        return self.env.cluster.get(EXTERNAL_SECRET, NAMESPACE, self.env.target) is not None

    def logs_in(self):
        try:
            uri = self.env.secret()["uri"]
            ca = str(self.env.postgres.ca_file)
            psycopg.connect(uri, sslrootcert=ca).close()
        except psycopg.OperationalError:
            return False
        return True

    def sync(self, fault=None):
        worked = self.has_secret() and self.logs_in()
        with suppress(Killed):
            self.env.sync(wrap=FaultInjector(*fault or ()).services)
        self.env.project()
        assert not worked or self.is_changing or self.logs_in(), self.env.tenant()["status"]

    def let_time_pass(self):
        worked = self.has_secret() and self.logs_in()
        self.env.wait(2 * self.env.config.refresh_seconds)
        self.env.project()
        assert not worked or self.logs_in(), self.env.tenant()["status"]

    def settle(self, _how=None):
        for _ in range(3):
            self.sync()
        self.is_changing = self.is_changing and self.env.reason() != "Ready"

    def rotate(self, interval):
        self.env.annotate(rotate_every=interval)
        self.env.wait(INTERVAL + 3600)
        self.settle()

    def change_password(self, how):
        self.changes, self.is_changing = self.changes + 1, True
        if how == "revoke":
            self.env.annotate(rotate_now=f"leak-{self.changes}")
        else:
            self.env.put(
                username=self.env.owner_credentials().name, password=f"manual-{self.changes}"
            )
        self.settle()

    def back_up(self, _how):
        self.backups.append(VaultBackup(self.env.openbao))

    def restore(self, index):
        self.backups[index].restore()

    def refill(self, _how):
        adopt(self.env, "--apply=refill")

    def replace_child(self, how):
        if not (self.has_child() and self.has_secret()):
            return
        if how == "cascade":
            self.env.cluster.delete(EXTERNAL_SECRET, NAMESPACE, self.env.target)
            self.env.project()
            return
        self.env.orphan_secret()
        if how == "restored":
            self.env.lose_status()

    def pooler(self, which):
        self.env.annotate("shared", kind=INSTANCES, client_endpoint=self.addresses.get(which))

    def fill_server(self, is_busy):
        self.load.close()
        if is_busy:
            self.load.enter_context(busy(self.env))

    def recover(self):
        """End the accidents, and do what the status advises."""
        self.load.close()
        self.pooler(None)
        self.settle()
        if self.env.reason() == "Conflict":
            advice = self.env.ready()["message"].rpartition(", run ")[2]
            self.is_changing = "--apply refill" not in advice
            Manual(self.env, self.env.directory).follow(advice)
        self.settle()


STEPS = st.one_of(
    st.just(("settle", None)),
    st.tuples(st.just("sync"), st.tuples(st.sampled_from(FAULTS), st.integers(0, 3))),
    st.tuples(st.just("rotate"), st.sampled_from(["30d", None])),
    st.tuples(st.just("change_password"), st.sampled_from(["revoke", "manual"])),
    st.sampled_from([("restore", 0), ("restore", -1), ("back_up", None), ("refill", None)]),
    st.tuples(st.just("replace_child"), st.sampled_from(["orphan", "restored", "cascade"])),
    st.tuples(st.just("pooler"), st.sampled_from(["dead", "working", None])),
    st.tuples(st.just("fill_server"), st.booleans()),
)


@settings(deadline=None, derandomize=True, database=None)
@given(steps=st.lists(STEPS, min_size=4, max_size=10))
@example(steps=[("change_password", "manual"), ("restore", 0), ("replace_child", "orphan")])
@example(steps=[("fill_server", True), ("pooler", "dead"), ("replace_child", "restored")])
def test_random_events_never_break_a_working_secret(shared_env, steps):
    with ExitStack() as stack:
        accidents = Accidents(shared_env, stack)
        for what, how in steps:
            getattr(accidents, what)(how)
            accidents.let_time_pass()
        accidents.settle()
        accidents.recover()
        assert shared_env.reason() == "Ready"
        assert accidents.logs_in()
