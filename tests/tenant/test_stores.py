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
from tests.tenant.environment import TenantEnvironment
from tests.tenant.world import NAMESPACE


@pytest.fixture
def env(
    postgres: PostgresServer, openbao: OpenBaoServer, authority: Authority, tmp_path: Path
) -> Iterator[TenantEnvironment]:
    with TenantEnvironment(postgres, openbao, authority, tmp_path) as environment:
        use(environment, "")
        environment.make_instance()
        yield environment


def use(env: TenantEnvironment, store: str) -> None:
    """Run the hooks with this SECRET_STORE_NAME."""
    env.config = replace(env.config, store_name=store)
    env.tenants = TenantHooks(env.config, lambda *_: None)


def stored(env: TenantEnvironment, *names: str) -> None:
    for name in names:
        metadata = {"name": name, "namespace": NAMESPACE}
        kind = {"apiVersion": SECRET_STORE.api_version, "kind": SECRET_STORE.kind}
        env.cluster.create({**kind, "metadata": metadata})


def named(env: TenantEnvironment) -> str:
    return env.child()["spec"]["secretStoreRef"]["name"]


@pytest.mark.parametrize(
    ("there", "expected"),
    [
        ((), "database-hooks"),
        (("openbao",), "openbao"),
        (("openbao", "database-hooks"), "database-hooks"),
    ],
)
def test_a_new_tenant_gets_the_store_of_its_namespace(
    env: TenantEnvironment, there: tuple[str, ...], expected: str
) -> None:
    stored(env, *there)
    env.create_ready_tenant()
    assert named(env) == expected


def test_a_tenant_of_the_first_release_keeps_its_store_until_a_setting_names_another(
    env: TenantEnvironment,
) -> None:
    use(env, "openbao")
    env.create_ready_tenant()
    stored(env, "database-hooks")
    use(env, "")
    env.settle()
    assert (env.reason(), named(env)) == ("Ready", "openbao")
    use(env, "database-hooks")
    env.settle()
    assert (env.reason(), named(env)) == ("Ready", "database-hooks")


def test_a_store_that_a_team_wrote_into_its_external_secret_does_not_stay(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    edited = env.child()
    edited["spec"]["secretStoreRef"]["name"] = "of-another-team"
    env.cluster.replace(edited)
    env.settle()
    assert named(env) == "database-hooks"


def test_a_store_that_cannot_be_looked_for_is_told(env: TenantEnvironment) -> None:
    env.api.faults.append(Fault(path="/secretstores/", times=99, status=403))
    env.make_tenant()
    env.settle()
    reason, message = env.says()
    assert reason == "DependencyUnavailable", message
    assert "no RBAC permission to get secretstores.external-secrets.io" in message
    env.api.faults.clear()
    assert env.after()[0] == "Ready"
