"""The deletion of objects whose server was retired first."""

from contextlib import ExitStack

from hooks.core.messages import REMOVE_FINALIZER
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.troubleshooting import assert_status_shown, status_of

SECTION = "The server is unreachable or gone for good"


def test_deletion_waits_and_names_the_finalizer(openbao, authority, tmp_path):
    with ExitStack() as stack:
        with PostgresServer.start(tmp_path / "postgres", authority) as server:
            env = stack.enter_context(TenantEnvironment(server, openbao, authority, tmp_path))
            env.make_instance()
            env.create_ready_tenant(deletionPolicy="Retain")
            env.create_ready_login()
        unreachable = env.sync_instance()
        assert_status_shown("PostgreSQL is unreachable", status_of(unreachable))
        env.delete()
        env.settle()
        env.request_deletion()
        env.cluster.delete(INSTANCES, None, "shared")

        for index, response in enumerate([env.sync_login(), env.sync_instance()]):
            assert not response.finalized
            assert_status_shown(SECTION, status_of(response), index)
            assert response.ready["message"].endswith(REMOVE_FINALIZER)

        env.remove(LOGINS, env.get(LOGINS, "reader", NAMESPACE))
        response = env.sync_instance()
        assert response.finalized
