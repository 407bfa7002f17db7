"""The documented remediation procedures work when run command by command."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from psycopg import sql

from hooks.clients import StoredCredential
from hooks.shared import manifests
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from metalocal.cluster.kinds import CONFIG_MAP
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment
from tests.support.docs.manual import Manual
from tests.support.docs.pages import commands, sql_blocks

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def env(
    postgres: PostgresServer, openbao: OpenBaoServer, authority: Authority, tmp_path: Path
) -> Iterator[TenantEnvironment]:
    with TenantEnvironment(postgres, openbao, authority, tmp_path, sweep_seconds=0) as environment:
        environment.make_instance()
        environment.make_tenant()
        environment.settle()
        yield environment


@pytest.fixture
def manual(env: TenantEnvironment, tmp_path: Path) -> Manual:
    """Log an administrator in to OpenBao, as `bao login` does."""
    (tmp_path / ".vault-token").write_text(env.openbao.root_token)
    return Manual(env, tmp_path)


def credential(env: TenantEnvironment, suffix: str = "") -> StoredCredential | None:
    return env.services().credentials.read(f"postgresql/{NAMESPACE}/{env.name}{suffix}")


def password(env: TenantEnvironment, suffix: str = "") -> str:
    """Return the Tenant's password, or a login's if the path suffix is "/<login>"."""
    found = credential(env, suffix)
    assert found is not None
    assert found.credentials is not None
    return found.credentials.password


def settle_to_failure(env: TenantEnvironment, reason: str = "Conflict") -> str:
    """Settle the Tenant, assert Ready=False with this reason, and return the message."""
    env.settle()
    ready = env.ready()
    assert ready["status"] == "False"
    assert ready["reason"] == reason
    return str(ready["message"])


def remaining_objects(env: TenantEnvironment) -> list[object]:
    """Return which of the Tenant's database, role and registry row still exist."""
    query = (
        "SELECT 'database' FROM pg_database WHERE datname = %s"
        " UNION ALL SELECT 'role' FROM pg_roles WHERE rolname = %s"
        " UNION ALL SELECT 'row' FROM tenant_registry.tenant WHERE name = %s"
    )
    return [kind for (kind,) in env.postgres.sql(query, [env.name] * 3)]


def adopt(manual: Manual, *steps: str) -> None:
    """Run the documented adoption commands: list the steps, then apply these."""
    preview, apply = commands("Adopt a database")
    listed = manual.follow(preview)
    manual.follow(apply.replace("--apply retained", f"--apply {','.join(steps)}"))
    listed_steps = [line.split(": ")[1] for line in listed.splitlines()]
    assert listed_steps == list(steps)


def test_retained_database_is_adopted_then_deleted_with_tenant(
    env: TenantEnvironment, manual: Manual
) -> None:
    before = password(env)
    env.delete()
    env.settle()
    env.project()
    env.make_tenant()
    message = settle_to_failure(env)
    assert "was retained by a previous Tenant of this name" in message
    adopt(manual, "retained")
    assert password(env) == before
    manual.follow(*commands("Remove what was retained"))
    assert remaining_objects(env) == []
    assert credential(env) is None


def test_recreated_instance_recovers_its_tenants(env: TenantEnvironment, manual: Manual) -> None:
    before = password(env)
    env.create_ready_login()
    env.cluster.delete(INSTANCES, None, "shared")
    *recreate, approve = commands("An Instance that was deleted by mistake")
    manual.follow(*recreate)
    message = settle_to_failure(env)
    assert "adopt" in message
    manual.follow(approve)
    assert password(env) == before


def test_restored_database_is_adopted(env: TenantEnvironment, manual: Manual) -> None:
    name = sql.Identifier(env.name)
    for statement in ("DROP DATABASE {}", "DROP ROLE {}"):
        env.postgres.sql(sql.SQL(statement).format(name))
    _rename, create_role, create_database = sql_blocks("A restored database")
    manual.run_sql(create_role + create_database)
    message = settle_to_failure(env)
    assert "is not the one that was created for this Tenant" in message
    adopt(manual, "restored")


def test_deleted_or_overwritten_credential_is_restored(
    env: TenantEnvironment, manual: Manual
) -> None:
    before = password(env)
    inspect, undelete, rollback = commands("Restore a credential")
    for damage, expected, repair in (
        ("delete -mount=secret postgresql/team-a/orders", "was deleted or destroyed", undelete),
        ("put -mount=secret postgresql/team-a/orders a=b", "was overwritten", rollback),
    ):
        manual.follow(f"bao kv {damage}\n")
        message = settle_to_failure(env)
        assert expected in message
        manual.follow(inspect, repair)
        env.settle()
        assert env.ready()["status"] == "True"
        assert password(env) == before


def test_lost_credential_is_recreated(env: TenantEnvironment, manual: Manual) -> None:
    before = password(env)
    manual.follow(*commands("Free a path"))
    env.change_secret(password="another")
    settle_to_failure(env)
    adopt(manual, "credential")
    assert password(env) != before


def test_documented_commands_change_tenant_password(env: TenantEnvironment, manual: Manual) -> None:
    before = password(env)
    manual.follow(*commands("Change a password"))
    env.settle()
    assert env.ready()["status"] == "True"
    assert password(env) != before


def test_openbao_ca_rotation_updates_ca_configmap(env: TenantEnvironment, manual: Manual) -> None:
    meta = {"name": "openbao-ca", "namespace": NAMESPACE}
    old = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"ca.crt": "old"}}
    env.cluster.create(old)
    manual.follow("bao auth enable kubernetes", *commands("Onboard every namespace"))
    data = env.get(CONFIG_MAP, "openbao-ca", NAMESPACE)["data"]
    manual.follow("bao auth disable kubernetes")
    assert data == {"ca.crt": env.openbao.ca_file.read_text()}


def test_documented_commands_change_login_password(env: TenantEnvironment, manual: Manual) -> None:
    env.make_login("reader")
    env.settle("reader", kind=LOGINS)
    before = password(env, "/reader")
    manual.placeholders = {
        "team-a/orders": "team-a/orders/reader",
        "pgtenant/orders": "pglogin/reader",
    }
    manual.placeholders['"orders"'] = f'"{env.name}_reader"'
    manual.follow(*commands("Change a password"))
    env.settle_login()
    ready = manifests.condition(env.login_manifest(), "Ready")
    assert ready["status"] == "True"
    assert password(env, "/reader") != before


def test_credential_ownership_metadata_is_restored(env: TenantEnvironment, manual: Manual) -> None:
    before = credential(env)
    manual.follow(
        "bao kv metadata patch -mount=secret -remove-custom-metadata=tenant-uid"
        " postgresql/team-a/orders\n"
    )
    message = settle_to_failure(env)
    assert "has another owner" in message
    manual.placeholders = {
        "TENANT_UID": manifests.uid(env.tenant()),
        "INSTANCE_UID": manifests.uid(env.get(INSTANCES, "shared")),
    }
    manual.follow(*commands("Ownership metadata"))
    assert credential(env) == before
