"""The queries on all registered roles expand only the rows that have slots."""

import uuid

import pytest

from hooks.clients.postgres.registry.table import Table
from tests.support.accounts.closing import copies_of_login
from tests.support.accounts.rotation import Account

pytestmark = pytest.mark.exhaustive


def plan_of_registered_roles(env):
    with env.session(env.postgres.superuser, "postgres") as session:
        session.rows = lambda *arguments: session.execute(*arguments).fetchall()
        registered = Table(session, "tenant_registry", "tenant").registered()
        session.execute("ANALYZE tenant_registry.tenant, tenant_registry.login")
        query = t"EXPLAIN (ANALYZE, FORMAT JSON) SELECT FROM {registered:q} r"
        (plans,) = session.execute(query).fetchone()
    return plans[0]["Plan"]


def expansions(node):
    """Count the calls of jsonb_each_text in an executed plan."""
    own = node["Actual Loops"] if node.get("Function Name") == "jsonb_each_text" else 0
    return own + sum(map(expansions, node.get("Plans", ())))


def test_only_rows_with_slots_are_expanded(env):
    env.create_ready_tenant()
    at_first = plan_of_registered_roles(env)

    env.create_ready_login()
    Account(env, "reader").annotate(rotate_now="1")
    without_slots = plan_of_registered_roles(env)
    Account(env).start()
    with_slots = plan_of_registered_roles(env)

    assert expansions(without_slots) == expansions(at_first)
    assert expansions(with_slots) == expansions(at_first) + 1


def test_planner_expects_no_slots_of_logins_that_have_none(env):
    """It would expect 10,000 further roles, and choose joins that handle five times the rows."""
    env.create_ready_tenant()
    env.create_ready_login()
    beside_one = plan_of_registered_roles(env)

    with copies_of_login(env, [str(uuid.uuid4()) for _ in range(100)]):
        beside_100 = plan_of_registered_roles(env)

    assert beside_100["Plan Rows"] - beside_one["Plan Rows"] < 2000
