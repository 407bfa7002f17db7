"""Run the scenarios on a real API server.

They use the real Metacontroller if METACONTROLLER_BIN is set, and the simulator otherwise.
"""

import os
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import count
from pathlib import Path

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from metalocal.cluster.kinds import ApiError, ApiKind
from metalocal.metacontroller.config import BadController
from metalocal.metacontroller.runner import ApplyStrategy, Runner
from metalocal.metacontroller.state import RunnerCrashed
from metalocal.metacontroller.webhook import HookConnection
from metalocal.processes import Process
from metalocal.remote.cluster import KubeCluster
from metalocal.tests.environment import PLAIN, ROOM, ScenarioEnvironment
from metalocal.tests.helpers import THING
from tests.support.server.process import until
from tests.support.tools.programs import path_from_env

QUIET = 0.8
_looks = count(1)


@dataclass
class MetacontrollerProcess:
    """A Metacontroller that serves the controllers of one strategy."""

    strategy: ApplyStrategy
    kubeconfig: Path
    process: Process | None = None

    def start(self) -> None:
        program = path_from_env("METACONTROLLER_BIN")
        assert program is not None
        flags = {
            "kubeconfig": self.kubeconfig,
            "apply-strategy": self.strategy,
            "target-label-selector": f"strategy={self.strategy}",
            "client-go-qps": 200,
            "client-go-burst": 400,
            "events-qps": 100,
            "discovery-interval": "2s",
            "metrics-address": 0,
            "health-probe-bind-address": 0,
        }
        self.process = Process(
            [str(program), *(f"--{flag}={value}" for flag, value in flags.items())],
            log=self.kubeconfig.with_name(f"{self.strategy}.log"),
            env={"PATH": os.defpath, "HOME": str(self.kubeconfig.parent)},
        )


class ApiServerEnvironment(ScenarioEnvironment):
    """A real API server, with the real Metacontroller or the simulator."""

    def __init__(
        self, cluster: KubeCluster, program: MetacontrollerProcess | None, strategy: ApplyStrategy
    ) -> None:
        super().__init__(cluster, strategy)
        self._program = program
        self._runner: Runner | None = None
        self._created: Manifest = {}
        self._answered = 0

    def begin(self, controller: Manifest) -> None:
        if self._program is None:
            with suppress(BadController):  # it would be ignored
                self._runner = Runner(
                    self.cluster, [controller], connect=HookConnection(), strategy=self.strategy
                )
                self._runner.start()
            return
        if self._program.process is None or not self._program.process.running:
            self._program.start()
        self._created = self.cluster.create(controller)

    def settle(self, *, calls: bool = True) -> None:
        if calls:
            until(lambda: len(self.hooks.requests) > self._answered)
        before = -1
        since = time.monotonic()
        while time.monotonic() - since < QUIET:
            if len(self.hooks.requests) != before or self._is_writing():
                before = len(self.hooks.requests)
                since = time.monotonic()
            time.sleep(0.05)  # noqa: TID251  polls
        self._answered = before

    def _is_writing(self) -> bool:
        """Return whether the runner is busy; the first write of a kind may take a second."""
        runner = self._runner
        return runner is not None and runner.crash is None and not runner.idle(0)

    def refresh(self) -> None:
        for kind in (THING, ROOM, PLAIN):
            for parent in self.cluster.list(kind):
                labels = manifests.metadata(parent).get("labels") or {}
                if labels.get("stage") == self.id:
                    notes = {"look": str(next(_looks))}
                    meta = {**parent["metadata"], "annotations": notes}
                    self.change(kind, manifests.name(parent), metadata=meta)

    def restart_after_crash(self) -> bool:
        if self._runner is not None:
            crashed = self._runner.wait_for_crash(10) is not None
            self._runner.restart()
            return crashed
        assert self._program is not None
        assert self._program.process is not None
        crashed = self._program.process.wait(10) is not None
        self._program.start()
        return crashed

    def close(self) -> None:
        """Delete and finalize the parents, then remove the controller."""
        self.set_response("finalize", {"finalized": True})
        for kind in (THING, ROOM, PLAIN):
            for parent in self.cluster.list(kind):
                if manifests.name(parent).endswith(self.id):
                    place = manifests.namespace(parent)
                    name = manifests.name(parent)
                    with suppress(ApiError):
                        self.cluster.delete(kind, place, name)
        if self._runner is not None:
            with suppress(RunnerCrashed):
                self._runner.stop()
        if self._created:
            kind = _kind(self.cluster.kinds, self._created)
            self.cluster.delete(kind, None, manifests.name(self._created))
        super().close()


def _kind(kinds: Sequence[ApiKind], obj: Manifest) -> ApiKind:
    return next(
        kind for kind in kinds if (kind.api_version, kind.kind) == (obj["apiVersion"], obj["kind"])
    )
