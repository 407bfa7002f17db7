"""The registry row of an account: nothing is created or changed before ownership is verified.

A matching name proves nothing. The ownership records are the row with the UIDs of the object and
its Instance, the OIDs in that row, the UID in the credential's metadata, and the ExternalSecret's
owner reference. The row is written first, and only if no other object claims its names.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from hooks.account.credential.gates import foreign_credential, is_unused
from hooks.account.facts import AccountFacts, Provision
from hooks.account.ownership import names
from hooks.account.reasons import (
    CONFLICT,
    DEPENDENCY_UNAVAILABLE,
    IMMUTABLE_FIELD,
    PROVISIONING_FAILED,
)
from hooks.account.secret.gates import has_left_over_secret, name_conflict
from hooks.account.server import intent
from hooks.account.session import AccountSession
from hooks.clients import Row
from hooks.core.conditions import RECONCILING
from hooks.core.decision import Act, Evidence, Met, Stuck, Verdict, Wait
from hooks.core.errors import EffectError
from hooks.core.messages import sentences
from hooks.core.reads import Found


def previous_instance(facts: AccountFacts) -> str | None:
    """Return the Instance on which the account was registered, if that is a different one."""
    if facts.server.row is not None:
        return names.changed(facts.server.row, facts.spec).get(names.INSTANCE)
    if not facts.spec.identity.owns(facts.credential):
        return None
    name = facts.credential.owner.get("instance", "")
    return None if name == facts.instance.name else name


def register(
    facts: AccountFacts, *, conflict: Stuck | None, unmanaged: Stuck | None
) -> Verdict[Provision]:
    """Evaluate an account without a row.

    Args:
        facts: the account.
        conflict: the kind's verdict on other rows that claim its names.
        unmanaged: the kind's verdict on catalog objects that have its names.
    """
    identity = facts.spec.identity
    lost = facts.spec.recovery.data_lost
    if facts.previous.provisioned:
        # Inconclusive keeps the phase. Otherwise the next sync would treat the object as new.
        if conflict is not None:
            return Wait(
                conflict.reason,
                conflict.message,
                evidence=Evidence.OBSTACLE,
                remedy=conflict.remedy,
            )
        message = sentences(
            f"status shows a provisioned {identity.kind.asset}, but the registry of"
            f" PostgreSQLInstance {facts.instance.name} has no row for this {identity.kind.noun}",
            "check that spec.endpoint of the Instance names the server that is to be in use",
            "do not return to a server that was replaced: it lacks the later writes",
            lost.text,
        )
        return Wait(CONFLICT, message, evidence=Evidence.OBSTACLE, remedy=lost.remedy)
    for row in facts.server.conflicts:
        if identity.has_name_of(row) and row.role_oid is None and row.database_oid is None:
            return Act(DiscardRow(row.uid), PROVISIONING_FAILED, "removing an unused registry row")
    return conflict or _check_vault_path_is_free(facts) or unmanaged or insert(facts)


def insert(facts: AccountFacts) -> Verdict[Provision]:
    """Insert the row, unless a name in Kubernetes is taken or the object was deleted."""
    # After a restore of only the cluster, an empty database would hide the loss of the data.
    if has_left_over_secret(facts):
        spec = facts.spec
        kind = facts.spec.identity.kind
        return spec.recovery.data_lost.conflict(
            f"Secret {spec.secret_name} is from a previous {kind.noun} of this name, whose"
            f" {kind.asset} is not on the server",
            "if you can, restore the server from a backup",
        )
    action = InsertRow(intent(facts.spec, facts.instance))
    obstacle = name_conflict(facts) or deleted(facts)
    return obstacle or Act(action, PROVISIONING_FAILED, "recording the names in the registry")


def _check_vault_path_is_free(facts: AccountFacts) -> Stuck | Wait | None:
    credential = facts.credential
    spec = facts.spec
    if isinstance(credential, EffectError):
        return Wait.on(credential, reason=DEPENDENCY_UNAVAILABLE)
    if credential is None or is_unused(facts, credential):
        return None
    if not spec.identity.owns(credential):
        return foreign_credential(facts)
    return spec.recovery.row_lost.conflict(
        f"OpenBao holds a credential of this {spec.identity.kind.noun} at {spec.kv_path}, but the"
        " registry has no row for it. The server was restored or lost"
    )


def verify(
    facts: AccountFacts, *, conflict: Stuck | None, changes: Sequence[str]
) -> Verdict[Provision]:
    """Evaluate an account's own row; `changes` are the kind's edits of immutable fields."""
    row = facts.row
    spec = facts.spec
    kind = facts.spec.identity.kind
    if row.instance_uid != facts.instance.uid:
        fix = spec.recovery.instance_replaced
        if row.is_in_use_outside(facts.instance.uid):
            fix = fix.with_caution()
        return fix.conflict(
            f"the {kind.asset} belongs to a previous PostgreSQLInstance {row.instance_name}"
            " (another UID)"
        )
    if row.state == "deleting":
        return Wait(RECONCILING, f"this {kind.noun} is being deleted", evidence=Evidence.NONE)
    if row.kv_path != spec.kv_path:
        return Stuck(
            CONFLICT,
            f"the credential was stored at {row.kv_path} and would now be at {spec.kv_path}:"
            " restore the previous OPENBAO_BASE_PATH",
        )
    if changes:
        return _record_or_refuse_new_names(facts, conflict, changes)
    if row.state == "unmanaged":
        doing = "marking the registry row as managed"
        return deleted(facts) or Act(ReviveRow(row.uid), PROVISIONING_FAILED, doing)
    return Met()


def changed_names(facts: AccountFacts, *, database_field: str = names.DATABASE) -> list[str]:
    """Describe each name in the spec that differs from the row."""
    asset = facts.spec.identity.kind.asset
    labels = {names.DATABASE: database_field}
    return [
        f"{labels.get(field, field)} was {recorded!r} when the {asset} was provisioned and cannot"
        " change: set it back"
        for field, recorded in names.changed(facts.row, facts.spec).items()
    ]


def _record_or_refuse_new_names(
    facts: AccountFacts, conflict: Stuck | None, changes: Sequence[str]
) -> Verdict[Provision]:
    created = (facts.row.role_oid, facts.credential, facts.server.role, facts.secrets.external)
    if facts.row.state == "planned" and all(each is None for each in created):
        action = RewriteRow(intent(facts.spec, facts.instance))
        obstacle = conflict or name_conflict(facts)
        return obstacle or Act(action, PROVISIONING_FAILED, "recording the changed names")
    if isinstance(facts.credential, EffectError) and facts.row.role_oid is None:
        return Wait.on(facts.credential, reason=DEPENDENCY_UNAVAILABLE)
    return Stuck(IMMUTABLE_FIELD, sentences(*changes))


def deleted(facts: AccountFacts) -> Wait | None:
    """Report a deleted object, so that a delayed request does not provision it again."""
    if isinstance(facts.live, EffectError):
        return Wait.on(facts.live, reason=DEPENDENCY_UNAVAILABLE)
    if isinstance(facts.live, Found) and not facts.live.value:
        message = f"this {facts.spec.identity.kind.noun} was deleted"
        return Wait(RECONCILING, message, evidence=Evidence.NONE)
    return None


@dataclass(frozen=True, slots=True)
class InsertRow:
    """Record the names in the registry."""

    row: Row

    def __call__(self, facts: AccountFacts, session: AccountSession) -> AccountFacts:
        session.accounts().rows.insert_row(self.row)
        return replace(facts, server=replace(facts.server, row=self.row))


@dataclass(frozen=True, slots=True)
class DiscardRow:
    """Delete the row of a deleted object for which nothing was created."""

    uid: str

    def __call__(self, _facts: AccountFacts, session: AccountSession) -> None:
        session.accounts().rows.discard_row(self.uid)


@dataclass(frozen=True, slots=True)
class RewriteRow:
    """Change the names in a row for which nothing was created yet."""

    row: Row

    def __call__(self, _facts: AccountFacts, session: AccountSession) -> None:
        session.accounts().rows.rewrite_row(self.row)


@dataclass(frozen=True, slots=True)
class ReviveRow:
    """Mark this object's unmanaged row as managed again."""

    uid: str

    def __call__(self, _facts: AccountFacts, session: AccountSession) -> None:
        session.accounts().rows.mark(self.uid, state="managed", was=frozenset({"unmanaged"}))
