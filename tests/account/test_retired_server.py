"""The deletion of objects whose server was retired first."""

from contextlib import ExitStack

from hooks.core.messages import REMOVE_FINALIZER
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment


def test_deletion_waits_and_names_the_finalizer(openbao, authority, tmp_path):
    with ExitStack() as stack:
        with PostgresServer.start(tmp_path / "postgres", authority) as server:
            env = stack.enter_context(TenantEnvironment(server, openbao, authority, tmp_path))
            env.make_instance()
            env.create_ready_tenant(deletionPolicy="Retain")
            env.create_ready_login()
        env.delete()
        env.settle()
        env.request_deletion()
        env.cluster.delete(INSTANCES, None, "shared")

        for response in (env.sync_login(), env.sync_instance()):
            assert not response.finalized
            assert "the server is gone for good" in response.ready["message"]
            assert response.ready["message"].endswith(REMOVE_FINALIZER)

        env.remove(LOGINS, env.get(LOGINS, "reader", NAMESPACE))
        response = env.sync_instance()
        assert response.finalized
