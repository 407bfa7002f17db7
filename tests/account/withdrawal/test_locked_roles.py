"""Roles that an open transaction has altered hold back no closing and no connection limit."""

import uuid
from contextlib import ExitStack, contextmanager

import pytest

from hooks.clients.postgres.roles.closings import Closings
from hooks.clients.postgres.roles.limits import Limits
from hooks.core.errors import Blocked
from tests.support.accounts.closing import copies_of_login, instance_condition
from tests.support.accounts.environment import set_policy, try_sql
from tests.support.accounts.privileges import close_public_schema
from tests.support.postgres.sqlstates import SUCCEEDED

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def env(env):
    close_public_schema(env)
    env.create_ready_login()
    env.effects.clear()
    return env


def deleted_logins(env, count):
    """Return a context that yields the roles of deleted logins, in the order of their UIDs."""
    return copies_of_login(env, sorted(str(uuid.uuid4()) for _ in range(count)))


@contextmanager
def locking(env, roles):
    """Alter the roles in a transaction of a superuser, and yield its session."""
    with env.session(env.postgres.superuser) as session:
        session.execute("BEGIN")
        for role in roles:
            session.execute(t"ALTER ROLE {role:i} VALID UNTIL 'infinity'")
        yield session


def roles_where(env, condition):
    query = f"SELECT rolname FROM pg_roles WHERE rolname ~ %s AND {condition}"  # noqa: S608
    return set(env.query_column(query, env.name))


@pytest.mark.variants("release")
@pytest.mark.parametrize(("locked_count", "count"), [(4, 12), (40, 60)])
def test_one_sync_closes_and_limits_all_roles_that_are_not_locked(env, locked_count, count):
    last = f"z{env.name}"
    env.make_tenant(last)
    env.settle(last)
    set_policy(env, connection_limit="7")

    with deleted_logins(env, count) as roles:
        locked = set(roles[:locked_count])
        with locking(env, locked) as session:
            env.sync_instance()
            still_open = roles_where(env, "rolcanlogin").intersection(roles)
            unlimited = roles_where(env, "rolconnlimit <> 7")
            warning = instance_condition(env, "Warning")["message"]
            outcome = try_sql(session, "COMMIT")
        env.sync_instance()
        open_afterwards = roles_where(env, "rolcanlogin")
        limited_afterwards = roles_where(env, "rolconnlimit = 7")

    assert still_open == locked
    assert unlimited == locked
    assert f"and {locked_count - 3} more may have been deleted, and was not closed" in warning
    assert f"and {locked_count - 3} more does not exist, but its role can log in" in warning
    assert "does not have its connection limit" in warning
    assert outcome == SUCCEEDED
    assert open_afterwards == {env.name, f"{env.name}_reader", last}
    assert limited_afterwards == open_afterwards.union(roles)
    assert instance_condition(env, "Warning") == {}


def test_locked_roles_of_live_logins_keep_no_later_tenant_from_its_limit(env):
    last = f"z{env.name}"
    env.make_tenant(last)
    env.settle(last)
    uids = [env.make_login(f"n{number}")["metadata"]["uid"] for number in range(1, 9)]
    set_policy(env, connection_limit="7")

    with copies_of_login(env, uids) as roles, locking(env, roles):
        env.sync_instance()
        limited = roles_where(env, "rolconnlimit = 7")

    assert limited == {env.name, f"{env.name}_reader", last}


def test_session_that_is_lost_during_a_limit_is_a_warning(env, monkeypatch):
    set_limit = Limits.set_limit

    def lose_session(limits, *arguments):
        limits._connection.close()  # noqa: SLF001  as after a timeout
        set_limit(limits, *arguments)

    monkeypatch.setattr(Limits, "set_limit", lose_session)
    set_policy(env, connection_limit="7")

    env.sync_instance()

    assert instance_condition(env, "Ready")["status"] == "True"
    assert "connection limits were not verified" in instance_condition(env, "Warning")["message"]


@pytest.mark.parametrize(
    ("client", "method"), [(Closings, "close_login"), (Limits, "set_limit")], ids=["login", "limit"]
)
def test_passing_lock_is_waited_for_and_is_no_failure(env, monkeypatch, client, method):
    change = getattr(client, method)

    def commit_after_failure(*arguments):
        try:
            change(*arguments)
        except Blocked:
            session.execute("COMMIT")
            raise

    monkeypatch.setattr(client, method, commit_after_failure)
    set_policy(env, connection_limit="7")
    uid = str(uuid.uuid4()) if client is Closings else env.make_login("n1")["metadata"]["uid"]

    with ExitStack() as stack:
        roles = stack.enter_context(copies_of_login(env, [uid]))
        session = stack.enter_context(locking(env, roles))
        env.sync_instance()
        closed = roles_where(env, "NOT rolcanlogin")
        unlimited = roles_where(env, "rolconnlimit <> 7")

    assert closed == (set(roles) if client is Closings else set())
    assert unlimited == set()
    assert {each.outcome for each in env.effects} == {"ok"}
    assert instance_condition(env, "Warning") == {}
