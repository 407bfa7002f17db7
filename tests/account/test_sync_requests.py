"""The status repeats `sync-requested-at` only after a sync that reached a result."""

from dataclasses import replace

import pytest

from hooks.core.deadline import Deadline
from hooks.shared import manifests
from hooks_demo.servers.postgres import HBA
from tests.support.accounts.controller import INSTANCES, LOGINS, TENANTS
from tests.support.faults import FaultInjector


def handled(response):
    return response.status.get("lastHandledSyncRequest")


def test_each_kind_repeats_the_request(env):
    env.create_ready_tenant()
    env.create_ready_login()
    responses = [env.sync(), env.sync_login()]
    assert [handled(each) for each in responses] == [None, None]
    for kind, name in ((INSTANCES, "shared"), (TENANTS, ""), (LOGINS, "reader")):
        env.request_sync(f"for {kind.kind}", kind, name)
    responses = [env.sync_instance(), env.sync(), env.sync_login()]
    assert [handled(each) for each in responses] == [
        f"for {kind.kind}" for kind in (INSTANCES, TENANTS, LOGINS)
    ]
    env.request_sync("x" * 254)
    response = env.sync()
    assert handled(response) == "for PostgreSQLTenant"


def test_request_waits_for_the_secret(env):
    env.create_ready_tenant()
    env.put(username=env.name, password="another")
    env.request_sync("1")
    response = env.sync()
    assert handled(response) is None
    env.project()
    response = env.sync()
    assert handled(response) == "1"
    assert env.secret()["password"] == "another"


@pytest.mark.exhaustive
def test_request_waits_until_the_credential_can_be_read(env):
    env.create_ready_tenant()
    env.request_sync("1")
    env.sync()
    env.put(username=env.name, password="another")
    env.openbao.seal()
    idle = env.sync()
    env.request_sync("2")
    delayed = env.sync()
    env.openbao.unseal()
    assert delayed.ready["status"] == "True"
    assert handled(delayed) == "1"
    assert delayed.recheck == 60
    assert idle.recheck > 60

    env.sync()
    env.project()
    response = env.sync()
    assert handled(response) == "2"
    assert env.secret()["password"] == "another"


def test_busy_sync_does_not_handle_the_request(env):
    env.create_ready_tenant()
    env.as_superuser("ALTER ROLE {me} PASSWORD 'changed'")
    env.request_sync("1")
    seen = []
    env.sync(wrap=FaultInjector(before=lambda _: seen.append(env.call(env.tenant()))).services)
    assert {handled(each) for each in seen} == {None}
    env.settle()
    assert env.tenant()["status"]["lastHandledSyncRequest"] == "1"


def test_sync_that_runs_out_of_time_does_not_handle_the_request(env):
    env.create_ready_tenant()
    env.request_sync("1")

    def without_time_for_the_server(services):
        return replace(services, postgres=env.services(0).postgres, deadline=Deadline(0))

    response = env.sync(wrap=without_time_for_the_server)
    assert handled(response) is None
    assert response.ready["status"] == "True"


@pytest.mark.parametrize("spec", [{"extensions": ["missing"]}, {"database": "-"}])
def test_failure_is_a_result(env, spec):
    env.make_tenant()
    env.force_spec(**spec)
    env.request_sync("1")
    env.settle()
    found = env.tenant()
    assert manifests.condition(found, "Ready")["reason"] == "InvalidSpec"
    assert found["status"]["lastHandledSyncRequest"] == "1"


@pytest.fixture
def reject(env):
    """Returns a function that makes pg_hba.conf reject the logins that match a rule."""
    yield lambda database, role: env.set_hba_rules(f"host {database} {role} all reject", *HBA)
    env.set_hba_rules(*HBA)
    env.sync_instance()


@pytest.mark.exhaustive
def test_login_that_pg_hba_rejects_is_a_result(env, reject):
    env.create_ready_tenant()
    env.create_ready_login()
    reject(env.name, "all")
    env.request_sync("1")
    env.request_sync("1", LOGINS, "reader")
    for response in (env.sync_login(), env.sync()):
        assert "pg_hba.conf" in response.ready["message"]
        assert handled(response) == "1"


def test_admin_login_that_pg_hba_rejects_is_a_result(env, reject):
    reject("all", env.postgres.admin.name)
    env.request_sync("1", INSTANCES, "shared")
    response = env.sync_instance()
    assert "pg_hba.conf" in response.ready["message"]
    assert handled(response) == "1"


def test_login_without_the_connect_privilege_is_a_result(env):
    env.create_ready_tenant()
    env.as_superuser("REVOKE CONNECT ON DATABASE {me} FROM {me}")
    env.request_sync("1")
    response = env.sync()
    assert "may not connect" in response.ready["message"]
    assert handled(response) == "1"


def test_new_tenant_that_waits_for_its_instance_has_no_result(env):
    env.make_tenant(instanceRef="later")
    env.request_sync("1")
    response = env.sync()
    assert handled(response) is None
    assert env.reason() == "Reconciling"
