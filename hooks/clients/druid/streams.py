"""Parse what Druid reveals about the offsets of a stream. No API returns the stored offsets."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from hooks.clients.druid.parsing import string
from hooks.clients.druid.values import Document, Task

_RESET = "DataSourceMetadata is not found while reset"
_PUBLISH_FAILED = "Failed to publish"
"""It is within the first 100 characters of an error, which is all that Druid 27 lists."""
_STORED = re.compile(r"SeekableStreamEndSequenceNumbers\{stream='(.{1,1000}?)', partition")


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
    return Source(stream, _topics(stream, [start.get("partitionSequenceNumberMap")]))


def supervised_topics(status: Document) -> frozenset[str]:
    """Return the topics in the payload of a supervisor's status; none until it has found them."""
    active = status.get("activeTasks")
    tasks = active if isinstance(active, list) else []
    starts = [task.get("startingOffsets") for task in tasks if isinstance(task, dict)]
    return _topics(string(status.get("stream")), [status.get("latestOffsets"), *starts])


def _topics(stream: str, offsets: Iterable[object]) -> frozenset[str]:
    """Return the topics in maps of offsets. With a pattern, a key is `topic:partition`."""
    keys = (key for one in offsets if isinstance(one, dict) for key in one)
    return frozenset(key.rpartition(":")[0] or stream for key in keys)


def was_reset(task: Task) -> bool:
    """Return whether a task was stopped because all offsets of its supervisor were reset."""
    return task.error.startswith(_RESET)


def failed_to_publish(task: Task) -> bool:
    """Return whether a task read its rows, but could not commit them."""
    return _PUBLISH_FAILED in task.error


def stored_stream(error: str) -> str:
    """Return the stream of the stored offsets that a task's error quotes; empty for none."""
    found = _STORED.search(error)
    return found[1] if found else ""
