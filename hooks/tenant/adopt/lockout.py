"""Decide which unverified slots an adoption locks out, and name what it leaves open or lifts."""

from collections.abc import Iterator
from dataclasses import replace

from hooks.account.credential import refill
from hooks.account.facts import AccountFacts
from hooks.account.role import warnings
from hooks.clients import Expiry, Member
from hooks.tenant.adopt.apply import is_taken_over
from hooks.tenant.adopt.model import Findings, Plan


def planned(plan: Plan, facts: AccountFacts, findings: Findings) -> Plan:
    """Complete a plan whose steps are final."""
    if not plan.steps or plan.row is None:
        return plan
    slots = dict(findings.left_slots)
    if plan.has_step("moved", "lost"):
        adopted = plan.row.rotation.slots  # which are retired instead
        own = findings.former_roles.unverified.items()
        slots |= {name: slot for name, slot in own if adopted.get(name) != slot.role.oid}
    is_approved = plan.has_step("restored") or findings.choices.is_restored
    # A role that the admin role cannot alter would fail the adoption after its first writes.
    disabled = tuple(name for name, slot in slots.items() if is_approved and slot.role.administered)
    left_open = [name for name in slots if name not in disabled]
    notes = list(_notes_on_lost(plan, facts, findings)) if plan.has_step("lost") else []
    if disabled:
        listed = ", ".join(map(repr, disabled))
        notes.append(f"the step restored also disables the slots of the previous owner: {listed}")
    if left_open:
        notes.append(warnings.unverified_slots(left_open))
    return replace(plan, slots_to_disable=disabled, notes=(*plan.notes, *notes))


def _notes_on_lost(plan: Plan, facts: AccountFacts, findings: Findings) -> Iterator[str]:
    assert plan.row is not None  # noqa: S101  the plan has steps
    stored = refill.stored(facts.credential_finding)
    if plan.replaces_password:
        yield "the role gets a new password, because the stored one is outdated or revoked"
    elif is_taken_over(stored, plan.row, plan.former):
        yield "the role gets a new password, because the stored one is a previous Tenant's"
    elif stored and stored.credentials and stored.credentials.username != plan.row.role:
        yield "the role gets a new password, because the stored one is a slot's"
    was_enabled = plan.former is not None and plan.former.was_enabled
    for name, member in findings.former_roles.recorded.items():
        if lifted := ", ".join(_restrictions(member, was_enabled=was_enabled)):
            yield f"role {name!r} is dropped, which lifts its restrictions: {lifted}"


def _restrictions(member: Member, *, was_enabled: bool) -> Iterator[str]:
    if member.is_locked and was_enabled:
        yield "NOLOGIN"
    if member.expiry != Expiry():
        yield f"VALID UNTIL '{member.expiry.text}'"
    if member.role.connection_limit == 0:
        yield "CONNECTION LIMIT 0"
