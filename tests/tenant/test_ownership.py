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
from tests.tenant.environment import TenantEnvironment
from tests.tenant.fuse import Fuse
from tests.tenant.world import INSTANCES


def takes_nothing(env: TenantEnvironment) -> None:
    """Let a Tenant with policy Delete come and go; nothing on the servers may change."""
    before = env.snapshot()
    env.make_tenant(deletionPolicy="Delete")
    env.settle()
    assert (env.reason(), env.cluster.list(EXTERNAL_SECRET)) == ("Conflict", [])
    env.delete()
    env.settle()
    assert (env.gone(), env.snapshot()) == (True, before)


# Names that somebody has


def test_a_tenant_does_not_get_what_an_earlier_one_of_its_name_retained(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant(deletionPolicy="Retain")
    env.delete()
    env.settle()
    takes_nothing(env)


def test_a_tenant_of_another_cluster_does_not_get_what_one_of_its_name_has(
    env: TenantEnvironment, authority: Authority, tmp_path: Path
) -> None:
    env.create_ready_tenant()
    with TenantEnvironment(env.postgres, env.openbao, authority, tmp_path) as another:
        another.name = env.name
        another.make_instance()
        takes_nothing(another)
        another.wait(3600)
        another.sync_instance()  # its sweep finds no Tenant for the row
    env.settle()
    assert env.reason() == "Ready"


@pytest.mark.parametrize("kind", ["role", "database"])
def test_what_somebody_made_before_stays_as_it_is(env: TenantEnvironment, kind: str) -> None:
    env.operator(f"CREATE {kind} {{me}}", f"COMMENT ON {kind} {{me}} IS 'by database-hooks'")
    takes_nothing(env)


def test_a_credential_of_somebody_else_stays_as_it_is(env: TenantEnvironment) -> None:
    env.put(username="theirs", password="theirs")
    takes_nothing(env)


@pytest.mark.parametrize("kind", ["role", "database"])
def test_who_takes_the_name_in_the_last_moment_keeps_it(env: TenantEnvironment, kind: str) -> None:
    env.make_tenant(deletionPolicy="Delete")
    taken: list[str] = []

    def be_first(write: str) -> None:
        if write == f"create_{kind}" and not taken:
            taken.append(write)
            env.operator(f"CREATE {kind} {{me}}")

    env.sync(wrap=Fuse(before=be_first).services)
    theirs = env.snapshot()[kind]
    assert env.after()[0] == "Conflict"
    env.delete()
    env.settle()
    assert env.snapshot()[kind] == theirs


def test_of_two_tenants_that_want_one_database_the_second_takes_nothing_along(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    before, second = env.snapshot(), f"b{env.name}"
    env.make_tenant(second, deletionPolicy="Delete", database=env.name)
    env.settle(second)
    assert env.reason(second) == "Conflict"
    env.delete(second)
    env.settle(second)
    assert (env.snapshot(), env.after()[0]) == (before, "Ready")


# Another server, or another Instance


@pytest.fixture
def empty(env: TenantEnvironment) -> Iterator[str]:
    """A database of the admin's, in which there is no registry yet."""
    name = f"{env.name}_admin"
    owned = sql.SQL("CREATE DATABASE {} OWNER {}")
    env.postgres.sql(owned.format(*map(sql.Identifier, (name, env.postgres.admin.name))))
    yield name
    env.postgres.sql(sql.SQL("DROP DATABASE {} WITH (FORCE)").format(sql.Identifier(name)))


def move(env: TenantEnvironment, instance: str, database: str) -> None:
    """Let an Instance have its registry in another database."""
    moved = {"spec": {"endpoint": {"database": database}}}
    env.cluster.replace(merged(env.get(INSTANCES, instance), moved))
    env.sync_instance(instance)
    assert manifests.condition(env.get(INSTANCES, instance), "Ready")["status"] == "True"


@pytest.mark.parametrize("lost", ["nothing", "status"])
def test_an_endpoint_with_an_empty_registry_makes_nothing(
    env: TenantEnvironment, empty: str, lost: str
) -> None:
    env.create_ready_tenant()
    before, child = env.snapshot(), env.child()
    move(env, "shared", empty)
    if lost == "status":
        env.lose_status()
    for _ in range(2):
        env.sync()
    rows = env.asked("SELECT uid FROM tenant_registry.tenant", database=empty)
    assert (env.reason(), rows) == ("Conflict", [])
    move(env, "shared", "postgres")
    assert (env.after()[0], env.snapshot(), env.child()) == ("Ready", before, child)


def test_a_call_does_not_go_on_when_its_server_is_moved_meanwhile(
    env: TenantEnvironment, empty: str
) -> None:
    looks: list[str] = []

    def move_at_the_second_look(path: str) -> None:
        if path.endswith("/postgresqlinstances/shared"):
            looks.append(path)
            if len(looks) == 2:
                move(env, "shared", empty)

    env.create_ready_tenant()
    env.operator("ALTER ROLE {me} PASSWORD 'another'")
    before = env.snapshot()
    with meanwhile(env.api, move_at_the_second_look):
        env.sync()
    said, made = env.says(), env.snapshot()
    move(env, "shared", "postgres")
    assert said == (
        "InstanceNotReady",
        (
            "PostgreSQLInstance shared: PostgreSQL: the Instance's endpoint changed during this"
            " request"
        ),
    )
    assert made == before


def test_another_instance_is_refused_though_the_status_is_lost(
    env: TenantEnvironment, empty: str
) -> None:
    env.create_ready_tenant()
    before, child = env.snapshot(), env.child()
    env.make_instance(name="second")
    move(env, "second", empty)
    env.force(instanceRef="second")
    env.lose_status()
    for _ in range(2):
        env.sync()
    assert env.reason() == "ImmutableField"
    env.force(instanceRef="shared")
    assert (env.after()[0], env.snapshot(), env.child()) == ("Ready", before, child)


def test_an_instance_that_was_made_again_inherits_nothing(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    before, child = env.snapshot(), env.child()
    env.remove_instance()
    env.make_instance()
    for _ in ("sync", "finalize"):
        assert env.after()[0] == "Conflict"
        assert (env.snapshot(), env.child()) == (before, child)
        env.delete()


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


def test_a_database_that_was_dropped_is_never_made_again_empty(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.owner("DROP DATABASE {me}", database="postgres")
    env.lose_status()
    for _ in range(2):
        assert env.after() == ("Conflict", DROPPED)
        env.wait(3600)
    assert env.snapshot()["database"] == []


def test_a_database_that_was_made_again_is_not_taken_for_the_old_one(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    env.operator("DROP DATABASE {me}", "CREATE DATABASE {me} OWNER {me}")
    theirs = env.snapshot()["database"]
    assert env.after() == ("Conflict", NOT_OURS)
    env.delete()
    assert env.after()[0] == "Conflict"
    assert env.snapshot()["database"] == theirs
    env.operator("DROP DATABASE {me}")
    env.settle()
    assert env.left() == set()


# The status


@pytest.mark.parametrize(
    "claims", [{}, {"phase": "Planned", "databaseOID": 1, "database": "another"}]
)
def test_a_status_that_is_lost_or_old_is_made_anew_from_facts(
    env: TenantEnvironment, claims: dict[str, object]
) -> None:
    status, before = env.create_ready_tenant()["status"], env.snapshot()
    env.lose_status(**claims)
    env.settle()
    assert (env.tenant()["status"], env.snapshot()) == (status, before)
