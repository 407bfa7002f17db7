"""The gate and the actions that make the roles of a login follow its annotation `expires-at`."""

from collections.abc import Iterator
from dataclasses import dataclass

from hooks.account.credential.gates import RecordAcceptance, is_version_recorded
from hooks.account.credential.state import CredentialState
from hooks.account.facts import AccountFacts, Provision
from hooks.account.options import first_provisioning
from hooks.account.reasons import CONFLICT, EXPIRED, INVALID_SPEC, PROVISIONING_FAILED
from hooks.account.role import warnings
from hooks.account.role.gates import SetPassword
from hooks.account.session import AccountSession
from hooks.clients import Expiry
from hooks.core import events
from hooks.core.decision import Act, Ended, Met, Stuck, Verdict
from hooks.core.events import Event
from hooks.core.messages import sentences
from hooks.login.expiry import format_expiry, has_expired, is_invalid, wanted_expiry
from hooks.login.facts import LoginFacts

_REOPENING = (
    "a later time in expires-at, or removing that annotation, lets the same password log in again,"
    " unless you also set rotate-now. To end the access for good, delete this PostgreSQLLogin"
)
_CREATION = "to get a role and a Secret, set a later time in expires-at, or remove that annotation"


def not_expired(login: LoginFacts) -> Verdict[Provision]:
    """The role's VALID UNTIL follows the annotation expires-at, whose time has not passed."""
    if action := next(actions(login), None):
        return action
    facts = login.account
    if not has_expired(facts):
        return _hold_without_time(facts) or Met()
    expired = f"this login expired at {format_expiry(wanted_expiry(facts))}"
    if not facts.has_verified_role:
        return Ended(EXPIRED, sentences(expired, _CREATION))
    if unverified := warnings.unverified_slots(facts.members.unverified):
        return Stuck(CONFLICT, sentences(expired, unverified))
    if facts.state.is_withdrawn:  # the next gates report what delays the new password
        return Met()
    options = facts.spec.options
    mistakes = options.problems if is_invalid(options) else ()
    return Ended(EXPIRED, sentences(expired, *mistakes, _REOPENING), phase="RoleCreated")


def _hold_without_time(facts: AccountFacts) -> Stuck | None:
    """Keep a recreated role from logging in while there is no valid time for it."""
    options = facts.spec.options
    row = facts.server.row
    awaits_login = row is not None and not row.was_enabled
    is_time_unknown = is_invalid(options) and not wanted_expiry(facts).is_marked
    # The gate NamesAllowed holds a new login, and reports all of its mistakes.
    if not (awaits_login and is_time_unknown) or first_provisioning.is_new(facts):
        return None
    problem = "the role is not recreated while its expiry is unknown"
    return Stuck(INVALID_SPEC, sentences(problem, *options.problems))


def actions(login: LoginFacts) -> Iterator[Act[Provision]]:
    """Yield what a verified role needs first: its time, the end of its sessions or its password."""
    facts = login.account
    if not facts.has_verified_role:
        return
    role = facts.row.role
    members = facts.members.recorded
    wanted = wanted_expiry(facts)
    names = facts.members.to_expire_at(wanted)
    if facts.state.is_withdrawn:  # a later time must not reopen a password that is being revoked
        names = tuple(name for name in names if wanted < members[name].expiry)
    elif login.is_verified and login.state.is_narrowing:  # nor privileges that are being revoked
        names = tuple(name for name in names if not members[name].role.expired)
    if names:
        message = f"setting the expiry of role {role!r}"
        yield Act(SetExpiry(names, wanted), PROVISIONING_FAILED, message)
    elif has_expired(facts) and any(each.has_sessions for each in members.values()):
        message = f"ending the sessions of the expired role {role!r}"
        yield Act(EndSessions(role), PROVISIONING_FAILED, message)
    elif has_expired(facts) and (stamp := _new_version(facts)):
        message = f"setting the stored password on the expired role {facts.username!r}"
        yield Act(ReplacePassword(facts.username, stamp), PROVISIONING_FAILED, message)


def _new_version(facts: AccountFacts) -> str:
    """Return the stamp of a credential that was written while no probe could test it, if any."""
    credential = facts.verified_credential
    if credential is None or facts.state is not CredentialState.UNTESTED:
        return ""
    member = facts.members.get(facts.username)
    is_in_use = member is not None and not member.is_retired and facts.row.is_migrated
    return credential.stamp if is_in_use and not is_version_recorded(facts, credential) else ""


@dataclass(frozen=True, slots=True)
class SetExpiry:
    """Set the VALID UNTIL of these roles."""

    roles: tuple[str, ...]
    expiry: Expiry

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        session.accounts().slots.set_expiry(facts.row, self.roles, self.expiry)


@dataclass(frozen=True, slots=True)
class EndSessions:
    """Disconnect the clients of an expired role and of its slots."""

    role: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> None:
        session.accounts().slots.disconnect(facts.members.recorded)
        message = f"Ended the sessions of the expired role {self.role!r}"
        session.services.events.add(Event(events.SESSIONS_ENDED, message))


@dataclass(frozen=True, slots=True)
class ReplacePassword:
    """Set the stored password, so that the previous one does not return with a later time."""

    role: str
    stamp: str

    def __call__(self, facts: AccountFacts, session: AccountSession) -> AccountFacts:
        SetPassword(self.role)(facts, session)
        message = f"Set the stored password on the expired role {self.role!r}"
        session.services.events.add(Event(events.PASSWORD_CHANGED, message))
        return RecordAcceptance(self.stamp)(facts, session)
