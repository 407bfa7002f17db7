"""Tell an edit of a login's spec from drift, and withdraw what the edit has removed.

Both revoke, but only an edit ends transactions. The registry decides, because it is restored
together with the grants, whereas the status can be lost, or be newer than a restored server.
"""

from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial

from hooks.account.facts import AccountFacts
from hooks.account.session import AccountSession
from hooks.clients import Access, LoginAccess, Privileges, Row
from hooks.clients.postgres.privileges import plan
from hooks.clients.postgres.privileges.applied import AppliedSpec
from hooks.clients.postgres.privileges.owner import OwnerSession
from hooks.clients.postgres.privileges.progress import Progress
from hooks.core.errors import EffectError
from hooks.login.facts import LoginFacts
from hooks.login.owner import as_owner

_LEVELS = ("ReadOnly", "ReadWrite")
_UNKNOWN = "unknown"
"""The digest of a row without a record. It matches no spec, so the next sync is an edit."""


def applied_spec(facts: LoginFacts) -> AppliedSpec:
    """Return what the registry shows to have been applied."""
    row = facts.account.row
    recorded = row.rotation.applied
    level = "ReadWrite" if _was_adopted_as_narrower(facts) else row.access
    if level in _LEVELS:
        return AppliedSpec(level, only_revokes=level == "ReadWrite")
    if recorded.digest:
        return recorded
    return replace(recorded, digest=_UNKNOWN, is_withdrawing=level is None)


def _was_adopted_as_narrower(facts: LoginFacts) -> bool:
    """An adoption that replaces a lost row records the spec's level, whatever was applied."""
    row = facts.account.row
    privileges = facts.privileges
    is_assumed = row.access == "ReadOnly" and row.rights_in is None
    return (
        is_assumed and isinstance(privileges, Privileges) and bool(plan.excess_defaults(privileges))
    )


def is_edited(facts: LoginFacts) -> bool:
    """Return whether the spec may lack a privilege of the one that was applied."""
    access = facts.access
    applied = applied_spec(facts).digest
    # ReadWrite includes every privilege of another spec, except those on a list's functions.
    may_lose_functions = access.manages_functions and applied not in _LEVELS
    is_widest = access.name == "ReadWrite" and not may_lose_functions
    return facts.account.row.was_enabled and applied != access.digest and not is_widest


def must_withdraw(facts: LoginFacts, *, has_excess: bool) -> bool:
    """Return whether an edit has privileges to revoke, or transactions to end."""
    row = facts.account.row
    if not is_edited(facts):
        return False
    if has_excess or row.access == "ReadWrite":
        return True
    applied = applied_spec(facts)
    # A role can make the read of its privileges fail, which must not let it keep them. A list
    # without a record has probably not been edited, so it waits for a read.
    is_unrecorded_list = applied.digest == _UNKNOWN and row.access == facts.access.name
    is_unread = not (isinstance(facts.privileges, Privileges) or is_unrecorded_list)
    is_unfinished = row.access is None or applied.is_withdrawing
    return row.is_migrated and (is_unread or is_unfinished)  # only the record ends either


def record_change(
    row: Row, level: LoginAccess | None, applied: AppliedSpec, session: AccountSession
) -> None:
    """Record the state of an unfinished change; `level` is None until GiveRights completes it."""
    rows = session.admin().logins.rows
    rows.record_access(
        row.uid, level, database=row.rights_in, applied=applied if row.is_migrated else None
    )


def record_complete(row: Row, access: Access, owner: Row, session: AccountSession) -> None:
    """Record that the spec is applied in the owner's database. A level is its own digest."""
    applied = AppliedSpec(access.digest) if access.is_authoritative else AppliedSpec()
    rows = session.admin().logins.rows
    rows.record_access(
        row.uid,
        access.name,
        database=owner.database_oid,
        applied=applied if row.is_migrated else None,
    )


@dataclass(frozen=True, slots=True)
class RecordEdit:
    """Record an edit of the lists that revokes nothing, before anything is granted for it."""

    row: Row
    digest: str

    def __call__(self, _facts: AccountFacts, session: AccountSession) -> None:
        record_change(self.row, self.row.access, AppliedSpec(self.digest), session)


@dataclass(frozen=True, slots=True)
class WithdrawAccess:
    """Revoke what an edit has removed, and end the transactions that could go on using it.

    Attributes:
        applied: the result of `applied_spec`.
        is_change: the access level or the default privileges change. Tables that are being created
            then count too, and the row has no access level until the change is complete.
    """

    row: Row
    access: Access
    owner: Row
    applied: AppliedSpec
    is_change: bool

    def __call__(self, _facts: AccountFacts, session: AccountSession) -> None:
        row = self.row
        access = self.access
        level = None if self.is_change else row.access
        only_revokes = self.applied.only_revokes and access.name == "ReadOnly"
        begun = AppliedSpec(self.applied.digest, is_withdrawing=True, only_revokes=only_revokes)

        def begin() -> None:
            if (level, begun) != (row.access, row.rotation.applied):
                record_change(row, level, begun, session)

        with as_owner(self.owner, row.role, session) as owner:
            progress = Progress(begin)
            creators = self._revoke(owner, progress, lists_creators=self.is_change)
            # Nothing shows what an interrupted sync has revoked.
            owner.end_holders(access, None if self.applied.is_withdrawing else progress.revoked)
            # Only now, because the login can be a creator, and must not gain time by that.
            if creators:
                # The wait can fail for as long as a migration runs, and its retries end nothing.
                record_change(row, level, replace(begun, is_withdrawing=False), session)
                owner.wait_for_creators(creators)
                progress = Progress(partial(record_change, row, level, begun, session))
                self._revoke(owner, progress, lists_creators=False)
                owner.end_holders(access, progress.revoked)
        if only_revokes and row.rights_in == self.owner.database_oid:
            record_complete(row, access, self.owner, session)
        else:
            withdrawn = AppliedSpec(access.digest, only_revokes=only_revokes)
            record_change(row, level, withdrawn, session)

    def _revoke(
        self, owner: OwnerSession, progress: Progress, *, lists_creators: bool
    ) -> list[str]:
        """Revoke. If that fails for one object, the holders of the others are still ended."""
        try:
            return owner.revoke_excess(self.access, progress, lists_creators=lists_creators)
        except EffectError:
            with suppress(EffectError):
                owner.end_holders(self.access, progress.revoked)
            raise
