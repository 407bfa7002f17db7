"""The results that several test environments report."""

from typing import NamedTuple


class Status(NamedTuple):
    """What a condition reports."""

    reason: str
    message: str


class ConditionState(NamedTuple):
    """The state of a condition, such as `False` for the reason `Conflict`."""

    status: str
    reason: str


class CommandResult(NamedTuple):
    """How a command ended."""

    code: int
    output: str
