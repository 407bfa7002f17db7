"""The scenarios of the runner once more, on a real API server.

They are the real Metacontroller's where METACONTROLLER_BIN names it, and the runner's otherwise.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import count
from pathlib import Path

import pytest
import yaml

from hooks_demo.servers.certificates import Authority
from metalocal import manifests
from metalocal.cluster.kinds import ApiError, Kind
from metalocal.manifests import Manifest
from metalocal.metacontroller.config import BadController
from metalocal.metacontroller.runner import ApplyStrategy, Runner
from metalocal.metacontroller.state import RunnerCrashed
from metalocal.metacontroller.webhook import Connection
from metalocal.processes import Process
from metalocal.remote.cluster import KubeCluster
from metalocal.tests.hooked import PART, THING
from metalocal.tests.stage import PLAIN, ROOM, Stage, crds
from metalocal.tests.test_scenarios import *  # noqa: F403  all of them
from tests.app.running import until
from tests.e2e.apiserver import others
from tests.e2e.apiserver.control_plane import started
from tests.e2e.tools.programs import given

QUIET = 0.8
_looks = count(1)


@dataclass
class Program:
    """A Metacontroller that serves the controllers of one strategy."""

    strategy: ApplyStrategy
    kubeconfig: Path
    process: Process | None = None

    def start(self) -> None:
        program = given("METACONTROLLER_BIN")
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


class LiveStage(Stage):
    """A real API server, and somebody at work on it."""

    def __init__(
        self, cluster: KubeCluster, program: Program | None, strategy: ApplyStrategy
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
                    self.cluster, [controller], connect=Connection(), strategy=self.strategy
                )
                self._runner.start()
            return
        if self._program.process is None or not self._program.process.running:
            self._program.start()
        self._created = self.cluster.create(controller)

    def settle(self, *, calls: bool = True) -> None:
        if calls:
            until(lambda: len(self.hooks.requests) > self._answered)
        pause = threading.Event()
        before, since = -1, time.monotonic()
        while time.monotonic() - since < QUIET:
            if len(self.hooks.requests) != before or self._is_writing():
                before, since = len(self.hooks.requests), time.monotonic()
            pause.wait(0.05)
        self._answered = before

    def _is_writing(self) -> bool:
        """Say whether the runner is at work; the first write of a kind may take a second."""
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

    def has_crashed(self) -> bool:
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
        """Have parents finalized, then take the controller away."""
        self.answers("finalize", {"finalized": True})
        for kind in (THING, ROOM, PLAIN):
            for parent in self.cluster.list(kind):
                if manifests.name(parent).endswith(self.id):
                    place, name = manifests.namespace(parent), manifests.name(parent)
                    with suppress(ApiError):
                        self.cluster.delete(kind, place, name)
        if self._runner is not None:
            with suppress(RunnerCrashed):
                self._runner.stop()
        if self._created:
            kind = _kind(self.cluster.kinds, self._created)
            self.cluster.delete(kind, None, manifests.name(self._created))
        super().close()


def _kind(kinds: Sequence[Kind], obj: Manifest) -> Kind:
    return next(
        kind for kind in kinds if (kind.api_version, kind.kind) == (obj["apiVersion"], obj["kind"])
    )


@pytest.fixture(scope="module")
def kubeconfig(tmp_path_factory: pytest.TempPathFactory, authority: Authority) -> Iterator[Path]:
    """An API server with the kinds of the scenarios, and Metacontroller's own."""
    with started(tmp_path_factory.mktemp("metacontroller"), authority) as control_plane:
        with KubeCluster(control_plane.kubeconfig, lambda: datetime.now(UTC)) as cluster:  # noqa: TID251  a real server
            documents = yaml.safe_load_all(others.crds()[0].read_text())
            for crd in (*crds(), *filter(None, documents)):
                cluster.apply(crd)
        yield control_plane.kubeconfig


@pytest.fixture(scope="module")
def programs(kubeconfig: Path) -> Iterator[Mapping[ApplyStrategy, Program]]:
    strategies: tuple[ApplyStrategy, ...] = ("dynamic-apply", "server-side-apply")
    made = {strategy: Program(strategy, kubeconfig) for strategy in strategies}
    yield made
    for program in made.values():
        if program.process is not None:
            program.process.stop()


@pytest.fixture  # type: ignore[no-redef]  # a real one
def stage(
    kubeconfig: Path, programs: Mapping[ApplyStrategy, Program], strategy: ApplyStrategy
) -> Iterator[Stage]:
    real = given("METACONTROLLER_BIN") is not None
    with KubeCluster(kubeconfig, lambda: datetime.now(UTC)) as cluster:  # noqa: TID251  a real server
        made = LiveStage(cluster, programs[strategy] if real else None, strategy)
        yield made
        made.close()


__all__ = ["PART"]
