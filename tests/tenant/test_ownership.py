"""A matching name does not establish ownership: unverified objects are never taken over."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from psycopg import sql

from hooks.shared import manifests
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.certificates import Authority
from tests.support.accounts.adoption import adopt
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment, set_policy
from tests.support.accounts.troubleshooting import assert_status_shown
from tests.support.builders import merged
from tests.support.faults import FaultInjector
from tests.support.hook_calls import before_each_response

pytestmark = pytest.mark.rotated


def assert_takes_over_nothing(env: TenantEnvironment) -> None:
    """Create and delete a Tenant with policy Delete, and assert that the servers are unchanged."""
    before = env.snapshot()
    env.make_tenant(deletionPolicy="Delete")
    env.settle()
    assert env.reason() == "Conflict"
    assert env.cluster.list(EXTERNAL_SECRET) == []
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert env.snapshot() == before


# Names that are in use


def test_recreated_tenant_does_not_take_over_retained_database(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant(deletionPolicy="Retain")
    env.delete()
    env.settle()
    assert_takes_over_nothing(env)


@pytest.mark.exhaustive
def test_recreated_tenant_in_a_disallowed_namespace_awaits_its_adoption(env):
    env.create_ready_tenant(deletionPolicy="Retain")
    env.delete()
    env.settle()
    set_policy(env, allowed_namespaces="team-b")
    assert_takes_over_nothing(env)

    env.make_tenant()
    env.settle()
    waiting = env.status()
    adopt(env, "--apply", "retained")
    env.settle()

    assert waiting.message.endswith("--apply retained")
    assert env.reason() == "Ready"


@pytest.mark.exhaustive
def test_same_name_tenant_in_another_cluster_takes_over_nothing(
    env: TenantEnvironment, authority: Authority, tmp_path: Path
) -> None:
    env.create_ready_tenant()
    with TenantEnvironment(env.postgres, env.openbao, authority, tmp_path) as another:
        another.name = env.name
        another.make_instance()
        assert_takes_over_nothing(another)
        another.wait(3600)
        another.sync_instance()  # its sweep finds no Tenant for the row
    env.settle()
    assert env.reason() == "Ready"


@pytest.mark.parametrize("kind", ["role", "database"])
def test_existing_unmanaged_role_or_database_is_untouched(
    env: TenantEnvironment, kind: str
) -> None:
    env.as_superuser(f"CREATE {kind} {{me}}", f"COMMENT ON {kind} {{me}} IS 'by database-hooks'")
    assert_takes_over_nothing(env)


def test_unmanaged_credential_is_untouched(env: TenantEnvironment) -> None:
    env.put(username="theirs", password="theirs")
    assert_takes_over_nothing(env)


@pytest.mark.parametrize("kind", ["role", "database"])
def test_concurrently_created_role_or_database_is_untouched(
    env: TenantEnvironment, kind: str
) -> None:
    env.make_tenant(deletionPolicy="Delete")
    taken: list[str] = []

    def be_first(write: str) -> None:
        if write == f"create_{kind}" and not taken:
            taken.append(write)
            env.as_superuser(f"CREATE {kind} {{me}}")

    env.sync(wrap=FaultInjector(before=be_first).services)
    theirs = env.snapshot()[kind]
    env.settle()
    assert env.status().reason == "Conflict"
    env.delete()
    env.settle()
    assert env.snapshot()[kind] == theirs


def test_deleting_conflicting_tenant_keeps_owners_database(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    before = env.snapshot()
    second = f"b{env.name}"
    env.make_tenant(second, deletionPolicy="Delete", database=env.name)
    env.settle(second)
    assert env.reason(second) == "Conflict"
    env.delete(second)
    env.settle(second)
    assert env.snapshot() == before
    env.settle()
    assert env.status().reason == "Ready"


# Another server, or another Instance


@pytest.fixture
def empty(env: TenantEnvironment) -> Iterator[str]:
    """A database that the admin role owns, without a registry."""
    name = f"{env.name}_admin"
    owned = sql.SQL("CREATE DATABASE {} OWNER {}")
    env.postgres.sql(owned.format(*map(sql.Identifier, (name, env.postgres.admin.name))))
    yield name
    env.postgres.sql(sql.SQL("DROP DATABASE {} WITH (FORCE)").format(sql.Identifier(name)))


def move(env: TenantEnvironment, instance: str, database: str) -> None:
    """Point an Instance to another database, and so to another registry."""
    moved = {"spec": {"endpoint": {"database": database}}}
    env.cluster.replace(merged(env.get(INSTANCES, instance), moved))
    env.sync_instance(instance)
    assert manifests.condition(env.get(INSTANCES, instance), "Ready")["status"] == "True"


@pytest.mark.exhaustive
@pytest.mark.parametrize("lost", ["nothing", "status"])
def test_endpoint_with_empty_registry_reports_conflict_and_creates_nothing(
    env: TenantEnvironment, empty: str, lost: str
) -> None:
    env.create_ready_tenant()
    before = env.snapshot()
    child = env.child()
    move(env, "shared", empty)
    if lost == "status":
        env.lose_status()
    for _ in range(2):
        env.sync()
    rows = env.query_column("SELECT uid FROM tenant_registry.tenant", database=empty)
    assert env.reason() == "Conflict"
    assert rows == []
    move(env, "shared", "postgres")
    env.settle()
    assert env.status().reason == "Ready"
    assert env.snapshot() == before
    assert env.child() == child


@pytest.mark.exhaustive
def test_sync_aborts_when_endpoint_changes_mid_request(env: TenantEnvironment, empty: str) -> None:
    looks: list[str] = []

    def move_at_the_second_look(path: str) -> None:
        if path.endswith("/postgresqlinstances/shared"):
            looks.append(path)
            if len(looks) == 2:
                move(env, "shared", empty)

    env.create_ready_tenant()
    env.as_superuser(f"ALTER ROLE {env.owner_credentials().name} PASSWORD 'another'")
    before = env.snapshot()
    with before_each_response(env.api, move_at_the_second_look):
        env.sync()
    status = env.status()
    snapshot = env.snapshot()
    move(env, "shared", "postgres")
    assert status.reason == "InstanceNotReady"
    assert status.message == (
        "checking PostgreSQLInstance shared failed. PostgreSQL: the Instance's endpoint changed"
        " during this request"
    )
    assert snapshot == before


@pytest.mark.exhaustive
def test_instance_ref_change_is_rejected_after_status_loss(
    env: TenantEnvironment, empty: str
) -> None:
    env.create_ready_tenant()
    before = env.snapshot()
    child = env.child()
    env.make_instance(name="second")
    move(env, "second", empty)
    env.force_spec(instanceRef="second")
    env.lose_status()
    for _ in range(2):
        env.sync()
    assert env.reason() == "ImmutableField"
    env.force_spec(instanceRef="shared")
    env.settle()
    assert env.status().reason == "Ready"
    assert env.snapshot() == before
    assert env.child() == child


@pytest.mark.exhaustive
def test_recreated_instance_does_not_inherit_tenants(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    before = env.snapshot()
    child = env.child()
    env.remove_instance()
    env.make_instance()
    env.settle()
    assert_status_shown("The Instance was recreated", env.status())
    for _ in ("sync", "finalize"):
        env.settle()
        assert env.status().reason == "Conflict"
        assert env.snapshot() == before
        assert env.child() == child
        env.delete()


def test_credential_of_another_instance_is_not_projected(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.set_ownership(**{**env.credential().owner, "instance-uid": "another"})
    env.remove(EXTERNAL_SECRET, env.child())
    env.settle()
    assert env.reason() == "Conflict"
    assert env.resources().isdisjoint({"ExternalSecret", "Secret"})


# Removed resources

NOT_OURS = (
    "database 'NAME' is not the one that was created for this Tenant, or has another owner, and"
    " PUBLIC can connect to it. If it was restored from a dump, run kubectl hooks adopt"
    " pgtenant/NAME -n team-a --apply restored"
)


DROPPED = (
    "database 'NAME' was dropped. If you can, restore it. To start over with an empty database,"
    " run kubectl hooks adopt pgtenant/NAME -n team-a --apply lost"
)


def test_dropped_database_is_not_recreated(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.as_owner("DROP DATABASE {me}", database="postgres")
    env.lose_status()
    for _ in range(2):
        env.settle()
        assert env.status().reason == "Conflict"
        assert env.status().message == DROPPED
        env.wait(3600)
    assert env.snapshot()["database"] == []
    assert_status_shown("The database was dropped or replaced", env.status())


@pytest.mark.exhaustive
def test_manually_recreated_database_is_conflict_and_not_dropped(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    env.as_superuser("DROP DATABASE {me}", "CREATE DATABASE {me} OWNER {me}")
    theirs = env.snapshot()["database"]
    env.settle()
    assert env.status().reason == "Conflict"
    assert env.status().message == NOT_OURS
    assert_status_shown("The database was dropped or replaced", env.status(), 1)
    env.delete()
    env.settle()
    assert env.status().reason == "Conflict"
    assert env.snapshot()["database"] == theirs
    env.as_superuser("DROP DATABASE {me}")
    env.settle()
    assert env.resources() == set()


# The status


@pytest.mark.parametrize(
    "claims", [{}, {"phase": "Planned", "databaseOID": 1, "database": "another"}]
)
def test_lost_or_stale_status_is_rebuilt_from_observed_state(
    env: TenantEnvironment, claims: dict[str, object]
) -> None:
    status = env.create_ready_tenant()["status"]
    before = env.snapshot()
    env.lose_status(**claims)
    env.settle()
    assert env.tenant()["status"] == status
    assert env.snapshot() == before
