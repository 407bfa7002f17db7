"""Open transactions of a login, for the tests that narrow it."""

from hooks.clients.postgres.privileges import owner
from tests.support.accounts.environment import try_sql
from tests.support.accounts.privileges import close_public_schema
from tests.support.accounts.rotation import Account
from tests.support.postgres.sqlstates import SUCCEEDED

READ, WRITE = "TABLE invoices", "INSERT INTO invoices VALUES (2)"
READ_PAY, WRITE_PAY = 'TABLE "Pay day"', 'INSERT INTO "Pay day" VALUES (1)'
NEXT = "SELECT nextval('numbers')"
READ_VIEW = "TABLE summary"


def create_writer(env, monkeypatch):
    """Create the objects of those statements, and a ReadWrite login with a short grace period."""
    monkeypatch.setattr(owner, "_GRACE_SECONDS", 0.01)
    close_public_schema(env)
    env.as_owner(
        'CREATE TABLE "Pay day" (id int, amount int); CREATE SEQUENCE numbers',
        'CREATE VIEW summary AS SELECT count(*) FROM "Pay day"',
    )
    env.create_ready_login(access="ReadWrite")
    return Account(env, "reader")


def begin(leaver, account, statement):
    """Return a session whose open transaction has run a statement."""
    session = leaver.keep(account.credentials(), account.env.name)
    session.execute(f"BEGIN; {statement}")
    return session


def is_alive(session):
    return try_sql(session, "SELECT") == SUCCEEDED


def terminations(env):
    """Return the messages of the Events about terminated sessions, since the last call."""
    messages = (each.message for each in env.events.take() if each.reason == "SessionsTerminated")
    return [message.replace(env.name, "NAME") for message in messages]
