"""A replaced ExternalSecret breaks no Secret, also with the real controllers if they are given."""

import pytest

from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks_demo.servers.openbao import MOUNT
from tests.support.accounts.connections import dead_address
from tests.support.accounts.vault_backup import VaultBackup
from tests.support.cluster.operation import run_installation
from tests.support.cluster.tenants import create_ready_tenant, log_in, run_adopt
from tests.support.cluster.third_party import BASE_PATH
from tests.support.server.process import until


@pytest.fixture(scope="module")
def shared(installation):
    with run_installation(installation) as operation:
        operation.administrator.apply(*installation.sample("postgresqlinstance-minimal"))
        operation.await_ready("pginstance", "shared")
        yield operation


def child_of(operation, tenant):
    name = tenant["status"]["credential"]["secretRef"]["name"]
    found = operation.administrator.get("externalsecret", "-n", "team-a")["items"]
    return next((each for each in found if manifests.name(each) == name), {})


def delete_child(operation, tenant, cascade):
    name = manifests.name(child_of(operation, tenant))
    args = ("externalsecret", name, "-n", "team-a", f"--cascade={cascade}")
    operation.administrator.kubectl("delete", *args)


def is_synced(child):
    return manifests.condition(child, "Ready").get("status") == "True"


@pytest.mark.parametrize("cascade", ["orphan", "background"])
def test_secret_does_not_move_to_a_dead_pooler(shared, cascade):
    tenant = create_ready_tenant(shared)
    kubectl = shared.administrator.kubectl
    name = manifests.name(tenant)
    first = child_of(shared, tenant)
    before = shared.secret("team-a", manifests.name(first))
    with dead_address() as address:
        kubectl("annotate", "pginstance", "shared", f"{PREFIX}client-endpoint={address}")
        try:
            delete_child(shared, tenant, cascade)
            until(lambda: is_synced(child_of(shared, tenant)))
            shared.trigger_sync("pgtenant", name, "team-a")
            ready = shared.await_ready("pgtenant", name, "team-a")
            assert manifests.uid(child_of(shared, tenant)) != manifests.uid(first)
            assert shared.secret("team-a", manifests.name(first)) == before
            assert log_in(shared, ready) == (name, name)
        finally:
            kubectl("annotate", "pginstance", "shared", f"{PREFIX}client-endpoint-")


def test_restored_password_is_not_set_on_the_role(shared):
    tenant = create_ready_tenant(shared)
    openbao = shared.installation.openbao
    name = manifests.name(tenant)
    target = manifests.name(child_of(shared, tenant))
    backup = VaultBackup(shared.installation.openbao)
    openbao.client(openbao.root_token).secrets.kv.v2.create_or_update_secret(
        f"{BASE_PATH}/team-a/{name}", {"username": name, "password": "newer"}, mount_point=MOUNT
    )
    shared.trigger_sync("pgtenant", name, "team-a")
    until(lambda: shared.secret("team-a", target)["password"] == "newer")
    shared.await_ready("pgtenant", name, "team-a")
    backup.restore()
    shared.trigger_sync("pgtenant", name, "team-a")
    until(lambda: not is_synced(child_of(shared, tenant)))

    delete_child(shared, tenant, "orphan")
    for _ in range(2):
        shared.trigger_sync("pgtenant", name, "team-a")
    ready = manifests.condition(shared.get("pgtenant", name, "team-a"), "Ready")
    assert ready["reason"] == "Conflict"
    assert ready["message"].endswith("--apply refill")
    assert child_of(shared, tenant) == {}
    assert log_in(shared, tenant) == (name, name)

    adoption = run_adopt(shared, tenant, "--apply=refill")
    assert adoption.code == 0
    shared.trigger_sync("pgtenant", name, "team-a")
    refilled = shared.await_ready("pgtenant", name, "team-a")
    assert log_in(shared, refilled) == (name, name)
    assert shared.secret("team-a", target)["password"] == "newer"
