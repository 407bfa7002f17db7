"""What outlives a withdrawal, and the remedy that the manual gives for it."""

import pytest

from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.environment import try_sql
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import assert_locked_out
from tests.support.docs.access import run_sql, server_time
from tests.support.docs.pages import commands, sql_blocks
from tests.support.postgres.paused_client import PausedClient
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.server.process import until

pytestmark = [pytest.mark.matrix, pytest.mark.exhaustive]

TIMEOUT = 3
PLANTED = "set-in-the-late-session"


def revoke(env, manual, token):
    """Follow "Revoke a password", and return the time that "After a leak" asks to note."""
    (command,) = commands("Revoke a password")
    manual.follow(command.replace("incident-4711", token))
    return server_time(env.postgres)


def end_late_sessions(env, revoked_at):
    """Run the step of "After a leak", and return the roles of the sessions that it ends."""
    (step,) = (block for block in sql_blocks("After a leak") if "REVOKED_AT" in block)
    # A login that has begun keeps the timeout that it started with.
    env.as_superuser(
        f"ALTER SYSTEM SET authentication_timeout = {TIMEOUT}", "SELECT pg_reload_conf()"
    )
    until(lambda: env.query_column("SHOW authentication_timeout") == [f"{TIMEOUT}s"])
    _slept, *ended = run_sql(env, step.replace("REVOKED_AT", revoked_at), env.postgres.admin)
    (waited,) = env.query_column("SELECT now() - %s::timestamptz", revoked_at)
    env.as_superuser("ALTER SYSTEM RESET authentication_timeout", "SELECT pg_reload_conf()")
    assert waited.total_seconds() >= TIMEOUT
    return [role for role, *_ in ended]


@pytest.mark.parametrize("is_rotating", [False, True], ids=["original role", "slot"])
def test_client_that_paused_at_the_password_request_is_locked_out(env, manual, leaver, is_rotating):
    account = Account(env)
    leaked = account.start() if is_rotating else account.credentials()
    client = PausedClient(env, leaked)
    revoked_at = revoke(env, manual, "first")
    with client.finish() as late, env.session(account.credentials()) as application:
        late.execute(f"SET ROLE NONE; ALTER ROLE SESSION_USER PASSWORD '{PLANTED}'")
        leaver.keep(Credentials(leaked.name, PLANTED), env.name)

        ended = end_late_sessions(env, revoked_at)

        assert ended == [leaked.name]
        until(lambda: try_sql(late, "SELECT") != SUCCEEDED)
        assert try_sql(application, "SELECT") == SUCCEEDED

    ended = end_late_sessions(env, revoke(env, manual, "second"))

    assert ended == []
    assert_locked_out(leaver)
    assert account.works(account.credentials())


def test_password_of_a_late_session_that_has_left_causes_the_event(env, manual):
    account = Account(env)
    client = PausedClient(env, account.credentials())
    revoke(env, manual, "first")
    with client.finish() as late:
        late.execute(f"ALTER ROLE SESSION_USER PASSWORD '{PLANTED}'")
    env.events.take()

    env.sync()

    assert [each.reason for each in env.events.take()] == ["PasswordChanged"]


def test_slot_is_locked_out_by_nologin_and_not_by_a_revoke(env):
    account = Account(env)
    previous = account.start()
    account.next_interval()
    run_sql(env, "REVOKE orders FROM orders_a", env.postgres.admin)
    account.reconcile()
    assert account.works(previous)

    run_sql(env, "ALTER ROLE orders_a NOLOGIN", env.postgres.admin)
    account.reconcile()

    assert not account.works(previous)
