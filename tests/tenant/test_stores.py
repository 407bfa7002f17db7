"""Without a setting an ExternalSecret names the store that is there."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from hooks.tenant.hooks import TenantHooks
from hooks_demo.external_secrets import SECRET_STORE
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from metalocal.http_server import Fault
from tests.tenant.scene import Scene
from tests.tenant.world import NAMESPACE


@pytest.fixture
def world(
    postgres: PostgresServer, openbao: OpenBaoServer, authority: Authority, tmp_path: Path
) -> Iterator[Scene]:
    with Scene(postgres, openbao, authority, tmp_path) as scene:
        use(scene, "")
        scene.make_instance()
        yield scene


def use(world: Scene, store: str) -> None:
    """Run the hooks with this SECRET_STORE_NAME."""
    world.config = replace(world.config, store_name=store)
    world.tenants = TenantHooks(world.config, lambda *_: None)


def stored(world: Scene, *names: str) -> None:
    for name in names:
        metadata = {"name": name, "namespace": NAMESPACE}
        kind = {"apiVersion": SECRET_STORE.api_version, "kind": SECRET_STORE.kind}
        world.cluster.create({**kind, "metadata": metadata})


def named(world: Scene) -> str:
    return world.child()["spec"]["secretStoreRef"]["name"]


@pytest.mark.parametrize(
    ("there", "expected"),
    [
        ((), "database-hooks"),
        (("openbao",), "openbao"),
        (("openbao", "database-hooks"), "database-hooks"),
    ],
)
def test_a_new_tenant_gets_the_store_of_its_namespace(
    world: Scene, there: tuple[str, ...], expected: str
) -> None:
    stored(world, *there)
    world.born()
    assert named(world) == expected


def test_a_tenant_of_the_first_release_keeps_its_store_until_a_setting_names_another(
    world: Scene,
) -> None:
    use(world, "openbao")
    world.born()
    stored(world, "database-hooks")
    use(world, "")
    world.settle()
    assert (world.reason(), named(world)) == ("Ready", "openbao")
    use(world, "database-hooks")
    world.settle()
    assert (world.reason(), named(world)) == ("Ready", "database-hooks")


def test_a_store_that_a_team_wrote_into_its_external_secret_does_not_stay(world: Scene) -> None:
    world.born()
    edited = world.child()
    edited["spec"]["secretStoreRef"]["name"] = "of-another-team"
    world.cluster.replace(edited)
    world.settle()
    assert named(world) == "database-hooks"


def test_a_store_that_cannot_be_looked_for_is_told(world: Scene) -> None:
    world.api.faults.append(Fault(path="/secretstores/", times=99, status=403))
    world.make_tenant()
    world.settle()
    reason, message = world.says()
    assert reason == "DependencyUnavailable", message
    assert "no RBAC permission to get secretstores.external-secrets.io" in message
    world.api.faults.clear()
    assert world.after()[0] == "Ready"
