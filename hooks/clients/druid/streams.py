"""Parse what Druid reveals about the offsets of a stream. No API returns the stored offsets."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from hooks.clients.druid.parsing import count, string
from hooks.clients.druid.values import UNHEALTHY_TASKS, ActiveTask, Document, Supervisor, Task

_MAX_TOPIC = 255
"""In characters. The API server rejects the whole status if one field is too long."""

_RESET = "DataSourceMetadata is not found while reset"
_PUBLISH_FAILED = "Failed to publish"
"""It is within the first 100 characters of an error, which is all that Druid 27 lists."""
_STORED = re.compile(r"SeekableStreamEndSequenceNumbers\{stream='(.{1,1000}?)', partition")
"""Captures `clicks` in `SeekableStreamEndSequenceNumbers{stream='clicks', partition...`."""


@dataclass(frozen=True, slots=True)
class Source:
    """What a task reads.

    Attributes:
        stream: a topic, a topic pattern or a stream.
        topics: the topics that the pattern matched, or else only `stream`.
    """

    stream: str
    topics: frozenset[str]


def source(payload: Document) -> Source | None:
    """Return the source in a task's payload; None if it reads no stream."""
    io_config = payload.get("ioConfig")
    start = io_config.get("startSequenceNumbers") if isinstance(io_config, dict) else None
    if not isinstance(start, dict) or not (stream := string(start.get("stream"))):
        return None
    keys = _offsets(start, "partitionSequenceNumberMap")
    return Source(stream, _topics(stream, keys))


def supervised_topics(status: Document) -> frozenset[str]:
    """Return the topics in the payload of a supervisor's status; none until it has found all."""
    stream = string(status.get("stream"))
    active = status.get("activeTasks")
    tasks = active if isinstance(active, list) else []
    latest = _offsets(status, "latestOffsets")
    keys = {*latest, *(key for task in tasks for key in _offsets(task, "startingOffsets"))}
    topics = _topics(stream, keys)
    is_complete = latest or topics == {stream} or len(keys) >= count(status.get("partitions"))
    return topics if is_complete else frozenset()


def committed_topics(status: Document) -> frozenset[str] | None:
    """Return which of its topics have stored offsets; None unless a supervisor's status shows it.

    A suspended Kafka supervisor measures its lag from the stored offset, or else from 0.
    """
    latest = _offsets(status, "latestOffsets")
    lag = _offsets(status, "minimumLag")
    has_tasks = status.get("activeTasks") or status.get("publishingTasks")
    is_measured = latest and latest.keys() == lag.keys()
    if status.get("suspended") is not True or has_tasks or not is_measured:
        return None
    return _topics(string(status.get("stream")), (key for key in lag if lag[key] != latest[key]))


def active_tasks(status: Document) -> Iterator[ActiveTask]:
    """Yield the tasks in the payload of a supervisor's status that are meant to read."""
    tasks = status.get("activeTasks")
    latest = _offsets(status, "latestOffsets")
    for task in tasks if isinstance(tasks, list) else ():
        if isinstance(task, dict):
            distances = (
                abs(latest[key] - start)
                for key, start in _offsets(task, "startingOffsets").items()
                if isinstance(start, int) and isinstance(latest.get(key), int)
            )
            has_started = bool(task.get("startTime"))
            yield ActiveTask(string(task.get("id")), has_started, max(distances, default=None))


def _offsets(holder: object, field: str) -> Document:
    offsets = holder.get(field) if isinstance(holder, dict) else None
    return offsets if isinstance(offsets, dict) else {}


def _topics(stream: str, keys: Iterable[str]) -> frozenset[str]:
    """Return the topics in the keys of offsets. With a pattern, a key is `topic:partition`."""
    return frozenset((key.rpartition(":")[0] or stream)[:_MAX_TOPIC] for key in keys)


def lacks_sequence_number(supervisor: Supervisor) -> bool:
    """Return whether its latest error is that a Kinesis shard returned no record to start at."""
    return any("unable to fetch sequence number" in each.lower() for each in supervisor.errors[:1])


def has_unavailable_offset(state: str, errors: Sequence[str]) -> bool:
    """Return whether an unhealthy supervisor fails on a stored offset that its stream lacks.

    Druid reports this as a failure to connect. It also keeps errors after their repair, so only
    the first, which is the newest, counts, and none does if it is the tasks that fail.
    """
    if not errors or state == UNHEALTHY_TASKS:
        return False
    return "Previous sequenceNumber" in errors[0] and "no longer available" in errors[0]


def was_reset(task: Task) -> bool:
    """Return whether a task was stopped because all offsets of its supervisor were reset."""
    return task.error.startswith(_RESET)


def failed_to_publish(task: Task) -> bool:
    """Return whether a task read its rows, but could not commit them."""
    return _PUBLISH_FAILED in task.error


def stored_stream(error: str) -> str:
    """Return the stream of the stored offsets that a task's error quotes; empty for none."""
    match = _STORED.search(error)
    return match[1] if match else ""
