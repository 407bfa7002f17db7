"""The advisory lock that every action on an account needs."""

from collections.abc import Callable
from dataclasses import dataclass

from hooks.account.session import AccountSession
from hooks.core.conditions import MAX_BACKOFF_TRANSIENT, MIN_RECHECK, READY, recheck_after
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


@dataclass(frozen=True, slots=True)
class Lock:
    """The lock of one request.

    Attributes:
        take: takes the lock until the session ends, and returns whether the request may act.
        retry_after: returns the seconds until the next sync, once `take` has returned False.
    """

    take: Callable[[], bool]
    retry_after: Callable[[], float]


def own_lock(parent: Manifest, session: AccountSession) -> Lock:
    """Return the lock of one object. Its holder does the same work, so no request waits for it."""
    ready = manifests.condition(parent, READY)
    if ready.get("status") == "True":
        retry_after = MIN_RECHECK
    else:
        retry_after = recheck_after(ready, now=session.services.now, cap=MAX_BACKOFF_TRANSIENT)
    return Lock(lambda: session.admin().try_lock(manifests.uid(parent)), lambda: retry_after)
