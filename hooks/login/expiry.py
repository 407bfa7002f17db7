"""Keep a login closed while the time in its annotation `expires-at` is in the past.

The VALID UNTIL of the role and its slots follows the annotation, and holds without the controller.
It ends no session, so each sync after the time does. NOLOGIN is never set: it could not be told
from an administrator's lock, so no later time could lift it.
"""

from datetime import UTC, datetime

from hooks.account.facts import AccountFacts, Observed
from hooks.account.options.model import AccountOptions
from hooks.account.ownership import registration
from hooks.account.reasons import EXPIRED
from hooks.clients import Expiry
from hooks.core.conditions import format_time

SYNC_DELAY = 0.5
"""The seconds after the time for which the first sync is requested."""
LATE_CLIENT_SECONDS = 65.0
"""A little more than the default authentication_timeout, within which a client finishes a login."""


def has_expired(facts: AccountFacts) -> bool:
    """Return whether the time has passed, and no password of the login is known to be valid.

    The server's clock decides, or a client whose session was ended could open another. The
    controller's counts only if no role has the time, or none would admit a password anyway.
    """
    wanted = wanted_expiry(facts)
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


def is_invalid(options: AccountOptions) -> bool:
    """Return whether the annotation has a mistake."""
    return "expires_at" in options.invalid


def wanted_expiry(facts: AccountFacts) -> Expiry:
    """Return the time of the annotation. A mistake in it keeps the time that was set."""
    options = facts.spec.options
    if not is_invalid(options):
        return options.expiry
    current = (each.expiry for each in facts.members.recorded.values())
    return min((each for each in current if each.is_marked), default=Expiry())


def notice(facts: Observed) -> str:
    """Return the sentence about a time that the login's role has yet to reach; empty if none."""
    if facts.row_if_read is None or not facts.account.has_verified_role:
        return ""
    wanted = wanted_expiry(facts.account)
    is_pending = wanted.is_marked and not has_expired(facts.account)
    return f"this login expires at {format_expiry(wanted)}" if is_pending else ""


def seconds_until_sync(facts: Observed, options: AccountOptions, now: float) -> float:
    """Return the seconds until the time, or else those since it, so that each later wait doubles.

    The later syncs are for a client that began to log in before the time and finishes after it,
    and for a server whose clock is behind.
    """
    account = facts.observation
    wanted = wanted_expiry(account) if isinstance(account, AccountFacts) else options.expiry
    seconds = abs(wanted.seconds - now) + SYNC_DELAY
    # A time that is long past may have been set only now.
    if is_expired(facts) and facts.account.previous.ready.get("reason") != EXPIRED:
        return min(seconds, LATE_CLIENT_SECONDS)
    return seconds


def format_expiry(expiry: Expiry) -> str:
    """Return a time as the annotation would have it."""
    return format_time(datetime.fromtimestamp(int(expiry.seconds), UTC))
