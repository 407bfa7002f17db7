"""Sequences of edits and faults on a real Druid cause no duplicate, lost or orphaned work."""

import secrets
import signal
from copy import deepcopy

import pytest

from tests.e2e.druid import specs
from tests.e2e.druid.source import HeldSource
from tests.e2e.druid.specs import DAY, ROWS
from tests.support.druid.real.environment import RealIngestionEnvironment
from tests.support.druid.real.kafka import KafkaBroker
from tests.support.druid.real.releases import STREAMING
from tests.support.druid.real.server import DruidServer
from tests.support.server.process import until

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])
SUPERVISORS = "/druid/indexer/v1/supervisor"


def states(server: DruidServer, datasource: str) -> list[str]:
    """Return the states of a datasource's tasks."""
    return sorted(server.tasks(datasource).values())


def test_quickly_reverted_edit_leaves_one_running_task(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, held: HeldSource
) -> None:
    a = specs.native(datasource, held.input_source)
    env.make(a)
    env.until("TaskRunning")
    for document in (specs.batch(datasource), a):
        env.edit(document)
        env.sync()
    env.until("TaskRunning")
    assert states(server, datasource) == ["FAILED", "RUNNING"]
    held.release()
    task = env.until("TaskSucceeded")["task"]
    assert task["rows"]["processed"] == len(ROWS)


def test_concurrent_identical_syncs_submit_one_task(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    env.make(specs.batch(datasource))
    env.sync()
    env.sync_concurrently(20)
    env.until("TaskSucceeded")
    assert states(server, datasource) == ["SUCCESS"]


@pytest.mark.parametrize("lost", [True, False], ids=["lost", "old"])
def test_edit_after_lost_or_stale_status_runs_new_task(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, *, lost: bool
) -> None:
    a = specs.batch(datasource)
    b = specs.batch(datasource, ROWS[:1])
    env.make(a)
    old = env.until("TaskSucceeded")
    env.edit(b)
    env.sync()
    second = env.until("TaskSucceeded")["taskId"]
    if lost:
        env.lose_status()
    else:
        env.parents["load"]["status"] = old
    env.edit(a)
    env.sync()
    third = env.until("TaskSucceeded")["taskId"]
    assert server.tasks(datasource) == dict.fromkeys({old["taskId"], second, third}, "SUCCESS")
    assert len({old["taskId"], second, third}) == 3


def test_deletion_during_startup_leaves_no_running_task(
    env: RealIngestionEnvironment, server: DruidServer, kafka: KafkaBroker, datasource: str
) -> None:
    kafka.produce(datasource, ROWS)
    env.make(specs.stream(datasource, datasource, kafka.address), "kafka")
    env.sync()
    env.sync()
    until(lambda: server.tasks(datasource))
    env.delete()
    env.until_gone()
    assert "RUNNING" not in states(server, datasource)
    assert datasource not in server.call("GET", SUPERVISORS)


class Stream:
    """A supervisor with a topic of its own, and how many messages were sent to it."""

    def __init__(
        self, env: RealIngestionEnvironment, server: DruidServer, kafka: KafkaBroker
    ) -> None:
        self.env, self.server, self.kafka = env, server, kafka
        self.name = f"docks_{secrets.token_hex(4)}"
        self.document = specs.stream(self.name, self.name, kafka.address)
        self.sent = 0

    def more(self) -> None:
        """Send a hundred messages, each with its number."""
        numbers = range(self.sent, self.sent + 100)
        self.kafka.produce(
            self.name, [{"at": f"{DAY}T12:00:00Z", "dock": "D", "free": n} for n in numbers]
        )
        self.sent += 100

    def edit(self, *, keep: bool = True, suspend: bool = False, **io_config: object) -> None:
        """Change ioConfig, permanently or until the next edit, and sync once."""
        edited = deepcopy(self.document)
        edited["spec"]["ioConfig"] |= io_config
        self.document = edited if keep else self.document
        self.env.edit(edited, suspend=suspend)
        self.env.sync()

    def until(self, reason: str) -> None:
        """Send some more, and wait for a reason."""
        self.more()
        self.env.until(reason)


def is_suspended_before_it_begins(stream: Stream) -> None:
    stream.env.make(stream.document, "kafka", suspend=True)
    stream.until("Suspended")
    stream.edit(suspend=False)
    stream.until("SupervisorRunning")


def is_edited_three_times_within_seconds(stream: Stream) -> None:
    for duration in ("PT30M", "PT1H", "PT30M"):
        stream.edit(taskDuration=duration)
    stream.until("SupervisorRunning")


def is_refused_and_suspended_all_the_same(stream: Stream) -> None:
    stream.edit(taskCount="many", keep=False)
    stream.until("SubmissionRejected")
    stream.edit(taskCount="many", keep=False, suspend=True)
    stream.until("SubmissionRejected")
    assert stream.server.call("GET", f"{SUPERVISORS}/{stream.name}")["suspended"] is True


def is_refused_another_datasource(stream: Stream) -> None:
    moved = deepcopy(stream.document)
    moved["spec"]["dataSchema"]["dataSource"] = f"{stream.name}_2"
    moved["spec"]["ioConfig"]["taskCount"] = "many"
    stream.env.edit(moved, suspend=False)
    stream.env.sync()
    stream.until("SubmissionRejected")
    assert stream.server.call("GET", SUPERVISORS) == [stream.name]


def has_its_status_lost_and_then_an_old_one(stream: Stream) -> None:
    old = stream.env.status()
    stream.edit()
    stream.env.lose_status()
    stream.until("SupervisorRunning")
    stream.env.parents["load"]["status"] = old
    stream.edit(taskDuration="PT20M")
    stream.env.sync_concurrently(20)
    stream.until("SupervisorRunning")


def is_updated_while_the_overlord_is_killed(stream: Stream) -> None:
    stream.edit(taskDuration="PT40M")
    with stream.server.paused_overlord():
        stream.env.sync()
        stream.server.stop_overlord(how=signal.SIGKILL)
    stream.more()
    stream.server.start_overlord()
    stream.env.until("SupervisorRunning")


def test_messages_are_ingested_exactly_once_despite_faults(
    env: RealIngestionEnvironment, server: DruidServer, kafka: KafkaBroker
) -> None:
    stream = Stream(env, server, kafka)
    is_suspended_before_it_begins(stream)
    is_edited_three_times_within_seconds(stream)
    is_refused_and_suspended_all_the_same(stream)
    is_refused_another_datasource(stream)
    has_its_status_lost_and_then_an_old_one(stream)
    is_updated_while_the_overlord_is_killed(stream)
    stream.more()
    until(lambda: server.rows(stream.name) >= stream.sent)
    counted = f'SELECT COUNT(*) AS n, SUM("free") AS total FROM "{stream.name}"'  # noqa: S608  a test's own name
    assert server.query(counted) == [{"n": 1000, "total": sum(range(1000))}]
    env.delete()
    env.until_gone()
