"""A changed topic or topic pattern, which Druid 33 accepts although it has the previous offsets."""

from __future__ import annotations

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
        self.old, self.new = f"{datasource}.old", f"{datasource}.new"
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
        status = self.server.call("GET", f"{self.path}/status")["payload"]
        started = [task["id"] for task in status["activeTasks"] if task["startTime"]]
        return [] if status["publishingTasks"] else started

    def publish(self, rows, result):
        """Once the datasource has these rows, end the task as its taskDuration would."""
        until(lambda: self.server.rows(self.datasource) == rows and self.reading())
        (task,) = self.reading()
        self.server.call("POST", f"{self.path}/taskGroups/handoff", {"taskGroupIds": [0]})
        until(lambda: self.server.tasks(self.datasource)[task] != "RUNNING")
        assert self.server.tasks(self.datasource)[task] == result

    def warning(self):
        self.env.sync()
        return self.env.message("Accepted")


@pytest.fixture
def stream(env, kafka, datasource):
    return Stream(env, kafka, datasource)


@pytest.mark.parametrize("field", ["topic", "topicPattern"])
def test_conflict_is_reported_and_printed_reset_resumes_ingestion(env, server, stream, field):
    stream.edit(**{"topic": None, field: stream.new})
    until(lambda: repr(stream.old) in stream.warning())

    stream.publish(9, "FAILED")
    assert env.until("OffsetsConflict")["supervisor"]["healthy"] is True

    until(stream.reading)  # a reset does not stop a task that the supervisor has only just created
    (request,) = re.findall(r"(POST) (/\S+)", env.message())
    server.call(*request)
    env.until("SupervisorRunning")
    assert stream.warning() == NO_WARNING
    stream.publish(9, "SUCCESS")
    assert (stream.warning(), env.condition()) == (NO_WARNING, ("True", "SupervisorRunning"))


def test_pattern_that_matches_previous_topic_needs_no_reset(env, stream):
    stream.edit(topic=None, topicPattern=f"{stream.datasource}.*")
    assert stream.warning() == NO_WARNING
    stream.publish(9, "SUCCESS")
    assert (stream.warning(), env.condition()) == (NO_WARNING, ("True", "SupervisorRunning"))


def test_documented_procedure_changes_topic_without_conflict(env, server, stream):
    env.edit(suspend=True)
    env.sync()
    env.until("Suspended")
    until(lambda: "RUNNING" not in server.tasks(stream.datasource).values())
    server.call("POST", f"{stream.path}/reset")
    env.delete()
    env.until_gone()
    stream.document["spec"]["ioConfig"]["topic"] = stream.new
    env.make(stream.document, "kafka")
    env.until("SupervisorRunning")
    stream.publish(9, "SUCCESS")
    assert (stream.warning(), env.condition()) == (NO_WARNING, ("True", "SupervisorRunning"))
