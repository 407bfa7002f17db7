"""Unit tests for the gates of a PostgreSQLLogin: wait reasons and next actions."""

from dataclasses import replace

from hooks.account.ownership.registration import InsertRow
from hooks.account.server import Previous
from hooks.clients import Row
from hooks.clients.postgres.privileges.applied import AppliedSpec
from hooks.core.decision import Act
from hooks.core.errors import Unavailable
from hooks.core.instance_options import InstanceOptions
from hooks.core.reads import ABSENT, Found
from hooks.login import status
from hooks.login.facts import LoginFacts
from hooks.login.gates import PROVISIONING_GATES
from hooks.login.writes import GiveRights, RemoveEarlier
from tests.support.accounts.login_facts import (
    MARKS,
    OWN,
    SERVER,
    STORED,
    evaluate,
    seen,
    spec,
    with_account,
)
from tests.support.builders import (
    DATABASE,
    NOW,
    OBSERVED_INSTANCE,
    ROLE,
    ROW,
    tenant,
)
from tests.support.manifests.files import schema
from tests.support.tables import rows

EARLIER = replace(OWN, uid="login-0", state="deleting")
UNREGISTERED = replace(SERVER, row=None, role=None)
DELETED_TENANT = tenant(metadata={"deletionTimestamp": NOW.isoformat()})
LIMITED_INSTANCE = replace(OBSERVED_INSTANCE, options=InstanceOptions(max_logins=1))


def new(*conflicts, role=None, credential=None, **changes) -> LoginFacts:
    """Return a login before its first sync, whose names these rows claim."""
    server = replace(UNREGISTERED, conflicts=conflicts, role=role)
    facts = seen(server=server, credential=credential, **changes)
    return with_account(facts, previous=Previous("", has_data=False, ready={}))


@rows(
    ("facts", "gate", "reason"),
    {
        "no Tenant": (seen(tenant=None), "TenantFound", "TenantNotReady"),
        "a Tenant that cannot be read": (
            seen(tenant=Unavailable("Kubernetes", "silent")),
            "TenantFound",
            "DependencyUnavailable",
        ),
        "a Tenant that is being deleted": (
            seen(tenant=DELETED_TENANT),
            "TenantFound",
            "TenantNotReady",
        ),
        "no Instance": (seen(instance=ABSENT), "InstanceReady", "InstanceNotReady"),
        "a Tenant without a row": (seen(tenant_row=ABSENT), "TenantReady", "TenantNotReady"),
        "a Tenant without a database": (
            seen(tenant_row=replace(ROW, was_enabled=False)),
            "TenantReady",
            "TenantNotReady",
        ),
        "a database that is being deleted": (
            seen(tenant_row=replace(ROW, state="deleting")),
            "TenantReady",
            "TenantNotReady",
        ),
        "a database that was dropped": (
            seen(server=replace(SERVER, database=None)),
            "TenantReady",
            "TenantNotReady",
        ),
        "a role of another database": (
            seen(replace(OWN, database="other")),
            "TenantReady",
            "Conflict",
        ),
        "another database of this name": (
            seen(tenant_row=replace(ROW, database_oid=7)),
            "TenantReady",
            "TenantNotReady",
        ),
        "a database with another owner": (
            seen(server=replace(SERVER, database=replace(DATABASE, owner_oid=7))),
            "TenantReady",
            "TenantNotReady",
        ),
        "a name that is too long": (
            seen(spec=replace(spec(), role="r" * 64)),
            "NamesAllowed",
            "InvalidSpec",
        ),
        "the admin's name": (
            seen(spec=replace(spec(), role="database_admin")),
            "NamesAllowed",
            "InvalidSpec",
        ),
        "the Tenant's own role": (
            seen(spec=replace(spec(), role=ROW.role)),
            "NamesAllowed",
            "InvalidSpec",
        ),
        "other logins that cannot be counted": (
            with_account(
                new(others=Unavailable("PostgreSQL", "silent")), instance=LIMITED_INSTANCE
            ),
            "WithinQuota",
            "InstanceNotReady",
        ),
        "a role on another Instance": (
            new(credential=replace(STORED, owner=MARKS | {"instance": "other"})),
            "Registered",
            "Conflict",
        ),
        "an unregistered role of this name": (new(role=ROLE), "Registered", "Conflict"),
        "a role name that another login has registered": (
            new(replace(OWN, uid="other", name="other")),
            "Registered",
            "Conflict",
        ),
        "a credential that cannot be read": (
            seen(server=UNREGISTERED, credential=Unavailable("OpenBao", "sealed")),
            "Registered",
            "DependencyUnavailable",
        ),
        "another role than before": (
            seen(spec=replace(spec(), role="other")),
            "Registered",
            "ImmutableField",
        ),
        "a role that was dropped": (
            seen(server=replace(SERVER, role=None)),
            "RoleReady",
            "Conflict",
        ),
        "memberships that cannot be read": (
            seen(inherited=Unavailable("PostgreSQL", "silent")),
            "OwnerIsolated",
            "InstanceNotReady",
        ),
        "everything": (seen(), "ExternalSecretObserved", "Reconciling"),
    },
)
def test_evaluation_stops_at_first_unmet_gate(facts: LoginFacts, gate: str, reason: str) -> None:
    decision = evaluate(facts)
    assert decision.gate == gate
    assert getattr(decision.verdict, "reason", "") == reason


@rows(
    ("row", "wanted"),
    {
        "none yet": (replace(OWN, access=None, rights_in=None, was_enabled=False), "ReadOnly"),
        "another access": (OWN, "ReadWrite"),
        "granted in a previous database": (replace(OWN, rights_in=7), "ReadOnly"),
        "an interrupted change": (
            replace(OWN, access=None, applied=AppliedSpec(digest="ReadOnly")),
            "ReadOnly",
        ),
        "privileges without LOGIN": (replace(OWN, was_enabled=False), "ReadOnly"),
    },
)
def test_missing_or_outdated_privileges_are_granted(row: Row, wanted: str) -> None:
    facts = seen(row, spec=spec(access=wanted))
    assert evaluate(facts).action == GiveRights(row, facts.spec.access, ROW)


def test_previous_login_leftovers_are_removed_only_for_live_login() -> None:
    server = replace(SERVER, row=None, conflicts=(EARLIER,))
    assert evaluate(seen(server=server, live=Found(value=True))).action == RemoveEarlier(
        EARLIER, ROW
    )
    assert not isinstance(evaluate(seen(server=server, live=Found(value=False))).verdict, Act)


@rows(
    "row",
    {
        "another database": replace(EARLIER, database="other"),
        "another name": replace(EARLIER, name="other"),
        "another namespace": replace(EARLIER, namespace="team-b"),
        "a predecessor whose deletion never began": replace(EARLIER, state="managed"),
    },
)
def test_role_of_another_login_is_not_removed(row: Row) -> None:
    decision = evaluate(new(row, role=ROLE))
    assert decision.action is None
    assert decision.verdict.reason == "Conflict"


@rows("credential", {"with its password": STORED, "without a password": None})
def test_login_that_a_restored_server_lacks_is_registered_again(credential) -> None:
    decision = evaluate(seen(server=UNREGISTERED, credential=credential))
    assert isinstance(decision.action, InsertRow)


@rows(
    ("facts", "is_maintained"),
    {
        "as recorded": (seen(), True),
        "no Tenant": (seen(tenant=None), False),
        "a role of another database": (seen(replace(OWN, database="other")), False),
        "another role of this name": (seen(replace(OWN, role_oid=7)), False),
        "a database of another namespace": (
            seen(tenant_row=replace(ROW, namespace="team-b")),
            False,
        ),
    },
)
def test_secret_is_maintained_only_for_the_database_of_its_tenant(facts, is_maintained) -> None:
    assert status.report(facts).owns_database is is_maintained


def test_lost_password_gets_no_command_that_would_replace_the_tenants_too() -> None:
    message = evaluate(seen(credential=None)).verdict.message
    assert "kubectl hooks adopt" in message
    assert "--apply" not in message


@rows(
    "facts",
    {
        "without its password": seen(credential=None, others=1),
        "without its row": seen(server=UNREGISTERED, others=1),
    },
)
def test_quota_does_not_block_the_recovery_of_an_existing_login(facts) -> None:
    assert evaluate(with_account(facts, instance=LIMITED_INSTANCE)).gate != "WithinQuota"


def test_crd_phases_match_gate_phases() -> None:
    phases = schema("PostgreSQLLogin")["properties"]["status"]["properties"]["phase"]["enum"]
    assert [*dict.fromkeys(gate.phase for gate in PROVISIONING_GATES), "Deleting"] == phases
