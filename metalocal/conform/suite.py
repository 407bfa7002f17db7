"""Test hooks by running the objects in the user's files through their lifecycle.

The objects are created and deleted several times in an in-memory cluster. The baseline run has no
faults, and must converge and stay converged. Each fault run injects a fault that is common in real
clusters, and must reach the same state as the baseline.

Only the final status of children is simulated (child_status.py).
"""

import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from metalocal import child_status, hook
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from metalocal.conform.findings import PAGE, Finding, Problem, difference, differences
from metalocal.conform.lifecycle import Lifecycle, LifecycleAborted, Setup
from metalocal.metacontroller import config
from metalocal.metacontroller.config import BadController
from metalocal.run import now
from metalocal.session import Session
from metalocal.view import shorten, unlisted_kinds

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest
    from metalocal.conform.lifecycle import LastCalls
    from metalocal.files import Files
    from metalocal.metacontroller.runner import ApplyStrategy
    from metalocal.metacontroller.state import FaultKind, Item
    from metalocal.metacontroller.webhook import HookConnection

STRATEGIES: tuple[ApplyStrategy, ...] = ("dynamic-apply", "server-side-apply")
FAULTS: Mapping[FaultKind, str] = {
    "duplicate_call": "when calls are duplicated",
    "lost_response": "when responses are lost",
    "stale_parent": "when the cached parent is stale",
    "stale_children": "when the cached children are stale",
}
_FAULT_COUNT = 3
"""How often each fault is injected, once after creation and again after deletion."""


@dataclass(slots=True)
class Report:
    """The findings, how much was tested, and what was not tested and why.

    Attributes:
        refused: objects and files that could not be used.
        without_parents: controllers without a parent.
    """

    findings: list[Finding] = field(default_factory=list)
    objects: int = 0
    calls: int = 0
    refused: list[str] = field(default_factory=list)
    without_parents: list[str] = field(default_factory=list)

    @property
    def has_passed(self) -> bool:
        """Return whether at least one object was tested and no problem was found."""
        return bool(self.objects) and not (self.findings or self.refused)

    def add(self, problem: Problem, subject: object, text: str) -> None:
        """Add a finding, unless the object already has one for the same problem."""
        if all((each.problem, each.subject) != (problem, str(subject)) for each in self.findings):
            self.findings.append(Finding(problem, str(subject), shorten(text)))

    def lines(self) -> Iterator[str]:
        """Yield the lines of the printed report."""
        for finding in self.findings:
            yield f"{finding.subject}: {finding.problem.slug}"
            yield f"  {finding.text}"
            yield f"  On a cluster, {finding.problem.consequence}."
            yield f"  {PAGE}#{finding.problem.slug}"
        for text in (*self.refused, *self.without_parents):
            yield f"not tested: {text}"
        objects = "1 object" if self.objects == 1 else f"{self.objects} objects"
        calls = "1 call" if self.calls == 1 else f"{self.calls} calls"
        yield f"tested: {objects} in {calls}, problems: {len(self.findings)}"


def conform(
    files: Files, connection: HookConnection, command: str, rules: Sequence[child_status.Rule] = ()
) -> Report:
    """Test the hooks of the controllers in the files against the objects in them.

    Args:
        files: the manifests.
        connection: how to reach the hooks.
        command: starts the hooks; empty if they are already running.
        rules: overrides of the simulated status of children.

    Raises:
        HookUnreachable: The hooks cannot be reached.
        BadController: Metacontroller would not start any controller.
    """
    cluster = MemoryCluster([], now)
    child_status.simulate(cluster, rules, now, _log)
    session = Session(cluster, files)
    session.apply()
    for what in session.unchecked:
        _log(what)
    refused = [f"{what} {why}" for what, why in session.refused.items()]
    controllers, bad = config.partition_valid(session.controllers, cluster)
    refused += [f"Metacontroller would not start {error}" for error in bad]
    if bad and not controllers:
        raise BadController("; ".join(refused))
    with (
        ApiServer(cluster) as api,
        tempfile.TemporaryDirectory(prefix="metalocal-") as directory,
        hook.connect(connection, command, api.kubeconfig(Path(directory) / "c")) as connected,
    ):
        report = run_suite(Setup(cluster, controllers, connected, api=api, log=_log))
    report.refused = refused
    return report


def _log(text: str) -> None:
    """Print progress to standard error, where the hook's output also goes."""
    print(f"{now().astimezone():%H:%M:%S}  {text}", file=sys.stderr)  # noqa: T201  progress output


def run_suite(setup: Setup) -> Report:
    """Run all parents through their lifecycle under both apply strategies."""
    report = Report()
    parents: dict[Item, Manifest] = {}
    for manifest in setup.controllers:
        spec = config.read(manifest, setup.cluster)
        found = setup.parents(spec)
        parents |= found
        if not found:
            report.without_parents.append(
                f"there is no parent for {spec.type} {spec.name} in these files"
            )
        elif setup.connection.base_url:
            hook.require_listening(setup.connection.base_url)
        else:
            for address in {each.address for each in spec.hooks.values()}:
                hook.require_listening(address)
    report.objects = len(parents)
    for strategy in STRATEGIES:
        parents = _StrategyTest(setup, strategy, report).run(parents)
    return report


@dataclass(frozen=True, slots=True)
class _StrategyTest:
    """All runs under one apply strategy."""

    setup: Setup
    strategy: ApplyStrategy
    report: Report

    def run(self, parents: dict[Item, Manifest]) -> dict[Item, Manifest]:
        """Test the parents. If one aborts a run, exclude it and start again with the others.

        Returns:
            The parents that were not excluded.
        """
        while parents:
            try:
                baseline = self._run_baseline(parents)
                ignored = self._nondeterministic_paths(parents, baseline)
                for fault in FAULTS:
                    self._run_with_fault(parents, fault, baseline, ignored)
            except LifecycleAborted as error:
                self._add(error.problem, error.item, error.text)
                parents = {item: each for item, each in parents.items() if not error.concerns(item)}
            else:
                break
        return parents

    def _add(self, problem: Problem, item: Item, text: str) -> None:
        """Add a finding, naming the strategy if it is not the default."""
        only = "" if self.strategy == STRATEGIES[0] else f", with --apply-strategy={self.strategy}"
        self.report.add(problem, item, text + only)

    def _run_baseline(self, parents: Mapping[Item, Manifest]) -> LastCalls:
        with self._lifecycle(parents, "normal run") as lifecycle:
            lifecycle.settle()
            lifecycle.resync()
            converged = lifecycle.last_calls("sync")
            time.sleep(self.setup.pause)  # noqa: TID251  the hook needs real time
            lifecycle.resync()
            for item, later in lifecycle.last_calls("sync").items():
                if item in converged and (found := difference(converged[item], later)):
                    self._add(found.problem, item, f"with no change in the cluster, {found.text}")
            for problem, item, text in lifecycle.failing():
                self._add(problem, item, text)
            for item, text in lifecycle.incomplete().items():
                self._add(Problem.NAME_TAKEN, item, text)
            for item, called in converged.items():
                for child in unlisted_kinds(called):
                    self._add(Problem.UNLISTED, item, child)
            self._test_api_outage(lifecycle, converged)
            self._roll_out(lifecycle)
            lifecycle.delete_parents()
            self._test_api_outage(lifecycle, lifecycle.last_calls("finalize"))
            return converged

    def _roll_out(self, lifecycle: Lifecycle) -> None:
        """Trigger a rolling update of the parents that have a Pod template.

        Skipped for server-side apply, where Metacontroller recreates no child with a generation.
        """
        if self.strategy != STRATEGIES[0]:
            return
        if lifecycle.restart_pods():
            self.setup.log(
                f"{self.strategy}: changed the Pod templates to trigger a rolling update"
            )
        for problem, item, text in lifecycle.failing():
            self._add(problem, item, text)

    def _nondeterministic_paths(
        self, parents: Mapping[Item, Manifest], baseline: LastCalls
    ) -> set[str]:
        """Return the paths that differ between two runs without faults, such as external IDs."""
        with self._lifecycle(parents, "second normal run, for comparison") as lifecycle:
            lifecycle.settle()
            last = lifecycle.last_calls("sync")
            lifecycle.delete_parents()
        return {
            each.path
            for item in baseline.keys() & last.keys()
            for each in differences(baseline[item], last[item])
        }

    def _run_with_fault(
        self,
        parents: Mapping[Item, Manifest],
        fault: FaultKind,
        baseline: LastCalls,
        ignored: set[str],
    ) -> None:
        with self._lifecycle(parents, f"run {FAULTS[fault]}") as lifecycle:
            lifecycle.runner.fault_injector.inject(fault, _FAULT_COUNT)
            lifecycle.settle()
            for item, last in lifecycle.last_calls("sync").items():
                if item in baseline and (found := difference(baseline[item], last, ignored)):
                    text = f"the final state differs {FAULTS[fault]}: {found.text}"
                    self._add(Problem.NOT_REPEATABLE, item, text)
            lifecycle.runner.fault_injector.inject(fault, _FAULT_COUNT)
            lifecycle.delete_parents(f" {FAULTS[fault]}")

    @contextmanager
    def _lifecycle(self, parents: Mapping[Item, Manifest], label: str) -> Iterator[Lifecycle]:
        self.setup.log(f"{self.strategy}: {label}")
        with Lifecycle(self.setup, self.strategy, parents) as lifecycle:
            try:
                yield lifecycle
            finally:
                self.report.calls += lifecycle.calls

    def _test_api_outage(self, lifecycle: Lifecycle, calls: LastCalls) -> None:
        """Repeat the calls while the hook cannot read the API server."""
        for item, before in calls.items():
            later = lifecycle.call_without_api(before)
            if later is None:
                continue
            if before.hook == "finalize":
                if later.reply.get("finalized"):
                    text = "the hook returned finalized: true without access to the API server"
                    self._add(Problem.UNSAFE_FINALIZE, item, text)
            # The status may report an unknown state, but the children must not change.
            elif found := next((e for e in differences(before, later) if e.is_in_child), None):
                text = f"when the API server cannot be read, {found.text}"
                self._add(Problem.FAILED_READ, item, text)
