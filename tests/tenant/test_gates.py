"""Unit tests for every provisioning gate of a Tenant, in gate order."""

import re
from dataclasses import replace
from typing import Any

import pytest

from hooks.account.credential.gates import ReserveCredential, StoreCredential
from hooks.account.ownership.registration import InsertRow, ReviveRow, RewriteRow
from hooks.account.role.gates import AdministerRole, CreateRole, SetPassword
from hooks.account.server import Instance, Previous, intent
from hooks.clients import (
    Available,
    Credentials,
    Membership,
    Row,
    SessionInfo,
    Snapshot,
    StoredCredential,
)
from hooks.clients.postgres.databases.requirements import with_required
from hooks.core.decision import Decision, Met, Wait
from hooks.core.errors import Denied, EffectError, Misconfigured, Refused, Unavailable
from hooks.core.instance_options import ALLOWED_NAMESPACES, InstanceOptions
from hooks.core.reads import ABSENT, Found
from hooks.tenant import status
from hooks.tenant.database import CreateDatabase, OpenDatabase, RecordOpened, SecureDatabase
from hooks.tenant.extensions import CreateExtension, RecordExtensions
from hooks.tenant.facts import TenantFacts
from hooks.tenant.gates import PROVISIONING_GATES
from tests.support.builders import (
    CREDENTIAL,
    DATABASE,
    FRESH,
    NOW,
    OBSERVED_INSTANCE,
    OBSERVED_SERVER,
    OWNER,
    PG_TRGM,
    READY,
    ROLE,
    ROW,
    SECRET,
    evaluate,
    external_secret,
    facts,
    instance,
    spec,
)
from tests.support.postgres.sqlstates import INVALID_AUTHORIZATION, INVALID_PASSWORD
from tests.support.tables import outcome, rows

DOWN = Unavailable("PostgreSQL", "timed out")
KV_DOWN = Unavailable("OpenBao", "sealed")
API_DOWN = Unavailable("Kubernetes", "timed out")


def server(**changes: Any) -> Snapshot:
    return replace(OBSERVED_SERVER, **changes)


def row(**changes: Any) -> Row:
    return replace(ROW, **changes)


PLANNED = row(state="planned", role_oid=None, database_oid=None, was_enabled=False)
INTENT = replace(PLANNED, extensions=frozenset())
MADE_ROLE = row(database_oid=None, was_enabled=False)
CLOSED = row(was_enabled=False)
"""No client has ever connected to the database."""


def test_ready_tenant_needs_no_action() -> None:
    assert evaluate(READY) == Decision("Ready", "", Met())


def test_gate_order_matches_contract() -> None:
    assert [(gate.name, gate.phase) for gate in PROVISIONING_GATES] == [
        ("InstanceReady", "Pending"),
        ("NamespaceAllowed", "Pending"),
        ("NamesAllowed", "Pending"),
        ("ExtensionsAvailable", "Pending"),
        ("Registered", "Planned"),
        ("CredentialStored", "CredentialCreated"),
        ("RoleReady", "RoleCreated"),
        ("DatabaseReady", "DatabaseCreated"),
        ("SettingsApplied", "DatabaseCreated"),
        ("ExternalSecretObserved", "ExternalSecretCreated"),
        ("CredentialProjected", "CredentialProjected"),
        ("LoginWorks", "Ready"),
    ]


@rows(
    ("seen", "expected"),
    {
        "api-down": (facts(instance=API_DOWN), "DependencyUnavailable"),
        "absent": (facts(instance=ABSENT), "InstanceNotReady"),
        "not-ready": (facts(instance=replace(OBSERVED_INSTANCE, usable=False)), "InstanceNotReady"),
        "edited": (
            facts(instance=Instance.of(instance(metadata={"generation": 2}))),
            "Reconciling",
        ),
        "server-down": (facts(server=DOWN), "InstanceNotReady"),
        "admin-refused": (
            facts(server=Refused("PostgreSQL", "the admin login was refused")),
            "InstanceNotReady",
        ),
    },
)
def test_evaluation_is_inconclusive_without_ready_instance(
    seen: TenantFacts, expected: str
) -> None:
    assert outcome(evaluate(seen)) == ("InstanceReady", "", expected)
    verdict = evaluate(seen).verdict
    assert isinstance(verdict, Wait)
    assert verdict.inconclusive


GOING = replace(OBSERVED_INSTANCE, deleting=True, usable=False)


@rows(
    ("seen", "expected"),
    {
        "works": (facts(instance=GOING), ("", "Ready", "Ready")),
        "new": (facts(FRESH, instance=GOING), ("Registered", "Pending", "InstanceNotReady")),
        "drifted": (
            facts(instance=GOING, probe=Refused("PostgreSQL", "refused", code=INVALID_PASSWORD)),
            ("RoleReady", "CredentialCreated", "InstanceNotReady"),
        ),
        "broken-externally": (
            facts(instance=GOING, server=server(role=None)),
            ("RoleReady", "CredentialCreated", "Conflict"),
        ),
    },
)
def test_deleting_instance_blocks_writes_and_keeps_working_tenant_ready(
    seen: TenantFacts, expected: tuple[str, str, object]
) -> None:
    assert outcome(evaluate(seen)) == expected


def allowing(text: str) -> Instance:
    return Instance.of(instance(metadata={"annotations": {ALLOWED_NAMESPACES: text}}))


@pytest.mark.parametrize(
    ("text", "gate"),
    [
        ("team-a", "Registered"),
        ("team-b, team-*", "Registered"),
        ("team-b,\r\n Team-A\r\n", "Registered"),
        ("team-[!b]", "Registered"),
        ("*, !team-a", "NamespaceAllowed"),
        ("team-b", "NamespaceAllowed"),
        ("team", "NamespaceAllowed"),
        ("", "NamespaceAllowed"),
    ],
)
def test_instance_accepts_new_tenants_only_from_allowed_namespaces(text: str, gate: str) -> None:
    assert evaluate(facts(FRESH, instance=allowing(text))).gate == gate


def test_existing_tenant_stays_ready_when_namespace_is_disallowed() -> None:
    assert outcome(evaluate(facts(instance=allowing("team-b")))) == ("", "Ready", "Ready")


RETAINED = row(uid="tenant-0", state="unmanaged")
REFUSED = ("NamespaceAllowed", "Pending", "InvalidSpec")
NOT_REGISTERED = ("Registered", "Pending", "Conflict")


@rows(
    ("previous_row", "expected"),
    {
        "retained database": (RETAINED, NOT_REGISTERED),
        "row with only a role": (replace(RETAINED, database_oid=None), REFUSED),
        "row of another Instance": (replace(RETAINED, instance_name="open"), REFUSED),
        "row that would be discarded": (replace(PLANNED, uid="tenant-0"), REFUSED),
        "row of another name": (replace(RETAINED, name="shop"), REFUSED),
        "row of another namespace": (replace(RETAINED, namespace="team-b"), REFUSED),
    },
)
def test_recreated_tenant_in_a_disallowed_namespace_reports_only_its_own_conflict(
    previous_row, expected
):
    snapshot = server(row=None, conflicts=(previous_row,))
    recreated = facts(FRESH, instance=allowing("team-b"), server=snapshot)
    assert outcome(evaluate(recreated)) == expected


def test_recreated_tenant_whose_database_was_dropped_is_refused_in_a_disallowed_namespace():
    snapshot = server(row=None, conflicts=(RETAINED,), database=None)
    recreated = facts(FRESH, instance=allowing("team-b"), server=snapshot)
    assert outcome(evaluate(recreated)) == REFUSED


def test_tenant_with_data_reports_its_lost_row_when_namespace_is_disallowed():
    previous = Previous(phase="Ready", has_data=True, ready={})
    lost = facts(instance=allowing("team-b"), previous=previous, server=server(row=None))
    decision = evaluate(lost)
    assert decision.gate == "Registered"
    assert "has no row for this Tenant" in decision.verdict.message


@rows(
    ("seen", "gate"),
    {
        "administrative-database": (
            facts(
                FRESH,
                spec=spec(database="admin_db"),
                instance=replace(
                    OBSERVED_INSTANCE,
                    endpoint=replace(OBSERVED_INSTANCE.endpoint, database="admin_db"),
                ),
            ),
            "NamesAllowed",
        ),
        "admin-role": (facts(FRESH, spec=spec(loginRole="database_admin")), "NamesAllowed"),
        "unknown-extension": (
            facts(FRESH, spec=spec(extensions=["nonesuch"])),
            "ExtensionsAvailable",
        ),
    },
)
def test_admin_names_and_unavailable_extensions_are_invalid_before_any_write(
    seen: TenantFacts, gate: str
) -> None:
    assert outcome(evaluate(seen)) == (gate, "Pending", "InvalidSpec")


def test_new_tenant_is_registered_first() -> None:
    assert outcome(evaluate(FRESH)) == ("Registered", "Pending", InsertRow(INTENT))
    assert intent(FRESH.spec.account, OBSERVED_INSTANCE) == INTENT


@rows(
    ("changes", "expected"),
    {
        "status-says-credential": (
            {"previous": Previous("CredentialCreated", has_data=False, ready={})},
            "Conflict",
        ),
        "status-says-oid": ({"previous": Previous("Pending", has_data=True, ready={})}, "Conflict"),
        "kv-unreadable": ({"credential": KV_DOWN}, "DependencyUnavailable"),
        "foreign-credential": (
            {"credential": replace(CREDENTIAL, owner={"tenant-uid": "other"})},
            "Conflict",
        ),
        "unmarked-credential": ({"credential": replace(CREDENTIAL, owner={})}, "Conflict"),
        "instance-ref-was-changed": (
            {"credential": replace(CREDENTIAL, owner=OWNER | {"instance": "before"})},
            "ImmutableField",
        ),
        "credential-without-row": ({"credential": CREDENTIAL}, "Conflict"),
        "registered-for-another": (
            {"server": Snapshot(None, (row(uid="other"),), None, None, "database_admin")},
            "Conflict",
        ),
        "secret-name-registered-for-another": (
            {
                "server": Snapshot(
                    None,
                    (row(uid="other", database="theirs", role="theirs"),),
                    None,
                    None,
                    "database_admin",
                )
            },
            "Conflict",
        ),
        "foreign-role": ({"server": Snapshot(None, (), ROLE, None, "database_admin")}, "Conflict"),
        "foreign-database": (
            {"server": Snapshot(None, (), None, DATABASE, "database_admin")},
            "Conflict",
        ),
        "api-down": ({"external_secret": API_DOWN}, "DependencyUnavailable"),
        "foreign-external-secret": (
            {"external_secret": external_secret(metadata={"ownerReferences": []})},
            "Conflict",
        ),
        "foreign-secret": ({"secret": SECRET}, "Conflict"),
        "secret-unreadable": ({"secret": API_DOWN}, "DependencyUnavailable"),
        "tenant-is-gone": ({"live": Found(value=False)}, "Reconciling"),
        "liveness-unknown": ({"live": API_DOWN}, "DependencyUnavailable"),
    },
)
def test_registration_blocks_on_conflict_or_unverified_state(
    changes: dict[str, Any], expected: str
) -> None:
    assert outcome(evaluate(facts(FRESH, **changes))) == ("Registered", "Pending", expected)


@rows(
    ("own", "wanted", "expected"),
    {
        "earlier-instance": (row(instance_uid="instance-0"), spec(), "Conflict"),
        "being-deleted": (row(state="deleting"), spec(), "Reconciling"),
        "base-path": (row(kv_path="elsewhere/team-a/orders"), spec(), "Conflict"),
        "database": (ROW, spec(database="other"), "ImmutableField"),
        "role": (ROW, spec(loginRole="other"), "ImmutableField"),
        "secret-name": (ROW, spec(credential={"secretName": "other"}), "ImmutableField"),
        "extension-removed": (row(extensions=frozenset({"pg_trgm"})), spec(), "ImmutableField"),
        "marked-by-mistake": (row(state="unmanaged"), spec(), ReviveRow("tenant-1")),
    },
)
def test_spec_is_validated_against_registry_row(own: Row, wanted: object, expected: object) -> None:
    seen = facts(spec=wanted, server=server(row=own), probe=inside(*own.extensions))
    assert outcome(evaluate(seen)) == ("Registered", "Pending", expected)


def test_fields_stay_immutable_after_status_loss() -> None:
    seen = facts(spec=spec(database="other"), previous=Previous("", has_data=False, ready={}))
    assert outcome(evaluate(seen)).result == "ImmutableField"


def test_names_are_mutable_before_provisioning() -> None:
    seen = facts(
        FRESH,
        spec=spec(database="other"),
        server=Snapshot(PLANNED, (), None, None, "database_admin"),
    )
    assert outcome(evaluate(seen)).result == RewriteRow(replace(INTENT, database="other"))


def test_unmanaged_row_of_deleted_tenant_is_not_revived() -> None:
    seen = facts(server=server(row=row(state="unmanaged")), live=Found(value=False))
    assert outcome(evaluate(seen)) == ("Registered", "Pending", "Reconciling")


RESERVE = ReserveCredential(ROW.kv_path, "shared", "instance-1")
STORE = StoreCredential(ROW.kv_path, "orders", after=0)
STORE_NEXT = StoreCredential(ROW.kv_path, "orders", after=1)
RESERVED = StoredCredential(version=0, owner=OWNER, credentials=None)


@rows(
    ("own", "credential", "expected"),
    {
        "nothing": (PLANNED, None, RESERVE),
        "reserved": (PLANNED, RESERVED, STORE),
        "gone-later": (ROW, None, "Conflict"),
        "emptied-later": (ROW, RESERVED, "Conflict"),
        "version-deleted": (ROW, replace(CREDENTIAL, credentials=None, lost=True), "Conflict"),
        "deleted-early": (PLANNED, replace(CREDENTIAL, credentials=None, lost=True), STORE_NEXT),
        "renamed": (
            PLANNED,
            replace(CREDENTIAL, credentials=Credentials("old_name", "x")),
            STORE_NEXT,
        ),
        "foreign": (ROW, replace(CREDENTIAL, owner={"tenant-uid": "other"}), "Conflict"),
        "other-instance": (
            ROW,
            replace(CREDENTIAL, owner=OWNER | {"instance-uid": "instance-0"}),
            "Conflict",
        ),
        "overwritten": (
            ROW,
            replace(CREDENTIAL, credentials=Credentials("intruder", "x")),
            "Conflict",
        ),
        "unreadable": (PLANNED, KV_DOWN, "DependencyUnavailable"),
        "denied": (PLANNED, Denied("OpenBao", "permission denied"), "DependencyUnavailable"),
    },
)
def test_password_is_generated_only_before_role_creation(
    own: Row, credential: object, expected: object
) -> None:
    seen = facts(
        FRESH, server=Snapshot(own, (), None, None, "database_admin"), credential=credential
    )
    assert outcome(evaluate(seen)) == ("CredentialStored", "Planned", expected)


def test_ready_tenant_stays_ready_while_openbao_is_unreadable() -> None:
    assert outcome(evaluate(facts(credential=KV_DOWN))) == ("", "Ready", "Ready")


@rows(
    "changes",
    {
        "login-fails": {"probe": DOWN},
        "no-secret": {"secret": None},
        "no-external-secret": {"external_secret": None, "secret": None},
    },
)
def test_unreadable_openbao_is_reported_without_working_credentials(
    changes: dict[str, Any],
) -> None:
    assert outcome(evaluate(facts(credential=KV_DOWN, **changes))).result == "DependencyUnavailable"


def test_missing_mount_is_not_treated_as_transient() -> None:
    seen = facts(credential=Misconfigured("OpenBao", "no such mount"))
    assert outcome(evaluate(seen)) == ("CredentialStored", "Planned", "DependencyUnavailable")


@rows(
    ("own", "role", "probe", "expected"),
    {
        "none": (PLANNED, None, None, CreateRole("tenant-1", "orders")),
        "created-by-another": (PLANNED, ROLE, None, "Conflict"),
        "dropped-by-hand": (ROW, None, None, "Conflict"),
        "recreated-by-hand": (ROW, replace(ROLE, oid=1), None, "Conflict"),
        "elevated": (
            ROW,
            replace(ROLE, attributes=frozenset({"CREATEDB"})),
            None,
            "ProvisioningFailed",
        ),
        "nologin": (ROW, replace(ROLE, can_login=False), None, "ProvisioningFailed"),
        "member-of-another-tenant": (
            ROW,
            replace(ROLE, memberships=frozenset({Membership("other", "other")})),
            None,
            "ProvisioningFailed",
        ),
        "expired": (ROW, replace(ROLE, expired=True), None, "ProvisioningFailed"),
        "limit-0": (ROW, replace(ROLE, connection_limit=0), None, "ProvisioningFailed"),
        "no-membership": (
            ROW,
            replace(ROLE, administered=False),
            None,
            AdministerRole("orders"),
        ),
        "password-changed-by-hand": (
            ROW,
            ROLE,
            Refused("PostgreSQL", "the login was refused", code=INVALID_PASSWORD),
            SetPassword("orders"),
        ),
        "kept-out-by-pg-hba-conf": (
            ROW,
            ROLE,
            Refused("PostgreSQL", "the login was refused", code=INVALID_AUTHORIZATION),
            "ProvisioningFailed",
        ),
    },
)
def test_role_gate_verifies_ownership_attributes_and_login(
    own: Row, role: object, probe: object, expected: object
) -> None:
    seen = facts(server=server(row=own, role=role), probe=probe)
    assert outcome(evaluate(seen)) == ("RoleReady", "CredentialCreated", expected)


CREATE = CreateDatabase("orders", "orders")
SECURE = SecureDatabase("tenant-1", "orders")


@rows(
    ("own", "database", "expected"),
    {
        "none": (MADE_ROLE, None, CREATE),
        "created-not-yet-recorded": (MADE_ROLE, DATABASE, SECURE),
        "created-by-another": (MADE_ROLE, replace(DATABASE, owner_oid=1), "Conflict"),
        "not-open-yet": (CLOSED, replace(DATABASE, allows_connections=False), SECURE),
        "dropped-by-hand": (ROW, None, "Conflict"),
        "recreated-by-hand": (ROW, replace(DATABASE, oid=1), "Conflict"),
        "other-owner": (ROW, replace(DATABASE, owner_oid=1), "Conflict"),
        "interrupted-drop": (ROW, replace(DATABASE, connection_limit=-2), "Conflict"),
        "public-may-connect": (
            ROW,
            replace(DATABASE, public_privileges=frozenset({"CONNECT"})),
            SECURE,
        ),
        "retained-role-lost-connect": (
            ROW,
            replace(DATABASE, roles_lacking_connect=frozenset({"exporter"})),
            SECURE,
        ),
        "closed": (ROW, replace(DATABASE, allows_connections=False), "ProvisioningFailed"),
        "limit-0": (ROW, replace(DATABASE, connection_limit=0), "ProvisioningFailed"),
    },
)
def test_database_gate_verifies_ownership_and_access(
    own: Row, database: object, expected: object
) -> None:
    seen = facts(server=server(row=own, database=database))
    assert outcome(evaluate(seen)) == ("DatabaseReady", "RoleCreated", expected)


@rows(
    ("database", "harmful"),
    {
        "taking an unrecorded database": (replace(DATABASE, oid=1, owner_oid=2), "OWNER TO"),
        "replacing a renamed database with an empty one": (None, "--apply lost"),
    },
)
def test_status_gives_no_harmful_advice_after_a_rename(database, harmful) -> None:
    seen = facts(server=server(database=database, renamed_database="aside"))
    assert harmful not in evaluate(seen).verdict.message


def test_database_stays_closed_while_its_defaults_are_invalid() -> None:
    options = InstanceOptions(invalid=frozenset({"database_defaults"}))
    seen = facts(
        instance=replace(OBSERVED_INSTANCE, options=options),
        server=server(row=CLOSED, role=replace(ROLE, can_login=False)),
    )
    assert outcome(evaluate(seen)) == ("DatabaseReady", "RoleCreated", "InstanceNotReady")


@rows(
    ("database", "is_maintained"),
    {
        "as-recorded": (DATABASE, True),
        "dropped": (None, False),
        "recreated-by-hand": (replace(DATABASE, oid=1), False),
        "other-owner": (replace(DATABASE, owner_oid=1), False),
    },
)
def test_secret_is_maintained_only_for_the_recorded_database(database, is_maintained) -> None:
    seen = facts(server=server(database=database))
    assert status.report(seen).owns_database is is_maintained


BY_ADMIN = Available("pg_trgm", by_owner=False)


def inside(*extensions: str) -> SessionInfo:
    return SessionInfo("orders", "orders", frozenset(extensions))


@rows(
    ("own", "probe", "available", "expected"),
    {
        "by-its-owner": (
            ROW,
            inside(),
            (PG_TRGM,),
            CreateExtension("orders", ("pg_trgm",)),
        ),
        "never-by-the-admin": (ROW, inside(), (BY_ADMIN,), "ProvisioningFailed"),
        "by-the-admin-before-the-owner-logs-in": (
            CLOSED,
            None,
            (BY_ADMIN,),
            OpenDatabase("tenant-1", "orders", "orders", (BY_ADMIN,), frozenset({"pg_trgm"})),
        ),
        "and-those-that-the-owner-may-install": (
            CLOSED,
            None,
            (PG_TRGM,),
            OpenDatabase("tenant-1", "orders", "orders", (PG_TRGM,), frozenset({"pg_trgm"})),
        ),
        "already-installed": (
            ROW,
            inside("pg_trgm"),
            (PG_TRGM,),
            RecordExtensions("tenant-1", frozenset({"pg_trgm"})),
        ),
        "cannot-connect": (ROW, DOWN, (PG_TRGM,), "ProvisioningFailed"),
    },
)
def test_extensions_are_installed_and_recorded(
    own: Row, probe: object, available: object, expected: object
) -> None:
    seen = facts(
        spec=spec(extensions=["pg_trgm"]),
        server=server(row=own, role=replace(ROLE, can_login=own.was_enabled)),
        probe=probe,
        available=available,
    )
    assert outcome(evaluate(seen)) == ("DatabaseReady", "RoleCreated", expected)


def test_note_on_the_locale_does_not_hide_a_missing_extension() -> None:
    wanted = spec(extensions=["pg_trgm"])
    seen = facts(
        spec=replace(wanted, options=replace(wanted.options, encoding="LATIN1")),
        server=server(database=replace(DATABASE, locale={"encoding": "UTF8"})),
        available=(BY_ADMIN,),
    )
    assert outcome(evaluate(seen)) == ("DatabaseReady", "RoleCreated", "ProvisioningFailed")


OFFERED = (
    Available("fuzzy", by_owner=True),
    Available("geocoder", by_owner=True, requires=("gis", "fuzzy")),
    Available("gis", by_owner=False),
    Available("orphan", by_owner=True, requires=("nonesuch",)),
)


@rows(
    ("listed", "present", "message"),
    {
        "trusted-first": ("geocoder", [], "installing extension fuzzy$"),
        "in-order": ("geocoder", ["gis"], "installing extension fuzzy, geocoder$"),
        "untrusted": ("geocoder", ["fuzzy"], 'geocoder requires gis, which needs .* "gis" SCHEMA'),
        "unavailable": ("orphan", [], "orphan requires nonesuch, which cannot be installed"),
    },
)
def test_required_extension_is_treated_as_if_listed(listed, present, message):
    available = tuple(with_required([listed], OFFERED))
    seen = facts(spec=spec(extensions=[listed]), probe=inside(*present), available=available)
    assert re.search(message, evaluate(seen).verdict.message)


def test_database_is_recorded_as_opened_when_owner_can_log_in() -> None:
    seen = facts(
        spec=spec(extensions=["pg_trgm"]), server=server(row=CLOSED), available=(BY_ADMIN,)
    )
    assert outcome(evaluate(seen)).result == RecordOpened("tenant-1", "orders")


def test_absent_unlisted_extension_is_removed_from_registry() -> None:
    seen = facts(server=server(row=row(extensions=frozenset({"adminpack"}))), probe=inside())
    recorded = RecordExtensions("tenant-1", frozenset())
    assert outcome(evaluate(seen)) == ("DatabaseReady", "RoleCreated", recorded)


def test_password_is_set_before_extensions_are_checked() -> None:
    refused = Refused("PostgreSQL", "the password is wrong", code=INVALID_PASSWORD)
    seen = facts(server=server(row=row(extensions=frozenset({"adminpack"}))), probe=refused)
    assert outcome(evaluate(seen)).result == SetPassword("orders")


def test_extension_dropped_by_owner_is_reinstalled() -> None:
    seen = facts(
        spec=spec(extensions=["pg_trgm"]),
        server=server(row=row(extensions=frozenset({"pg_trgm"}))),
        probe=inside(),
        available=(PG_TRGM,),
    )
    assert outcome(evaluate(seen)).result == CreateExtension("orders", ("pg_trgm",))


@rows(
    ("observed", "secret", "expected"),
    {
        "not-there-yet": (None, None, "Reconciling"),
        "foreign-secret": (None, SECRET, "Conflict"),
        "foreign-external-secret": (
            external_secret(metadata={"ownerReferences": [{"uid": "x", "controller": True}]}),
            SECRET,
            "Conflict",
        ),
        "api-down": (API_DOWN, None, "DependencyUnavailable"),
    },
)
def test_external_secret_gate_verifies_existence_and_ownership(
    observed: object, secret: object, expected: str
) -> None:
    seen = facts(external_secret=observed, secret=secret)
    assert outcome(evaluate(seen)) == ("ExternalSecretObserved", "DatabaseCreated", expected)


def ready_condition(**changes: object) -> dict[str, object]:
    return {
        "type": "Ready",
        "status": "True",
        "reason": "SecretSynced",
        "lastTransitionTime": "2026-03-01T10:00:00Z",
        **changes,
    }


NOT_PROJECTED = {"status": "False", "reason": "CredentialProjectionFailed"}
NOT_READY_BEFORE = Previous("ExternalSecretCreated", has_data=True, ready=NOT_PROJECTED)


@rows(
    ("observed", "secret", "message"),
    {
        "no-controller": (external_secret(status={"conditions": []}), None, "has no status"),
        "sync-error": (
            external_secret(
                status={"conditions": [ready_condition(status="False", reason="SecretSyncedError")]}
            ),
            SECRET,
            "is not synced (SecretSyncedError)",
        ),
        "source-gone": (
            external_secret(status={"conditions": [ready_condition(reason="SecretDeleted")]}),
            None,
            "reports SecretDeleted, not SecretSynced",
        ),
        "older-generation": (
            external_secret(status={"syncedResourceVersion": "2-abcdef"}),
            SECRET,
            "is not synced at its current generation",
        ),
        "no-secret": (external_secret(), None, "does not exist"),
        "other-owner": (
            external_secret(),
            replace(SECRET, controller_uid="x"),
            "is not controlled by ExternalSecret",
        ),
        "old-password": (
            external_secret(),
            replace(SECRET, data={**SECRET.data, "password": b"old"}),
            "does not hold the current credential",
        ),
        "old-endpoint": (
            external_secret(),
            replace(SECRET, data={**SECRET.data, "host": b"elsewhere"}),
            "does not hold the current endpoint",
        ),
    },
)
def test_each_projection_failure_has_distinct_message(
    observed: object, secret: object, message: str
) -> None:
    seen = facts(external_secret=observed, secret=secret, previous=NOT_READY_BEFORE)
    decision = evaluate(seen)
    assert decision.gate == "CredentialProjected"
    assert decision.phase == "ExternalSecretCreated"
    assert isinstance(decision.verdict, Wait)
    assert decision.verdict.reason == "CredentialProjectionFailed"
    assert message in decision.verdict.message


@rows(
    ("created", "before", "expected"),
    {
        "just-created": (-59, NOT_PROJECTED, "Reconciling"),
        "created-long-ago": (-61, NOT_PROJECTED, "CredentialProjectionFailed"),
        "had-no-status": (-61, {}, "CredentialProjectionFailed"),
        "was-adopted-just-now": (-7200, {"status": "False", "reason": "Conflict"}, "Reconciling"),
        "waited-for-its-tenant": (
            -7200,
            {"status": "False", "reason": "TenantNotReady"},
            "Reconciling",
        ),
        "was-ready-until-now": (-7200, {"status": "True"}, "Reconciling"),
        "was-ready-30-seconds-ago": (
            -7200,
            {"status": "Unknown", "lastTransitionTime": "2026-03-01T11:59:30Z"},
            "Reconciling",
        ),
        "was-ready-90-seconds-ago": (
            -7200,
            {"status": "Unknown", "lastTransitionTime": "2026-03-01T11:58:30Z"},
            "CredentialProjectionFailed",
        ),
    },
)
def test_projection_has_one_minute_grace_period(
    created: int, before: dict[str, str], expected: str
) -> None:
    moment = NOW.timestamp() + created
    at = NOW.fromtimestamp(moment, tz=NOW.tzinfo).strftime("%Y-%m-%dT%H:%M:%SZ")
    observed = external_secret(metadata={"creationTimestamp": at}, status={"conditions": []})
    seen = facts(
        external_secret=observed, secret=None, previous=Previous("", has_data=False, ready=before)
    )
    assert outcome(evaluate(seen)).result == expected


@rows(
    "probe",
    {
        "other-role": SessionInfo("other", "orders", frozenset()),
        "other-database": SessionInfo("orders", "other", frozenset()),
    },
)
def test_login_probe_fails_on_wrong_role_or_database(probe: SessionInfo) -> None:
    assert outcome(evaluate(facts(probe=probe))) == (
        "LoginWorks",
        "CredentialProjected",
        "ProvisioningFailed",
    )


@rows("error", {"denied": Denied("Kubernetes", "the hooks may not get secrets"), "down": API_DOWN})
def test_failed_read_is_not_treated_as_absence(error: EffectError) -> None:
    """No gate asks for an action on the basis of a failed read."""
    for name in ("instance", "server", "credential", "external_secret", "secret", "available"):
        changes: dict[str, Any] = {name: error}
        decision = evaluate(facts(FRESH, **changes))
        assert decision.action is None, name
