"""Finalize a PostgreSQLLogin: drop its role, but never the database or objects that it owns."""

from dataclasses import replace
from operator import attrgetter

from hooks.account import deletion
from hooks.account.deletion import DISABLE, KNOWN, REMOVE, DeletionFacts, Removal
from hooks.account.reasons import INSTANCE_NOT_READY, PROVISIONING_FAILED
from hooks.account.role import warnings
from hooks.account.server import Instance
from hooks.account.spec import Fix
from hooks.clients import Row, Snapshot, StoredCredential
from hooks.core.decision import Act, Decision, Gate, Met, Stuck, Verdict, Wait, decide
from hooks.core.errors import EffectError, Remedy
from hooks.core.messages import REMOVE_FINALIZER, sentences
from hooks.core.reads import UNREAD
from hooks.login.facts import LoginDeletion
from hooks.login.writes import TakeRights

_HANDED_OVER = Fix(
    "if another cluster has adopted its database, remove the finalizer, which drops nothing."
    " Otherwise, adopt the Tenant first",
    Remedy.DESCRIBE,
)
_REMOVE_PREDECESSOR = Fix(
    sentences(
        f"remove the finalizer of this one: see {REMOVE_FINALIZER}",
        "then, if the other one no longer exists, close and drop its role: see"
        " docs/operate/adoption.md#remove-a-leftover-login",
    ),
    Remedy.DESCRIBE,
)


def deletion_state_observed(facts: LoginDeletion) -> Verdict[Removal]:
    """Everything that is left to delete could be read."""
    server = facts.account.server
    credential = facts.account.credential
    # Without a row, only the credential names the role, which could otherwise be overlooked.
    is_stored = isinstance(credential, StoredCredential) and credential.credentials is not None
    is_absent = isinstance(server, Snapshot) and server.row is None and server.role is None
    # If the server has the Tenant, it was restored from a backup that predates this login.
    if is_absent and is_stored and isinstance(facts.tenant_row, Row):
        return Met()
    is_own = facts.account.identity.owns(credential)
    if isinstance(server, Snapshot) and server.row is None and server.role and is_own:
        return _report_unregistered_role(facts.account, server)
    return deletion.known(facts.account, instance_missing=facts.account.manual_fix)


def _report_unregistered_role(left: DeletionFacts, server: Snapshot) -> Stuck:
    if not server.conflicts:
        return left.recovery.role_replaced.conflict(
            "the registry has no row for this PostgreSQLLogin, so its role cannot be verified and"
            " was not dropped"
        )
    # An adoption gives no row to a login that is being deleted.
    row = server.conflicts[0]
    return _REMOVE_PREDECESSOR.conflict(
        f"role {row.role!r} is registered for another PostgreSQLLogin named {row.name}, as after a"
        " restore of the server, and was not dropped",
        "its old password may still work",
    )


def role_verified(facts: LoginDeletion) -> Verdict[Removal]:
    """The role is the one that was created for this PostgreSQLLogin, on this Instance."""
    left = facts.account
    row = facts.account.row
    role = facts.account.role
    if row is None or role is None:
        return Met()
    if role.oid != row.role_oid:
        return left.recovery.role_replaced.conflict(
            f"role {row.role!r} is not the one that was created for this PostgreSQLLogin, and was"
            " not dropped",
            "to keep it, rename it",
        )
    replaced = isinstance(left.instance, Instance) and row.instance_uid != left.instance.uid
    # DeletionRecorded refuses this too, but advises dropping a role that may still be in use.
    if replaced and isinstance(facts.tenant_row, Row) and facts.tenant_row.state == "managed":
        fix = left.recovery.instance_replaced.with_caution()
        if facts.tenant_row.uid != facts.tenant_uid:
            fix = _HANDED_OVER
        return fix.conflict(
            f"role {row.role!r} belongs to a previous PostgreSQLInstance {row.instance_name}"
            " (another UID)"
        )
    return Met()


def deletion_recorded(facts: LoginDeletion) -> Verdict[Removal]:
    """The deletion is recorded in the status and the registry before anything is dropped."""
    left = facts.account
    message = "dropping the role; the database is retained"
    return deletion.recorded(left, instance_replaced=left.manual_fix, message=message)


def privileges_revoked(facts: LoginDeletion) -> Verdict[Removal]:
    """The owner of the database has revoked the role's privileges."""
    row = facts.account.row
    server = facts.account.server
    owner = facts.tenant_row
    if row is None or facts.account.role is None or _keeps_role(facts):
        return Met()
    if isinstance(owner, EffectError):
        return Wait.on(owner, reason=INSTANCE_NOT_READY)
    if isinstance(facts.granted_in, EffectError):
        return Wait.on(facts.granted_in, reason=INSTANCE_NOT_READY)
    # The OID is from the catalog: a deleted Tenant's row can predate a restore. Privileges in other
    # databases are reported when the role is dropped.
    database = server.database if isinstance(server, Snapshot) else None
    if not isinstance(owner, Row) or database is None or database.oid not in facts.granted_in:
        return Met()
    message = f"revoking the privileges of role {row.role!r} in database {row.database!r}"
    return Act(TakeRights(row.role, owner), PROVISIONING_FAILED, message)


def _keeps_role(facts: LoginDeletion) -> bool:
    """Return whether the role has privileges that nobody is left to revoke."""
    return (
        facts.is_left_behind and isinstance(facts.granted_in, frozenset) and bool(facts.granted_in)
    )


def _without_kept_role(facts: LoginDeletion) -> DeletionFacts:
    """Hide a role that must stay, and its row. It is disabled, and its deletion is recorded."""
    return replace(facts.account, server=UNREAD) if _keeps_role(facts) else facts.account


DELETION_GATES: tuple[Gate[LoginDeletion, Removal], ...] = (
    Gate(KNOWN, deletion_state_observed),
    Gate("RoleVerified", role_verified),
    Gate("DeletionRecorded", deletion_recorded),
    *(gate.on(attrgetter("account")) for gate in DISABLE),
    Gate("PrivilegesRevoked", privileges_revoked),
    *(gate.on(_without_kept_role) for gate in REMOVE),
)
KEEPS_CHILD = frozenset({KNOWN, "RoleVerified", "DeletionRecorded"})
_AWAITS_CHILD = "ExternalSecretDeleted"


def evaluate(facts: LoginDeletion) -> Decision[Removal]:
    """Decide on the next step. A login is disabled even if an outage blocks the earlier gates.

    Sealing the vault is a usual response to a breach, so it must not keep a deleted login open.
    The row is not marked for this, so that a recreated login can still adopt the role.
    """
    decision = decide(DELETION_GATES, facts)
    left = facts.account
    verdict = decision.verdict
    is_before_disabling = decision.gate in {*KEEPS_CHILD, _AWAITS_CHILD}
    if not (is_before_disabling and isinstance(verdict, Wait | Stuck) and _is_verified(left)):
        return decision
    disabling = deletion.role_disabled(left)
    if isinstance(disabling, Met):
        return replace(decision, verdict=replace(verdict, message=_disabled(left, verdict.message)))
    is_child_late = decision.gate == _AWAITS_CHILD and left.is_overdue
    is_blocked = isinstance(left.credential, EffectError) or is_child_late
    return replace(decision, verdict=disabling) if is_blocked else decision


def _is_verified(left: DeletionFacts) -> bool:
    """Return whether the role is the recorded one, in a row of this Instance."""
    row = left.row
    if row is None or left.role is None or not isinstance(left.instance, Instance):
        return False
    return (row.role_oid, row.instance_uid) == (left.role.oid, left.instance.uid)


def _disabled(left: DeletionFacts, obstacle: str) -> str:
    """Return the message of a deletion that waits with a disabled role."""
    assert left.row is not None  # noqa: S101  the role is verified
    open_slots = warnings.unverified_slots(left.members.unverified)
    return sentences(f"role {left.row.role!r} is disabled; {obstacle}", open_slots)
