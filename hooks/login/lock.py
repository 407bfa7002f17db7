"""The lock that the logins of one Tenant share, and for which they wait in turn.

They are usually changed together. The wait is limited, because one Tenant's logins could otherwise
occupy all of Metacontroller's workers. A lock for each login would be faster, but lets them exceed
max-logins and the owner's connection limit, and grant access that was withdrawn meanwhile.
"""

import zlib

from hooks.account.lock import Lock
from hooks.account.session import AccountSession
from hooks.account.spec import logins_lock
from hooks.clients import LOGINS, Admin
from hooks.clients.parents import is_unchanged
from hooks.clients.postgres.locks import WaitOutcome
from hooks.clients.recent import Recent
from hooks.core.conditions import MIN_RECHECK
from hooks.core.contract import Request
from hooks.shared import manifests

WAIT_SECONDS = 2.0
"""Enough for the four other workers of Metacontroller to take their turns."""
STALLED_SECONDS = 15.0
"""For how long no request waits for a lock that one session has held for a whole wait."""
MOVING_RETRY_SECONDS = 0.1
"""The delay after a wait in a queue that has moved. A longer one would leave the lock unused."""
MAX_RETRY_SECONDS = 10.0


class LoginLocks:
    """Remembers which locks are stalled, so that they do not occupy Metacontroller's workers."""

    def __init__(self) -> None:
        self._stalled = Recent(STALLED_SECONDS)

    def for_request(self, request: Request, tenant: str, session: AccountSession) -> Lock:
        """Return the lock for a sync or finalize request about a login of this Tenant."""
        key = logins_lock(manifests.namespace(request.parent), tenant)
        outcome = WaitOutcome.SKIPPED

        def take() -> bool:
            nonlocal outcome
            outcome = self._take_in_turn(key, session.admin())
            if outcome is not WaitOutcome.TAKEN:
                return False
            # Only the lock's holder keeps a connection of the owner, whose limit may be low. The
            # stack closes it before the admin session, which releases the lock.
            session.stack.enter_context(session.services.postgres.keeping_owner())
            # A request that has waited must not grant what was withdrawn meanwhile.
            return is_unchanged(request, LOGINS, session.services)

        return Lock(take, lambda: retry_after(outcome, manifests.uid(request.parent)))

    def _take_in_turn(self, key: str, admin: Admin) -> WaitOutcome:
        if admin.try_lock(key):
            return WaitOutcome.TAKEN
        if key in self._stalled:
            return WaitOutcome.SKIPPED
        outcome = admin.wait_for_lock(key, WAIT_SECONDS)
        if outcome is WaitOutcome.STALLED:
            self._stalled.add(key)
        return outcome


def retry_after(outcome: WaitOutcome, uid: str) -> float:
    """Return the seconds until a login tries the lock again."""
    if outcome is WaitOutcome.MOVED:
        return MOVING_RETRY_SECONDS
    # The lock may stay held. UIDs spread the retries, which leaves workers for other Tenants.
    fraction = zlib.crc32(uid.encode()) / 2**32
    return round(MIN_RECHECK + fraction * (MAX_RETRY_SECONDS - MIN_RECHECK), 2)
