"""The state that only a running release produces: a closed login, and an Instance's own CAs."""

import pytest

from hooks_demo.servers.certificates import Authority
from tests.support import history
from tests.support.accounts.closing import (
    delete_without_finalizer,
    listed_as_closed,
    open_roles,
    reapply,
)
from tests.support.accounts.controller import INSTANCES, NAMESPACE
from tests.support.accounts.own_ca import (
    ca_of,
    connects,
    name_source,
    propagate,
    published,
    put_source,
    reported,
)
from tests.support.accounts.releases import hooks_of
from tests.support.docs.access import can_log_in

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def sync_with_previous_release(env, tmp_path):
    """Create a Tenant, and return a function that lets that release sync its Instance."""
    env.create_ready_tenant()
    call = hooks_of(env, history.PREVIOUS, tmp_path)

    def sync():
        instance = env.get(INSTANCES, "shared")
        response = call("sync", "instance", instance, None, children={})
        env.cluster.replace_status(instance | {"status": response["status"]})

    return sync


def test_closed_login_stays_closed_until_its_adoption(env, sync_with_previous_release):
    env.create_ready_login()
    password = env.credentials_of("reader")
    delete_without_finalizer(env)
    sync_with_previous_release()
    assert open_roles(env) == []

    env.sync_instance()

    assert open_roles(env) == []
    assert listed_as_closed(env) == [f"{NAMESPACE}/reader"]

    reapply(env)

    assert can_log_in(env, password, env.name)


def test_published_cas_and_secrets_stay(env, sync_with_previous_release, authority, tmp_path):
    """Only the status has the server's CA, because the source has moved on to its successor."""
    successor = Authority(tmp_path / "successor")
    name_source(env)
    for each in (authority, successor):
        put_source(env, ca_of(each))
        sync_with_previous_release()
    env.settle()
    before = env.get(INSTANCES, "shared")["status"]["ca"]
    secret = env.secret()
    assert ca_of(authority) in published(env)
    assert ca_of(successor) in published(env)

    propagate(env)

    assert env.get(INSTANCES, "shared")["status"]["ca"] == before
    assert reported(env, field="status") == "True"
    assert env.secret() == secret
    assert connects(env)
