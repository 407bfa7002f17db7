"""Print one line per sync: the parent, the trigger, the duration and the result."""

import json
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from hooks.shared import manifests
from metalocal.metacontroller.events import (
    ChildNameTaken,
    Event,
    HookCalled,
    SyncEnded,
    SyncStarted,
    WriteCompleted,
)

if TYPE_CHECKING:
    from metalocal.metacontroller.state import Item

_MAX_LENGTH = 400
_OK = 200


class View:
    """Prints each sync when it ends.

    Attributes:
        failed: the parents whose last sync failed, with the error.
        deferred: the parents whose last sync the hook deferred with HTTP 429.
        incomplete: the parents whose last sync could not create a child.
    """

    def __init__(self, log: Callable[[str], None]) -> None:
        self.failed: dict[Item, str] = {}
        self.deferred: set[Item] = set()
        self.incomplete: set[Item] = set()
        self._log = log
        self._lock = threading.Lock()
        self._why: dict[Item, tuple[str, ...]] = {}
        self._calls: dict[Item, list[HookCalled]] = {}
        self._writes: dict[Item, list[str]] = {}

    def handle(self, event: Event) -> None:
        """Collect the events of a parent, and print them when its sync ends."""
        with self._lock:
            match event:
                case SyncStarted():
                    self._why[event.item] = event.why
                    self.incomplete.discard(event.item)
                case HookCalled():
                    self._calls.setdefault(event.item, []).append(event)
                case WriteCompleted() if not event.refused:
                    self._writes.setdefault(event.item, []).append(event.what)
                case ChildNameTaken():
                    self._writes.setdefault(event.item, []).append(event.what)
                    self.incomplete.add(event.item)
                case SyncEnded():
                    self._end(event)
                case _:
                    pass  # the sync's error reports a rejected write

    def _end(self, sync: SyncEnded) -> None:
        calls = self._calls.pop(sync.item, [])
        writes = list(dict.fromkeys(self._writes.pop(sync.item, [])))
        before = self.failed.pop(sync.item, None)
        self.deferred.discard(sync.item)
        if sync.failed:
            self.failed[sync.item] = sync.error
            if sync.error == before:
                return  # print a repeated error only once
        elif sync.error:
            self.deferred.add(sync.item)
        if not calls and not sync.error:
            return  # the parent was deleted
        hooks = ", ".join(f"{call.hook} {call.seconds * 1000:.0f} ms" for call in calls)
        subject = f"{sync.item}: {hooks or 'no call'}"
        reasons = self._why.pop(sync.item, ())
        why = f", because {' and '.join(reasons)}" if reasons else ""
        outcome = ", ".join(writes) or "nothing to change"
        if sync.error:
            outcome = f"{outcome}, then {shorten(sync.error)}" if writes else shorten(sync.error)
        status = summary(returned_status(calls)) if "status" in writes else ""
        self._log(f"{subject}{why}: {outcome}{f' ({status})' if status else ''}")
        for text in unlisted_kinds(calls[-1]) if calls and not sync.error else ():
            self._log(f"{sync.item}: {text}: the child is created, but never updated or deleted")


def unlisted_kinds(called: HookCalled) -> list[str]:
    """Return a message for each kind of child in a response that the controller does not list.

    The request has one group for each listed kind.
    """
    request = json.loads(called.request)
    name = "attachments" if "attachments" in request else "children"
    field = "attachments" if "attachments" in request else "childResources"
    kinds = {f"{child.get('kind')}.{child.get('apiVersion')}" for child in called.children}
    return [f"{kind} is not in {field}" for kind in sorted(kinds - request.get(name, {}).keys())]


def returned_status(calls: list[HookCalled]) -> Any:  # noqa: ANN401 - a hook may return any JSON value
    """Return the last status that sync or finalize returned, or None."""
    for call in reversed(calls):
        if call.status == _OK and call.hook != "customize":
            return call.reply.get("status")
    return None


def summary(status: Any) -> str:  # noqa: ANN401 - a hook may return any JSON value
    """Return the Ready condition of a status, or else its phase or state."""
    if not isinstance(status, dict):
        return ""
    ready = manifests.condition({"status": status}, "Ready")
    if not ready:
        return str(status.get("phase") or status.get("state") or "")
    text = f"Ready={ready.get('status')}"
    if ready.get("status") != "True":
        text += f" {ready.get('reason', '')}: {ready.get('message', '')}"
    return shorten(text)


def shorten(text: str) -> str:
    """Return a text as a single line, truncated if it is too long."""
    line = " ".join(text.split())
    return line if len(line) <= _MAX_LENGTH else f"{line[:_MAX_LENGTH]}…"
