"""Whoever follows the ways out, command by command, comes out."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from psycopg import sql

from hooks.clients import StoredCredential
from hooks.core import manifests
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from metalocal.cluster.kinds import CONFIG_MAP, SECRET, Kind
from tests.builders import merged
from tests.docs.manual import Manual
from tests.docs.pages import OPERATIONS, commands, section, sql_blocks
from tests.tenant.world import INSTANCES, LOGINS, NAMESPACE, TENANTS, TenantWorld


@pytest.fixture
def world(
    postgres: PostgresServer, openbao: OpenBaoServer, authority: Authority, tmp_path: Path
) -> Iterator[TenantWorld]:
    with TenantWorld(postgres, openbao, authority, tmp_path, sweep_seconds=0) as made:
        made.make_instance()
        made.make_tenant()
        made.settle()
        yield made


@pytest.fixture
def manual(world: TenantWorld, tmp_path: Path) -> Manual:
    """Log an administrator in to OpenBao, as `bao login` does."""
    (tmp_path / ".vault-token").write_text(world.openbao.root_token)
    return Manual(world, tmp_path)


def credential(world: TenantWorld, below: str = "") -> StoredCredential | None:
    return world.services().credentials.read(f"postgresql/{NAMESPACE}/{world.name}{below}")


def password(world: TenantWorld, below: str = "") -> str:
    """Return the password of the Tenant, or that of a login, which is below it."""
    found = credential(world, below)
    assert found is not None
    assert found.credentials is not None
    return found.credentials.password


def message(world: TenantWorld, reason: str = "Conflict") -> str:
    """Sync until nothing moves, and return why the Tenant is not Ready."""
    world.settle()
    ready = world.ready()
    assert (ready["status"], ready["reason"]) == ("False", reason)
    return str(ready["message"])


def left(world: TenantWorld) -> list[object]:
    """Return what the server and the registry have under the Tenant's name."""
    query = (
        "SELECT 'database' FROM pg_database WHERE datname = %s"
        " UNION ALL SELECT 'role' FROM pg_roles WHERE rolname = %s"
        " UNION ALL SELECT 'row' FROM tenant_registry.tenant WHERE name = %s"
    )
    return [kind for (kind,) in world.postgres.sql(query, [world.name] * 3)]


def accept(manual: Manual, *words: str) -> None:
    """Look, then type the command with these words."""
    look, do = commands("Adopt a database")[:2]
    manual.follow(look, do.replace("--apply retained", f"--apply {','.join(words)}"))
    assert [line.split(": ")[1] for line in manual.said] == list(words)


def test_a_retained_database_goes_to_the_new_tenant_and_away_with_it(
    world: TenantWorld, manual: Manual
) -> None:
    before = password(world)
    world.delete()
    world.settle()
    world.project()
    world.make_tenant()
    assert "was retained by a previous Tenant of this name" in message(world)
    accept(manual, "retained")
    assert password(world) == before
    manual.follow(*commands("Remove what was retained"))
    assert (left(world), credential(world)) == ([], None)


def test_a_restored_namespace_gets_its_databases_back(world: TenantWorld, manual: Manual) -> None:
    before = password(world)
    secrets = world.cluster.list(SECRET, NAMESPACE)
    take_away(world, TENANTS, world.name, NAMESPACE)
    take_away(world, INSTANCES, "shared")
    world.project()
    for secret in secrets:
        restored = merged(secret, {"metadata": {"ownerReferences": None, "resourceVersion": None}})
        world.cluster.create(restored)
    manual.follow(*commands("Restored objects")[:1])
    world.make_instance()
    world.make_tenant()
    message(world)
    manual.follow(*commands("Restore Tenants"))
    assert (world.ready()["status"], password(world)) == ("True", before)


def test_an_instance_that_was_deleted_by_mistake_gets_its_tenants_back(
    world: TenantWorld, manual: Manual
) -> None:
    before = password(world)
    world.cluster.delete(INSTANCES, None, "shared")
    make, adopt = commands("An Instance that was deleted by mistake")
    manual.follow(make)
    assert "adopt" in message(world)
    manual.follow(adopt)
    assert password(world) == before


def test_a_restored_database_is_accepted(world: TenantWorld, manual: Manual) -> None:
    name = sql.Identifier(world.name)
    for statement in ("DROP DATABASE {}", "DROP ROLE {}"):
        world.postgres.sql(sql.SQL(statement).format(name))
    (restore,) = sql_blocks("A restored database")
    manual.type_sql(restore)
    assert "is not the one that was created for this Tenant" in message(world)
    accept(manual, "restored")


def take_away(world: TenantWorld, kind: Kind, name: str, namespace: str | None = None) -> None:
    """Let an object go as an administrator does: without the program."""
    found = world.get(kind, name, namespace)
    world.cluster.replace(merged(found, {"metadata": {"finalizers": []}}))
    world.cluster.delete(kind, namespace, name)


def test_a_deleted_or_overwritten_credential_comes_back(world: TenantWorld, manual: Manual) -> None:
    before = password(world)
    look, undelete, rollback = commands("Restore a credential")
    for harm, told, repair in (
        ("delete -mount=secret postgresql/team-a/orders", "was deleted or destroyed", undelete),
        ("put -mount=secret postgresql/team-a/orders a=b", "was overwritten", rollback),
    ):
        manual.follow(f"bao kv {harm}\n")
        assert told in message(world)
        manual.follow(look, repair)
        world.settle()
        assert (world.ready()["status"], password(world)) == ("True", before)


def test_a_lost_credential_is_made_anew(world: TenantWorld, manual: Manual) -> None:
    before = password(world)
    manual.follow(*commands("Free a path"))
    message(world)
    accept(manual, "credential")
    assert password(world) != before


def test_a_password_is_changed(world: TenantWorld, manual: Manual) -> None:
    before = password(world)
    manual.follow(*commands("Change a password"))
    world.settle()
    assert (world.ready()["status"], password(world) != before) == ("True", True)


def test_external_secrets_gets_another_ca_of_openbao(world: TenantWorld, manual: Manual) -> None:
    meta = {"name": "openbao-ca", "namespace": NAMESPACE}
    old = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"ca.crt": "old"}}
    world.cluster.create(old)
    manual.follow("bao auth enable kubernetes", *commands("Rotate OpenBao's CA"))
    held = world.get(CONFIG_MAP, "openbao-ca", NAMESPACE)["data"]
    manual.follow("bao auth disable kubernetes")
    assert held == {"ca.crt": world.openbao.ca_file.read_text()}


def test_a_password_of_a_login_is_changed_by_the_same_commands(
    world: TenantWorld, manual: Manual
) -> None:
    world.make_login("reader")
    world.settle("reader", kind=LOGINS)
    before = password(world, "/reader")
    page = section(OPERATIONS, "Change a password")
    _, path, username, login = re.findall(
        r"`([^`]+)`", page.partition("For the PostgreSQLLogin")[2]
    )
    (text,) = commands("Change a password")
    text = text.replace("postgresql/team-a/orders", path).replace("pgtenant orders", login)
    manual.places = {'"orders"': f'"{username}"', "orders_reader": f"{world.name}_reader"}
    manual.follow(text)
    ready = manifests.condition(world.settle("reader", kind=LOGINS), "Ready")
    assert (ready["status"], password(world, "/reader") != before) == ("True", True)


def test_the_marks_of_a_credential_are_written_again(world: TenantWorld, manual: Manual) -> None:
    before = credential(world)
    manual.follow(
        "bao kv metadata patch -mount=secret -remove-custom-metadata=tenant-uid"
        " postgresql/team-a/orders\n"
    )
    assert "has another owner" in message(world)
    manual.places = {
        "TENANT_UID": manifests.uid(world.tenant()),
        "INSTANCE_UID": manifests.uid(world.get(INSTANCES, "shared")),
    }
    manual.follow(*commands("Ownership metadata"))
    assert credential(world) == before
