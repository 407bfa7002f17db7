"""Unit tests for every deletion gate of a Tenant with deletionPolicy Delete."""

from dataclasses import replace
from typing import Any

from hooks.account.deletion import (
    DeleteRow,
    DeletionFacts,
    DestroyCredential,
    DropRole,
    ForbidLogin,
    MarkDeleting,
)
from hooks.account.server import Previous
from hooks.clients import Snapshot
from hooks.core.errors import Unavailable
from hooks.core.reads import ABSENT, UNREAD, Found
from hooks.tenant.deletion import DELETION_GATES, KEEPS_CHILD, DropDatabase, evaluate_removal
from tests.support.builders import (
    CREDENTIAL,
    DATABASE,
    OBSERVED_INSTANCE,
    ROLE,
    ROW,
    external_secret,
    spec,
)
from tests.support.tables import Outcome, outcome, rows

DOWN = Unavailable("PostgreSQL", "timed out")
DELETING = replace(ROW, state="deleting")

EVERYTHING = DeletionFacts(
    identity=spec().account.identity,
    previous=Previous("Deleting", has_data=True, ready={}),
    recovery=spec().account.recovery,
    kv_path=ROW.kv_path,
    instance_name="shared",
    credential=CREDENTIAL,
    instance=OBSERVED_INSTANCE,
    server=Snapshot(DELETING, role=ROLE, database=DATABASE),
    external_secret=ABSENT,
)
"""The deletion is recorded and the ExternalSecret is deleted; everything else exists."""

FOREIGN = replace(CREDENTIAL, owner={"tenant-uid": "other"})


def deleting(*, phase="Deleting", has_data=True, **changes: Any) -> DeletionFacts:
    return replace(EVERYTHING, previous=Previous(phase, has_data, {}), **changes)


def on_server(**changes: Any) -> DeletionFacts:
    server = EVERYTHING.server
    assert isinstance(server, Snapshot)
    return replace(EVERYTHING, server=replace(server, **changes))


def removal(seen: DeletionFacts) -> Outcome:
    """Evaluate a deletion; the result "Ready" means that it is complete."""
    return outcome(evaluate_removal(seen))


def test_deletion_gate_order_matches_contract() -> None:
    assert [gate.name for gate in DELETION_GATES] == [
        "RemainsKnown",
        "DeletionRecorded",
        "ExternalSecretDeleted",
        "RoleDisabled",
        "DatabaseDropped",
        "RoleDropped",
        "CredentialDeleted",
        "RowDeleted",
    ]
    assert {gate.name for gate in DELETION_GATES[:2]} == KEEPS_CHILD


NOLOGIN = replace(ROLE, can_login=False)


@rows(
    ("seen", "expected"),
    {
        "first-call": (deleting(phase="Planned", server=Snapshot(ROW)), "Reconciling"),
        "recorded-in-status-only": (on_server(row=ROW), MarkDeleting("tenant-1")),
        "es-there": (deleting(external_secret=Found(external_secret())), "Reconciling"),
        "es-gone": (EVERYTHING, ForbidLogin("orders")),
        "logins-forbidden": (on_server(role=NOLOGIN), DropDatabase("orders", 20001)),
        "database-gone": (on_server(role=NOLOGIN, database=None), DropRole("orders", 20000)),
        "role-gone": (on_server(role=None, database=None), DestroyCredential(ROW.kv_path)),
        "credential-gone": (
            deleting(server=Snapshot(DELETING), credential=ABSENT),
            DeleteRow("tenant-1"),
        ),
        "row-gone": (deleting(server=Snapshot(None), credential=ABSENT), "Ready"),
    },
)
def test_deletion_steps_run_in_order(seen: DeletionFacts, expected: object) -> None:
    assert removal(seen).result == expected


@rows(
    ("seen", "gate", "expected"),
    {
        "server-down": (deleting(server=DOWN), "RemainsKnown", "InstanceNotReady"),
        "api-down": (
            deleting(instance=Unavailable("Kubernetes", "timed out"), server=UNREAD),
            "RemainsKnown",
            "DependencyUnavailable",
        ),
        "kv-down-and-no-instance": (
            deleting(instance=ABSENT, server=UNREAD, credential=DOWN),
            "RemainsKnown",
            "DependencyUnavailable",
        ),
        "no-instance": (
            deleting(instance=ABSENT, server=UNREAD),
            "RemainsKnown",
            "InstanceNotReady",
        ),
        "no-instance-but-status-claims-a-database": (
            deleting(instance=ABSENT, server=UNREAD, credential=ABSENT),
            "RemainsKnown",
            "InstanceNotReady",
        ),
        "server-down-with-a-credential": (
            deleting(phase="Planned", has_data=False, server=DOWN),
            "RemainsKnown",
            "InstanceNotReady",
        ),
        "server-down-and-a-row-may-be-left": (
            deleting(has_data=False, server=DOWN, credential=ABSENT),
            "RemainsKnown",
            "InstanceNotReady",
        ),
        "kv-without-row": (deleting(server=Snapshot(None)), "RemainsKnown", "Conflict"),
        "no-row-and-kv-down": (
            deleting(server=Snapshot(None), credential=DOWN),
            "RemainsKnown",
            "DependencyUnavailable",
        ),
        "row-of-an-earlier-instance": (
            on_server(row=replace(DELETING, instance_uid="instance-0")),
            "DeletionRecorded",
            "Conflict",
        ),
        "foreign-kv": (deleting(credential=FOREIGN), "DeletionRecorded", "Conflict"),
        "role-renamed": (
            on_server(role=None, renamed_role="aside"),
            "DeletionRecorded",
            "ProvisioningFailed",
        ),
        "database-renamed": (
            on_server(database=None, renamed_database="aside"),
            "DeletionRecorded",
            "ProvisioningFailed",
        ),
        "es-unreadable": (
            deleting(external_secret=DOWN),
            "ExternalSecretDeleted",
            "DependencyUnavailable",
        ),
        "other-role": (on_server(role=replace(ROLE, oid=1)), "RoleDisabled", "Conflict"),
        "other-database": (
            on_server(role=NOLOGIN, database=replace(DATABASE, oid=1)),
            "DatabaseDropped",
            "Conflict",
        ),
        "other-owner": (
            on_server(role=NOLOGIN, database=replace(DATABASE, owner_oid=1)),
            "DatabaseDropped",
            "Conflict",
        ),
        "owner-has-only-the-recorded-oid": (on_server(role=None), "DatabaseDropped", "Conflict"),
        "kv-down-so-ownership-is-unverified": (
            deleting(credential=DOWN),
            "RemainsKnown",
            "DependencyUnavailable",
        ),
    },
)
def test_deletion_blocks_on_unverified_state(seen: DeletionFacts, gate: str, expected: str) -> None:
    decided = removal(seen)
    assert decided.gate == gate
    assert decided.result == expected


NEVER_MADE = deleting(phase="Pending", has_data=False, server=UNREAD, credential=ABSENT)


@rows(
    "seen",
    {
        "no-instance": deleting(has_data=False, instance=ABSENT, server=UNREAD, credential=ABSENT),
        "no-instance-and-kv-down": replace(NEVER_MADE, instance=ABSENT, credential=DOWN),
        "server-never-reached": replace(NEVER_MADE, server=DOWN),
        "nothing-recorded": deleting(server=Snapshot(None), credential=ABSENT),
        "lost-a-name-conflict": deleting(server=Snapshot(None), credential=FOREIGN),
        "retain-was-observed-first": on_server(row=replace(ROW, state="unmanaged")),
    },
)
def test_unprovisioned_or_retained_tenant_is_finalized_immediately(seen: DeletionFacts) -> None:
    decided = removal(seen)
    assert decided.gate == ""
    assert decided.result == "Ready"


@rows(
    ("seen", "expected"),
    {
        "created-but-not-recorded": (
            on_server(row=replace(DELETING, database_oid=None), role=NOLOGIN),
            DropDatabase("orders", 20001),
        ),
        "unmanaged-database": (
            on_server(
                row=replace(DELETING, database_oid=None),
                role=NOLOGIN,
                database=replace(DATABASE, owner_oid=1),
            ),
            DropRole("orders", 20000),
        ),
        "unmanaged-role": (
            on_server(row=replace(DELETING, database_oid=None, role_oid=None), database=None),
            DestroyCredential(ROW.kv_path),
        ),
    },
)
def test_deletion_drops_only_objects_created_by_controller(
    seen: DeletionFacts, expected: object
) -> None:
    assert removal(seen).result == expected
