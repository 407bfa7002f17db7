"""A retired original role accepts no password, but still runs its background jobs."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from hooks_demo.servers.postgres import Credentials, PostgresServer
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.accounts.rotation import Account
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED
from tests.support.server.process import until


@pytest.mark.matrix
def test_slot_cannot_revive_retired_role(env):
    account = Account(env)
    with env.session(account.rotate_twice()) as session:
        assert try_sql(session, "ALTER ROLE CURRENT_USER PASSWORD 'chosen'") == SUCCEEDED
        assert try_sql(session, "ALTER ROLE CURRENT_USER VALID UNTIL 'infinity'") == DENIED
    assert not account.works(Credentials(env.name, "chosen"))
    assert account.sql("SELECT count(*) FROM pg_user WHERE usename = current_user") == [(1,)]
    env.settle()
    assert env.status().reason == "Ready"


@pytest.mark.exhaustive
def test_expiry_of_administrator_is_restored(env):
    account = Account(env)
    env.as_superuser("ALTER ROLE {me} VALID UNTIL '2999-01-01 00:00+00'")
    account.rotate_twice()
    assert account.attribute("rolvaliduntil < now()")
    account.annotate(rotate_now="leak")
    published = account.annotate(rotate_every=None)
    assert account.works(published)
    assert account.attribute("rolvaliduntil = '2999-01-01 00:00+00'")


@pytest.mark.exhaustive
def test_previous_password_survives_correction_of_a_clock_that_was_behind(env, monkeypatch):
    account = Account(env)
    correct = datetime.now(UTC)  # noqa: TID251  the servers' time
    monkeypatch.setattr(env, "now", correct - timedelta(days=365))
    previous = account.annotate(rotate_every="30d")
    current = account.next_interval()
    assert current.name == f"{env.name}_a"
    env.now = correct + timedelta(days=29)
    published = account.reconcile()
    assert published == current
    assert account.works(previous)
    published = account.next_interval()
    assert published.name == f"{env.name}_b"
    assert not account.works(previous)


def assert_worker_survives(account, publish_row):
    """Rotate and revoke, while a background worker of the original role runs."""
    published = account.rotate_twice()
    assert published.name == f"{account.role}_b"
    until(publish_row())
    account.annotate(rotate_now="leak")
    assert account.handled_token() == "leak"
    until(publish_row())


@pytest.mark.exhaustive
@pytest.mark.matrix(since=16)  # before, only a superuser can own a subscription
def test_subscription_keeps_replicating(env):
    account = Account(env)
    server = env.postgres
    source = f"aside_{env.name}"
    env.as_superuser("CREATE DATABASE {aside}", "GRANT pg_create_subscription TO {me}")
    env.as_superuser(
        "CREATE TABLE t (i int); CREATE PUBLICATION p FOR TABLE t",
        f"SELECT pg_create_logical_replication_slot('{source}', 'pgoutput')",
        database=source,
    )
    publisher = f"host=127.0.0.1 port={server.port} user=postgres dbname={source}"
    publisher += f" password={server.superuser.password}"
    env.as_owner(
        "CREATE TABLE t (i int)",
        f"CREATE SUBSCRIPTION {source} CONNECTION '{publisher}'"
        " PUBLICATION p WITH (create_slot = false, copy_data = false)",
    )

    def publish_row():
        """Insert a row at the source, and return a check of whether it has arrived."""
        env.as_superuser("INSERT INTO t VALUES (1)", database=source)
        return lambda: account.sql("TABLE t") == server.sql("TABLE t", database=source)

    until(publish_row())
    workers = "SELECT pid FROM pg_stat_subscription WHERE subname = %s"
    worker = env.query_column(workers, source)
    assert_worker_survives(account, publish_row)
    assert env.query_column(workers, source) == worker
    env.as_superuser("DROP SUBSCRIPTION {aside}", database=env.name)


@pytest.mark.e2e
def test_pg_cron_job_keeps_running(openbao, authority, tmp_path):
    libraries = sorted(Path("/usr/lib/postgresql").glob("*/lib/pg_cron.so"))
    assert libraries, "install the Debian or Ubuntu package postgresql-<version>-cron"
    settings = {"shared_preload_libraries": "pg_cron", "cron.use_background_workers": "on"}
    programs = libraries[-1].parents[1] / "bin"
    with (
        PostgresServer.start(tmp_path, authority, settings=settings, programs=programs) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.create_ready_tenant()
        env.as_owner("CREATE TABLE t (i int)")
        env.as_superuser("CREATE EXTENSION pg_cron")
        schedule = "SELECT cron.schedule_in_database('j', '* * * * *', %s, %s, %s)"
        env.query_column(schedule, "INSERT INTO t VALUES (1)", env.name, env.name)
        account = Account(env)
        published = account.rotate_twice()
        assert published.name == f"{env.name}_b"
        env.as_superuser("DELETE FROM cron.job_run_details")
        account.sql("DELETE FROM t")
        until(
            lambda: env.query_column(
                "SELECT 1 FROM cron.job_run_details WHERE end_time IS NOT NULL"
            )
        )
        assert account.sql("SELECT count(*) > 0 FROM t") == [(True,)]
