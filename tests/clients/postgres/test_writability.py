"""Which sessions are terminated while commits wait for a synchronous standby."""

from contextlib import contextmanager

import pytest

from tests.support.postgres.client import create_account, credentials_of, terminated
from tests.support.server.process import until

WAITING = "SELECT 1 FROM pg_stat_activity WHERE pid = %s AND wait_event = 'SyncRep'"


@contextmanager
def missing_standby(env):
    env.sql("ALTER SYSTEM SET synchronous_standby_names = 'missing'")
    env.sql("SELECT pg_reload_conf()")
    try:
        yield
    finally:
        env.sql("ALTER SYSTEM RESET synchronous_standby_names")
        env.sql("SELECT pg_reload_conf()")


def finish_statement(session):
    while session.pgconn.get_result():
        pass


def commit_until_waiting(env, session):
    """Repeat a commit, which still completes until the server has reloaded its configuration."""

    def attempt():
        session.pgconn.consume_input()
        if not session.pgconn.is_busy():
            finish_statement(session)
            session.pgconn.send_query(
                b"SET synchronous_commit = on; SELECT lo_unlink(lo_create(0))"
            )
        return env.query(WAITING, session.info.backend_pid)

    until(attempt)


@pytest.mark.exhaustive
def test_only_the_controllers_later_commits_are_terminated(env, admin, row, connect):
    owner = credentials_of(create_account(admin.tenants, row))
    name = "database-hooks"
    reading = connect(env.login, application_name=name)
    writers = {
        "oldest": connect(env.login, application_name=name),
        "administrator": connect(env.login, application_name="psql"),
        "application": connect(owner, application_name=name),
        "later": connect(env.login, application_name=name),
    }
    reading.execute("SELECT 1")

    with missing_standby(env):
        for session in writers.values():
            commit_until_waiting(env, session)
        is_stuck = f"{WAITING} AND now() - query_start > '3 seconds'"
        until(lambda: env.query(is_stuck, writers["later"].info.backend_pid))
        admin.release_waiting_sessions()
    for session in writers.values():
        finish_statement(session)

    assert terminated({"reading": reading, **writers}) == {"later"}
