"""Condition updates: transition time, observed generation, retained failures and recheck_after."""

from datetime import UTC, datetime, timedelta

import pytest

from hooks.core.conditions import Condition, recheck_after, set_conditions
from hooks.shared.manifests import Manifest
from tests.support.tables import rows

NOW = datetime(2026, 3, 1, 12, 0, 0, tzinfo=UTC)


def written(status: str, reason: str = "Ready", **extra: object) -> Manifest:
    return {
        "type": "Ready",
        "status": status,
        "reason": reason,
        "message": "before",
        "lastTransitionTime": "2026-03-01T10:00:00Z",
        "observedGeneration": 1,
        **extra,
    }


def test_unchanged_condition_is_written_identically() -> None:
    before = written("True")
    same = Condition("Ready", "True", "Ready", "before")
    assert set_conditions([before], [same], generation=1, now=NOW) == [before]


def test_transition_time_changes_only_with_status() -> None:
    other = Condition("Ready", "False", "Conflict", "new")
    assert set_conditions([written("False", "InvalidSpec")], [other], generation=2, now=NOW) == [
        written("False", "Conflict", message="new", observedGeneration=2)
    ]
    assert set_conditions([written("True")], [other], generation=2, now=NOW) == [
        written(
            "False",
            "Conflict",
            message="new",
            observedGeneration=2,
            lastTransitionTime="2026-03-01T12:00:00Z",
        )
    ]


def test_message_is_truncated_to_crd_limit() -> None:
    current = [Condition("Ready", "False", "Conflict", "é" * size) for size in (32768, 32769)]
    messages = [each["message"] for each in set_conditions([], current, generation=1, now=NOW)]
    assert messages == ["é" * 32768, "é" * 32752 + " ... (truncated)"]


def test_future_transition_time_is_clamped_to_now() -> None:
    before = written("False", lastTransitionTime="2026-03-01T12:10:00Z")
    same = Condition("Ready", "False", "Ready", "before")
    assert set_conditions([before], [same], generation=1, now=NOW) == [
        written("False", lastTransitionTime="2026-03-01T12:00:00Z")
    ]


def test_inconclusive_condition_keeps_observed_generation() -> None:
    working = Condition("Ready", "Unknown", "Reconciling", "working")
    settled = set_conditions([written("Unknown", "Reconciling")], [working], generation=5, now=NOW)
    assert settled == [written("Unknown", "Reconciling", message="working")]


def test_first_inconclusive_condition_has_no_observed_generation() -> None:
    working = Condition("Ready", "Unknown", "Reconciling", "working")
    (settled,) = set_conditions([], [working], generation=5, now=NOW)
    assert "observedGeneration" not in settled
    assert settled["lastTransitionTime"] == "2026-03-01T12:00:00Z"


@rows(
    ("before", "reasons", "expected"),
    {
        "same-gate-still-failing": (
            written("False", "ProvisioningFailed"),
            {"ProvisioningFailed"},
            Condition("Ready", "False", "ProvisioningFailed", "before", conclusive=False),
        ),
        "a-further-gate": (
            written("False", "InvalidSpec"),
            {"ProvisioningFailed"},
            Condition("Ready", "Unknown", "Reconciling", "working"),
        ),
        "was-ready": (
            written("True"),
            {"ProvisioningFailed"},
            Condition("Ready", "Unknown", "Reconciling", "working"),
        ),
    },
)
def test_work_in_progress_keeps_failure_of_same_gate(
    before: Manifest, reasons: set[str], expected: Condition
) -> None:
    working = Condition("Ready", "Unknown", "Reconciling", "working")
    assert working.or_last_failure(before, frozenset(reasons)) == expected


@pytest.mark.parametrize(
    ("lasted", "cap", "expected"),
    [(0, 60, 2), (1, 60, 2), (30, 60, 30), (3600, 60, 60), (0, 300, 60), (3600, 300, 300)],
)
def test_backoff_equals_condition_age_within_bounds(
    lasted: int, cap: float, expected: float
) -> None:
    now = datetime(2026, 3, 1, 10, 0, 0, tzinfo=UTC) + timedelta(seconds=lasted)
    assert recheck_after(written("False"), now=now, cap=cap) == expected


def test_retained_failure_keeps_condition_type() -> None:
    before = written("False", "ProvisioningFailed", type="Submitted")
    working = Condition("Submitted", "Unknown", "Reconciling", "working")
    assert working.or_last_failure(before, frozenset({"ProvisioningFailed"})) == Condition(
        "Submitted", "False", "ProvisioningFailed", "before", conclusive=False
    )
