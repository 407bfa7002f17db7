"""The events that the runner emits for syncs, hook calls and writes.

Handlers, such as the statistics, the printed output and the recorder, run in the emitting thread.
"""

import json
import threading
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Literal

from hooks.shared.manifests import Manifest
from metalocal.metacontroller.config import HookName
from metalocal.metacontroller.state import Item

Part = Literal["child", "parent", "status"]
Operation = HookName | Part | Literal["error"]

_OK = 200
_WRITES: tuple[Part, ...] = ("child", "parent", "status")


@dataclass(frozen=True, slots=True)
class SyncStarted:
    """A sync started; `why` lists the reasons for which the parent was queued."""

    item: Item
    why: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class HookCalled:
    """A hook was called for a parent.

    Attributes:
        status: the HTTP status; 0 if there was no response, and `response` then holds the error.
    """

    item: Item
    hook: HookName
    url: str
    request: bytes = field(repr=False)
    status: int
    response: bytes = field(repr=False)
    seconds: float

    @property
    def reply(self) -> Manifest:
        """Return the parsed response; empty if Metacontroller could not use it."""
        try:
            found = json.loads(self.response) if self.status == _OK else {}
        except ValueError:
            return {}
        return found if isinstance(found, dict) else {}

    @property
    def children(self) -> list[Manifest]:
        """Return the children or attachments in the response, skipping non-objects."""
        found = self.reply.get("children") or self.reply.get("attachments")
        return [one for one in found if isinstance(one, dict)] if isinstance(found, list) else []


@dataclass(frozen=True, slots=True)
class WriteCompleted:
    """A write request for a parent completed, even if it changed nothing.

    Attributes:
        refused: the API server's error; empty if the write succeeded.
    """

    item: Item
    part: Part
    what: str
    refused: str = ""


@dataclass(frozen=True, slots=True)
class ChildNameTaken:
    """A child was not created because its name is taken, which Metacontroller ignores."""

    item: Item
    what: str


@dataclass(frozen=True, slots=True)
class SyncEnded:
    """A sync ended.

    Attributes:
        error: why it did not succeed; empty if it did.
        failed: it counts as a failure, which a sync deferred with HTTP 429 does not.
    """

    item: Item
    error: str = ""
    failed: bool = False


Event = SyncStarted | HookCalled | WriteCompleted | ChildNameTaken | SyncEnded
EventHandler = Callable[[Event], None]


class Statistics:
    """Counts of hook calls, write requests and failed syncs, per parent."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._counts: Counter[tuple[Item, Operation]] = Counter()

    def handle(self, event: Event) -> None:
        """Count an event."""
        with self._lock:
            match event:
                case HookCalled():
                    self._counts[event.item, event.hook] += 1
                case WriteCompleted():
                    self._counts[event.item, event.part] += 1
                case SyncEnded():
                    self._counts[event.item, "error"] += event.failed
                case SyncStarted() | ChildNameTaken():
                    pass

    def of(self, namespace: str | None, name: str) -> Mapping[Operation, int]:
        """Return the counts of a parent, without those that are zero."""
        with self._lock:
            found: Counter[Operation] = Counter()
            for (item, operation), number in self._counts.items():
                if (item.namespace, item.name) == (namespace or "", name):
                    found[operation] += number
            return {operation: number for operation, number in found.items() if number}

    @property
    def writes(self) -> int:
        """Return the number of write requests: children, statuses, finalizers."""
        with self._lock:
            return sum(
                number for (_, operation), number in self._counts.items() if operation in _WRITES
            )
