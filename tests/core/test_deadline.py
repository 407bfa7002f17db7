"""Deadline: timeouts of remote calls are derived from the remaining time."""

import pytest

from hooks.core.deadline import Deadline
from hooks.core.errors import OutOfTime
from tests.support.builders import Clock


def test_timeout_is_remaining_time_up_to_cap() -> None:
    clock = Clock()
    deadline = Deadline(20, clock=clock)
    assert deadline.timeout("OpenBao") == 5
    clock.now += 17
    assert deadline.timeout("OpenBao") == 3
    assert deadline.timeout("PostgreSQL", cap=60) == 3


def test_timeout_below_floor_raises_out_of_time() -> None:
    clock = Clock()
    deadline = Deadline(20, clock=clock)
    clock.now += 19.5
    with pytest.raises(OutOfTime, match="OpenBao"):
        deadline.timeout("OpenBao")
    with pytest.raises(OutOfTime, match="PostgreSQL"):
        Deadline(2, clock=clock).timeout("PostgreSQL", floor=3)


def test_remaining_time_is_never_negative() -> None:
    clock = Clock()
    deadline = Deadline(20, clock=clock)
    clock.now += 60
    assert deadline.left() == 0
