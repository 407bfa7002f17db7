"""Report a lock-out from what the server shows, because its action can fail halfway."""

from collections.abc import Iterable

from hooks.account.credential.state import CredentialState
from hooks.account.facts import AccountFacts
from hooks.clients import Rotation
from hooks.core.events import LOCKED_OUT, Event, Events

_NOTICE = "rotate-now has locked the applications out"


def notice(facts: AccountFacts) -> str:
    """Return the sentence that Ready and `why` begin with; empty if the Secret's role is open."""
    roles = facts.members
    if facts.username in roles.unverified:
        return ""
    used = roles.recorded.get(facts.username)
    has_begun = facts.state.is_withdrawn and facts.row.rotation.revoking
    is_closed = has_begun and used is not None and used.is_retired
    if not (is_closed or facts.state is CredentialState.LOCKED_OUT):
        return ""
    recorded = roles.recorded.items()
    still_open = [name for name, each in recorded if each.admits_password or each.has_sessions]
    if names := _listed([*still_open, *roles.unverified]):
        return f"{_NOTICE}, but {names} can still log in or has sessions"
    return _NOTICE


def record(facts: AccountFacts, events: Events) -> None:
    """Record the Event of a lock-out that no status has reported yet."""
    is_reported = str(facts.previous.ready.get("message")).startswith(_NOTICE)
    if notice(facts) and not is_reported:
        closed = [name for name, each in facts.members.recorded.items() if not each.admits_password]
        events.add(event(closed, facts.row.rotation))


def event(closed: Iterable[str], rotation: Rotation) -> Event:
    """Return the Event for these roles. The API server keeps one for each revocation."""
    message = f"Locked out the clients of {_listed(closed)} until there is a new password"
    # A password that has come back is revoked with the token of the last revocation.
    return Event(LOCKED_OUT, message, f"{rotation.revoking} {rotation.revoked_before}")


def _listed(roles: Iterable[str]) -> str:
    return ", ".join(map(repr, sorted(roles)))
