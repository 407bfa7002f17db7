"""The queries on all registered roles expand only the rows that have slots."""

from hooks.clients.postgres.registry.table import Table
from tests.support.accounts.rotation import Account


def expansions(node):
    """Count the calls of jsonb_each_text in an executed plan."""
    own = node["Actual Loops"] if node.get("Function Name") == "jsonb_each_text" else 0
    return own + sum(map(expansions, node.get("Plans", ())))


def test_only_rows_with_slots_are_expanded(env):
    def count():
        query = t"EXPLAIN (ANALYZE, FORMAT JSON) SELECT FROM {registered:q} r"
        (plans,) = session.execute(query).fetchone()
        return expansions(plans[0]["Plan"])

    env.create_ready_tenant()
    with env.session(env.postgres.superuser, "postgres") as session:
        session.rows = lambda *arguments: session.execute(*arguments).fetchall()
        registered = Table(session, "tenant_registry", "tenant").registered()
        at_first = count()
        env.create_ready_login()
        env.create_ready_login("worker")
        Account(env, "worker").annotate(rotate_now="1")
        without_slots = count()
        Account(env).start()
        with_slots = count()

    assert without_slots == at_first
    assert with_slots == at_first + 1
