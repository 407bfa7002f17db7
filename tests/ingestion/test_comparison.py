"""What the comparison of policies finds and records, for given readings."""

from dataclasses import replace

from hooks.clients.druid.values import DruidUnavailable
from hooks.ingestion.policies.applied import Applied
from hooks.ingestion.policies.comparison import Drift, Policy, Reading, compare
from tests.support.tables import rows

OURS, THEIRS = {"taskPriority": 1}, {"taskPriority": 2}
DOWN = DruidUnavailable("Druid", "it does not answer")
NOTHING = Applied("clicks")
APPLIED = NOTHING.record("compaction", OURS)
NEW = Policy("compaction", OURS, NOTHING)
KEPT = Policy("compaction", OURS, APPLIED)
RESTORED = replace(KEPT, restore_drift=True)
REMOVED = replace(KEPT, desired=None)
DRIFT = Drift("compaction", "compaction.taskPriority")


@rows(
    ("reading", "finding"),
    {
        "new": (Reading(NEW), NEW.write),
        "new, but a peer holds it": (Reading(NEW, THEIRS, "b"), replace(DRIFT, holder="b")),
        "unreadable": (Reading(KEPT, DOWN), DOWN),
        "removed in Druid": (Reading(KEPT), KEPT.write),
        "changed in Druid": (Reading(KEPT, THEIRS), DRIFT),
        "changed in Druid, with Restore": (Reading(RESTORED, THEIRS), KEPT.write),
        "still different after a write": (
            Reading(replace(RESTORED, written=frozenset({KEPT.write})), THEIRS),
            replace(DRIFT, after_write=True),
        ),
        "removed from the spec": (Reading(REMOVED, OURS), REMOVED.write),
    },
)
def test_mismatch_leaves_the_record_unchanged(reading, finding):
    applied, findings = compare(reading.policy.applied, [reading])
    assert applied == reading.policy.applied
    assert findings == (finding,)


@rows(
    "reading",
    {"a peer needs it": Reading(REMOVED, OURS, "b"), "it was changed": Reading(REMOVED, THEIRS)},
)
def test_value_that_must_stay_in_druid_is_forgotten(reading):
    applied, findings = compare(APPLIED, [reading])
    assert applied == Applied().record("compaction", None)
    assert findings == ()


def test_compactor_is_recorded_even_if_its_status_cannot_be_read():
    reading = Reading(KEPT, OURS, compactor="Supervisor", supervisor=DOWN)
    applied, findings = compare(APPLIED, [reading])
    assert applied == replace(APPLIED, compactor="Supervisor")
    assert findings == (DOWN,)
