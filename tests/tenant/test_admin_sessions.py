"""The admin sessions that the controller keeps open between the syncs of a Tenant."""

import pytest

from hooks.clients.postgres.connecting.idle import RESET
from tests.support.accounts.controller import INSTANCES
from tests.support.server.process import until


def pooled(env, since):
    query = "SELECT pid FROM pg_stat_activity WHERE query = %s AND backend_start > %s"
    return env.query_column(query, RESET, since)


@pytest.mark.exhaustive
def test_edits_of_instance_do_not_accumulate_sessions(env):
    env.create_ready_tenant()
    (since,) = env.query_column("SELECT now()")
    for limit in range(5, 9):
        env.annotate("shared", kind=INSTANCES, max_logins=str(limit))
        env.sync()
    until(lambda: len(pooled(env, since)) == 1)  # a closed session's backend exits soon afterwards
