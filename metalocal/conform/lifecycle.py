"""Run parents from creation to deletion, with a dedicated Metacontroller simulator."""

import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Self

from hooks.shared import manifests
from metalocal.conform.findings import Problem, difference
from metalocal.http_server import Fault, HttpServer
from metalocal.metacontroller import config
from metalocal.metacontroller.events import (
    ChildNameTaken,
    Event,
    HookCalled,
    SyncEnded,
    SyncStarted,
    WriteCompleted,
)
from metalocal.metacontroller.queue import Time
from metalocal.metacontroller.runner import ApplyStrategy, Runner
from metalocal.metacontroller.state import Item, NotSettled, RunnerCrashed
from metalocal.metacontroller.webhook import HookConnection, resend

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest
    from metalocal.cluster.kinds import ApiKind
    from metalocal.cluster.memory import MemoryCluster
    from metalocal.metacontroller.config import ControllerSpec, HookName

_MINUTE = 60.0
_MAX_SYNCS = 100
"""Per object, in one minute without external changes."""
_DELETION_MINUTES = 10
_COMPARED_CALLS = 20
"""How many calls of a hot loop are compared."""
_CLOCK_TICK_SECONDS = 1.1
_TRANSIENT_ERRORS = ("unsupported status code", "Timeout")
_SLOW_CALLS = 3
"""More than one, because the first call may be slow while the hook starts."""
_ALWAYS = 1_000_000
_OK = 200
_RESTARTED = "kubectl.kubernetes.io/restartedAt"
_LOOPS = frozenset({Problem.CLOCK, Problem.RANDOM, Problem.VANISHING})

LastCalls = Mapping[Item, HookCalled]
"""The last call for each object."""


@dataclass(frozen=True, slots=True)
class Setup:
    """The hooks under test, and a cluster with their objects.

    Attributes:
        others: runs one step of any other controllers.
        api: the API server that the hooks read, if any.
        pause: seconds to wait so that a timestamp changes.
        finalize_pauses: how many pauses a finalize hook gets to finish external work.
        log: receives progress messages.
    """

    cluster: MemoryCluster
    controllers: Sequence[Manifest]
    connection: HookConnection
    others: Callable[[], None] = lambda: None
    api: HttpServer | None = None
    pause: float = _CLOCK_TICK_SECONDS
    finalize_pauses: int = 30
    log: Callable[[str], None] = lambda _: None

    def parents(self, spec: ControllerSpec) -> dict[Item, Manifest]:
        """Return the parents that a controller selects."""
        return {
            Item(
                spec.key,
                f"{kind.kind}.{kind.api_version}",
                manifests.namespace(parent),
                manifests.name(parent),
            ): parent
            for kind, parent in spec.select_parents(self.cluster)
        }


class LifecycleAborted(Exception):
    """One object prevents the run from continuing."""

    def __init__(self, problem: Problem, item: Item, text: str) -> None:
        super().__init__(text)
        self.problem, self.item, self.text = problem, item, text

    def concerns(self, item: Item) -> bool:
        """Return whether the error is about this object, under any controller."""
        return str(item) == str(self.item)


class Lifecycle:
    """One run of some parents from creation to deletion. Use it as a context manager."""

    def __init__(
        self, setup: Setup, strategy: ApplyStrategy, parents: Mapping[Item, Manifest]
    ) -> None:
        self._setup = setup
        self._parents = parents
        self._events: list[Event] = []
        self._slow: Counter[Item] = Counter()
        specs = [config.read(each, setup.cluster) for each in setup.controllers]
        self._hooks = {spec.key: spec.hooks for spec in specs}
        self.runner = Runner(
            setup.cluster,
            setup.controllers,
            connect=setup.connection,
            time=Time(lambda: 0.0),
            strategy=strategy,
            on_event=self._on_event,
        )

    def __enter__(self) -> Self:
        """Create the parents in their initial state."""
        self._clear()
        for parent in self._parents.values():
            self._setup.cluster.load(parent)
        return self

    def __exit__(self, *_: object) -> None:
        with suppress(RunnerCrashed):
            self.runner.stop()
        self._clear()
        self._setup.others()

    def settle(self) -> None:
        """Run until the runner and the other controllers are idle.

        Raises:
            LifecycleAborted: The syncs never stop, or Metacontroller would have crashed.
        """
        for _ in range(_MAX_SYNCS):
            self._advance_minute()
            before = self._setup.cluster.resource_version
            self._setup.others()
            if before == self._setup.cluster.resource_version:
                return
        raise self._hot_loop()

    def resync(self) -> None:
        """Sync every parent again without changing anything."""
        self.runner.resync()
        self.settle()

    def restart_pods(self) -> bool:
        """Change the Pod templates of the parents as `kubectl rollout restart` does.

        Returns:
            Whether any parent has a Pod template.
        """
        changed = False
        for _, parent in self._existing_parents():
            template = (parent.get("spec") or {}).get("template")
            if not isinstance(template, dict) or "containers" not in (template.get("spec") or {}):
                continue
            meta = template.setdefault("metadata", {})
            meta["annotations"] = {**(meta.get("annotations") or {}), _RESTARTED: "now"}
            self._setup.cluster.replace(parent)
            changed = True
        self.settle()
        return changed

    def delete_parents(self, when: str = "") -> None:
        """Delete the parents, and wait until they are finalized.

        Raises:
            LifecycleAborted: A parent remains after ten simulated minutes and the real pauses.
        """
        for kind, parent in self._existing_parents():
            place = manifests.namespace(parent)
            name = manifests.name(parent)
            self._setup.cluster.delete(kind, place, name)
        for minute in range(_DELETION_MINUTES + self._setup.finalize_pauses):
            if minute >= _DELETION_MINUTES:
                self._setup.log("waiting until finalize returns finalized: true")
                time.sleep(self._setup.pause)  # noqa: TID251  the hook needs real time
            self.settle()
            if not self._existing_parents():
                return
        left = {
            (manifests.namespace(each), manifests.name(each))
            for _, each in self._existing_parents()
        }
        item = next(each for each in self._parents if (each.namespace, each.name) in left)
        text = f"the object still exists {_DELETION_MINUTES} minutes after its deletion{when}"
        raise LifecycleAborted(Problem.NEVER_FINALIZED, item, text)

    # Results

    @property
    def calls(self) -> int:
        """Return the number of hook calls."""
        return sum(1 for _ in self._called())

    def last_calls(self, hook: HookName) -> LastCalls:
        """Return the last call of a hook for each object."""
        return {each.item: each for each in self._called() if each.hook == hook}

    def failing(self) -> Iterator[tuple[Problem, Item, str]]:
        """Yield the objects whose last sync failed, or that had a non-transient failure.

        Temporary error responses and timeouts are allowed: the hook may be waiting for something.
        """
        last = {event.item: event for event in self._events if isinstance(event, SyncEnded)}
        for ended in (event for event in self._events if isinstance(event, SyncEnded)):
            is_transient = any(text in ended.error for text in _TRANSIENT_ERRORS)
            if ended.failed and (ended is last[ended.item] or not is_transient):
                yield Problem.FAILING, ended.item, ended.error

    def incomplete(self) -> Mapping[Item, str]:
        """Return the objects whose last sync could not create a child, with the message."""
        found: dict[Item, str] = {}
        for event in self._events:
            if isinstance(event, SyncStarted):
                found.pop(event.item, None)
            elif isinstance(event, ChildNameTaken):
                found[event.item] = event.what
        return found

    def _on_event(self, event: Event) -> None:
        """Record an event. Abort the run if calls repeatedly use over half of their timeout."""
        self._events.append(event)
        if not isinstance(event, HookCalled):
            return
        timeout = self._hooks[event.item.controller][event.hook].timeout
        self._slow[event.item] += event.seconds > timeout / 2
        if self._slow[event.item] == _SLOW_CALLS:
            text = f"{event.hook} took {event.seconds:.1f} s of {timeout:g} s"
            raise LifecycleAborted(Problem.SLOW, event.item, text)

    def call_without_api(self, called: HookCalled) -> HookCalled | None:
        """Repeat a call while reads from the API server fail.

        Returns:
            The new call, or None if the hook read nothing or returned an error.
        """
        api = self._setup.api
        if api is None:
            return None
        api.faults[:] = [Fault(times=_ALWAYS, status=500)]
        later = resend(self._setup.connection, called)
        has_read = api.faults[0].times < _ALWAYS
        api.faults.clear()
        return later if has_read and later.status == _OK else None

    def _called(self) -> Iterator[HookCalled]:
        return (event for event in self._events if isinstance(event, HookCalled))

    def _advance_minute(self) -> None:
        """Run the simulator for one simulated minute."""
        try:
            self.runner.settle(_MAX_SYNCS * len(self._parents), within=_MINUTE)
        except NotSettled:
            raise self._hot_loop() from None
        except RunnerCrashed as error:
            *_, last = (event.item for event in self._events)
            raise LifecycleAborted(Problem.NULL, last, str(error)) from None

    def _hot_loop(self) -> LifecycleAborted:
        """Identify the object in the hot loop, and the cause."""
        began = [event.item for event in self._events if isinstance(event, SyncStarted)]
        ((item, _),) = Counter(began[-_MAX_SYNCS:]).most_common(1)
        calls = [each for each in self._called() if each.item == item][-_COMPARED_CALLS:]
        found = [each for pair in pairwise(calls) if (each := difference(*pair))]
        found.sort(key=lambda each: each.problem not in _LOOPS)
        if found:
            first = found[0]
            problem = first.problem if first.problem in _LOOPS else Problem.HOT_LOOP
            return LifecycleAborted(problem, item, f"the object never converges: {first.text}")
        begin = self._events.index(calls[0]) if calls else 0
        late = [each for each in self._events[begin:] if each.item == item]
        wrote = dict.fromkeys(each.what for each in late if isinstance(each, WriteCompleted))
        last = calls[-1] if calls else None
        if last is not None and last.status != _OK:
            text = f"the hook always returns {last.status}; Metacontroller retries immediately"
        elif wrote:
            text = f"an unchanged response causes repeated writes: {', '.join(wrote)}"
        else:
            after = last and last.reply.get("resyncAfterSeconds")
            text = f"the hook requests the loop: resyncAfterSeconds is {after}"
        return LifecycleAborted(Problem.HOT_LOOP, item, text)

    # The cluster

    def _existing_parents(self) -> list[tuple[ApiKind, Manifest]]:
        kinds = {f"{kind.kind}.{kind.api_version}": kind for kind in self._setup.cluster.kinds}
        found = []
        for item in dict.fromkeys((each.kind, each.namespace, each.name) for each in self._parents):
            name, *place = item
            parent = self._setup.cluster.get(kinds[name], *place)
            if parent is not None:
                found.append((kinds[name], parent))
        return found

    def _clear(self) -> None:
        """Delete the parents, removing their finalizers first."""
        for kind, parent in self._existing_parents():
            if manifests.metadata(parent).pop("finalizers", None):
                self._setup.cluster.replace(parent)
            place = manifests.namespace(parent)
            name = manifests.name(parent)
            if self._setup.cluster.get(kind, place, name) is not None:
                self._setup.cluster.delete(kind, place, name)
