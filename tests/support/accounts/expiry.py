"""Logins with the annotation expires-at, and the passing of their time."""

from psycopg import sql

from hooks.clients.postgres.values import EXPIRY_MARK
from tests.support.accounts.controller import LOGINS
from tests.support.accounts.rotation import Account
from tests.support.server.process import until

PAST = "2020-01-31T17:00:00Z"
FUTURE = "2130-01-31T17:00:00Z"
LATER = "2131-01-31T17:00:00Z"

_UTC = """to_char(rolvaliduntil AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')"""


def marked(time):
    """Return the VALID UNTIL for a time of the annotation, as `valid_until` returns it."""
    return time.replace("Z", f"{EXPIRY_MARK}Z")


def valid_until(account, role=""):
    """Return the VALID UNTIL of the original role or another; None if there is no limit."""
    return account.attribute(_UTC, role)


def set_time(account, time, **others):
    """Edit the annotation, without a sync; None removes it."""
    account.env.annotate(account.name, kind=LOGINS, expires_at=time, **others)


def create_expiring_login(env, time=FUTURE, name="reader"):
    """Create a login that has the annotation from the start, and reconcile it."""
    env.make_login(name)
    env.annotate(name, kind=LOGINS, expires_at=time)
    env.settle_login(name)
    return Account(env, name)


def pass_time(account):
    """Leave a login that was to expire at FUTURE as it is after its time, and before a sync.

    The server's clock cannot be advanced, so the time moves to PAST wherever it is stored.
    """
    env = account.env
    set_time(account, PAST)
    for role in account.roles():
        if valid_until(account, role) == marked(FUTURE):
            alter = sql.SQL("ALTER ROLE {} VALID UNTIL {}")
            env.postgres.sql(alter.format(sql.Identifier(role), marked(PAST)))
    env.query_column(
        "UPDATE tenant_registry.login SET rotation = replace(rotation::text, %s, %s)::jsonb"
        " WHERE role_name = %s",
        f"{FUTURE[:4]}-0",
        f"{PAST[:4]}-0",
        account.role,
    )


def expire_in_a_moment(account):
    """Set a time that is about to pass, sync once, and wait until the server has reached it."""
    env = account.env
    (soon,) = env.query_column("SELECT date_trunc('second', now()) + '2s'")
    set_time(account, soon.isoformat())
    env.sync_login(account.name)
    until(lambda: env.query_column("SELECT now() > %s::timestamptz + '1ms'", soon) == [True])
