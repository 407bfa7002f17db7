"""Unit tests for the gates of a PostgreSQLLogin: wait reasons and next actions."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from hooks.account import sync
from hooks.account.credential.facts import CredentialFacts
from hooks.account.facts import AccountFacts
from hooks.account.secret.facts import SecretFacts
from hooks.account.server import Previous
from hooks.clients import Row, Snapshot
from hooks.core.decision import Act
from hooks.core.errors import Unavailable
from hooks.core.reads import ABSENT, UNREAD, Found
from hooks.login.facts import LoginFacts
from hooks.login.gates import PROVISIONING_GATES
from hooks.login.spec import LoginSpec, parse
from hooks.login.writes import GiveRights, RemoveEarlier
from tests.support.builders import (
    CONFIG,
    CREDENTIAL,
    DATABASE,
    NOW,
    OBSERVED_INSTANCE,
    OWNER,
    ROLE,
    ROW,
    login,
    tenant,
)
from tests.support.manifests.files import schema
from tests.support.tables import rows


def spec(**changes: object) -> LoginSpec:
    parsed = parse(login(spec=changes), CONFIG)
    assert isinstance(parsed, LoginSpec), parsed
    return parsed


OWN = Row(
    uid="login-1",
    instance_uid="instance-1",
    instance_name="shared",
    namespace="team-a",
    name="reader",
    database="orders",
    role="orders_reader",
    kv_path="postgresql/team-a/orders/reader",
    secret_name="reader-login",
    state="managed",
    role_oid=ROLE.oid,
    was_enabled=True,
    access="ReadOnly",
    rights_in=DATABASE.oid,
)
MARKS = OWNER | {"tenant-uid": "login-1", "tenant-name": "reader"}
STORED = replace(
    CREDENTIAL,
    owner=MARKS,
    credentials=replace(CREDENTIAL.credentials or 1, username="orders_reader"),
)
SERVER = Snapshot(row=OWN, role=ROLE, database=DATABASE, admin_role="database_admin")
EARLIER = replace(OWN, uid="login-0", state="deleting")
evaluate = partial(sync.evaluate, PROVISIONING_GATES)


def seen(row: Row | None = OWN, *, server=None, live=UNREAD, **changes) -> LoginFacts:
    """Return a login that has its privileges, and no ExternalSecret yet."""
    facts = replace(LoginFacts(spec(), tenant(), ROW, instance=OBSERVED_INSTANCE), **changes)
    account = AccountFacts(
        spec=facts.spec.account(ROW),
        previous=Previous("Ready", has_data=False, ready={}),
        now=NOW.timestamp(),
        instance=OBSERVED_INSTANCE,
        server=server or replace(SERVER, row=row),
        vault=CredentialFacts(STORED),
        secrets=SecretFacts(OWN.uid, None, None),
        live=live,
    )
    return replace(facts, observation=account)


@rows(
    ("facts", "gate", "reason"),
    {
        "no Tenant": (seen(tenant=None), "TenantFound", "TenantNotReady"),
        "a Tenant that cannot be read": (
            seen(tenant=Unavailable("Kubernetes", "silent")),
            "TenantFound",
            "DependencyUnavailable",
        ),
        "no Instance": (seen(instance=ABSENT), "InstanceReady", "InstanceNotReady"),
        "a Tenant without a row": (seen(tenant_row=ABSENT), "TenantReady", "TenantNotReady"),
        "a Tenant without a database": (
            seen(tenant_row=replace(ROW, was_enabled=False)),
            "TenantReady",
            "TenantNotReady",
        ),
        "another database of this name": (
            seen(tenant_row=replace(ROW, database_oid=7)),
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
        "an interrupted change": (replace(OWN, access=None), "ReadOnly"),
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


def test_crd_phases_match_gate_phases() -> None:
    phases = schema("PostgreSQLLogin")["properties"]["status"]["properties"]["phase"]["enum"]
    assert [*dict.fromkeys(gate.phase for gate in PROVISIONING_GATES), "Deleting"] == phases
