"""Change many roles in one sync, so that those that are locked hold back no other.

An open transaction that has altered a role blocks every other change of that role. So the first
round hardly waits, and each further round waits longer for the roles that are still locked.
"""

import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from hooks.clients import Admin
from hooks.core.deadline import CALL_FLOOR_SECONDS, Deadline
from hooks.core.errors import EffectError, OutOfTime

type OnEffect = Callable[[object, str], None]

_LOCK_NOT_AVAILABLE = "55P03"
_FIRST_TIMEOUT_SECONDS = 0.01
_LATER_TIMEOUTS_SECONDS = (0.25, 3.0)
_WAITS_PER_CHANGE = 2
"""A closing waits again after it has terminated the role's own sessions."""
_RESERVED_SHARE = 1 / 3
"""The part of the remaining time that is left to the later steps of the sync."""


@dataclass(slots=True)
class _Attempt:
    """The result of one attempt at a change."""

    effects: list[tuple[object, str]] = field(default_factory=list)
    error: EffectError | None = None

    @property
    def is_locked(self) -> bool:
        return self.error is not None and self.error.code == _LOCK_NOT_AVAILABLE

    def record(self, action: object, outcome: str) -> None:
        self.effects.append((action, outcome))


def change_all[T](
    items: Sequence[T],
    change: Callable[[T, OnEffect], None],
    admin: Admin,
    deadline: Deadline,
    on_effect: OnEffect,
) -> dict[T, EffectError]:
    """Call `change` for each item, and again while it fails on a lock and time remains.

    Only the effects of an item's last attempt are reported, because a passing lock is no failure.

    Returns:
        The errors, in the order of the items. If there was no time to try them all, the first that
        was left has an OutOfTime.
    """
    reserve = max(deadline.left() * _RESERVED_SHARE, CALL_FLOOR_SECONDS)

    def attempt(item: T, lock_timeout: float) -> _Attempt:
        result = _Attempt()
        try:
            deadline.timeout("PostgreSQL", floor=reserve)
            with admin.lock_timeout(lock_timeout):
                change(item, result.record)
        except EffectError as error:
            result.error = error
        return result

    # In a fixed order, hundreds of locked roles could use up the time of every sync.
    attempts: dict[T, _Attempt] = {}
    for item in random.sample(items, len(items)):
        attempts[item] = attempt(item, _FIRST_TIMEOUT_SECONDS)
        if isinstance(attempts[item].error, OutOfTime):
            break

    for lock_timeout in _LATER_TIMEOUTS_SECONDS:
        locked = [item for item, result in attempts.items() if result.is_locked]
        for item in locked:
            if deadline.left() > reserve + _WAITS_PER_CHANGE * lock_timeout:
                attempts[item] = attempt(item, lock_timeout)

    results = {item: attempts[item] for item in items if item in attempts}
    for result in results.values():
        for action, outcome in result.effects:
            on_effect(action, outcome)
    return {item: result.error for item, result in results.items() if result.error}
