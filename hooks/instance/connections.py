"""Enforce an Instance's connection limits, and report which role fills its server.

Accounts apply their own limits too, but a tenant can stop those syncs with an invalid spec or by
using all connections. This depends only on the registry, and never affects Ready.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import partial

from hooks.clients import Admin, ServerInfo
from hooks.clients.postgres.errors import LimitReached
from hooks.clients.postgres.roles.limits import AccountLimits
from hooks.core import messages
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, OutOfTime, read_or_error
from hooks.core.instance_options import CONNECTION_LIMIT, InstanceOptions
from hooks.instance.facts import Facts
from hooks.instance.lock_waits import OnEffect, change_all
from hooks.instance.writes import SetConnectionLimit

_TOO_MANY_CONNECTIONS = "53300"
_MAX_FAILURES = 3


def is_full(facts: Facts) -> bool:
    """Return whether the server rejected the admin role because of max_connections."""
    error = facts.server
    is_rejected = isinstance(error, EffectError) and error.code == _TOO_MANY_CONNECTIONS
    return is_rejected and not isinstance(error, LimitReached)


def awaits_standby(facts: Facts) -> bool:
    """Return whether the server's commits wait for a synchronous standby."""
    return isinstance(facts.server, ServerInfo) and facts.server.awaits_standby


def largest_user(admin: Admin) -> list[str]:
    """Name the Tenant or unmanaged role with the most sessions, and the fix."""
    usage = admin.limits.usage()
    totals = Counter[str]()
    for tenant, role, sessions in usage:
        totals[tenant or role] += sessions
    for name, _ in totals.most_common(1):
        roles = messages.few(repr(role) for tenant, role, _ in usage if tenant == name)
        who = f"Tenant {name} (role {roles})" if roles else f"the unmanaged role {name!r}"
        how = f"annotation {CONNECTION_LIMIT}" if roles else "ALTER ROLE"
        fix = f"limit it with {how}, then terminate its sessions"
        return [f"{who} has the most connections: {fix}"]
    return []


def accounts(admin: Admin, uid: str, options: InstanceOptions) -> list[AccountLimits]:
    """Read the limits of the managed accounts, if the Instance sets any."""
    return admin.limits.of_instance(uid) if options.has_limits else []


def corrections(
    managed: Sequence[AccountLimits], options: InstanceOptions
) -> Iterator[SetConnectionLimit]:
    """Yield an action for each account that does not have its limit."""
    for account in managed:
        limit = options.limit_for(account.namespace, account.tenant)
        if limit is not None and account.limits != {limit}:
            yield SetConnectionLimit(account.role, limit)


def enforce(
    admin: Admin, actions: Iterable[SetConnectionLimit], deadline: Deadline, on_effect: OnEffect
) -> list[str]:
    """Correct the limits, and return the first failures."""

    def correct(action: SetConnectionLimit, record: OnEffect) -> None:
        error = read_or_error(partial(action, admin))
        if not isinstance(error, OutOfTime):
            record(action, type(error).__name__ if error else "ok")
        if error:
            raise error

    errors = change_all(list(actions), correct, admin, deadline, on_effect)
    failures = [
        messages.sentences(f"role {action.role!r} does not have its connection limit", str(error))
        for action, error in errors.items()
        if not isinstance(error, OutOfTime)  # the next sync continues
    ]
    return failures[:_MAX_FAILURES]
