"""Tenant lifecycle on each simulated managed provider, set up with the documented SQL."""

import psycopg
import pytest

from hooks.shared import manifests
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment
from tests.support.dns import Names
from tests.support.providers.fixtures import Settle
from tests.support.providers.servers import AZURE, CLOUD_SQL, RDS, ManagedServer, Provider

ELSEWHERE = "127.0.0.2"
TENANTS = 20


@pytest.fixture(scope="module", params=[RDS, CLOUD_SQL, AZURE], ids=lambda each: each.group)
def provider(request: pytest.FixtureRequest) -> Provider:
    return request.param  # type: ignore[no-any-return]


@pytest.fixture(scope="module")
def env(settle: Settle, provider: Provider) -> TenantEnvironment:
    return settle(provider)


def use(env: TenantEnvironment, names: Names) -> None:
    """Be an application: have the Secret, look the name up, and make a table."""
    secret = env.secret()
    with psycopg.connect(
        secret["uri"], hostaddr=names[secret["host"]][0], sslrootcert=str(env.postgres.ca_file)
    ) as session:
        session.execute("CREATE TABLE IF NOT EXISTS public.things ()")


def left(env: TenantEnvironment) -> list[object]:
    """Return what the server has under the Tenant's name."""
    rows = "SELECT rolname FROM pg_roles WHERE rolname = %s UNION ALL SELECT datname FROM"
    return env.query_column(f"{rows} pg_database WHERE datname = %s", env.name, env.name)


def test_tenant_is_provisioned_used_and_deleted(env: TenantEnvironment, names: Names) -> None:
    env.reset()
    env.create_ready_tenant(extensions=["hstore", "pg_trgm"])
    use(env, names)
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert left(env) == []


def test_tenants_become_ready_after_dns_failover(
    env: TenantEnvironment, names: Names, provider: Provider
) -> None:
    if not provider.moves:
        pytest.skip("this provider keeps the server's address after a failover")
    env.reset()
    tenants = [f"{env.name}{number}" for number in range(TENANTS)]
    for env.name in tenants:
        env.create_ready_tenant()
    server = env.postgres
    assert isinstance(server, ManagedServer)
    server.fail_over(ELSEWHERE)
    env.sync_instance()
    down = manifests.condition(env.get(INSTANCES, "shared"), "Ready")
    names[provider.host] = (ELSEWHERE,)
    env.sync_instance()
    seen = []
    for env.name in tenants:
        env.settle()
        seen.append(env.status().reason)
        use(env, names)
    assert down["reason"] == "DependencyUnavailable"
    assert seen == ["Ready"] * TENANTS
