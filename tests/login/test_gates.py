"""Facts in, decision out: what a login waits for, and what is written next."""

from __future__ import annotations

from dataclasses import replace

from hooks.account.facts import Facts, Previous
from hooks.account.spec import Spec
from hooks.clients import Row, Snapshot
from hooks.core.decision import Act
from hooks.core.errors import Unavailable
from hooks.login.gates import PRESENT, evaluate
from hooks.login.spec import PHASES, parse, within
from hooks.login.writes import GiveRights, RemoveEarlier
from tests.builders import CONFIG, CREDENTIAL, DATABASE, NOW, OWNER, ROLE, ROW, SEEN_INSTANCE, login
from tests.tables import rows


def spec(**changes: object) -> Spec:
    parsed = parse(login(spec=changes), CONFIG)
    assert isinstance(parsed, Spec), parsed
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
    opened=True,
    access="ReadOnly",
    rights_in=DATABASE.oid,
)
MARKS = OWNER | {"tenant-uid": "login-1", "tenant-name": "reader"}
STORED = replace(
    CREDENTIAL, owner=MARKS, login=replace(CREDENTIAL.login or 1, username="orders_reader")
)
MADE = Facts(
    spec=within(spec(), ROW),
    previous=Previous("Ready", None, {}),
    now=NOW.timestamp(),
    instance=SEEN_INSTANCE,
    server=Snapshot(row=OWN, role=ROLE, database=DATABASE, admin_role="database_admin"),
    credential=STORED,
    owner=ROW,
)
"""A login that has its rights, and no ExternalSecret yet."""
EARLIER = replace(OWN, uid="login-0")


def seen(row: Row | None = OWN, **changes: object) -> Facts:
    server = replace(MADE.the_server, row=row)
    return replace(MADE, **{"server": server, **changes})  # type: ignore[arg-type]  # mypy does not know the keys


@rows(
    ("facts", "gate", "reason"),
    {
        "no Tenant": (seen(spec=spec(), owner=None), "TenantFound", "TenantNotReady"),
        "a Tenant that cannot be read": (
            seen(spec=spec(), owner=Unavailable("Kubernetes", "silent")),
            "TenantFound",
            "DependencyUnavailable",
        ),
        "no Instance": (seen(instance=None), "InstanceReady", "InstanceNotReady"),
        "a Tenant without a row": (seen(owner=None), "TenantReady", "TenantNotReady"),
        "a Tenant without a database": (
            seen(owner=replace(ROW, opened=False)),
            "TenantReady",
            "TenantNotReady",
        ),
        "another database of this name": (
            seen(owner=replace(ROW, database_oid=7)),
            "TenantReady",
            "TenantNotReady",
        ),
        "a name that is too long": (
            seen(spec=replace(MADE.spec, role="r" * 64)),
            "NamesAllowed",
            "InvalidSpec",
        ),
        "the admin's name": (
            seen(spec=replace(MADE.spec, role="database_admin")),
            "NamesAllowed",
            "InvalidSpec",
        ),
        "the Tenant's own role": (
            seen(spec=replace(MADE.spec, role=ROW.role)),
            "NamesAllowed",
            "InvalidSpec",
        ),
        "another role than before": (
            seen(spec=replace(MADE.spec, role="other")),
            "Registered",
            "ImmutableField",
        ),
        "a role that was dropped": (
            seen(server=replace(MADE.the_server, role=None)),
            "RoleReady",
            "Conflict",
        ),
        "everything": (seen(), "ExternalSecretObserved", "Reconciling"),
    },
)
def test_a_login_stops_at_the_first_gate_that_is_not_met(
    facts: Facts, gate: str, reason: str
) -> None:
    decision = evaluate(facts)
    assert (decision.gate, getattr(decision.verdict, "reason", "")) == (gate, reason)


@rows(
    ("row", "wanted"),
    {
        "none yet": (replace(OWN, access=None, rights_in=None, opened=False), "ReadOnly"),
        "another access": (OWN, "ReadWrite"),
        "in the database that was there before": (replace(OWN, rights_in=7), "ReadOnly"),
        "a change that was cut off": (replace(OWN, access=None), "ReadOnly"),
        "rights, and no way in": (replace(OWN, opened=False), "ReadOnly"),
    },
)
def test_rights_that_are_not_as_wanted_are_given(row: Row, wanted: str) -> None:
    facts = seen(row, spec=within(spec(access=wanted), ROW))
    assert evaluate(facts).action == GiveRights(row, facts.spec.access or "ReadOnly", ROW)


def test_what_an_earlier_login_left_is_removed_only_for_one_that_is_there() -> None:
    server = replace(MADE.the_server, row=None, conflicts=(EARLIER,))
    assert evaluate(seen(server=server, live=True)).action == RemoveEarlier(EARLIER, ROW)
    assert not isinstance(evaluate(seen(server=server, live=False)).verdict, Act)


def test_the_phases_are_those_of_the_gates() -> None:
    assert list(dict.fromkeys(gate.phase for gate in PRESENT)) == list(PHASES)
