"""The server releases a transaction's locks when the controller goes silent before its COMMIT."""

import psycopg
import pytest

from hooks.clients import Credentials
from hooks.clients.postgres.connecting.connection import PostgresConnection
from tests.support.postgres.client import error_of
from tests.support.server.process import until

pytestmark = pytest.mark.matrix


@pytest.fixture
def fail_to_commit(env, monkeypatch):
    """A function that runs a change, and holds back COMMIT until the server ends the session."""
    execute = PostgresConnection.execute

    def execute_late(connection, query, *values):
        if query == "COMMIT":
            pid = connection.info.backend_pid
            until(lambda: not env.query("SELECT 1 FROM pg_stat_activity WHERE pid = %s", pid))
        return execute(connection, query, *values)

    def run(admin, change):
        admin._connection.rows("SET idle_in_transaction_session_timeout = '1s'")  # noqa: SLF001
        monkeypatch.setattr(PostgresConnection, "execute", execute_late)
        return error_of(change)

    return run


def test_silence_after_creating_a_role_rolls_it_back(env, admin, row, fail_to_commit):
    admin.tenants.rows.insert_row(row)
    credentials = Credentials(row.role, "password")

    error = fail_to_commit(admin, lambda: admin.tenants.roles.create_role(row.uid, credentials))

    assert isinstance(error.__cause__, psycopg.errors.IdleInTransactionSessionTimeout)
    assert env.query("SELECT 1 FROM pg_roles WHERE rolname = %s", row.role) == []


@pytest.mark.exhaustive
def test_silence_after_setting_login_rolls_it_back(env, admin, row, fail_to_commit):
    admin.tenants.rows.insert_row(row)
    admin.tenants.roles.create_role(row.uid, Credentials(row.role, "password"))

    error = fail_to_commit(admin, lambda: admin.tenants.roles.open(row.uid, row.role))

    assert isinstance(error.__cause__, psycopg.errors.IdleInTransactionSessionTimeout)
    assert env.query("SELECT rolcanlogin FROM pg_roles WHERE rolname = %s", row.role) == [(False,)]
