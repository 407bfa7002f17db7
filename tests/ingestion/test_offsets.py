"""Stored offsets of another stream, as the finished tasks of a supervisor reveal them."""

from __future__ import annotations

import json

import pytest

from hooks_demo.druid.server import Fault
from tests.support.druid.environment import KAFKA, KINESIS, edited
from tests.support.druid.supervisors import CLICKS, run

OLD = "shop.checkout.v3"
RUNNING, CONFLICT = ("True", "SupervisorRunning"), ("False", "OffsetsConflict")
NO_WARNING = "the spec is valid"
RESET = "DataSourceMetadata is not found while reset"


def publish_error(stored):
    """Return the start of the error of Druid 33."""
    return (
        "java.util.concurrent.ExecutionException: org.apache.druid.java.util.common.ISE: Failed to"
        " publish segments because of [Inconsistency between stored metadata state"
        "[KafkaDataSourceMetadata{SeekableStreamStartSequenceNumbers="
        f"SeekableStreamEndSequenceNumbers{{stream='{stored}', partitionSequenceNumberMap={{0=3}}"
    )


def finish_task(env, *, rows=3, error="", supervisor_id=""):
    """Let a task of the only supervisor end."""
    (supervisor,) = env.druid.supervisors.values()
    type_, datasource = f"index_{supervisor.spec['type']}", supervisor.status["dataSource"]
    start = {
        "stream": supervisor.status["stream"],
        "partitionSequenceNumberMap": dict.fromkeys(supervisor.partitions or ["0"], 0),
    }
    payload = {
        "groupId": f"{type_}_{supervisor_id or supervisor.id}",
        "ioConfig": {"startSequenceNumbers": start},
    }
    env.wait(5)
    task = env.druid.tasks.add(f"task{len(env.druid.tasks)}", type_, datasource, payload)
    env.wait(60)
    if error:
        env.druid.tasks.fail(task.id, error)
    else:
        env.druid.tasks.succeed(task.id, processed=rows)
    return task


def change_stream(env, text=KAFKA, partitions=("0",), **io_config):
    for key, value in io_config.items():
        text = edited(text, "spec", "ioConfig", key, value=value)
    env.edit(text)
    env.settle()
    (supervisor,) = env.druid.supervisors.values()
    supervisor.partitions = partitions


def seen(env):
    """Sync, and return the Ready condition and whether there is a warning."""
    env.settle()
    return env.condition(), env.message("Accepted") != NO_WARNING


@pytest.fixture
def conflict(env):
    run(env)
    finish_task(env)
    change_stream(env, topic="new")
    finish_task(env, error=publish_error(OLD))
    assert seen(env) == (CONFLICT, False)
    return env


@pytest.mark.parametrize(
    ("text", "change", "partitions"),
    [
        (KAFKA, {"topic": "new"}, ["0"]),
        (KAFKA, {"topic": None, "topicPattern": "ne.*"}, ["new:0"]),
        (KINESIS, {"stream": "new"}, ["shardId-000000000000"]),
    ],
    ids=["topic", "pattern", "kinesis"],
)
def test_changed_stream_warns_then_fails_until_offsets_are_reset(env, text, change, partitions):
    run(env, text, json.loads(text)["type"])
    old = finish_task(env).payload["ioConfig"]["startSequenceNumbers"]["stream"]
    change_stream(env, text, partitions, **change)
    assert seen(env) == (RUNNING, True)
    assert repr(old) in env.message("Accepted")

    finish_task(env, error=publish_error(old))
    finish_task(env, error="No task in the corresponding pending completion taskGroup[0] succeeded")
    assert seen(env) == (CONFLICT, False)
    assert f"POST /druid/indexer/v1/supervisor/{env.status()['taskId']}/reset" in env.message()
    assert [one for one in env.druid.seen if "reset" in one] == []

    finish_task(env, error=RESET)
    assert seen(env) == (RUNNING, False)


def test_stream_without_stored_offsets_is_changed_silently(env):
    run(env)
    finish_task(env, rows=0)
    change_stream(env, topic="new")
    assert seen(env) == (RUNNING, False)


def test_pattern_that_matches_previous_topic_keeps_its_offsets(env):
    run(env)
    finish_task(env)
    change_stream(env, partitions=[f"{OLD}:0", "shop.new:0"], topic=None, topicPattern="shop.*")
    assert seen(env) == (RUNNING, False)


def test_return_to_previous_stream_ends_conflict(conflict):
    change_stream(conflict)
    assert seen(conflict) == (RUNNING, False)


def test_only_task_that_publishes_rows_ends_conflict(conflict):
    finish_task(conflict, rows=0)
    assert seen(conflict) == (CONFLICT, False)
    finish_task(conflict)
    assert seen(conflict) == (RUNNING, False)


def test_conflict_is_only_a_warning_after_suspension_in_which_reset_is_invisible(conflict):
    for suspend in (True, False):
        conflict.edit(suspend=suspend)
        conflict.settle()
    assert seen(conflict) == (RUNNING, True)


def test_conflict_survives_failed_read_and_lost_status(conflict):
    conflict.druid.faults.append(Fault("GET", "/v1/tasks", status=500))
    conflict.sync()
    assert conflict.condition() == CONFLICT
    conflict.lose_status()
    assert seen(conflict) == (CONFLICT, False)


def test_failed_task_list_only_warns_about_healthy_supervisor(env):
    run(env)
    env.druid.faults.append(Fault("GET", "/v1/tasks", times=99, status=500))
    assert seen(env) == (RUNNING, True)


def test_error_that_druid_27_truncates_is_read_from_report(env):
    run(env)
    task = finish_task(env, error=publish_error("older"))
    task.error = f"{task.error[:100]}..."
    assert seen(env) == (CONFLICT, False)


def test_failure_on_offsets_of_same_stream_is_left_to_druid(env):
    run(env)
    finish_task(env, error=publish_error(OLD))
    assert seen(env) == (RUNNING, False)


def test_object_recreated_with_other_topic_on_druid_34_reports_its_own_tasks(env):
    env.druid.behaviour.version = "34.0.0"
    run(env)
    env.delete()
    env.settle()
    run(env, edited(KAFKA, "spec", "ioConfig", "topic", value="new"))
    finish_task(env, error=publish_error(OLD), supervisor_id=f"{CLICKS}.other")
    assert seen(env) == (RUNNING, False)
    finish_task(env, error=publish_error(OLD))
    assert seen(env) == (CONFLICT, False)
