"""An urgent action that keeps failing does not hold back the repairs of the gates."""

from hooks.core.errors import Unavailable
from tests.support.accounts.environment import set_policy
from tests.support.faults import FaultInjector


def test_public_loses_access_while_a_connection_limit_cannot_be_set(env):
    env.create_ready_tenant()
    env.as_superuser("GRANT CONNECT ON DATABASE {me} TO PUBLIC")
    set_policy(env, connection_limit="20")

    def refuse_limit(write):
        if write == "set_limit":
            raise Unavailable("PostgreSQL", "another session holds a lock")

    env.sync(wrap=FaultInjector(before=refuse_limit).services)
    query = "SELECT has_database_privilege('public', %s, 'CONNECT')"
    assert env.query_column(query, env.name) == [False]
