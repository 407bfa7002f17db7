"""Lifecycle of batch ingestions: native, SQL and Hadoop."""

import json
from copy import deepcopy
from typing import Literal

import pytest

from hooks.clients.druid.values import BasicAuth
from hooks.clients.parents import ParentDeleted
from hooks.serving.app import respond
from hooks_demo.druid.server import Fault
from tests.support.druid.environment import (
    BATCH,
    HADOOP,
    A,
    B,
    IngestionEnvironment,
    batch,
    edited,
    text_of,
)


def test_batch_is_recorded_submitted_and_tracked_to_completion(
    env: IngestionEnvironment,
) -> None:
    env.make(BATCH)
    env.sync()
    assert env.runs == []
    (record,) = env.status()["history"]
    assert record["state"] == "Submitting"
    assert env.conditions() == {
        "Accepted": ("True", "Accepted"),
        "Submitted": ("Unknown", "Submitting"),
        "Ready": ("Unknown", "Submitting"),
        "Suspended": ("False", "NotSuspended"),
    }
    env.sync()
    assert env.runs == [record["id"]]
    assert env.conditions() == {
        "Accepted": ("True", "Accepted"),
        "Submitted": ("True", "Submitted"),
        "Ready": ("Unknown", "TaskRunning"),
        "Suspended": ("False", "NotSuspended"),
    }
    env.wait(10)
    env.druid.tasks.succeed(record["id"])
    env.sync()
    status = env.status()
    assert env.condition() == ("True", "TaskSucceeded")
    assert status["state"] == "Succeeded"
    assert status["task"] == {
        "id": record["id"],
        "state": "SUCCESS",
        "startTime": "2026-03-01T12:00:30.000Z",
        "durationSeconds": 10,
        "rows": {"processed": 3, "withError": 0, "unparseable": 0, "thrownAway": 0},
    }
    word = "DruidIngestionControllerCreateSuccess"
    assert status["type"] == word
    assert status["message"] == word
    assert status["status"] == "True"
    assert json.loads(status["reason"]) == {"task": record["id"]}


def test_finished_batch_sends_no_requests_and_writes_nothing(env: IngestionEnvironment) -> None:
    env.start(BATCH)
    env.succeed()
    written = env.writes
    env.wait(3600)
    sent = env.requests_of(env.sync)
    assert sent == []
    assert env.writes == written


def test_task_unknown_to_druid_is_lost_and_not_rerun(
    env: IngestionEnvironment,
) -> None:
    env.start(BATCH)
    env.druid.tasks.forget(env.task())
    env.settle()
    assert env.condition() == ("False", "TaskLost")
    assert env.status()["task"]["state"] == "LOST"
    env.wait(3600)
    env.settle()
    assert len(env.runs) == 1


def test_lost_task_that_reappears_much_later_has_its_result(env):
    env.start(BATCH)
    task = env.druid.tasks[env.task()]
    env.druid.tasks.forget(task.id)
    env.settle()
    env.wait(3600)
    env.settle()
    env.druid.tasks.add(task.id, task.type, task.datasource, task.payload)
    env.succeed()
    assert env.condition() == ("True", "TaskSucceeded")


def test_task_tracking_resumes_after_transient_404(
    env: IngestionEnvironment,
) -> None:
    env.start(BATCH)
    none = f"Cannot find any task with id: [{env.task()}]"
    env.druid.faults.append(Fault("GET", "/status", status=404, body=none))
    env.sync()
    assert env.condition() == ("False", "TaskLost")
    env.sync()
    assert env.condition() == ("Unknown", "TaskRunning")


@pytest.mark.parametrize("reported", [True, False])
def test_failed_task_reports_error_and_is_not_rerun(
    env: IngestionEnvironment, *, reported: bool
) -> None:
    env.start(BATCH)
    env.druid.tasks.fail(
        env.task(), "No worker", parse_errors=["Timestamp[x] is bad"], reported=reported
    )
    env.settle()
    assert env.condition() == ("False", "TaskFailed")
    assert "No worker" in env.message()
    assert ("Timestamp[x] is bad" in env.message()) is reported
    assert "at org.apache" not in env.message()
    env.wait(7200)
    env.settle()
    assert len(env.runs) == 1


def test_failed_runs_are_retried_per_retry_policy(env: IngestionEnvironment) -> None:
    env.make(BATCH, retryPolicy={"maxRetries": 2, "backoffSeconds": 60})
    for pause in (60, 120):
        env.settle()
        env.druid.tasks.fail(env.running[0], "No luck")
        env.sync()
        assert env.condition() == ("False", "TaskFailed")
        known = list(env.runs)
        env.wait(pause - 1)
        env.sync()
        assert env.runs == known
        env.wait(2)
    env.settle()
    env.druid.tasks.fail(env.running[0], "No luck")
    env.settle()
    env.wait(7200)
    env.settle()
    assert len(set(env.runs)) == len(env.runs) == 3
    assert [entry["attempt"] for entry in env.status()["history"]] == [3, 2, 1]


def test_retry_is_deferred_while_suspended(
    env: IngestionEnvironment,
) -> None:
    env.start(BATCH, retryPolicy={"maxRetries": 1, "backoffSeconds": 1})
    env.druid.tasks.fail(env.task(), "No luck")
    env.sync()
    env.edit(suspend=True)
    env.wait(100)
    sent = env.requests_of(env.settle)
    assert sent == []
    assert "will be retried" not in env.message()
    env.edit(suspend=False)
    env.settle()
    assert len(env.runs) == 2


def test_transiently_failed_task_is_not_rerun(env: IngestionEnvironment) -> None:
    env.start(BATCH, retryPolicy={"maxRetries": 1, "backoffSeconds": 60})
    id_ = env.task()
    env.druid.tasks.fail(id_, "the Overlord restarts")
    env.sync()
    env.druid.tasks.succeed(id_)
    env.wait(61)
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")
    assert env.runs == [id_]


@pytest.mark.parametrize("before", ["RUNNING", "FAILED"])
@pytest.mark.parametrize("ended", [True, False], ids=["ended", "runs on"])
def test_task_missing_for_90_seconds_is_not_rerun(
    env: IngestionEnvironment, before: str, *, ended: bool
) -> None:
    env.start(BATCH, retryPolicy={"maxRetries": 1, "backoffSeconds": 60})
    id_ = env.task()
    if before == "FAILED":  # as it may be for a moment while the Overlord restarts
        failed = {"id": id_, "statusCode": "FAILED", "errorMsg": "the Overlord restarts"}
        status_body = json.dumps({"task": id_, "status": failed})
        env.druid.faults.append(Fault("GET", f"{id_}/status", status=200, body=status_body))
        env.sync()
        assert env.condition() == ("False", "TaskFailed")
        env.wait(58)
    hide(env, id_, seconds=90)
    if ended:
        env.druid.tasks.succeed(id_)
    env.settle()
    assert env.condition() == (("True", "TaskSucceeded") if ended else ("Unknown", "TaskRunning"))
    assert env.runs == [id_]


def test_lost_task_is_retried_after_two_minutes(env: IngestionEnvironment) -> None:
    env.start(BATCH, retryPolicy={"maxRetries": 1, "backoffSeconds": 1})
    id_ = env.task()
    env.druid.tasks.forget(id_)
    env.settle()
    assert "will be retried" in env.message()
    assert env.runs == [id_]
    env.wait(120)
    env.settle()
    assert env.condition() == ("Unknown", "TaskRunning")
    assert len(env.runs) == 2


def hide(env: IngestionEnvironment, id_: str, *, seconds: int) -> None:
    """Sync every two seconds while Druid does not show a task."""
    none = f"Cannot find any task with id: [{id_}]"
    env.druid.faults.append(Fault("GET", f"{id_}/status", times=999, status=404, body=none))
    for _ in range(0, seconds, 2):
        env.sync()
        env.wait(2)
    env.druid.faults.clear()


def test_spec_change_stops_running_task_before_submitting_next(
    env: IngestionEnvironment,
) -> None:
    env.druid.behaviour.lingering = True
    env.start(A)
    old = env.task()
    env.edit(B)
    env.sync()
    env.sync()
    assert env.condition("Submitted") == ("Unknown", "Stopping")
    assert env.runs == [old]
    env.druid.tasks.end(old)
    env.settle()
    (new,) = env.running
    assert env.runs == [old, new]
    assert [entry["state"] for entry in env.status()["history"]] == ["Running", "Stopped"]
    assert env.status()["taskId"] == new
    assert env.status()["type"] == "DruidIngestionControllerUpdateSuccess"


def test_successful_run_is_remembered_after_many_rejected_edits(env: IngestionEnvironment) -> None:
    env.start(A)
    env.succeed()
    refusals = [Fault("POST", "/task", status=400, body='{"error":"no"}') for _ in range(5)]
    env.druid.faults.extend(refusals)
    for year in range(10, 15):
        env.edit(batch(f"20{year}-01-01/P1Y"))
        env.settle()
        assert env.condition() == ("False", "SubmissionRejected")
    env.edit(A)
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")
    assert len(env.runs) == 1


def test_lost_status_is_recovered_from_druid(env: IngestionEnvironment) -> None:
    env.make(A)
    for text in (A, B, A):
        env.edit(text)
        env.settle()
        env.succeed()
    last = env.status()["taskId"]
    env.lose_status()
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")
    assert env.status()["taskId"] == last
    assert len(env.runs) == 3


@pytest.mark.parametrize("lost", [True, False], ids=["lost", "old"])
def test_reverted_spec_runs_again_despite_lost_or_stale_status(
    env: IngestionEnvironment, *, lost: bool
) -> None:
    env.make(A)
    statuses = []
    for text in (A, B):
        env.edit(text)
        env.settle()
        env.succeed()
        statuses.append(env.status())
    if lost:
        env.lose_status()
    else:
        env.parents["load"]["status"] = statuses[0]
    env.edit(A)
    env.settle()
    assert len(set(env.runs)) == 3
    assert env.condition() == ("Unknown", "TaskRunning")
    assert env.status()["taskId"] == env.runs[-1]


def test_datasource_edit_with_lost_status_stops_previous_task(
    env: IngestionEnvironment,
) -> None:
    env.start(A)
    (old,) = env.runs
    env.lose_status()
    env.edit(edited(A, "spec", "dataSchema", "dataSource", value="another"))
    env.settle()
    assert env.druid.tasks[old].state == "FAILED"
    assert env.running == env.runs[1:]


def test_transient_404_does_not_cause_concurrent_tasks(env: IngestionEnvironment) -> None:
    env.start(A)
    id_ = env.task()
    env.edit(B)
    none = f"Cannot find any task with id: [{id_}]"
    env.druid.faults.append(Fault("GET", f"{id_}/status", times=2, status=404, body=none))
    for _ in range(6):
        env.sync()
        env.wait(5)
        assert len(env.running) <= 1
    assert env.druid.tasks[id_].state == "FAILED"
    assert len(env.running) == 1


def test_select_query_fails_without_retry(env: IngestionEnvironment) -> None:
    env.start('{"query": "SELECT 1"}', "sql", retryPolicy={"maxRetries": 3})
    env.succeed()
    assert env.condition() == ("False", "TaskFailed")
    assert "ingests nothing" in env.message()
    env.wait(7200)
    env.settle()
    assert len(env.runs) == 1


def test_rejection_reports_druid_message_and_is_not_retried(env: IngestionEnvironment) -> None:
    error_body = {"error": "druidException", "errorCode": "x", "errorMessage": "no such thing"}
    env.druid.faults.append(Fault("POST", "/task", status=400, body=json.dumps(error_body)))
    env.start(BATCH)
    assert env.condition() == ("False", "SubmissionRejected")
    assert env.message().count("no such thing") == 1
    assert "druidException" not in env.message()
    assert env.status()["type"] == "DruidIngestionControllerCreateFail"
    assert env.status()["taskId"] == ""
    env.wait(3600)
    sent = env.requests_of(env.settle)
    assert [one for one in sent if one.startswith("POST")] == []


def test_rejected_task_is_resubmitted_after_credential_change(env: IngestionEnvironment) -> None:
    env.druid.faults.append(Fault("POST", "/task", status=400, body='{"error":"no"}'))
    env.start(BATCH, auth=env.log_in(BasicAuth("admin", "a-long-password")))
    assert env.condition() == ("False", "SubmissionRejected")
    env.log_in(BasicAuth("admin", "another-password"))
    env.settle()
    assert env.condition() == ("Unknown", "TaskRunning")


@pytest.mark.parametrize("processed", [True, False])
def test_response_without_task_id_is_resolved_by_lookup(
    env: IngestionEnvironment, *, processed: bool
) -> None:
    env.make(BATCH)
    env.sync()
    env.druid.faults.append(
        Fault("POST", "/task", processed=processed, status=200, body="<html></html>")
    )
    env.sync()
    expected = ("True", "Submitted") if processed else ("False", "ProtocolError")
    assert env.condition("Submitted") == expected
    env.settle()
    assert env.condition("Submitted") == ("True", "Submitted")
    assert len(env.druid.tasks) == 1
    assert env.status()["type"] == "DruidIngestionControllerCreateSuccess"


@pytest.mark.parametrize(
    ("hidden", "expected"), [(1, ("True", "Submitted")), (2, ("False", "ProtocolError"))]
)
def test_submitted_task_returning_404_is_not_rejected_or_duplicated(
    env: IngestionEnvironment, hidden: int, expected: tuple[str, str]
) -> None:
    env.make(BATCH)
    env.sync()
    id_ = env.status()["history"][0]["id"]
    env.druid.faults.append(Fault("POST", processed=True))
    env.sync()
    none = f"Cannot find any task with id: [{id_}]"
    env.druid.faults.append(Fault("GET", f"/{id_}/status", times=hidden, status=404, body=none))
    env.sync()
    assert env.condition("Submitted") == expected
    env.settle()
    assert env.condition("Submitted") == ("True", "Submitted")
    assert len(env.druid.tasks) == 1


def test_new_task_not_yet_visible_is_not_reported_lost(
    env: IngestionEnvironment,
) -> None:
    env.make(BATCH)
    env.sync()
    id_ = env.status()["history"][0]["id"]
    none = f"Cannot find any task with id: [{id_}]"
    env.druid.faults.append(Fault("GET", f"/{id_}/status", times=2, status=404, body=none))
    env.sync()
    assert env.runs == [id_]
    assert env.condition() == ("Unknown", "TaskRunning")


def test_spec_change_under_explicit_task_id_is_conflict(env: IngestionEnvironment) -> None:
    text = text_of(9)
    env.start(text)
    env.edit(text.replace("9007199254740993 }", "9007199254740992 }"))
    env.settle()
    assert env.condition() == ("False", "IdConflict")
    assert env.runs == ["nightly-meter-load_2026-05-05"]
    env.edit(text)
    env.settle()
    assert env.condition() == ("Unknown", "TaskRunning")


def test_unresponsive_router_gets_one_request_per_sync(env: IngestionEnvironment) -> None:
    env.make(BATCH)
    env.sync()
    env.druid.faults.append(Fault(times=99))
    sent = env.requests_of(env.sync)
    assert len(sent) == 1


def test_nothing_is_submitted_while_suspended(env: IngestionEnvironment) -> None:
    env.start(BATCH, suspend=True)
    sent = env.requests_of(env.sync)
    assert sent == []
    assert env.conditions() == {
        "Accepted": ("True", "Accepted"),
        "Submitted": ("Unknown", "Suspended"),
        "Ready": ("Unknown", "Suspended"),
        "Suspended": ("True", "Suspended"),
    }
    assert env.status()["state"] == "Suspended"
    env.edit(suspend=False)
    env.settle()
    assert len(env.runs) == 1


def test_suspend_reports_that_running_task_continues(
    env: IngestionEnvironment,
) -> None:
    env.start(BATCH)
    env.edit(suspend=True)
    env.settle()
    assert env.condition("Suspended") == ("False", "NotSuspended")
    assert "does not stop a submitted task" in env.message()
    env.succeed()
    assert env.condition() == ("True", "TaskSucceeded")


@pytest.mark.parametrize(
    ("hadoop", "reason"), [("removed", "HadoopRemoved"), ("disabled", "HadoopDisabled")]
)
def test_removed_or_disabled_hadoop_has_own_reason(
    env: IngestionEnvironment, hadoop: Literal["removed", "disabled"], reason: str
) -> None:
    env.druid.behaviour.hadoop = hadoop
    env.start(HADOOP, "index-hadoop", retryPolicy={"maxRetries": 3, "backoffSeconds": 1})
    assert env.condition() == ("False", reason)


def test_unknown_hadoop_task_type_reports_hadoop_removed(env: IngestionEnvironment) -> None:
    error = "Could not resolve type id 'index_hadoop' as a subtype of `Task` known type ids = []"
    fault = Fault("POST", "/task", status=400, body=json.dumps({"error": error}))
    env.druid.faults.append(fault)
    env.start(HADOOP, "index-hadoop")
    assert env.condition() == ("False", "HadoopRemoved")
    assert env.status()["taskId"] == ""


@pytest.mark.parametrize("ended", ["succeed", "fail"])
def test_finished_batch_syncs_from_status_alone(env: IngestionEnvironment, ended: str) -> None:
    env.start(BATCH, auth=env.log_in(BasicAuth("admin", "a-long-password")))
    if ended == "succeed":
        env.druid.tasks.succeed(env.task())
    else:
        env.druid.tasks.fail(env.task(), "no such file")
    env.settle()
    before = deepcopy(env.status())
    assert before["conditions"][2]["status"] == str(ended == "succeed")
    # The sync must neither parse the ingestion spec nor read from Kubernetes.
    env.parents["load"]["spec"]["ingestion"]["spec"] = "{"
    env.kubernetes.requests.clear()
    sent = env.requests_of(env.sync)
    assert sent == []
    assert env.kubernetes.requests == []
    assert env.status() == before


def test_deleted_or_recreated_object_sends_no_druid_requests(env: IngestionEnvironment) -> None:
    parent = env.make(BATCH)
    request = env.request()
    for existing in ({}, {"load": parent | {"metadata": {**parent["metadata"], "uid": "another"}}}):
        env.parents = existing
        with pytest.raises(ParentDeleted):
            env.hooks.sync(request, env.services())
    assert env.druid.seen == []


def test_export_succeeds_despite_select_datasource(env: IngestionEnvironment) -> None:
    """MSQControllerTask.getDataSourceForTaskMetadata gives exports the datasource of a SELECT."""
    env.start("INSERT INTO EXTERN(local(exportPath => '/x')) AS CSV SELECT * FROM docks", "sql")
    env.succeed()
    assert env.condition() == ("True", "TaskSucceeded")


def test_request_for_a_replaced_object_asks_for_a_resync(env: IngestionEnvironment) -> None:
    env.make()
    stale = env.request()
    env.rebuild_cluster()
    rendered = respond(env.hooks, "sync", stale, env.services)
    assert json.loads(rendered.body) == {"status": {}, "children": [], "resyncAfterSeconds": 5}
