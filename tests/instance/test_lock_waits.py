"""How a sync divides its time among roles, on a simulated clock."""

import random
from contextlib import contextmanager
from math import inf

import pytest

from hooks.core.deadline import Deadline
from hooks.core.errors import Blocked, Denied, OutOfTime
from hooks.instance.lock_waits import change_all
from tests.support.tables import rows

LOCKED = Blocked("PostgreSQL", "another session holds a lock", code="55P03")
DENIED = Denied("PostgreSQL", "permission denied", code="42501")


class Server:
    """Has roles that are locked until a time. As in a closing, a change waits twice."""

    def __init__(self, locked_until):
        self.locked_until = locked_until
        self.now = 0.0
        self.changed = set()
        self.effects = []
        self._timeout = inf

    @contextmanager
    def lock_timeout(self, seconds):
        self._timeout = seconds
        yield

    def change(self, role, record):
        self.now += 0.02
        wait = max(0, self.locked_until[role] - self.now)
        self.now += min(wait, 2 * self._timeout)
        if wait > 2 * self._timeout:
            record(role, "Blocked")
            raise LOCKED
        self.changed.add(role)
        record(role, "ok")

    def sync(self, seconds=20):
        deadline = Deadline(seconds, clock=lambda: self.now)
        roles = [role for role in range(len(self.locked_until)) if role not in self.changed]
        return change_all(roles, self.change, self, deadline, lambda *e: self.effects.append(e))


@pytest.fixture(autouse=True)
def seeded(monkeypatch):
    monkeypatch.setattr(random, "sample", random.Random(1).sample)  # noqa: S311


@rows(
    ("locked_until", "seconds"),
    {
        "no lock": ([0] * 3, 20),
        "lasting locks first": ([inf] * 40 + [0] * 20, 20),
        "a lock of five seconds": ([5], 20),
        "a passing lock behind lasting ones": ([inf] * 4 + [1], 20),
        "a slow sync": ([inf, 0], 3),
    },
)
def test_only_lasting_locks_fail_and_a_third_of_the_time_is_left(locked_until, seconds):
    server = Server(locked_until)

    errors = server.sync(seconds)

    lasting = [role for role, end in enumerate(locked_until) if end == inf]
    assert list(errors.items()) == [(role, LOCKED) for role in lasting]
    assert server.effects == [
        (role, "Blocked" if role in lasting else "ok") for role in range(len(locked_until))
    ]
    assert server.now < seconds * 2 / 3 + 0.05


def test_more_locked_roles_than_one_sync_can_try_keep_no_other_waiting_for_good():
    server = Server([inf] * 500 + [0] * 20)

    first = server.sync()
    for _ in range(9):
        server.sync()

    assert sum(isinstance(error, OutOfTime) for error in first.values()) == 1
    assert server.changed == set(range(500, 520))


def test_other_error_is_not_repeated():
    attempts = []

    def deny(role, _record):
        attempts.append(role)
        raise DENIED

    errors = change_all(["a"], deny, Server([]), Deadline(), print)

    assert errors == {"a": DENIED}
    assert attempts == ["a"]
