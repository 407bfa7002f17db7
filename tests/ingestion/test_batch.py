"""Lives of batch ingestions: native, SQL and Hadoop."""

from __future__ import annotations

import json
from copy import deepcopy
from typing import Literal

import pytest

from hooks.clients.parents import Gone
from hooks_demo.druid.server import Fault
from tests.ingestion.world import (
    BATCH,
    HADOOP,
    A,
    B,
    IngestionWorld,
    batch,
    edited,
    text_of,
)


def test_a_batch_is_written_down_then_submitted_then_followed_to_its_end(
    world: IngestionWorld,
) -> None:
    world.make(BATCH)
    world.sync()
    assert world.runs == []
    (record,) = world.status()["history"]
    assert record["state"] == "Submitting"
    assert world.conditions() == {
        "Accepted": ("True", "Accepted"),
        "Submitted": ("Unknown", "Submitting"),
        "Ready": ("Unknown", "Submitting"),
        "Suspended": ("False", "NotSuspended"),
    }
    world.sync()
    assert world.runs == [record["id"]]
    assert world.conditions() == {
        "Accepted": ("True", "Accepted"),
        "Submitted": ("True", "Submitted"),
        "Ready": ("Unknown", "TaskRunning"),
        "Suspended": ("False", "NotSuspended"),
    }
    world.wait(10)
    world.druid.tasks.succeed(record["id"])
    world.sync()
    status = world.status()
    assert world.condition() == ("True", "TaskSucceeded")
    assert status["state"] == "Succeeded"
    assert status["task"] == {
        "id": record["id"],
        "state": "SUCCESS",
        "startTime": "2026-03-01T12:00:30.000Z",
        "durationSeconds": 10,
        "rows": {"processed": 3, "withError": 0, "unparseable": 0, "thrownAway": 0},
    }
    word = "DruidIngestionControllerCreateSuccess"
    assert (status["type"], status["message"], status["status"]) == (word, word, "True")
    assert json.loads(status["reason"]) == {"task": record["id"]}


def test_a_finished_batch_asks_nobody_and_writes_nothing(world: IngestionWorld) -> None:
    world.start(BATCH)
    world.succeed()
    written = world.writes
    world.wait(3600)
    assert world.asked(world.sync) == []
    assert world.writes == written


def test_a_running_task_that_druid_forgets_is_lost_and_not_run_again(
    world: IngestionWorld,
) -> None:
    world.start(BATCH)
    world.druid.tasks.forget(world.task())
    world.settle()
    assert world.condition() == ("False", "TaskLost")
    assert world.status()["task"]["state"] == "LOST"
    world.wait(3600)
    world.settle()
    assert len(world.runs) == 1


def test_a_task_that_druid_does_not_show_for_a_moment_is_followed_on(
    world: IngestionWorld,
) -> None:
    world.start(BATCH)
    none = f"Cannot find any task with id: [{world.task()}]"
    world.druid.faults.append(Fault("GET", "/status", status=404, body=none))
    world.sync()
    assert world.condition() == ("False", "TaskLost")
    world.sync()
    assert world.condition() == ("Unknown", "TaskRunning")


@pytest.mark.parametrize("reported", [True, False])
def test_a_failed_task_shows_its_report_or_druids_short_error_and_is_not_run_again(
    world: IngestionWorld, *, reported: bool
) -> None:
    world.start(BATCH)
    world.druid.tasks.fail(
        world.task(), "No worker", parse_errors=["Timestamp[x] is bad"], reported=reported
    )
    world.settle()
    assert world.condition() == ("False", "TaskFailed")
    assert "No worker" in world.message()
    assert ("Timestamp[x] is bad" in world.message()) is reported
    assert "at org.apache" not in world.message()
    world.wait(7200)
    world.settle()
    assert len(world.runs) == 1


def test_failed_runs_are_repeated_as_the_retry_policy_says(world: IngestionWorld) -> None:
    world.make(BATCH, retryPolicy={"maxRetries": 2, "backoffSeconds": 60})
    for pause in (60, 120):
        world.settle()
        world.druid.tasks.fail(world.running[0], "No luck")
        world.sync()
        assert world.condition() == ("False", "TaskFailed")
        known = list(world.runs)
        world.wait(pause - 1)
        world.sync()
        assert world.runs == known
        world.wait(2)
    world.settle()
    world.druid.tasks.fail(world.running[0], "No luck")
    world.settle()
    world.wait(7200)
    world.settle()
    assert len(set(world.runs)) == len(world.runs) == 3
    assert [entry["attempt"] for entry in world.status()["history"]] == [3, 2, 1]


def test_a_retry_that_is_held_back_is_not_announced_and_made_when_it_may(
    world: IngestionWorld,
) -> None:
    world.start(BATCH, retryPolicy={"maxRetries": 1, "backoffSeconds": 1})
    world.druid.tasks.fail(world.task(), "No luck")
    world.sync()
    world.edit(suspend=True)
    world.wait(100)
    assert world.asked(world.settle) == []
    assert "will be retried" not in world.message()
    world.edit(suspend=False)
    world.settle()
    assert len(world.runs) == 2


def test_a_task_that_was_failed_only_for_a_moment_is_not_run_again(world: IngestionWorld) -> None:
    world.start(BATCH, retryPolicy={"maxRetries": 1, "backoffSeconds": 60})
    id_ = world.task()
    world.druid.tasks.fail(id_, "the Overlord restarts")
    world.sync()
    world.druid.tasks.succeed(id_)
    world.wait(61)
    world.settle()
    assert world.condition() == ("True", "TaskSucceeded")
    assert world.runs == [id_]


@pytest.mark.parametrize("before", ["RUNNING", "FAILED"])
@pytest.mark.parametrize("ended", [True, False], ids=["ended", "runs on"])
def test_a_task_that_druid_hides_for_a_minute_and_a_half_is_not_run_again(
    world: IngestionWorld, before: str, *, ended: bool
) -> None:
    world.start(BATCH, retryPolicy={"maxRetries": 1, "backoffSeconds": 60})
    id_ = world.task()
    if before == "FAILED":  # as it may be for a moment while the Overlord restarts
        failed = {"id": id_, "statusCode": "FAILED", "errorMsg": "the Overlord restarts"}
        told = json.dumps({"task": id_, "status": failed})
        world.druid.faults.append(Fault("GET", f"{id_}/status", status=200, body=told))
        world.sync()
        assert world.condition() == ("False", "TaskFailed")
        world.wait(58)
    hide(world, id_, seconds=90)
    if ended:
        world.druid.tasks.succeed(id_)
    world.settle()
    assert world.condition() == (("True", "TaskSucceeded") if ended else ("Unknown", "TaskRunning"))
    assert world.runs == [id_]


def test_a_task_that_druid_has_lost_is_run_again_after_two_minutes(world: IngestionWorld) -> None:
    world.start(BATCH, retryPolicy={"maxRetries": 1, "backoffSeconds": 1})
    id_ = world.task()
    world.druid.tasks.forget(id_)
    world.settle()
    assert "will be retried" in world.message()
    assert world.runs == [id_]
    world.wait(120)
    world.settle()
    assert world.condition() == ("Unknown", "TaskRunning")
    assert len(world.runs) == 2


def hide(world: IngestionWorld, id_: str, *, seconds: int) -> None:
    """Sync every two seconds while Druid does not show a task."""
    none = f"Cannot find any task with id: [{id_}]"
    world.druid.faults.append(Fault("GET", f"{id_}/status", times=999, status=404, body=none))
    for _ in range(0, seconds, 2):
        world.sync()
        world.wait(2)
    world.druid.faults.clear()


def test_a_changed_specification_ends_the_running_task_before_the_next_begins(
    world: IngestionWorld,
) -> None:
    world.druid.conduct.lingering = True
    world.start(A)
    old = world.task()
    world.edit(B)
    world.sync()
    world.sync()
    assert world.condition("Submitted") == ("Unknown", "Stopping")
    assert world.runs == [old]
    world.druid.tasks.end(old)
    world.settle()
    (new,) = world.running
    assert world.runs == [old, new]
    assert [entry["state"] for entry in world.status()["history"]] == ["Running", "Stopped"]
    assert world.status()["taskId"] == new
    assert world.status()["type"] == "DruidIngestionControllerUpdateSuccess"


def test_after_many_refused_edits_it_is_still_known_what_ran(world: IngestionWorld) -> None:
    world.start(A)
    world.succeed()
    refusals = [Fault("POST", "/task", status=400, body='{"error":"no"}') for _ in range(5)]
    world.druid.faults.extend(refusals)
    for year in range(10, 15):
        world.edit(batch(f"20{year}-01-01/P1Y"))
        world.settle()
        assert world.condition() == ("False", "SubmissionRejected")
    world.edit(A)
    world.settle()
    assert world.condition() == ("True", "TaskSucceeded")
    assert len(world.runs) == 1


def test_a_lost_status_adopts_what_druid_knows(world: IngestionWorld) -> None:
    world.make(A)
    for text in (A, B, A):
        world.edit(text)
        world.settle()
        world.succeed()
    last = world.status()["taskId"]
    del world.parents["load"]["status"]
    world.settle()
    assert world.condition() == ("True", "TaskSucceeded")
    assert world.status()["taskId"] == last
    assert len(world.runs) == 3


@pytest.mark.parametrize("lost", [True, False], ids=["lost", "old"])
def test_a_status_that_is_lost_or_old_takes_no_old_run_for_an_edit(
    world: IngestionWorld, *, lost: bool
) -> None:
    world.make(A)
    statuses = []
    for text in (A, B):
        world.edit(text)
        world.settle()
        world.succeed()
        statuses.append(world.status())
    if lost:
        del world.parents["load"]["status"]
    else:
        world.parents["load"]["status"] = statuses[0]
    world.edit(A)
    world.settle()
    assert len(set(world.runs)) == 3
    assert world.condition() == ("Unknown", "TaskRunning")
    assert world.status()["taskId"] == world.runs[-1]


def test_an_edit_of_name_and_datasource_hides_no_run_from_a_lost_status(
    world: IngestionWorld,
) -> None:
    world.start(A)
    (old,) = world.runs
    del world.parents["load"]["status"]
    world.edit(edited(A, "spec", "dataSchema", "dataSource", value="another"))
    world.settle()
    assert world.druid.tasks[old].state == "FAILED"
    assert world.running == world.runs[1:]


def test_one_404_for_a_running_task_does_not_let_two_run(world: IngestionWorld) -> None:
    world.start(A)
    id_ = world.task()
    world.edit(B)
    none = f"Cannot find any task with id: [{id_}]"
    world.druid.faults.append(Fault("GET", f"{id_}/status", times=2, status=404, body=none))
    for _ in range(6):
        world.sync()
        world.wait(5)
        assert len(world.running) <= 1
    assert world.druid.tasks[id_].state == "FAILED"
    assert len(world.running) == 1


def test_a_select_is_not_called_an_ingestion(world: IngestionWorld) -> None:
    world.start('{"query": "SELECT 1"}', "sql", retryPolicy={"maxRetries": 3})
    world.succeed()
    assert world.condition() == ("False", "TaskFailed")
    assert "ingests nothing" in world.message()
    world.wait(7200)
    world.settle()
    assert len(world.runs) == 1


def test_a_refusal_is_told_once_in_druids_words_and_not_repeated(world: IngestionWorld) -> None:
    told = {"error": "druidException", "errorCode": "x", "errorMessage": "no such thing"}
    world.druid.faults.append(Fault("POST", "/task", status=400, body=json.dumps(told)))
    world.start(BATCH)
    assert world.condition() == ("False", "SubmissionRejected")
    assert world.message().count("no such thing") == 1
    assert "druidException" not in world.message()
    assert (world.status()["type"], world.status()["taskId"]) == (
        "DruidIngestionControllerCreateFail",
        "",
    )
    world.wait(3600)
    assert [one for one in world.asked(world.settle) if one.startswith("POST")] == []


def test_what_was_refused_is_sent_again_with_another_login(world: IngestionWorld) -> None:
    world.druid.faults.append(Fault("POST", "/task", status=400, body='{"error":"no"}'))
    world.start(BATCH, auth=world.log_in("admin", "a-long-password"))
    assert world.condition() == ("False", "SubmissionRejected")
    world.log_in("admin", "another-password")
    world.settle()
    assert world.condition() == ("Unknown", "TaskRunning")


@pytest.mark.parametrize("acted", [True, False])
def test_an_answer_that_names_no_task_is_resolved_by_a_look(
    world: IngestionWorld, *, acted: bool
) -> None:
    world.make(BATCH)
    world.sync()
    world.druid.faults.append(Fault("POST", "/task", acted=acted, status=200, body="<html></html>"))
    world.sync()
    expected = ("True", "Submitted") if acted else ("False", "ProtocolError")
    assert world.condition("Submitted") == expected
    world.settle()
    assert world.condition("Submitted") == ("True", "Submitted")
    assert len(world.druid.tasks) == 1
    assert world.status()["type"] == "DruidIngestionControllerCreateSuccess"


@pytest.mark.parametrize(
    ("hidden", "expected"), [(1, ("True", "Submitted")), (2, ("False", "ProtocolError"))]
)
def test_a_task_that_druid_has_and_does_not_show_is_neither_refused_nor_doubled(
    world: IngestionWorld, hidden: int, expected: tuple[str, str]
) -> None:
    world.make(BATCH)
    world.sync()
    id_ = world.status()["history"][0]["id"]
    world.druid.faults.append(Fault("POST", acted=True))
    world.sync()
    none = f"Cannot find any task with id: [{id_}]"
    world.druid.faults.append(Fault("GET", f"/{id_}/status", times=hidden, status=404, body=none))
    world.sync()
    assert world.condition("Submitted") == expected
    world.settle()
    assert world.condition("Submitted") == ("True", "Submitted")
    assert len(world.druid.tasks) == 1


def test_a_task_that_is_taken_and_not_shown_at_once_is_not_called_lost(
    world: IngestionWorld,
) -> None:
    world.make(BATCH)
    world.sync()
    id_ = world.status()["history"][0]["id"]
    none = f"Cannot find any task with id: [{id_}]"
    world.druid.faults.append(Fault("GET", f"/{id_}/status", times=2, status=404, body=none))
    world.sync()
    assert world.runs == [id_]
    assert world.condition() == ("Unknown", "TaskRunning")


def test_an_id_of_ones_own_runs_one_content(world: IngestionWorld) -> None:
    text = text_of(9)
    world.start(text)
    world.edit(text.replace("9007199254740993 }", "9007199254740992 }"))
    world.settle()
    assert world.condition() == ("False", "IdConflict")
    assert world.runs == ["nightly-meter-load_2026-05-05"]
    world.edit(text)
    world.settle()
    assert world.condition() == ("Unknown", "TaskRunning")


def test_a_silent_router_costs_a_call_one_question(world: IngestionWorld) -> None:
    world.make(BATCH)
    world.sync()
    world.druid.faults.append(Fault(times=99))
    assert len(world.asked(world.sync)) == 1


def test_nothing_is_submitted_while_suspended(world: IngestionWorld) -> None:
    world.start(BATCH, suspend=True)
    assert world.asked(world.sync) == []
    assert world.conditions() == {
        "Accepted": ("True", "Accepted"),
        "Submitted": ("Unknown", "Suspended"),
        "Ready": ("Unknown", "Suspended"),
        "Suspended": ("True", "Suspended"),
    }
    assert world.status()["state"] == "Suspended"
    world.edit(suspend=False)
    world.settle()
    assert len(world.runs) == 1


def test_a_running_batch_runs_on_when_it_is_suspended_and_that_is_said(
    world: IngestionWorld,
) -> None:
    world.start(BATCH)
    world.edit(suspend=True)
    world.settle()
    assert world.condition("Suspended") == ("False", "NotSuspended")
    assert "does not stop a submitted task" in world.message()
    world.succeed()
    assert world.condition() == ("True", "TaskSucceeded")


@pytest.mark.parametrize(
    ("hadoop", "reason"), [("removed", "HadoopRemoved"), ("disabled", "HadoopDisabled")]
)
def test_a_druid_without_hadoop_is_told_apart_from_a_failure(
    world: IngestionWorld, hadoop: Literal["removed", "disabled"], reason: str
) -> None:
    world.druid.conduct.hadoop = hadoop
    world.start(HADOOP, "index-hadoop", retryPolicy={"maxRetries": 3, "backoffSeconds": 1})
    assert world.condition() == ("False", reason)


def test_a_druid_that_does_not_know_the_hadoop_type_has_removed_it(world: IngestionWorld) -> None:
    error = "Could not resolve type id 'index_hadoop' as a subtype of `Task` known type ids = []"
    fault = Fault("POST", "/task", status=400, body=json.dumps({"error": error}))
    world.druid.faults.append(fault)
    world.start(HADOOP, "index-hadoop")
    assert world.condition() == ("False", "HadoopRemoved")
    assert world.status()["taskId"] == ""


@pytest.mark.parametrize("ended", ["succeed", "fail"])
def test_a_batch_at_rest_is_answered_from_its_status(world: IngestionWorld, ended: str) -> None:
    world.start(BATCH, auth=world.log_in("admin", "a-long-password"))
    if ended == "succeed":
        world.druid.tasks.succeed(world.task())
    else:
        world.druid.tasks.fail(world.task(), "no such file")
    world.settle()
    before = deepcopy(world.status())
    assert before["conditions"][2]["status"] == str(ended == "succeed")
    # Nobody could read this, or has to be asked for it.
    world.parents["load"]["spec"]["ingestion"]["spec"] = "{"
    world.kubernetes.reads.clear()
    world.kubernetes.find = lambda plural, name: pytest.fail(f"{plural} {name} was read")
    assert world.asked(world.sync) == []
    assert world.kubernetes.reads == []
    assert world.status() == before


def test_an_object_that_is_gone_or_another_has_nothing_done_for_it(world: IngestionWorld) -> None:
    parent = world.make(BATCH)
    request = world._request(parent, finalizing=False)  # noqa: SLF001
    for there in ({}, {"load": parent | {"metadata": {**parent["metadata"], "uid": "another"}}}):
        world.parents = there
        with pytest.raises(Gone):
            world.hooks.sync(request, world.services())
    assert world.druid.seen == []


def test_an_export_succeeds_though_druid_calls_it_a_select(world: IngestionWorld) -> None:
    """MSQControllerTask.getDataSourceForTaskMetadata has one name for all that fills no table."""
    world.start("INSERT INTO EXTERN(local(exportPath => '/x')) AS CSV SELECT * FROM docks", "sql")
    world.succeed()
    assert world.condition() == ("True", "TaskSucceeded")
