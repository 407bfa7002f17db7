"""Which sessions are terminated because they hold a lock that the controller needs."""

import pytest

from hooks.clients.postgres.locks import WaitOutcome
from hooks.core.errors import Blocked
from tests.support.postgres.client import create_account, credentials_of, make_role, terminated
from tests.support.server.process import until


def lock(key, function="pg_advisory_lock"):
    return f"SELECT {function}(hashtextextended('{key}', 0))"


def start_waiting(env, session, key):
    session.pgconn.send_query(lock(key).encode())
    until(lambda: env.is_waiting(session.info.backend_pid))


def test_only_the_session_that_holds_the_controllers_lock_is_terminated(env, admin, row, connect):
    owner = credentials_of(create_account(admin.tenants, row))
    [[key]] = env.query("SELECT hashtextextended(%s, 0)", row.uid)
    halves = f"({key} >> 32)::int, ({key})::bit(32)::int"
    clients = {
        "holder": connect(owner, lock(row.uid)),
        "another key": connect(owner, lock(row.name)),
        "another database": connect(owner, lock(row.uid), dbname="template1"),
        "pair of keys": connect(owner, f"SELECT pg_advisory_lock({halves})"),
    }

    admin.try_lock(row.uid)

    assert terminated(clients) == {"holder"}


@pytest.mark.parametrize("holder", ["login", "superuser"], ids=["admin", "superuser"])
def test_administrator_keeps_the_lock_and_a_waiting_session_keeps_its_place(
    env, admin, row, connect, holder
):
    holding = connect(getattr(env, holder), lock(row.uid))
    waiting = connect(credentials_of(create_account(admin.tenants, row)))
    start_waiting(env, waiting, row.uid)

    is_taken = admin.try_lock(row.uid)
    holding.execute("SELECT pg_advisory_unlock_all()")

    assert not is_taken
    assert waiting.pgconn.get_result().error_message == b""


def test_prepared_transaction_that_holds_the_lock_is_reported(env, admin, row, connect, sessions):
    prepare = f"PREPARE TRANSACTION '{row.name}'"
    connect(env.superuser, "BEGIN", lock(row.uid, "pg_advisory_xact_lock"), prepare)
    sessions.callback(env.sql, f"ROLLBACK PREPARED '{row.name}'")

    with pytest.raises(Blocked, match="a prepared transaction holds the lock"):
        admin.try_lock(row.uid)


def test_only_the_accounts_own_sessions_count_as_blockers(env, admin, row, connect):
    own = credentials_of(create_account(admin.logins, row))
    slot = credentials_of(row, f"{row.role}_a")
    unmanaged = credentials_of(row, f"{row.role}_b")
    create = f"CREATE ROLE {{}} LOGIN PASSWORD '{own.password}'"
    env.sql(create + " IN ROLE {}", slot.username, row.role)
    env.sql(create, unmanaged.username)
    person = make_role(env, "person", f"LOGIN IN ROLE {row.role}")
    shared = lock(row.uid, "pg_advisory_lock_shared")
    connect(own)
    connect(unmanaged, shared)
    direct = connect(slot, shared)
    indirect = connect(own, lock(row.name))
    start_waiting(env, connect(person, shared), row.name)
    blocked = connect(env.login)
    start_waiting(env, blocked, row.uid)

    blockers = admin.blockers.find(blocked.info.backend_pid, row.role)

    assert blockers == {direct.info.backend_pid, indirect.info.backend_pid}


@pytest.mark.exhaustive
@pytest.mark.matrix(admin="createrole")
def test_wait_has_its_own_timeouts_and_restores_those_of_the_session(env, admin, row, connect):
    session = admin._connection  # noqa: SLF001  nothing public shows its settings
    timeouts = "SELECT current_setting('statement_timeout'), current_setting('lock_timeout')"
    holder = connect(env.login, lock(row.uid))
    session.rows("SET statement_timeout = '1s'")
    before = session.rows(timeouts)

    stalled = admin.wait_for_lock(row.uid, 1.2)
    holder.execute("SELECT pg_advisory_unlock_all()")
    taken = admin.wait_for_lock(row.uid, 1.2)

    assert stalled is WaitOutcome.STALLED
    assert taken is WaitOutcome.TAKEN
    assert session.rows(timeouts) == before
