"""Helpers for table-driven tests: named parameter rows and decision summaries."""

from collections.abc import Mapping
from typing import NamedTuple

import pytest

from hooks.core.decision import Act, Decision, Met, Stuck, Wait


def rows(names: str | tuple[str, ...], table: Mapping[str, object]) -> pytest.MarkDecorator:
    """Parametrize a test with named rows. With a single parameter, a row is its value."""
    return pytest.mark.parametrize(names, list(table.values()), ids=list(table))


class Outcome(NamedTuple):
    """A row of a decision table; `result` is the reason or the action."""

    gate: str
    phase: str
    result: object


def outcome[A](decision: Decision[A]) -> Outcome:
    """Summarize a decision without its message."""
    match decision.verdict:
        case Act(action=action):
            return Outcome(decision.gate, decision.phase, action)
        case Wait(reason=reason) | Stuck(reason=reason):
            return Outcome(decision.gate, decision.phase, reason)
        case Met():
            return Outcome(decision.gate, decision.phase, "Ready")
