"""A changed topic or topic pattern, which Druid 33 accepts although it has the previous offsets."""

import re

import pytest

from tests.e2e.druid import specs
from tests.e2e.druid.specs import ROWS
from tests.support.druid.real.releases import STREAMING
from tests.support.server.process import until

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])

NO_WARNING = "the spec is valid"


class Stream:
    """A DruidIngestion that has read three rows from one topic, while another has six."""

    def __init__(self, env, kafka, datasource):
        self.env, self.server, self.datasource = env, env.druid, datasource
        self.path = f"/druid/indexer/v1/supervisor/{datasource}"
        self.old = f"{datasource}.old"
        self.new = f"{datasource}.new"
        kafka.produce(self.old, ROWS)
        kafka.produce(self.new, ROWS * 2)
        self.document = specs.stream(datasource, self.old, kafka.address)
        env.make(self.document, "kafka")
        env.until("SupervisorRunning")
        self.publish(3, "SUCCESS")

    def edit(self, **io_config):
        self.document["spec"]["ioConfig"] |= io_config
        self.env.edit(self.document)
        self.env.sync()
        self.env.until("SupervisorRunning")

    def reading(self):
        """Return the tasks that the supervisor has seen start, once no other is publishing."""
        status = self.status()
        started = [task["id"] for task in status["activeTasks"] if task["startTime"]]
        return [] if status["publishingTasks"] else started

    def publish(self, rows, result):
        """Once the datasource has these rows, end the task as its taskDuration would."""
        until(lambda: self.server.rows(self.datasource) == rows and self.reading())
        (task,) = self.reading()
        self.server.call("POST", f"{self.path}/taskGroups/handoff", {"taskGroupIds": [0]})
        until(lambda: self.server.tasks(self.datasource)[task] != "RUNNING")
        assert self.server.tasks(self.datasource)[task] == result

    def status(self):
        return self.server.call("GET", f"{self.path}/status")["payload"]

    def thrown_away(self):
        """Count the rows that the reading tasks have filtered out."""
        groups = self.server.call("GET", f"{self.path}/stats").values()
        totals = (task.get("totals", {}) for group in groups for task in group.values())
        return sum(one.get("buildSegments", {}).get("thrownAway", 0) for one in totals)

    def suspend(self):
        self.env.edit(suspend=True)
        self.env.sync()
        self.env.until("Suspended")
        until(lambda: "RUNNING" not in self.server.tasks(self.datasource).values())

    def resume(self):
        self.env.edit(suspend=False)
        self.env.sync()
        self.env.until("SupervisorRunning")

    def warning(self):
        return self.env.message("Accepted")


@pytest.fixture
def stream(env, kafka, datasource):
    return Stream(env, kafka, datasource)


@pytest.mark.parametrize("field", ["topic", "topicPattern"])
def test_conflict_is_reported_and_printed_reset_resumes_ingestion(env, server, stream, field):
    stream.edit(**{"topic": None, field: stream.new})
    until(lambda: env.sync() and repr(stream.old) in stream.warning())

    stream.publish(9, "FAILED")
    status = env.until("OffsetsConflict")
    assert status["supervisor"]["healthy"] is True

    until(stream.reading)  # a reset does not stop a task that the supervisor has only just created
    (request,) = re.findall(r"(POST) (/\S+)", env.message())
    server.call(*request)
    env.until("SupervisorRunning")
    env.sync()
    assert stream.warning() == NO_WARNING
    stream.publish(9, "SUCCESS")
    env.sync()
    assert stream.warning() == NO_WARNING
    assert env.condition() == ("True", "SupervisorRunning")


def test_conflict_outlasts_edit_and_task_without_rows_until_return(env, server, kafka, stream):
    stream.edit(topic=stream.new)
    stream.publish(9, "FAILED")
    env.until("OffsetsConflict")

    schema = stream.document["spec"]["dataSchema"]
    schema["transformSpec"] = {"filter": {"type": "selector", "dimension": "dock", "value": "none"}}
    env.edit(stream.document)
    until(lambda: env.sync() and env.status()["history"][0]["attempt"] == 3)
    env.until("OffsetsConflict")
    until(lambda: server.rows(stream.datasource) == 3 and stream.thrown_away() == 6)
    stream.publish(3, "SUCCESS")
    env.sync()
    assert env.condition() == ("False", "OffsetsConflict")

    del schema["transformSpec"]
    # On the same day, the row would get the segment ID of the failed task, for which an Indexer
    # can return that task's rows until the segment is handed off.
    kafka.produce(stream.old, [ROWS[0] | {"at": "2026-03-02T06:15:00Z"}])
    stream.edit(topic=stream.old)
    stream.publish(4, "SUCCESS")
    env.sync()
    assert stream.warning() == NO_WARNING
    assert env.condition() == ("True", "SupervisorRunning")


def test_added_topic_is_reported_until_documented_procedure_stores_its_offsets(
    env, server, kafka, stream
):
    pattern = f"{stream.datasource}.*"
    stream.edit(topic=None, topicPattern=pattern)
    stream.publish(9, "SUCCESS")
    env.sync()
    assert repr(stream.new) in stream.warning()
    assert env.condition() == ("True", "SupervisorRunning")

    stream.suspend()
    until(lambda: stream.status().get("latestOffsets"))
    env.sync()
    assert repr(stream.new) in stream.warning()
    latest = stream.status()["latestOffsets"]
    server.call("POST", f"{stream.path}/reset")
    until(lambda: env.sync() and stream.warning() == NO_WARNING)
    partitions = {"type": "end", "stream": pattern, "partitionOffsetMap": latest}
    server.call("POST", f"{stream.path}/resetOffsets", {"type": "kafka", "partitions": partitions})
    until(lambda: stream.status()["aggregateLag"] == 0)

    for rows in (10, 11):  # without the procedure, each resume reads the added topic again
        kafka.produce(stream.new, ROWS[:1])
        stream.resume()
        until(lambda rows=rows: server.rows(stream.datasource) == rows)
        stream.suspend()
        env.sync()
        assert stream.warning() == NO_WARNING
    assert server.rows(stream.datasource) == 11


def test_documented_procedure_changes_topic_without_conflict(env, server, stream):
    stream.suspend()
    server.call("POST", f"{stream.path}/reset")
    env.delete()
    env.until_gone()
    stream.document["spec"]["ioConfig"]["topic"] = stream.new
    env.make(stream.document, "kafka")
    env.until("SupervisorRunning")
    stream.publish(9, "SUCCESS")
    env.sync()
    assert stream.warning() == NO_WARNING
    assert env.condition() == ("True", "SupervisorRunning")
