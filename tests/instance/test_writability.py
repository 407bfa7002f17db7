"""A server that is read-only, or whose commits wait for a synchronous standby."""

import os
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

import pytest

from hooks.clients.postgres.writability import NO_STANDBY
from hooks.shared import manifests
from hooks_demo.servers.postgres import HBA, PostgresServer
from metalocal.processes import Process
from tests.support.accounts.connections import exhaust_connections
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.troubleshooting import assert_status_shown
from tests.support.results import Status
from tests.support.server.process import until

READ_ONLY = "the server accepts no writes (read-only)"


@pytest.fixture
def env(openbao, authority, tmp_path):
    hba = (*HBA, "host replication postgres 127.0.0.1/32 scram-sha-256")
    settings = {"max_connections": "25", "wal_sender_timeout": "0"}
    with (
        PostgresServer.start(tmp_path, authority, settings=settings, hba=hba) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as environment,
    ):
        environment.make_instance()
        environment.create_ready_tenant()
        yield environment


def configure(env, name, value):
    env.as_superuser(f"ALTER SYSTEM SET {name} = '{value}'", "SELECT pg_reload_conf()")
    until(lambda: env.query_column(f"SHOW {name}") == [value])


def sync_instance(env):
    """Sync the Instance, and return the Ready condition of the response."""
    ready = env.sync_instance().ready
    return Status(ready["reason"], ready["message"])


def waiting_sessions(env):
    return env.query_column("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")[0]


@contextmanager
def synchronous_standby(env):
    """Run pg_receivewal, which confirms commits as a standby does."""
    server, passwords = env.postgres, env.directory / "pgpass"
    passwords.touch(mode=0o600)
    passwords.write_text(f"*:*:*:*:{server.superuser.password}")
    wal = env.directory / "wal"
    wal.mkdir()
    target = f"host={server.hostaddr} port={server.port} user=postgres application_name=standby"
    receiver = Process(
        [str(server.programs / "pg_receivewal"), "--synchronous", "-d", target, "-D", str(wal)],
        log=env.directory / "standby.log",
        env={"PATH": os.defpath, "PGPASSFILE": str(passwords)},
    )
    try:
        configure(env, "synchronous_standby_names", "standby")
        until(lambda: env.query_column("SELECT sync_state FROM pg_stat_replication") == ["sync"])
        yield receiver
    finally:
        receiver.send(signal.SIGCONT)
        receiver.stop()


def test_read_only_server_is_not_ready_until_it_is_writable_again(env):
    configure(env, "default_transaction_read_only", "on")
    status = sync_instance(env)
    assert_status_shown("The server is read-only", status)
    configure(env, "default_transaction_read_only", "off")
    status = sync_instance(env)
    assert status.reason == "Ready"


@pytest.mark.exhaustive
def test_nothing_is_written_to_a_read_only_server_before_the_instance_notices(env):
    configure(env, "default_transaction_read_only", "on")
    before = env.snapshot()
    existing = env.name
    with env.session(env.owner_credentials()) as application:
        env.edit(extensions=["hstore"])
        env.settle()
        assert READ_ONLY in env.status().message
        assert env.extensions() == set()
        env.delete()
        env.settle()
        assert READ_ONLY in env.status().message
        assert env.snapshot() == before
        assert env.secret()["database"] == existing
        assert application.execute("SELECT 1").fetchall() == [(1,)]
    env.name = f"{existing}new"
    env.make_tenant()
    env.settle()
    assert READ_ONLY in env.status().message
    assert env.resources() == {"PostgreSQLTenant"}

    configure(env, "default_transaction_read_only", "off")
    env.sync(existing)
    env.settle()
    assert env.status().reason == "Ready"
    env.settle(existing)
    assert env.is_deleted(existing)


@pytest.mark.exhaustive
def test_owner_read_only_setting_does_not_block_controller(env):
    env.as_owner("ALTER DATABASE {me} SET default_transaction_read_only = on")
    env.edit(extensions=["hstore"])
    env.settle()
    assert env.status().reason == "Ready"
    assert env.extensions() == {"hstore"}
    env.create_ready_login()
    env.delete_login()


@pytest.mark.exhaustive
def test_no_commit_is_attempted_while_no_standby_is_connected(env):
    configure(env, "synchronous_standby_names", "standby")
    env.name += "new"
    env.make_tenant()
    env.settle()
    reason, message = env.status()
    assert reason == "DependencyUnavailable"
    assert message.endswith(NO_STANDBY)
    assert waiting_sessions(env) == 0
    status = sync_instance(env)
    assert_status_shown("Commits wait for a synchronous standby", status)

    configure(env, "synchronous_standby_names", "")
    status = sync_instance(env)
    assert status.reason == "Ready"
    env.settle()
    assert env.status().reason == "Ready"


@pytest.mark.exhaustive
def test_admin_role_that_commits_locally_needs_no_standby(env):
    env.as_superuser(f"ALTER ROLE {env.postgres.admin.name} SET synchronous_commit = local")
    configure(env, "synchronous_standby_names", "standby")
    env.restart()
    status = sync_instance(env)
    assert status.reason == "Ready"
    env.name += "new"
    env.create_ready_tenant(extensions=["hstore"])


@pytest.mark.exhaustive
def test_one_session_waits_for_a_standby_that_does_not_respond(env):
    names = [f"{env.name}n{number}" for number in range(25)]
    with synchronous_standby(env) as standby:
        status = sync_instance(env)
        assert status.reason == "Ready"
        standby.send(signal.SIGSTOP)
        with ThreadPoolExecutor(10) as pool:
            responses = list(pool.map(env.call, [env.make_tenant(name) for name in names]))
        last = manifests.condition({"status": responses[-1].status}, "Ready")
        assert last["message"].endswith(NO_STANDBY)
        status = sync_instance(env)
        assert status.reason == "DependencyUnavailable"
        assert status.message == NO_STANDBY
        until(lambda: waiting_sessions(env) == 1)
        env.as_owner("SELECT 1")

        standby.send(signal.SIGCONT)
        until(lambda: sync_instance(env).reason == "Ready")
        for name in names:
            env.settle(name)
        assert {env.tenant(name)["status"]["phase"] for name in names} == {"Ready"}


@pytest.mark.exhaustive
def test_full_server_names_the_standby_instead_of_a_role(env):
    configure(env, "synchronous_standby_names", "standby")
    env.restart()
    with ExitStack() as sessions:
        exhaust_connections(env, env.owner_credentials(), sessions)
        status = sync_instance(env)
        assert status.message.endswith(f"#the-server-is-full. {NO_STANDBY.capitalize()}")
