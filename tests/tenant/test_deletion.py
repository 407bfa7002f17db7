"""The end of a Tenant: in order, over no doubt, and not held up by what others left."""

from __future__ import annotations

import psycopg
import pytest

from hooks.clients.parents import Unread
from hooks.core import manifests
from metalocal.cluster.kinds import SECRET
from metalocal.http_server import Fault
from tests.tables import rows
from tests.tenant.environment import ALIVE, BEHIND, TenantEnvironment
from tests.tenant.fuse import Fuse
from tests.tenant.world import INSTANCES, NAMESPACE

# The order


def test_the_first_call_only_writes_the_policy_delete_down(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    before, (listed,) = env.snapshot(), env.sync().children
    env.delete()
    answer = env.sync()
    assert (answer.children, answer.recheck, answer.finalized) == ((listed,), 1.0, False)
    assert (env.tenant()["status"]["phase"], env.snapshot()) == ("Deleting", before)


def test_each_step_sees_the_one_before_done(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.delete()
    seen: list[tuple[str, set[str]]] = []
    for _ in range(3):
        env.sync(wrap=Fuse(before=lambda write: seen.append((write, env.left()))).services)
        env.project()
    tenant = {"PostgreSQLTenant", "row deleting"}
    assert seen == [
        ("mark", ALIVE),
        ("forbid_login", tenant | BEHIND),
        ("drop_database", tenant | {"role", "database", "credential"}),
        ("drop_role", tenant | {"role", "credential"}),
        ("destroy", tenant | {"credential"}),
        ("delete_row", tenant),
    ]
    assert env.left() == set()


def test_a_tenant_stays_until_it_is_known_that_all_is_gone(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.delete()
    for _ in range(2):
        env.sync()
        env.project()
    answer = env.sync(wrap=Fuse("reply lost", at=4).services)
    assert (answer.finalized, env.left()) == (False, {"PostgreSQLTenant"})
    assert env.reason() != "Ready"
    assert env.sync().finalized is True


# The policy


@rows(
    ("calls", "lost", "left"),
    {
        "in the status": (1, "nothing", set()),
        "in the registry": (2, "status", set()),
        "nowhere": (1, "status", {"row unmanaged"} | BEHIND),
    },
)
def test_delete_stays_delete_once_it_was_written_down(
    env: TenantEnvironment, calls: int, lost: str, left: set[str]
) -> None:
    env.create_ready_tenant()
    env.delete()
    for _ in range(calls):
        env.sync()
    env.edit(deletionPolicy="Retain")
    if lost == "status":
        env.lose_status()
    env.settle()
    assert env.left() == left


def test_retain_stays_retain_once_the_row_was_let_go(env: TenantEnvironment) -> None:
    env.create_ready_tenant(deletionPolicy="Retain")
    env.delete()
    assert env.call(env.tenant()).finalized is True
    before = env.snapshot()
    env.edit(deletionPolicy="Delete")
    env.settle()
    assert (env.left(), env.snapshot()) == ({"row unmanaged"} | BEHIND, before)


def test_a_phase_from_a_backup_deletes_nothing(env: TenantEnvironment) -> None:
    env.create_ready_tenant(deletionPolicy="Retain")
    env.lose_status(phase="Deleting")
    env.settle()
    assert (env.reason(), env.tenant()["status"]["phase"]) == ("Ready", "Ready")
    env.delete()
    env.settle()
    assert env.left() == {"row unmanaged"} | BEHIND


def test_retain_does_not_wait_for_another_call_and_the_sweep_marks_the_row(
    env: TenantEnvironment,
) -> None:
    uid = manifests.uid(env.create_ready_tenant(deletionPolicy="Retain"))
    env.delete()
    with env.session(env.postgres.superuser, "postgres") as other:
        other.execute("SELECT pg_advisory_lock(hashtextextended(%s, 0))", [uid])
        assert env.sync().finalized is True
    env.project()
    assert env.left() == {"row managed"} | BEHIND
    env.operator(
        "UPDATE tenant_registry.tenant SET updated_at = now() - interval '1 hour'",
        "UPDATE tenant_registry.meta SET swept_at = now() - interval '1 hour'",
    )
    env.sync_instance()
    assert env.left() == {"row unmanaged"} | BEHIND


# Doubts


def test_nothing_is_deleted_while_the_api_server_does_not_show_the_tenant(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    env.delete()
    before, seen = env.snapshot(), env.left()
    env.api.faults.append(Fault(times=999, status=503))
    with pytest.raises(Unread):
        env.sync()
    env.api.faults.clear()
    assert (env.snapshot(), env.left()) == (before, seen)


def test_without_an_instance_a_tenant_stays_until_its_database_may(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    before = env.snapshot()
    env.remove_instance()
    env.delete()
    waiting = env.sync().finalized, env.reason()
    env.edit(deletionPolicy="Retain")
    gone = env.sync().finalized
    env.make_instance()
    assert (waiting, gone, env.snapshot()) == ((False, "InstanceNotReady"), True, before)


def test_an_instance_that_is_being_deleted_still_serves_its_tenants(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.cluster.delete(INSTANCES, None, "shared")
    env.sync()
    assert env.reason() == "Ready"
    env.delete()
    env.settle()
    left = env.left()
    env.remove_instance()
    env.make_instance()
    assert left == set()


# What others left


@rows(
    "deeds",
    {
        "gone": ("DROP DATABASE {me}", "DROP ROLE {me}"),
        "changed": (
            "ALTER DATABASE {me} CONNECTION LIMIT 0 IS_TEMPLATE true ALLOW_CONNECTIONS false",
            "ALTER ROLE {me} NOLOGIN CREATEDB VALID UNTIL '2001-01-01'",
        ),
    },
)
def test_what_an_operator_did_does_not_hold_a_deletion_up(
    env: TenantEnvironment, deeds: tuple[str, ...]
) -> None:
    env.create_ready_tenant()
    env.operator(*deeds)
    env.cluster.delete(SECRET, NAMESPACE, env.target)
    env.delete()
    env.settle()
    assert env.left() == set()


def test_a_deletion_names_what_is_in_its_way_and_then_finishes(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    with env.session(env.login()) as session:
        session.execute("BEGIN")
        session.execute("CREATE TABLE half_done (x int)")
        session.execute("PREPARE TRANSACTION 'half-done'")
    env.delete()
    assert env.after() == (
        "ProvisioningFailed",
        (
            "dropping database 'NAME': PostgreSQL: cannot drop the database: a transaction is"
            " prepared in it: as a superuser, run ROLLBACK PREPARED there for each gid in"
            " pg_prepared_xacts (55006)"
        ),
    )
    assert env.left() >= {"role", "credential", "row deleting"}
    env.operator("ROLLBACK PREPARED 'half-done'", database=env.name)
    env.settle()
    assert env.left() == set()


def test_nothing_is_deleted_while_the_credential_is_somebody_elses(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.mark(**{"tenant-uid": "somebody-else"})
    before, child = env.snapshot(), env.child()
    env.delete()
    assert env.after()[0] == "Conflict"
    assert (env.snapshot(), env.child()) == (before, child)


def test_sessions_and_transactions_of_the_owner_do_not_hold_a_deletion_up(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    with env.session(env.login()) as session:
        session.execute("BEGIN")
        session.execute("CREATE TABLE half_done (x int)")
        env.delete()
        env.settle()
        with pytest.raises(psycopg.OperationalError):
            session.execute("SELECT 1")
    assert env.left() == set()
