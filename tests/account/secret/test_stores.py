"""Selection of the ExternalSecret's SecretStore when no store is configured."""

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
from tests.support.accounts.controller import NAMESPACE
from tests.support.accounts.environment import TenantEnvironment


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


def create_stores(env: TenantEnvironment, *names: str) -> None:
    for name in names:
        metadata = {"name": name, "namespace": NAMESPACE}
        kind = {"apiVersion": SECRET_STORE.api_version, "kind": SECRET_STORE.kind}
        env.cluster.create({**kind, "metadata": metadata})


def named(env: TenantEnvironment) -> str:
    return env.child()["spec"]["secretStoreRef"]["name"]


@pytest.mark.parametrize(
    ("existing", "expected"),
    [
        ((), "database-hooks"),
        (("openbao",), "openbao"),
        (("openbao", "database-hooks"), "database-hooks"),
    ],
)
def test_new_tenant_uses_secret_store_of_its_namespace(
    env: TenantEnvironment, existing: tuple[str, ...], expected: str
) -> None:
    create_stores(env, *existing)
    env.create_ready_tenant()
    assert named(env) == expected


def test_tenant_keeps_legacy_store_until_another_is_configured(
    env: TenantEnvironment,
) -> None:
    use(env, "openbao")
    env.create_ready_tenant()
    create_stores(env, "database-hooks")
    use(env, "")
    env.settle()
    assert env.reason() == "Ready"
    assert named(env) == "openbao"
    use(env, "database-hooks")
    env.settle()
    assert env.reason() == "Ready"
    assert named(env) == "database-hooks"


def test_manual_edit_of_secret_store_ref_is_reverted(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    edited = env.child()
    edited["spec"]["secretStoreRef"]["name"] = "of-another-team"
    env.cluster.replace(edited)
    env.settle()
    assert named(env) == "database-hooks"


def test_forbidden_secret_store_lookup_is_reported(env: TenantEnvironment) -> None:
    env.api.faults.append(Fault(path="/secretstores/", times=99, status=403))
    env.make_tenant()
    env.settle()
    reason, message = env.status()
    assert reason == "DependencyUnavailable", message
    assert "no RBAC permission to get secretstores.external-secrets.io" in message
    env.api.faults.clear()
    env.settle()
    assert env.status().reason == "Ready"
