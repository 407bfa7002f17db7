"""Test environment in which the simulator or the real Metacontroller calls hooks.

Each environment has its own namespaces, controller and hook server, so that many can share an API
server. Parents have a label that only the environment's own controller selects.
"""

import itertools
from abc import ABC, abstractmethod
from contextlib import suppress
from secrets import token_hex
from typing import Any

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from metalocal.cluster.interface import Cluster
from metalocal.cluster.kinds import ApiKind
from metalocal.cluster.memory import MemoryCluster
from metalocal.metacontroller.config import BadController
from metalocal.metacontroller.events import EventHandler
from metalocal.metacontroller.queue import Time
from metalocal.metacontroller.runner import ApplyStrategy, Runner
from metalocal.metacontroller.state import RunnerCrashed
from metalocal.metacontroller.webhook import HookConnection
from metalocal.tests.helpers import NOW, PART, THING, Handler, HookResponse, HookServer, crd

ROOM = ApiKind("example.com/v1", "Room", "rooms", namespaced=False)
PLAIN = ApiKind("example.com/v1", "Plain", "plains", namespaced=True)
"""A kind without a status subresource."""


def crds() -> list[Manifest]:
    """Return the CRDs that the scenarios use."""
    plain = crd(PLAIN)
    plain["spec"]["versions"][0]["subresources"] = {}
    part = crd(PART)
    items = {
        "type": "array",
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["name"],
        "items": {
            "type": "object",
            "required": ["name"],
            "properties": {"name": {"type": "string"}, "size": {"type": "integer"}},
        },
    }
    spec = part["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    spec["properties"] = {"items": items}
    room = crd(ROOM)
    room["spec"]["scope"] = "Cluster"
    return [crd(THING), part, room, plain]


class ScenarioEnvironment(ABC):
    """The environment of one scenario.

    Attributes:
        home, away: two namespaces.
        hooks: the hook server, whose responses the scenario sets.
    """

    def __init__(self, cluster: Cluster, strategy: ApplyStrategy) -> None:
        self.id = token_hex(3)
        self.home = f"home-{self.id}"
        self.away = f"away-{self.id}"
        self.cluster = cluster
        self.strategy = strategy
        self.hooks = HookServer().__enter__()
        for name in (self.home, self.away):
            meta = {"name": name, "labels": {"team": name}}
            cluster.create({"apiVersion": "v1", "kind": "Namespace", "metadata": meta})
        self.set_response("sync", {})
        self.set_response("customize", {})
        self.set_response("finalize", {"finalized": True})

    @abstractmethod
    def begin(self, controller: Manifest) -> None:
        """Start a controller."""

    @abstractmethod
    def settle(self, *, calls: bool = True) -> None:
        """Wait until the controller is idle; with `calls`, first wait for a hook call."""

    @abstractmethod
    def refresh(self) -> None:
        """Resync all parents."""

    @abstractmethod
    def restart_after_crash(self) -> bool:
        """Restart the controller, and return whether it had crashed."""

    def close(self) -> None:
        """Release all resources."""
        self.hooks.close()

    def set_response(self, hook: str, response: HookResponse | Handler) -> None:
        """Set a hook's response: a fixed value, or a function of the request."""
        self.hooks.handlers[hook] = response if callable(response) else lambda _: response

    def composite(
        self,
        *names: str,
        parent: ApiKind = THING,
        children: tuple[ApiKind, ...] = (PART,),
        method: str = "InPlace",
        version: str = "v2",
        **spec: Any,
    ) -> None:
        """Start a CompositeController with these hooks, by default only sync."""
        strategy = {"updateStrategy": {"method": method}}
        resources = [{"apiVersion": kind.api_version, "resource": kind.plural} for kind in children]
        self.begin(
            self._controller(
                "CompositeController",
                names or ("sync",),
                version,
                parentResource=self.selected(parent),
                childResources=[resource | strategy for resource in resources],
                generateSelector=True,
                **spec,
            )
        )

    def decorator(self, *names: str, parent: ApiKind = THING, version: str = "v2") -> None:
        """Start a DecoratorController."""
        part = {"apiVersion": PART.api_version, "resource": PART.plural}
        self.begin(
            self._controller(
                "DecoratorController",
                names or ("sync",),
                version,
                resources=[self.selected(parent)],
                attachments=[part | {"updateStrategy": {"method": "InPlace"}}],
            )
        )

    def selected(self, kind: ApiKind) -> Manifest:
        """Return the rule that selects this environment's objects of a kind."""
        selector = {"matchLabels": {"stage": self.id}}
        resource = {"apiVersion": kind.api_version, "resource": kind.plural}
        return resource | {"labelSelector": selector}

    def _controller(
        self,
        kind: str,
        names: tuple[str, ...],
        version: str,
        **spec: Any,
    ) -> Manifest:
        hooks = {
            name: {"version": version, "webhook": {"url": f"{self.hooks.url}/{name}"}}
            for name in names
        }
        meta = {"name": f"stage-{self.id}", "labels": {"strategy": self.strategy}}
        return {
            "apiVersion": "metacontroller.k8s.io/v1alpha1",
            "kind": kind,
            "metadata": meta,
            "spec": {"hooks": hooks, **spec},
        }

    # Objects

    def parent(self, kind: ApiKind = THING, name: str = "", **spec: Any) -> Manifest:
        """Create a parent that the controller selects."""
        meta = {"name": name or f"t-{self.id}", "labels": {"stage": self.id}}
        if kind.namespaced:
            meta["namespace"] = self.home
        head = {"apiVersion": kind.api_version, "kind": kind.kind}
        body = {"data": {}} if kind.is_builtin else {"spec": {"size": 1} | spec}
        return self.cluster.create({**head, "metadata": meta, **body})

    def get(self, kind: ApiKind, name: str = "", namespace: str = "") -> Manifest:
        """Return an object that must exist, by default the parent."""
        place = (namespace or self.home) if kind.namespaced else None
        found = self.cluster.get(kind, place, name or f"t-{self.id}")
        assert found is not None
        return found

    def change(self, kind: ApiKind, name: str = "", **fields: Any) -> Manifest:
        """Update an object as another client would."""
        while True:
            live = self.get(kind, name)
            try:
                return self.cluster.replace(live | fields)
            except Exception as error:
                if getattr(error, "reason", "") != "Conflict":
                    raise

    def names(self, kind: ApiKind) -> list[str]:
        """Return the objects of a kind in the first namespace."""
        return [manifests.name(obj) for obj in self.cluster.list(kind, self.home)]

    def errors(self) -> list[str]:
        """Return the distinct messages of the SyncError Events."""
        return [
            str(event["message"])
            for event in self.cluster.events
            if event["reason"] == "SyncError"
            and str(event["involvedObject"].get("name", "")).endswith(self.id)
        ]

    def seen(self) -> list[tuple[str, ...]]:
        """Return the calls in order, each with the names of the children in its request.

        Consecutive identical calls are merged, because the number of idle syncs is not guaranteed.
        """
        found = []
        for path, body in self.hooks.requests:
            groups = body.get("children") or body.get("attachments") or {}
            names = sorted(name for group in groups.values() for name in group)
            found.append((path.lstrip("/"), *(name.replace(f"-{self.id}", "") for name in names)))
        return [call for call, _ in itertools.groupby(found)]


class InMemoryEnvironment(ScenarioEnvironment):
    """The simulator on an in-memory cluster. The time between timers is skipped."""

    on_event: EventHandler = staticmethod(lambda _: None)
    """Receives every event of the runner."""

    def __init__(self, strategy: ApplyStrategy) -> None:
        super().__init__(MemoryCluster(crds(), lambda: NOW), strategy)
        self._runner: Runner | None = None

    @property
    def runner(self) -> Runner:
        assert self._runner is not None
        return self._runner

    def begin(self, controller: Manifest) -> None:
        with suppress(BadController):  # it would be ignored
            self._runner = Runner(
                self.cluster,
                [controller],
                connect=HookConnection(),
                time=Time(lambda: 0.0),
                strategy=self.strategy,
                on_event=self.on_event,
            )

    def settle(self, *, calls: bool = True) -> None:  # noqa: ARG002 - there is no waiting
        if self._runner is not None:
            with suppress(RunnerCrashed):
                self._runner.settle(within=3)

    def refresh(self) -> None:
        self.runner.resync()

    def restart_after_crash(self) -> bool:
        crashed = self.runner.crash is not None
        self.runner.restart()
        return crashed

    def close(self) -> None:
        if self._runner is not None and self._runner.crash is None:
            self._runner.stop()
        super().close()
