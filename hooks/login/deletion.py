"""When is a PostgreSQLLogin gone, and what is the next step towards it?

Its role goes. The database, and what the login owns there, is never touched.
"""

from __future__ import annotations

from hooks.account import deletion as account
from hooks.account.deletion import FAILURES, FIRST, KNOWN, LAST, Remaining, known
from hooks.account.facts import Instance
from hooks.account.reasons import CONFLICT, INSTANCE_NOT_READY, PROVISIONING_FAILED
from hooks.account.writes import Removal
from hooks.clients import Credential, Row, Snapshot
from hooks.core.decision import Act, Decision, Gate, Met, Stuck, Verdict, Wait, decide
from hooks.core.errors import EffectError
from hooks.login.writes import TakeRights


def remains_known(remaining: Remaining) -> Verdict[Removal]:
    """It is known what there is to delete, or that there is nothing."""
    server, credential = remaining.server, remaining.credential
    stored = isinstance(credential, Credential) and credential.login is not None
    nothing = isinstance(server, Snapshot) and server.row is None and server.role is None
    # A server that knows its Tenant was restored from before this login. Any other proves nothing.
    if nothing and stored and isinstance(remaining.owner, Row):
        return Met()
    return known(remaining)


def role_is_own(remaining: Remaining) -> Verdict[Removal]:
    """The role is the one that was created for this login, on this PostgreSQLInstance."""
    row, role, instance, owner = (
        remaining.row,
        remaining.role,
        remaining.instance,
        remaining.owner,
    )
    if row is None or role is None or row.role_oid is None:
        return Met()
    if role.oid != row.role_oid:
        return Stuck(
            CONFLICT,
            f"role {row.role!r} is not the one that was created for this login, and is not touched:"
            f" if it comes from a dump, run {remaining.adopt_tenant} restored; if not, rename it",
        )
    moved = isinstance(instance, Instance) and row.instance_uid != instance.uid
    if moved and isinstance(owner, Row) and owner.state == "managed":
        return Stuck(
            CONFLICT,
            f"role {row.role!r} belongs to an earlier PostgreSQLInstance {row.instance_name}"
            f" (another UID): if it is the same server, run {remaining.adopt_tenant} instance",
        )
    return Met()


def rights_taken(remaining: Remaining) -> Verdict[Removal]:
    """The owner of the database has taken back what the login was given there."""
    row, role, owner = remaining.row, remaining.role, remaining.owner
    if row is None or role is None or row.role_oid is None:
        return Met()
    for read in (owner, remaining.rights_in):
        if isinstance(read, EffectError):
            return Wait.on(read, reason=INSTANCE_NOT_READY)
    # Rights elsewhere nobody has given for us: they are told when the role is dropped.
    given = remaining.rights_in if isinstance(remaining.rights_in, frozenset) else frozenset()
    # Of a Tenant that is gone the registry may have the OID from before a restore.
    database = remaining.server.database if isinstance(remaining.server, Snapshot) else None
    there = database is not None and database.oid in given
    if owner is None or isinstance(owner, EffectError) or not there:
        return Met()
    return Act(
        TakeRights(row.role, owner),
        PROVISIONING_FAILED,
        f"taking the rights of role {row.role!r} in database {row.database!r} back",
    )


_, *_FIRST = FIRST
_OWN = Gate("RoleIsOwn", role_is_own, reasons=FAILURES)

ABSENT: tuple[Gate[Remaining, Removal], ...] = (
    Gate(KNOWN, remains_known, reasons=FAILURES),
    _OWN,
    *_FIRST,
    Gate("RightsTaken", rights_taken, reasons=FAILURES),
    *LAST,
)

HOLDS_CHILDREN = account.HOLDS_CHILDREN | {_OWN.name}
"""Whose role it is, is asked before applications lose the Secret."""


def evaluate_removal(remaining: Remaining) -> Decision[Removal]:
    """Judge what a login still needs to be gone."""
    return decide(ABSENT, remaining)
