"""A server that has stopped assigning transaction IDs."""

import signal

import pytest

from hooks.clients.postgres.errors import translating
from hooks.core.errors import Blocked
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.accounts.rotation import Account
from tests.support.accounts.troubleshooting import assert_status_shown
from tests.support.docs.pages import TROUBLESHOOTING, section
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.server.process import until

PROBLEM = "stopped assigning transaction IDs"
VACUUM = "VACUUM (TRUNCATE false)"
TITLE = "The server assigns no transaction IDs"
NEAR_WRAPAROUND = 2**31 - 2**19
"""Past the limit of every version, which is one or three million below 2**31."""
IDS_PER_SEGMENT = 2**20
WRITER = "CREATE FUNCTION writer() RETURNS void LANGUAGE plpgsql AS 'BEGIN CREATE TABLE t (); END'"


class AgingServer(PostgresServer):
    def use_up_transaction_ids(self):
        """Skip to the limit, with a replication slot that keeps autovacuum from lifting it."""
        self.sql("SELECT pg_create_logical_replication_slot('stale', 'pgoutput')")
        self._halt(signal.SIGINT)
        next_id = f"--next-transaction-id={NEAR_WRAPAROUND}"
        self._launch("pg_resetwal", next_id, f"--pgdata={self._data}").finish()
        segment = self._data / "pg_xact" / f"{NEAR_WRAPAROUND // IDS_PER_SEGMENT:04X}"
        self._write(segment, bytes(IDS_PER_SEGMENT // 4))
        self._run()

    def vacuum(self):
        self.sql("SELECT pg_drop_replication_slot('stale')")
        for (name,) in self.sql("SELECT datname FROM pg_database WHERE datallowconn"):
            self.sql(VACUUM, database=name)
        until(self._can_write)  # autovacuum has to process template0

    def _can_write(self):
        with self._connect(self.superuser, "postgres") as session:
            return try_sql(session, "SELECT txid_current()") == SUCCEEDED


@pytest.mark.release
def test_cause_is_named_and_work_continues_after_vacuum(openbao, authority, tmp_path):
    with (
        AgingServer.start(tmp_path, authority, settings={"autovacuum_naptime": "1s"}) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.create_ready_tenant()
        server.sql(WRITER)
        account = Account(env)
        leaked = account.credentials()
        stored = env.credential()
        new = f"{env.name}new"

        server.use_up_transaction_ids()
        instance = env.sync_instance()
        env.settle()
        assert instance.ready["reason"] == "Ready"
        assert env.status().reason == "Ready"
        env.make_tenant(new)
        env.settle(new)
        ready = env.ready(new)
        assert_status_shown(TITLE, (ready["reason"], ready["message"]))
        with pytest.raises(Blocked, match=PROBLEM), translating("in a trigger's function"):
            server.sql("SELECT writer()")

        account.annotate(rotate_now="leak")
        assert PROBLEM in env.status().message
        assert env.credential().version == stored.version  # the roles are locked out first
        assert account.credentials() == leaked
        assert account.works(leaked)

        assert f"`{VACUUM}`" in section(TROUBLESHOOTING, TITLE)
        server.vacuum()
        env.settle(new)
        current = account.reconcile()
        assert env.reason(new) == "Ready"
        assert account.works(current)
        assert not account.works(leaked)


def test_another_limit_is_not_taken_for_a_wraparound(postgres):
    with pytest.raises(Blocked, match=r"the server refused \(54000\)"), translating("reading"):
        postgres.sql("SELECT array_fill(0, ARRAY[1, 1, 1, 1, 1, 1, 1])")
