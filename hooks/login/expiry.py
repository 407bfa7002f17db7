"""Keep a login closed while the time in its annotation `expires-at` is in the past.

The VALID UNTIL of the role and its slots follows the annotation, and holds without the controller.
It ends no session, so each sync after the time does. NOLOGIN is never set: it could not be told
from an administrator's lock, so no later time could lift it.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime

from hooks.account.facts import AccountFacts, Observed, Provision
from hooks.account.options import first_provisioning
from hooks.account.options.model import AccountOptions
from hooks.account.ownership import registration
from hooks.account.reasons import CONFLICT, EXPIRED, INVALID_SPEC, PROVISIONING_FAILED
from hooks.account.role import warnings
from hooks.account.session import AccountSession
from hooks.clients import Expiry
from hooks.core import events
from hooks.core.conditions import format_time
from hooks.core.decision import Act, Ended, Met, Stuck, Verdict
from hooks.core.events import Event
from hooks.core.messages import sentences

SYNC_DELAY = 0.5
"""The seconds after the time for which the first sync is requested."""
LATE_CLIENT_SECONDS = 65.0
"""A little more than the default authentication_timeout, within which a client finishes a login."""

_REOPENING = (
    "a later time in expires-at, or removing that annotation, lets the same password log in again,"
    " unless you also set rotate-now. To end the access for good, delete this PostgreSQLLogin"
)
_CREATION = "to get a role and a Secret, set a later time in expires-at, or remove that annotation"


def not_expired(facts: AccountFacts) -> Verdict[Provision]:
    """The role's VALID UNTIL follows the annotation expires-at, whose time has not passed."""
    if action := next(actions(facts), None):
        return action
    if not has_expired(facts):
        return _hold_without_time(facts) or Met()
    expired = f"this login expired at {_format(_wanted(facts))}"
    if not facts.has_verified_role:
        return Ended(EXPIRED, sentences(expired, _CREATION))
    if unverified := warnings.unverified_slots(facts.members.unverified):
        return Stuck(CONFLICT, sentences(expired, unverified))
    if facts.state.is_withdrawn:  # the next gates report what delays the new password
        return Met()
    options = facts.spec.options
    mistakes = options.problems if _is_invalid(options) else ()
    return Ended(EXPIRED, sentences(expired, *mistakes, _REOPENING), phase="RoleCreated")


def _hold_without_time(facts: AccountFacts) -> Stuck | None:
    """Keep a recreated role from logging in while there is no valid time for it."""
    options = facts.spec.options
    row = facts.server.row
    awaits_login = row is not None and not row.was_enabled
    is_time_unknown = _is_invalid(options) and not _wanted(facts).is_marked
    # The gate NamesAllowed holds a new login, and reports all of its mistakes.
    if not (awaits_login and is_time_unknown) or first_provisioning.is_new(facts):
        return None
    problem = "the role is not recreated while its expiry is unknown"
    return Stuck(INVALID_SPEC, sentences(problem, *options.problems))


def actions(facts: AccountFacts) -> Iterator[Act[Provision]]:
    """Yield the change of VALID UNTIL, or else the end of the sessions, of a verified role."""
    if not facts.has_verified_role:
        return
    role = facts.row.role
    members = facts.members.recorded
    wanted = _wanted(facts)
    names = facts.members.to_expire_at(wanted)
    if facts.state.is_withdrawn:  # a later time must not reopen a password that is being revoked
        names = tuple(name for name in names if wanted < members[name].expiry)
    if names:
        message = f"setting the expiry of role {role!r}"
        yield Act(SetExpiry(names, wanted), PROVISIONING_FAILED, message)
    elif has_expired(facts) and any(each.has_sessions for each in members.values()):
        message = f"ending the sessions of the expired role {role!r}"
        yield Act(EndSessions(role), PROVISIONING_FAILED, message)


def has_expired(facts: AccountFacts) -> bool:
    """Return whether the time has passed, and no password of the login is known to be valid.

    The server's clock decides, or a client whose session was ended could open another. The
    controller's counts only if no role has the time, or none would admit a password anyway.
    """
    wanted = _wanted(facts)
    has_passed_here = wanted.seconds <= facts.now
    if not facts.has_verified_role:
        return has_passed_here and not _may_have_role(facts)
    members = facts.members.recorded.values()
    if any(each.admits_password for each in members):
        return False
    has_passed_there = any(each.role.expired and each.expiry.is_same(wanted) for each in members)
    return has_passed_there or has_passed_here


def is_expired(facts: Observed) -> bool:
    """Return whether the account was read, and has expired."""
    return isinstance(facts.observation, AccountFacts) and has_expired(facts.observation)


def _may_have_role(facts: AccountFacts) -> bool:
    """Return whether a role that is not verified may be open, which later gates report."""
    server = facts.server
    is_recorded = server.row is not None and server.row.role_oid is not None
    is_elsewhere = registration.previous_instance(facts) is not None
    return is_recorded or is_elsewhere or server.role is not None or bool(server.conflicts)


def _is_invalid(options: AccountOptions) -> bool:
    return "expires_at" in options.invalid


def _wanted(facts: AccountFacts) -> Expiry:
    """Return the time of the annotation. A mistake in it keeps the time that was set."""
    options = facts.spec.options
    if not _is_invalid(options):
        return options.expiry
    current = (each.expiry for each in facts.members.recorded.values())
    return min((each for each in current if each.is_marked), default=Expiry())


def notice(facts: Observed) -> str:
    """Return the sentence about a time that the login's role has yet to reach; empty if none."""
    if facts.row_if_read is None or not facts.account.has_verified_role:
        return ""
    wanted = _wanted(facts.account)
    is_pending = wanted.is_marked and not has_expired(facts.account)
    return f"this login expires at {_format(wanted)}" if is_pending else ""


def seconds_until_sync(facts: Observed, options: AccountOptions, now: float) -> float:
    """Return the seconds until the time, or else those since it, so that each later wait doubles.

    The later syncs are for a client that began to log in before the time and finishes after it,
    and for a server whose clock is behind.
    """
    account = facts.observation
    wanted = _wanted(account) if isinstance(account, AccountFacts) else options.expiry
    seconds = abs(wanted.seconds - now) + SYNC_DELAY
    # A time that is long past may have been set only now.
    if is_expired(facts) and facts.account.previous.ready.get("reason") != EXPIRED:
        return min(seconds, LATE_CLIENT_SECONDS)
    return seconds


def _format(expiry: Expiry) -> str:
    return format_time(datetime.fromtimestamp(int(expiry.seconds), UTC))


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
