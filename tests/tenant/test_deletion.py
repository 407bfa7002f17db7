"""Tenant deletion: step order, ownership checks and recovery from blockers."""

import psycopg
import pytest

from hooks.clients.parents import ParentUnreadable
from hooks.shared import manifests
from metalocal.cluster.kinds import SECRET
from metalocal.http_server import Fault
from tests.support.accounts.controller import INSTANCES, NAMESPACE
from tests.support.accounts.environment import ALL_RESOURCES, BACKING_RESOURCES, TenantEnvironment
from tests.support.accounts.troubleshooting import assert_status_shown
from tests.support.docs.advice import POINTER
from tests.support.faults import FaultInjector
from tests.support.tables import rows

pytestmark = pytest.mark.rotated

# The order


def test_first_finalize_only_records_deleting_phase(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    before = env.snapshot()
    (listed,) = env.sync().children
    env.delete()
    response = env.sync()
    assert response.children == (listed,)
    assert response.recheck == 1.0
    assert response.finalized is False
    assert env.tenant()["status"]["phase"] == "Deleting"
    assert env.snapshot() == before


def test_each_deletion_step_completes_before_next(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.delete()
    seen: list[tuple[str, set[str]]] = []
    for _ in range(3):
        env.sync(
            wrap=FaultInjector(before=lambda write: seen.append((write, env.resources()))).services
        )
        env.project()
    tenant = {"PostgreSQLTenant", "row deleting"}
    assert seen == [
        ("mark", ALL_RESOURCES),
        ("forbid_login", tenant | BACKING_RESOURCES),
        ("drop_database", tenant | {"role", "database", "credential"}),
        ("drop_role", tenant | {"role", "credential"}),
        ("destroy", tenant | {"credential"}),
        ("delete_row", tenant),
    ]
    assert env.resources() == set()


def test_finalizer_stays_until_deletion_is_confirmed(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.delete()
    for _ in range(2):
        env.sync()
        env.project()
    response = env.sync(wrap=FaultInjector("reply lost", at=4).services)
    assert response.finalized is False
    assert env.resources() == {"PostgreSQLTenant"}
    assert env.reason() != "Ready"
    response = env.sync()
    assert response.finalized is True


# The policy


@rows(
    ("calls", "lost", "left"),
    {
        "in the status": (1, "nothing", set()),
        "in the registry": (2, "status", set()),
        "nowhere": (1, "status", {"row unmanaged"} | BACKING_RESOURCES),
    },
)
def test_delete_policy_is_final_once_recorded(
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
    assert env.resources() == left


def test_retain_policy_is_final_once_row_is_unmanaged(env: TenantEnvironment) -> None:
    env.create_ready_tenant(deletionPolicy="Retain")
    env.delete()
    response = env.call(env.tenant())
    assert response.finalized is True
    before = env.snapshot()
    env.edit(deletionPolicy="Delete")
    env.settle()
    assert env.resources() == {"row unmanaged"} | BACKING_RESOURCES
    assert env.snapshot() == before


def test_deleting_phase_restored_from_backup_deletes_nothing(env: TenantEnvironment) -> None:
    env.create_ready_tenant(deletionPolicy="Retain")
    env.lose_status(phase="Deleting")
    env.settle()
    assert env.reason() == "Ready"
    assert env.tenant()["status"]["phase"] == "Ready"
    env.delete()
    env.settle()
    assert env.resources() == {"row unmanaged"} | BACKING_RESOURCES


@pytest.mark.exhaustive
def test_retain_finalizes_despite_held_lock_and_sweep_marks_row(
    env: TenantEnvironment,
) -> None:
    uid = manifests.uid(env.create_ready_tenant(deletionPolicy="Retain"))
    env.delete()
    with env.session(env.postgres.superuser, "postgres") as other:
        other.execute("SELECT pg_advisory_lock(hashtextextended(%s, 0))", [uid])
        response = env.sync()
        assert response.finalized is True
    env.project()
    assert env.resources() == {"row managed"} | BACKING_RESOURCES
    env.as_superuser(
        "UPDATE tenant_registry.tenant SET updated_at = now() - interval '1 hour'",
        "UPDATE tenant_registry.meta SET swept_at = now() - interval '1 hour'",
    )
    env.sync_instance()
    assert env.resources() == {"row unmanaged"} | BACKING_RESOURCES


# Unverified ownership


def test_nothing_is_deleted_while_api_server_is_unavailable(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    env.delete()
    before = env.snapshot()
    seen = env.resources()
    env.api.faults.append(Fault(times=999, status=503))
    with pytest.raises(ParentUnreadable):
        env.sync()
    env.api.faults.clear()
    assert env.snapshot() == before
    assert env.resources() == seen


def test_deletion_without_instance_waits_until_policy_is_retain(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    before = env.snapshot()
    env.remove_instance()
    env.delete()
    waiting = env.sync()
    waiting_reason = env.reason()
    env.edit(deletionPolicy="Retain")
    gone = env.sync().finalized
    env.make_instance()
    assert waiting.finalized is False
    assert waiting_reason == "InstanceNotReady"
    assert gone is True
    assert env.snapshot() == before


@pytest.mark.exhaustive
def test_deleting_instance_still_serves_its_tenants(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.cluster.delete(INSTANCES, None, "shared")
    env.sync()
    assert env.reason() == "Ready"
    env.delete()
    env.settle()
    left = env.resources()
    env.remove_instance()
    env.make_instance()
    assert left == set()


# Changes by other actors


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
def test_manual_changes_do_not_block_deletion(
    env: TenantEnvironment, deeds: tuple[str, ...]
) -> None:
    env.create_ready_tenant()
    env.as_superuser(*deeds)
    env.cluster.delete(SECRET, NAMESPACE, env.target)
    env.delete()
    env.settle()
    assert env.resources() == set()


@pytest.mark.exhaustive
def test_deletion_reports_prepared_transaction_and_resumes_after_rollback(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    with env.session(env.owner_credentials()) as session:
        session.execute("BEGIN")
        session.execute("CREATE TABLE half_done (x int)")
        session.execute("PREPARE TRANSACTION 'half-done'")
    env.delete()
    env.settle()
    assert env.status().reason == "ProvisioningFailed"
    assert env.status().message == (
        "dropping database 'NAME' failed. PostgreSQL: cannot drop the database: a transaction is"
        f" prepared in it (55006). In database 'NAME' {POINTER}, have a superuser run `ROLLBACK"
        " PREPARED` for each of its gids in pg_catalog.pg_prepared_xacts"
    )
    assert_status_shown("What keeps a database", env.status())
    assert env.resources() >= {"role", "credential", "row deleting"}
    env.as_superuser("ROLLBACK PREPARED 'half-done'", database=env.name)
    env.settle()
    assert env.resources() == set()


def test_nothing_is_deleted_while_credential_has_another_owner(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.set_ownership(**{"tenant-uid": "somebody-else"})
    before = env.snapshot()
    child = env.child()
    env.delete()
    env.settle()
    assert env.status().reason == "Conflict"
    assert env.snapshot() == before
    assert env.child() == child


@pytest.mark.exhaustive
def test_owner_sessions_and_transactions_do_not_block_deletion(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    with env.session(env.owner_credentials()) as session:
        session.execute("BEGIN")
        session.execute("CREATE TABLE half_done (x int)")
        env.delete()
        env.settle()
        with pytest.raises(psycopg.OperationalError):
            session.execute("SELECT 1")
    assert env.resources() == set()
