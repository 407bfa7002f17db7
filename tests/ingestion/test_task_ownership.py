"""Task ownership: only a task of this object and this spec counts, and no other is stopped."""

import json

from hooks_demo.druid.server import Fault
from tests.support.druid.environment import A, B, edited
from tests.support.tables import rows

ID = "nightly"
NAMED_A = edited(A, "id", value=ID)
NAMED_B = edited(B, "id", value=ID)
CONFLICT = ("False", "IdConflict")
RUNNING = ("Unknown", "TaskRunning")


def submit_by_hand(env):
    document = json.loads(NAMED_A)
    env.druid.tasks.add(ID, document["type"], "bike_dock_events", document)


def start_and_replace_by_hand(env):
    env.start(NAMED_A)
    env.druid.tasks.forget(ID)
    submit_by_hand(env)


def test_success_of_a_task_that_took_the_id_is_not_reported(env):
    start_and_replace_by_hand(env)
    env.succeed()
    assert env.condition() == CONFLICT


def test_deletion_keeps_a_task_that_took_the_id(env):
    start_and_replace_by_hand(env)
    env.delete()
    env.settle()
    assert env.parents == {}
    assert env.running == [ID]


@rows("suspend", {"active": False, "suspended": True})
def test_task_of_an_earlier_spec_under_the_same_id_is_a_conflict_and_keeps_running(env, suspend):
    env.start(NAMED_A)
    env.lose_status()
    env.edit(NAMED_B)
    env.sync()
    env.edit(suspend=suspend)
    env.settle()
    assert env.condition() == CONFLICT
    assert env.running == [ID]


def test_explicit_id_runs_once_even_after_druid_has_purged_its_task(env):
    env.start(NAMED_A)
    env.succeed()
    env.druid.tasks.forget(ID)
    env.edit(NAMED_B)
    env.settle()
    assert env.condition() == CONFLICT
    assert env.runs == [ID]


def test_explicit_id_stays_free_until_its_task_is_submitted(env):
    env.make(NAMED_A)
    env.sync()
    env.edit(NAMED_B)
    env.settle()
    assert env.condition() == RUNNING
    assert env.runs == [ID]


def test_adopted_task_does_not_count_for_an_edited_spec(env):
    submit_by_hand(env)
    env.make(A)
    env.annotate("adopt-id", ID)
    env.succeed()
    assert env.condition() == ("True", "TaskSucceeded")

    env.edit(B)
    env.settle()
    assert env.condition() == RUNNING
    assert len(env.runs) == 1


def test_adoption_of_a_missing_task_submits_nothing(env):
    env.make(A)
    env.annotate("adopt-id", ID)
    env.settle()
    assert env.condition() == ("False", "TaskLost")
    assert env.runs == []


@rows("pruned", {"history": ["history"], "also conditions": ["history", "conditions"]})
def test_task_keeps_running_when_its_history_is_pruned(env, pruned):
    env.start(A)
    id_ = env.task()
    for field in pruned:
        del env.status()[field]
    env.settle()
    assert env.running == [id_]
    assert env.runs == [id_]


def test_retry_is_found_from_a_stale_status_without_history(env):
    env.start(A, retryPolicy={"maxRetries": 1, "backoffSeconds": 60})
    stale = {field: value for field, value in env.status().items() if field != "history"}
    env.druid.tasks.fail(env.task(), "No worker")
    env.sync()
    env.wait(61)
    env.settle()
    env.parents["load"]["status"] = stale
    env.settle()
    assert env.condition() == RUNNING
    assert env.status()["taskId"] == env.runs[1]


def test_edit_runs_after_the_history_was_pruned(env):
    env.start(A)
    del env.status()["history"]
    env.succeed()
    env.edit(B)
    env.settle()
    assert env.condition() == RUNNING
    assert [entry["attempt"] for entry in env.status()["history"]] == [2, 1]


def test_task_that_started_despite_an_error_is_tracked(env):
    env.druid.faults.append(Fault("POST", "/task", processed=True, status=400, body="{}"))
    env.start(A)
    assert env.condition() == RUNNING
    assert len(env.runs) == 1
