"""A name is no proof: what was retained, moved, dropped or made by others is never taken over."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from psycopg import sql

from hooks.core import manifests
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.certificates import Authority
from tests.asking import meanwhile
from tests.builders import merged
from tests.tenant.fuse import Fuse
from tests.tenant.scene import Scene
from tests.tenant.world import INSTANCES


def takes_nothing(world: Scene) -> None:
    """Let a Tenant with policy Delete come and go; nothing on the servers may change."""
    before = world.holdings()
    world.make_tenant(deletionPolicy="Delete")
    world.settle()
    assert (world.reason(), world.cluster.list(EXTERNAL_SECRET)) == ("Conflict", [])
    world.delete()
    world.settle()
    assert (world.gone(), world.holdings()) == (True, before)


# Names that somebody has


def test_a_tenant_does_not_get_what_an_earlier_one_of_its_name_retained(world: Scene) -> None:
    world.born(deletionPolicy="Retain")
    world.delete()
    world.settle()
    takes_nothing(world)


def test_a_tenant_of_another_cluster_does_not_get_what_one_of_its_name_has(
    world: Scene, authority: Authority, tmp_path: Path
) -> None:
    world.born()
    with Scene(world.postgres, world.openbao, authority, tmp_path) as another:
        another.name = world.name
        another.make_instance()
        takes_nothing(another)
        another.wait(3600)
        another.sync_instance()  # its sweep finds no Tenant for the row
    world.settle()
    assert world.reason() == "Ready"


@pytest.mark.parametrize("kind", ["role", "database"])
def test_what_somebody_made_before_stays_as_it_is(world: Scene, kind: str) -> None:
    world.operator(f"CREATE {kind} {{me}}", f"COMMENT ON {kind} {{me}} IS 'by database-hooks'")
    takes_nothing(world)


def test_a_credential_of_somebody_else_stays_as_it_is(world: Scene) -> None:
    world.put(username="theirs", password="theirs")
    takes_nothing(world)


@pytest.mark.parametrize("kind", ["role", "database"])
def test_who_takes_the_name_in_the_last_moment_keeps_it(world: Scene, kind: str) -> None:
    world.make_tenant(deletionPolicy="Delete")
    taken: list[str] = []

    def be_first(write: str) -> None:
        if write == f"create_{kind}" and not taken:
            taken.append(write)
            world.operator(f"CREATE {kind} {{me}}")

    world.sync(wrap=Fuse(before=be_first).services)
    theirs = world.holdings()[kind]
    assert world.after()[0] == "Conflict"
    world.delete()
    world.settle()
    assert world.holdings()[kind] == theirs


def test_of_two_tenants_that_want_one_database_the_second_takes_nothing_along(
    world: Scene,
) -> None:
    world.born()
    before, second = world.holdings(), f"b{world.name}"
    world.make_tenant(second, deletionPolicy="Delete", database=world.name)
    world.settle(second)
    assert world.reason(second) == "Conflict"
    world.delete(second)
    world.settle(second)
    assert (world.holdings(), world.after()[0]) == (before, "Ready")


# Another server, or another Instance


@pytest.fixture
def empty(world: Scene) -> Iterator[str]:
    """A database of the admin's, in which there is no registry yet."""
    name = f"{world.name}_admin"
    owned = sql.SQL("CREATE DATABASE {} OWNER {}")
    world.postgres.sql(owned.format(*map(sql.Identifier, (name, world.postgres.admin.name))))
    yield name
    world.postgres.sql(sql.SQL("DROP DATABASE {} WITH (FORCE)").format(sql.Identifier(name)))


def move(world: Scene, instance: str, database: str) -> None:
    """Let an Instance have its registry in another database."""
    moved = {"spec": {"endpoint": {"database": database}}}
    world.cluster.replace(merged(world.get(INSTANCES, instance), moved))
    world.sync_instance(instance)
    assert manifests.condition(world.get(INSTANCES, instance), "Ready")["status"] == "True"


@pytest.mark.parametrize("lost", ["nothing", "status"])
def test_an_endpoint_with_an_empty_registry_makes_nothing(
    world: Scene, empty: str, lost: str
) -> None:
    world.born()
    before, child = world.holdings(), world.child()
    move(world, "shared", empty)
    if lost == "status":
        world.lose_status()
    for _ in range(2):
        world.sync()
    rows = world.asked("SELECT uid FROM tenant_registry.tenant", database=empty)
    assert (world.reason(), rows) == ("Conflict", [])
    move(world, "shared", "postgres")
    assert (world.after()[0], world.holdings(), world.child()) == ("Ready", before, child)


def test_a_call_does_not_go_on_when_its_server_is_moved_meanwhile(world: Scene, empty: str) -> None:
    looks: list[str] = []

    def move_at_the_second_look(path: str) -> None:
        if path.endswith("/postgresqlinstances/shared"):
            looks.append(path)
            if len(looks) == 2:
                move(world, "shared", empty)

    world.born()
    world.operator("ALTER ROLE {me} PASSWORD 'another'")
    before = world.holdings()
    with meanwhile(world.api, move_at_the_second_look):
        world.sync()
    said, made = world.says(), world.holdings()
    move(world, "shared", "postgres")
    assert said == (
        "InstanceNotReady",
        (
            "PostgreSQLInstance shared: PostgreSQL: the Instance's endpoint changed during this"
            " request"
        ),
    )
    assert made == before


def test_another_instance_is_refused_though_the_status_is_lost(world: Scene, empty: str) -> None:
    world.born()
    before, child = world.holdings(), world.child()
    world.make_instance(name="second")
    move(world, "second", empty)
    world.force(instanceRef="second")
    world.lose_status()
    for _ in range(2):
        world.sync()
    assert world.reason() == "ImmutableField"
    world.force(instanceRef="shared")
    assert (world.after()[0], world.holdings(), world.child()) == ("Ready", before, child)


def test_an_instance_that_was_made_again_inherits_nothing(world: Scene) -> None:
    world.born()
    before, child = world.holdings(), world.child()
    world.remove_instance()
    world.make_instance()
    for _ in ("sync", "finalize"):
        assert world.after()[0] == "Conflict"
        assert (world.holdings(), world.child()) == (before, child)
        world.delete()


# What was taken away

NOT_OURS = (
    "database 'NAME' is not the one that was created for this Tenant, or has another owner: if it"
    " was restored from a dump, run kubectl -n database-hooks exec deploy/database-hooks --"
    " python -m hooks adopt team-a/NAME --apply restored"
)


DROPPED = (
    "database 'NAME' was dropped: restore it; or to start over with an empty database, run kubectl"
    " -n database-hooks exec deploy/database-hooks -- python -m hooks adopt team-a/NAME --apply"
    " lost"
)


def test_a_database_that_was_dropped_is_never_made_again_empty(world: Scene) -> None:
    world.born()
    world.owner("DROP DATABASE {me}", database="postgres")
    world.lose_status()
    for _ in range(2):
        assert world.after() == ("Conflict", DROPPED)
        world.wait(3600)
    assert world.holdings()["database"] == []


def test_a_database_that_was_made_again_is_not_taken_for_the_old_one(world: Scene) -> None:
    world.born()
    world.operator("DROP DATABASE {me}", "CREATE DATABASE {me} OWNER {me}")
    theirs = world.holdings()["database"]
    assert world.after() == ("Conflict", NOT_OURS)
    world.delete()
    assert world.after()[0] == "Conflict"
    assert world.holdings()["database"] == theirs
    world.operator("DROP DATABASE {me}")
    world.settle()
    assert world.left() == set()


# The status


@pytest.mark.parametrize(
    "claims", [{}, {"phase": "Planned", "databaseOID": 1, "database": "another"}]
)
def test_a_status_that_is_lost_or_old_is_made_anew_from_facts(
    world: Scene, claims: dict[str, object]
) -> None:
    status, before = world.born()["status"], world.holdings()
    world.lose_status(**claims)
    world.settle()
    assert (world.tenant()["status"], world.holdings()) == (status, before)
