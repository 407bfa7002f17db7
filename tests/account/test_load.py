"""Objects schedule their own syncs, and an idle sync leaves no trace on the server."""

import pytest

from hooks.account.response import READY_RECHECK, READY_SPREAD
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.controller import LOGINS, NAMESPACE, TENANTS
from tests.support.accounts.environment import TenantEnvironment
from tests.support.builders import merged


def test_each_kind_of_response_requests_a_resync(env):
    """`Controller.call` also checks this for every response in the other tests."""
    env.make_login()
    responses = {"waiting login": env.sync_login()}
    env.make_tenant("refused", database="postgres")
    responses["refused Tenant"] = env.sync("refused")
    env.make_tenant(deletionPolicy="Delete")
    responses["new Tenant"] = env.sync()
    env.settle()
    env.settle_login()
    for kind, name in ((LOGINS, "reader"), (TENANTS, env.name)):
        responses[f"Ready {kind.kind}"] = env.sync(name, kind=kind)
        env.cluster.load(merged(env.get(kind, name, NAMESPACE), {"spec": {"loginRole": "-"}}))
        responses[f"invalid {kind.kind}"] = env.sync(name, kind=kind)
        env.cluster.delete(kind, NAMESPACE, name)
        responses[f"deleted {kind.kind}"] = env.sync(name, kind=kind)

    for case, response in responses.items():
        assert 0 < response.recheck <= READY_RECHECK + READY_SPREAD, case


@pytest.mark.exhaustive
def test_idle_syncs_add_nothing_to_the_server_log(openbao, authority, tmp_path):
    with (
        PostgresServer.start(tmp_path / "postgres", authority) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.create_ready_tenant()
        env.create_ready_login()
        before = server.log_text()
        for _ in range(10):
            env.sync_instance()
            env.sync()
            env.sync_login()
        assert server.log_text().removeprefix(before) == ""
