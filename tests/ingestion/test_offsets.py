"""Stored offsets of another stream, as the finished tasks of a supervisor reveal them."""

import json
from copy import deepcopy

import pytest

from hooks_demo.druid.server import Fault
from tests.support.druid.environment import KAFKA, KINESIS, edited
from tests.support.druid.supervisors import CLICKS, run, start_task

OLD = "shop.checkout.v3"
BOTH = [f"{OLD}:0", "shop.new:0"]
RUNNING, CONFLICT = ("True", "SupervisorRunning"), ("False", "OffsetsConflict")
DAY = 24 * 3600
NO_WARNING = "the spec is valid"
WILL_FAIL = "its tasks will fail to publish"
ADDED_TOPICS = "Druid discards those of added topics"
UNKNOWN_TOPICS = "they may conflict with its topics, which it has not found yet"
UNCHECKED = "the stored offsets could not be checked"
RESET = "DataSourceMetadata is not found while reset"


def publish_error(stored):
    """Return the start of the error of Druid 33."""
    return (
        "java.util.concurrent.ExecutionException: org.apache.druid.java.util.common.ISE: Failed to"
        " publish segments because of [Inconsistency between stored metadata state"
        "[KafkaDataSourceMetadata{SeekableStreamStartSequenceNumbers="
        f"SeekableStreamEndSequenceNumbers{{stream='{stored}', partitionSequenceNumberMap={{0=3}}"
    )


def finish_task(env, *, rows=3, unparseable=0, error="", seconds=60, **options):
    task = start_task(env, **options)
    env.wait(seconds)
    if error:
        env.druid.tasks.fail(task.id, error)
    else:
        env.druid.tasks.succeed(task.id, processed=rows, unparseable=unparseable)
    return task


def change_stream(env, text=KAFKA, partitions=("0",), **io_config):
    for key, value in io_config.items():
        text = edited(text, "spec", "ioConfig", key, value=value)
    env.edit(text)
    env.settle()
    env.druid.supervisors[env.status()["taskId"]].partitions = partitions


def purge_tasks(env):
    for id_ in list(env.druid.tasks):
        env.druid.tasks.forget(id_)


def warning(env):
    return env.message("Accepted")


@pytest.fixture
def conflict(env):
    run(env)
    finish_task(env)
    change_stream(env, topic="new")
    finish_task(env, error=publish_error(OLD))
    env.settle()
    assert env.condition() == CONFLICT
    assert warning(env) == NO_WARNING
    return env


@pytest.fixture
def widened(env):
    """A pattern has added a topic, and a task has published."""
    run(env)
    finish_task(env)
    change_stream(env, partitions=BOTH, topic=None, topicPattern="shop.*")
    env.settle()
    assert env.condition() == RUNNING
    assert ADDED_TOPICS in warning(env)
    finish_task(env)
    env.settle()
    assert env.condition() == RUNNING
    assert ADDED_TOPICS in warning(env)
    return env


@pytest.mark.parametrize(
    ("text", "change", "partitions", "expected"),
    [
        (KAFKA, {"topic": "new"}, ["0"], WILL_FAIL),
        (KAFKA, {"topic": None, "topicPattern": "ne.*"}, ["new:0"], WILL_FAIL),
        # A Kinesis supervisor shows its shards only once it has a task.
        (KINESIS, {"stream": "new"}, ["shardId-000000000000"], UNKNOWN_TOPICS),
    ],
    ids=["topic", "pattern", "kinesis"],
)
def test_changed_stream_warns_then_fails_until_offsets_are_reset(
    env, text, change, partitions, expected
):
    run(env, text, json.loads(text)["type"])
    old = finish_task(env).payload["ioConfig"]["startSequenceNumbers"]["stream"]
    change_stream(env, text, partitions, **change)
    env.settle()
    assert env.condition() == RUNNING
    assert expected in warning(env)
    assert repr(old) in env.message("Accepted")

    finish_task(env, error=publish_error(old))
    finish_task(env, error="No task in the corresponding pending completion taskGroup[0] succeeded")
    env.settle()
    assert env.condition() == CONFLICT
    assert warning(env) == NO_WARNING
    assert f"POST /druid/indexer/v1/supervisor/{env.status()['taskId']}/reset" in env.message()
    assert [one for one in env.druid.seen if "reset" in one] == []

    finish_task(env, error=RESET)
    env.settle()
    assert env.condition() == RUNNING
    assert warning(env) == NO_WARNING


def test_stream_without_stored_offsets_is_changed_silently(env):
    run(env)
    finish_task(env, rows=0)
    change_stream(env, topic="new")
    env.settle()
    assert env.condition() == RUNNING
    assert warning(env) == NO_WARNING


def test_task_that_keeps_no_rows_stores_the_first_offsets(env):
    run(env)
    finish_task(env, rows=0, unparseable=3)
    change_stream(env, topic="new")
    env.settle()
    assert env.condition() == RUNNING
    assert WILL_FAIL in warning(env)


def test_pattern_is_reported_only_once_it_adds_a_topic(env):
    run(env)
    finish_task(env)
    change_stream(env, partitions=BOTH[:1], topic=None, topicPattern="shop.*")
    finish_task(env)
    env.settle()
    assert env.condition() == RUNNING
    assert warning(env) == NO_WARNING
    env.druid.supervisors[CLICKS].partitions = BOTH
    env.settle()
    assert env.condition() == RUNNING
    assert ADDED_TOPICS in warning(env)
    assert "'shop.new'" in env.message("Accepted")


def test_added_topic_is_reported_after_tasks_and_previous_topic_are_gone(widened):
    finish_task(widened, partitions=BOTH[1:])
    widened.settle()
    assert widened.condition() == RUNNING
    assert ADDED_TOPICS in warning(widened)
    purge_tasks(widened)
    widened.druid.supervisors[CLICKS].partitions = BOTH[1:]
    finish_task(widened)
    widened.settle()
    assert widened.condition() == RUNNING
    assert ADDED_TOPICS in warning(widened)
    assert "'shop.new'" in widened.message("Accepted")


def test_task_is_not_judged_until_supervisor_has_found_its_topics(env):
    run(env)
    finish_task(env)
    change_stream(env, partitions=(), topic=None, topicPattern="shop.*")
    finish_task(env, partitions=BOTH[1:])
    env.settle()
    assert env.condition() == RUNNING
    assert UNKNOWN_TOPICS in warning(env)
    env.druid.supervisors[CLICKS].partitions = BOTH
    env.settle()
    assert env.condition() == RUNNING
    assert ADDED_TOPICS in warning(env)


def test_status_of_0_6_finds_added_topic_in_old_tasks(widened):
    for _ in range(30):
        finish_task(widened, seconds=3 * 3600)
    del widened.status()["storedOffsets"]
    widened.settle()
    assert widened.condition() == RUNNING
    assert ADDED_TOPICS in warning(widened)


@pytest.mark.parametrize(
    ("committed", "expected"),
    [(BOTH[:1], ADDED_TOPICS), ([], NO_WARNING), (BOTH, NO_WARNING)],
    ids=["untouched", "reset", "set"],
)
def test_suspension_shows_whether_added_topic_still_lacks_offsets(widened, committed, expected):
    supervisor = widened.druid.supervisors[CLICKS]
    supervisor.committed = BOTH[:1]
    widened.edit(suspend=True)
    widened.settle()
    assert widened.condition() == ("True", "Suspended")
    assert ADDED_TOPICS in warning(widened)
    supervisor.committed = committed
    widened.edit(suspend=False)
    widened.settle()
    finish_task(widened)
    widened.settle()
    assert widened.condition() == RUNNING
    assert expected in warning(widened)


def test_reset_or_return_ends_warning_about_added_topic(widened):
    change_stream(widened)
    widened.settle()
    assert widened.condition() == RUNNING
    assert warning(widened) == NO_WARNING
    change_stream(widened, partitions=BOTH, topic=None, topicPattern="shop.*")
    widened.settle()
    assert widened.condition() == RUNNING
    assert ADDED_TOPICS in warning(widened)
    finish_task(widened, error=RESET)
    finish_task(widened)
    widened.settle()
    assert widened.condition() == RUNNING
    assert warning(widened) == NO_WARNING


def test_pattern_with_both_topics_turns_conflict_into_warning(conflict):
    change_stream(conflict, partitions=[f"{OLD}:0", "new:0"], topic=None, topicPattern=".*")
    conflict.settle()
    assert conflict.condition() == RUNNING
    assert ADDED_TOPICS in warning(conflict)
    finish_task(conflict)
    conflict.settle()
    assert conflict.condition() == RUNNING
    assert ADDED_TOPICS in warning(conflict)


def test_conflict_outlasts_scaling_edits_and_its_tasks(conflict):
    history = conflict.druid.supervisors.history[CLICKS]
    history.insert(0, history[0] | {"version": conflict.druid.behaviour.time()})  # the autoscaler
    conflict.settle()
    assert conflict.condition() == CONFLICT
    assert warning(conflict) == NO_WARNING
    purge_tasks(conflict)
    change_stream(conflict, topic="newer")
    conflict.settle()
    assert conflict.condition() == CONFLICT
    assert warning(conflict) == NO_WARNING


def test_task_that_runs_for_days_is_seen(env):
    run(env)
    finish_task(env, seconds=3 * DAY)
    change_stream(env, topic="new")
    env.settle()
    assert env.condition() == RUNNING
    assert WILL_FAIL in warning(env)
    finish_task(env, error=publish_error(OLD), seconds=3 * DAY)
    env.settle()
    assert env.condition() == CONFLICT
    assert warning(env) == NO_WARNING


def test_task_that_finishes_after_a_newer_one_is_seen(env):
    run(env)
    slow = start_task(env)
    finish_task(env, rows=0)
    env.settle()
    assert env.condition() == RUNNING
    assert warning(env) == NO_WARNING
    env.druid.tasks.fail(slow.id, publish_error("older"))
    env.settle()
    assert env.condition() == CONFLICT
    assert warning(env) == NO_WARNING


def test_steady_supervisor_reads_no_task(env):
    run(env)
    finish_task(env)
    env.settle()
    finish_task(env)
    sent = env.requests_of(env.sync)
    assert [one for one in sent if "/task/" in one] == []


def test_offsets_of_another_supervisor_id_are_forgotten(conflict):
    text = edited(KAFKA, "spec", "dataSchema", "dataSource", value="other")
    change_stream(conflict, text, topic="new")
    conflict.settle()
    assert conflict.condition() == RUNNING
    assert warning(conflict) == NO_WARNING


def test_older_crd_that_prunes_the_offsets_causes_no_further_write(conflict):
    del conflict.status()["storedOffsets"]
    before = deepcopy(conflict.status())
    conflict.wait(60)
    conflict.sync()
    offsets = conflict.status().pop("storedOffsets")
    assert offsets["stream"] == OLD
    assert conflict.status() == before


def test_return_to_previous_stream_ends_conflict(conflict):
    change_stream(conflict)
    conflict.settle()
    assert conflict.condition() == RUNNING
    assert warning(conflict) == NO_WARNING


def test_only_task_that_publishes_rows_ends_conflict(conflict):
    finish_task(conflict, rows=0)
    finish_task(conflict, rows=0, unparseable=3)
    conflict.settle()
    assert conflict.condition() == CONFLICT
    assert warning(conflict) == NO_WARNING
    finish_task(conflict)
    conflict.settle()
    assert conflict.condition() == RUNNING
    assert warning(conflict) == NO_WARNING


def test_conflict_is_only_a_warning_after_suspension_in_which_reset_is_invisible(conflict):
    for suspend in (True, False):
        conflict.edit(suspend=suspend)
        conflict.settle()
    conflict.settle()
    assert conflict.condition() == RUNNING
    assert WILL_FAIL in warning(conflict)


def test_conflict_survives_failed_read_and_lost_status(conflict):
    conflict.druid.faults.append(Fault("GET", "/v1/tasks", status=500))
    conflict.sync()
    assert conflict.condition() == CONFLICT
    conflict.lose_status()
    conflict.settle()
    assert conflict.condition() == CONFLICT
    assert warning(conflict) == NO_WARNING


def test_failed_task_list_only_warns_about_healthy_supervisor(env):
    run(env)
    env.druid.faults.append(Fault("GET", "/v1/tasks", times=99, status=500))
    env.settle()
    assert env.condition() == RUNNING
    assert UNCHECKED in warning(env)


def test_error_that_druid_27_truncates_is_read_from_report(env):
    run(env)
    task = finish_task(env, error=publish_error("older"))
    task.error = f"{task.error[:100]}..."
    env.settle()
    assert env.condition() == CONFLICT
    assert warning(env) == NO_WARNING


def test_failure_on_offsets_of_same_stream_is_left_to_druid(env):
    run(env)
    finish_task(env, error=publish_error(OLD))
    env.settle()
    assert env.condition() == RUNNING
    assert warning(env) == NO_WARNING


def test_object_recreated_with_other_topic_on_druid_34_reports_its_own_tasks(env):
    env.druid.behaviour.version = "34.0.0"
    run(env)
    env.delete()
    env.settle()
    run(env, edited(KAFKA, "spec", "ioConfig", "topic", value="new"))
    finish_task(env, error=publish_error(OLD), supervisor_id=f"{CLICKS}.other")
    env.settle()
    assert env.condition() == RUNNING
    assert warning(env) == NO_WARNING
    finish_task(env, error=publish_error(OLD))
    env.settle()
    assert env.condition() == CONFLICT
    assert warning(env) == NO_WARNING
