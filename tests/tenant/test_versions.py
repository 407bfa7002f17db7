"""Tenant lifecycle through the hooks, on every version."""

import pytest

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment
from tests.support.results import ConditionState

pytestmark = [pytest.mark.e2e, pytest.mark.matrix]


@pytest.fixture(autouse=True)
def _default_admin_role(env: TenantEnvironment) -> None:
    """An earlier test may have given the shared Instance another admin role."""
    env.make_instance()


def names(env: TenantEnvironment) -> list[object]:
    """Return what the server has under the Tenant's name."""
    rows = env.postgres.sql(
        "SELECT 'database' FROM pg_database WHERE datname = %s"
        " UNION ALL SELECT 'role' FROM pg_roles WHERE rolname = %s"
        " UNION ALL SELECT 'row' FROM tenant_registry.tenant WHERE name = %s"
        " ORDER BY 1",
        [env.name] * 3,
    )
    return [column for [column] in rows]


def readiness(manifest: Manifest) -> ConditionState:
    ready = manifests.condition(manifest, "Ready")
    return ConditionState(ready["status"], ready["reason"])


def sync(env: TenantEnvironment) -> list[str]:
    """Sync, and return the writes by name."""
    env.effects.clear()
    env.sync()
    return [type(effect.action).__name__ for effect in env.effects]


@pytest.mark.parametrize("kind", ["superuser", "admin"])
def test_tenant_is_provisioned_repaired_and_deleted(env: TenantEnvironment, kind: str) -> None:
    env.make_instance(login=getattr(env.postgres, kind))
    env.make_tenant(extensions=["hstore", "uuid-ossp"], deletionPolicy="Delete")
    env.settle()
    assert readiness(env.tenant()) == ConditionState("True", "Ready")
    assert env.extensions() == {"hstore", "uuid-ossp"}
    is_member = "SELECT pg_has_role(%s, %s, 'MEMBER')"
    assert env.query_column(is_member, env.postgres.admin.name, env.name) == [kind == "admin"]
    env.postgres.sql(f"ALTER ROLE {env.name} PASSWORD 'by hand'")
    env.postgres.sql(f"GRANT CONNECT ON DATABASE {env.name} TO PUBLIC")
    repairs = sync(env)
    assert repairs == ["SetPassword", "SecureDatabase"]
    assert readiness(env.tenant()) == ConditionState("True", "Ready")
    repairs = sync(env)
    assert repairs == []
    env.delete()
    env.settle()
    assert names(env) == []


@pytest.mark.matrix(since=16)
def test_membership_without_inherit_is_repaired_since_16(env: TenantEnvironment) -> None:
    env.make_tenant()
    env.settle()
    env.postgres.sql(
        f"GRANT {env.name} TO CURRENT_USER WITH INHERIT FALSE", login=env.postgres.admin
    )
    repairs = sync(env)
    assert repairs == ["AdministerRole"]
    assert readiness(env.tenant()) == ConditionState("True", "Ready")


def test_noinherit_admin_is_rejected_before_16(env: TenantEnvironment, version: int) -> None:
    env.postgres.sql(f"ALTER ROLE {env.postgres.admin.name} NOINHERIT")
    try:
        env.sync_instance()
    finally:
        env.postgres.sql(f"ALTER ROLE {env.postgres.admin.name} INHERIT")
    refused = version < 16
    assert readiness(env.get(INSTANCES, "shared")) == (
        ConditionState("False", "InsufficientPrivileges")
        if refused
        else ConditionState("True", "Ready")
    )
