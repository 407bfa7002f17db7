"""What a sync decides for a login with expires-at, from the observed state alone."""

import math
from dataclasses import replace
from datetime import timedelta

from hooks.account.ownership.registration import InsertRow
from hooks.account.role.gates import role_ready
from hooks.account.server import Previous
from hooks.clients import AccountRoles, Expiry
from hooks.core import report
from hooks.core.conditions import format_time
from hooks.core.decision import Act, Ended, Met
from hooks.core.errors import Unavailable
from hooks.core.options import PREFIX
from hooks.core.reads import UNREAD, Found
from hooks.login import expiry_gate, privileges, status
from hooks.login.expiry_gate import EndSessions, SetExpiry
from hooks.login.gates import PROVISIONING_GATES
from hooks.login.spec import parse
from tests.support.accounts.login_facts import (
    MARKS,
    OWN,
    SERVER,
    STORED,
    evaluate,
    seen,
    with_account,
)
from tests.support.accounts.members import MEMBER
from tests.support.builders import CONFIG, NOW, ROLE, login
from tests.support.tables import rows

ORIGINAL = OWN.role
SLOT = f"{ORIGINAL}_a"
DAY = 86400
NEVER = Expiry()
NOTHING = replace(SERVER, row=None, role=None)
NO_STATUS = Previous("", has_data=False, ready={})


def text(seconds):
    """Return the value of the annotation for a time relative to NOW."""
    return format_time(NOW + timedelta(seconds=seconds))


def ours(seconds):
    return Expiry.marked(NOW + timedelta(seconds=seconds))


def administrators(seconds):
    return Expiry(NOW.timestamp() + seconds, text(seconds))


def member(valid_until, *, expired=None, can_login=True, **changes):
    """Return a role as the server shows it; by default, its clock is the controller's."""
    if expired is None:
        expired = valid_until.seconds <= NOW.timestamp()
    role = replace(
        ROLE, can_login=can_login, expired=expired, has_marked_expiry=valid_until.is_marked
    )
    return replace(MEMBER, role=role, expiry=valid_until, **changes)


def annotated(value, **others):
    given = {"expires-at": text(value) if isinstance(value, int) else value, **others}
    annotations = {PREFIX + key: each for key, each in given.items() if each is not None}
    return parse(login(metadata={"annotations": annotations}), CONFIG)


def observed(value, original, slot=None, *, rotate_now=None, row=OWN, **changes):
    """Return a login whose annotation has this value, and whose verified roles are these."""
    spec = annotated(value, **{"rotate-now": rotate_now})
    members = AccountRoles(ORIGINAL)
    members.update({ORIGINAL: original} | ({SLOT: slot} if slot else {}))
    facts = seen(spec=spec, server=replace(SERVER, row=row, role=original.role), **changes)
    return with_account(facts, members=members)


def unverified(value, credential=None, **server):
    """Return a login that has no verified role, and no status."""
    facts = seen(
        spec=annotated(value),
        server=replace(NOTHING, **server),
        credential=credential,
        live=Found(value=True),
    )
    return with_account(facts, previous=NO_STATUS)


def summary(verdict):
    if isinstance(verdict, Met):
        return "met"
    return verdict.action if isinstance(verdict, Act) else verdict.reason


def setting(valid_until, *roles):
    return SetExpiry(roles or (ORIGINAL,), valid_until)


ENDING = EndSessions(ORIGINAL)
EXPIRED = member(ours(-DAY))
CONNECTED = member(ours(-DAY), has_sessions=True)
AS_READ = Expiry(ours(DAY).seconds + 0.000127, "2026-03-02T13:00:00.000127+01:00")
UNVERIFIED_SLOT = member(NEVER, is_recorded=False, is_unverified_slot=True)


@rows(
    ("facts", "expected"),
    {
        "no annotation": (seen(), "met"),
        "a new time": (observed(DAY, member(NEVER)), setting(ours(DAY))),
        "the time as the server shows it": (observed(DAY, member(AS_READ)), "met"),
        "a second later": (observed(DAY + 1, member(AS_READ)), setting(ours(DAY + 1))),
        "an earlier time": (observed(60, member(ours(DAY))), setting(ours(60))),
        "a removed annotation": (observed(None, member(ours(DAY))), setting(NEVER)),
        "a slot without the time": (
            observed(DAY, member(ours(DAY)), member(NEVER)),
            setting(ours(DAY), SLOT),
        ),
        "an administrator's earlier time": (observed(DAY, member(administrators(60))), "met"),
        "an administrator's later time": (
            observed(60, member(administrators(DAY))),
            setting(ours(60)),
        ),
        "an administrator's time alone": (observed(None, member(administrators(DAY))), "met"),
        "an administrator's time that has passed": (
            observed(DAY, member(administrators(-60), has_sessions=True)),
            "met",
        ),
        "an administrator's time that has passed after ours": (
            observed(-DAY, member(administrators(-60))),
            "Expired",
        ),
        "sessions before the time": (observed(1, member(ours(1), has_sessions=True)), "met"),
        "sessions after it": (observed(-DAY, CONNECTED), ENDING),
        "sessions of a slot": (observed(-DAY, EXPIRED, CONNECTED), ENDING),
        "sessions after both times": (
            observed(-60, member(administrators(-DAY), has_sessions=True)),
            ENDING,
        ),
        "no sessions": (observed(-DAY, EXPIRED), "Expired"),
        "a sealed vault": (
            observed(-DAY, EXPIRED, credential=Unavailable("OpenBao", "sealed")),
            "Expired",
        ),
        "a server whose clock is behind": (
            observed(-5, member(ours(-5), expired=False, has_sessions=True)),
            "met",
        ),
        "a server whose clock is ahead": (
            observed(5, member(ours(5), expired=True, has_sessions=True)),
            ENDING,
        ),
        "an extension": (observed(DAY, CONNECTED), setting(ours(DAY))),
        "an extension during a revocation": (observed(DAY, EXPIRED, rotate_now="leak"), "met"),
        "a removal during a revocation": (observed(None, EXPIRED, rotate_now="leak"), "met"),
        "an earlier time during a revocation": (
            observed(60, member(ours(DAY)), rotate_now="leak"),
            setting(ours(60)),
        ),
        "a revocation that is pending": (observed(-DAY, EXPIRED, rotate_now="leak"), "met"),
        "a mistake before the time": (observed("soon", member(ours(DAY))), "met"),
        "a mistake after the time": (observed("soon", CONNECTED), ENDING),
        "a mistake, and a slot without the time": (
            observed("soon", member(ours(DAY)), member(NEVER)),
            setting(ours(DAY), SLOT),
        ),
        "a mistake, and no time": (observed("soon", member(NEVER)), "met"),
        "a mistake, and a recreated role": (
            observed("soon", member(NEVER, can_login=False), row=replace(OWN, was_enabled=False)),
            "InvalidSpec",
        ),
        "an unverified slot before the time": (
            observed(DAY, member(ours(DAY)), UNVERIFIED_SLOT),
            "met",
        ),
        "an unverified slot after it": (observed(-DAY, EXPIRED, UNVERIFIED_SLOT), "Conflict"),
    },
)
def test_gate(facts, expected):
    assert summary(expiry_gate.not_expired(facts)) == expected


ELSEWHERE = replace(STORED, owner=MARKS | {"instance": "another"})


@rows(
    ("facts", "gate", "expected"),
    {
        "created before its time": (unverified(DAY), "Registered", InsertRow),
        "created after its time": (unverified(-DAY), "NotExpired", "Expired"),
        "an invalid time": (unverified("30d"), "NamesAllowed", "InvalidSpec"),
        "a role without a row": (unverified(-DAY, role=ROLE), "Registered", "Conflict"),
        "a predecessor's row": (
            unverified(-DAY, conflicts=(replace(OWN, uid="login-0"),)),
            "PredecessorRemoved",
            "Conflict",
        ),
        "a role with another OID": (
            unverified(-DAY, STORED, row=OWN, role=replace(ROLE, oid=7)),
            "RoleReady",
            "Conflict",
        ),
        "a renamed role": (
            unverified(-DAY, STORED, row=OWN, renamed_role="other"),
            "RoleReady",
            "Conflict",
        ),
        "a role on another Instance": (unverified(-DAY, ELSEWHERE), "Registered", "Conflict"),
    },
)
def test_login_without_a_verified_role_has_expired_only_if_no_role_may_be_open(
    facts, gate, expected
):
    decision = evaluate(facts)
    result = type(decision.action) if decision.action else decision.verdict.reason
    assert decision.gate == gate
    assert result == expected
    assert list(expiry_gate.actions(facts)) == []


@rows(
    ("facts", "expected"),
    {
        "sessions": (observed(-DAY, CONNECTED, tenant=None), ENDING),
        "a new time": (observed(DAY, member(NEVER), tenant=None), setting(ours(DAY))),
    },
)
def test_expiry_is_urgent_while_an_earlier_gate_is_unmet(facts, expected):
    assert evaluate(facts).gate == "TenantFound"
    assert next(privileges.urgent(facts)).action == expected


@rows(
    ("facts", "previous", "phase"),
    {
        "expired": (observed(-DAY, EXPIRED), "Ready", "Ready"),
        "sessions that have not ended": (observed(-DAY, CONNECTED), "Ready", "Ready"),
        "adopted after its time": (observed(-DAY, EXPIRED), "Pending", "RoleCreated"),
        "created after its time": (unverified(-DAY), None, "Pending"),
    },
)
def test_phase_is_pending_only_if_nothing_was_created(facts, previous, phase):
    phases = [gate.phase for gate in PROVISIONING_GATES]
    assert report.reached_phase(evaluate(facts), previous, phases) == phase


def reported_as_expired(facts):
    previous = Previous("Ready", has_data=False, ready={"status": "True", "reason": "Expired"})
    return with_account(facts, previous=previous)


@rows(
    ("facts", "seconds"),
    {
        "no annotation": (seen(), math.inf),
        "before the time": (observed(90, member(ours(90))), 90.5),
        "an Instance that is not Ready": (replace(unverified(9), observation=UNREAD), 9.5),
        "a mistake in the annotation": (observed("soon", member(ours(90))), 90.5),
        "at the time": (observed(0, member(ours(0))), 0.5),
        "a server whose clock is behind": (observed(-4, member(ours(-4), expired=False)), 4.5),
        "after the time": (reported_as_expired(observed(-90, member(ours(-90)))), 90.5),
        "a time in the past that was just set": (observed(-DAY, EXPIRED), 65),
    },
)
def test_sync_is_due_at_the_time_and_then_at_doubling_intervals(facts, seconds):
    assert status.report(facts).due == seconds


@rows(
    ("facts", "notice"),
    {
        "no annotation": (seen(), ""),
        "before the time": (observed(DAY, member(ours(DAY))), f"this login expires at {text(DAY)}"),
        "a mistake": (observed("soon", member(AS_READ)), f"this login expires at {text(DAY)}"),
        "after the time": (observed(-DAY, EXPIRED), ""),
        "a role that is not verified": (unverified(DAY, row=OWN, role=replace(ROLE, oid=7)), ""),
    },
)
def test_notice_has_a_pending_time(facts, notice):
    assert status.report(facts).notice == notice


def test_expired_login_reports_the_mistake_that_keeps_it_closed():
    verdict = evaluate(observed("next week", EXPIRED)).verdict
    assert isinstance(verdict, Ended)
    assert verdict.message.startswith(
        f"this login expired at {text(-DAY)}. Annotation {PREFIX}expires-at is invalid."
    )


@rows(
    ("facts", "fix"),
    {
        "our time": (observed(DAY, EXPIRED, rotate_now="leak"), "once no revocation is pending"),
        "an administrator's, before ours": (
            observed(DAY, member(administrators(-60))),
            f"VALID UNTIL '{ours(DAY).text}'",
        ),
        "an administrator's alone": (
            observed(None, member(administrators(-60))),
            "VALID UNTIL 'infinity'",
        ),
    },
)
def test_advice_for_an_expired_role_does_not_lift_the_annotations_time(facts, fix):
    assert role_ready(facts.account).message.endswith(fix)
