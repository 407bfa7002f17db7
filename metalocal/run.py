"""`metalocal run`: apply the user's files, call the hooks, and print each sync.

A file is reapplied when it is saved, and an object that is removed from the files is deleted. The
runner restarts when the controllers change.
"""

import tempfile
import threading
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from uuid import UUID

from hooks.shared.manifests import Manifest
from metalocal import child_status, hook
from metalocal.cluster.interface import Cluster
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from metalocal.files import Files
from metalocal.inspector import Inspector
from metalocal.metacontroller import config
from metalocal.metacontroller.events import Event
from metalocal.metacontroller.runner import ApplyStrategy, Runner
from metalocal.metacontroller.state import RunnerCrashed
from metalocal.metacontroller.webhook import HookConnection, HookUnreachable
from metalocal.recording import Recorder
from metalocal.remote import control_plane
from metalocal.remote.cluster import KubeCluster
from metalocal.session import Session
from metalocal.sync_loop import SyncLoopDetector
from metalocal.view import View

POLL_SECONDS = 0.2
IDLE_SECONDS = 2.0
"""With --once, exit when no sync is due within this time."""
_STOP_GRACE_SECONDS = 40.0
_EXIT_GRACE_SECONDS = 1.0
"""How long to wait for running calls on exit."""
_UID_SEED = UUID(int=0)


@dataclass(frozen=True, slots=True)
class Options:
    """The command-line options.

    Attributes:
        connection: how to reach the hooks.
        command: starts the hooks; empty if they are already running.
        kubeconfig: selects an existing API server; None for the in-memory cluster.
        api_server: start a real API server.
        record: the directory for recorded calls; None disables recording.
        once: exit when no sync is pending.
        port: the inspector's port; 0 for a free one.
        statuses: overrides of the simulated status of children.
    """

    connection: HookConnection
    command: str = ""
    kubeconfig: Path | None = None
    api_server: bool = False
    strategy: ApplyStrategy = "dynamic-apply"
    record: Path | None = None
    once: bool = False
    port: int = 0
    statuses: Sequence[child_status.Rule] = ()


def run(files: Files, options: Options, stopped: threading.Event) -> int:
    """Run until stopped or, with `once`, until no sync is pending.

    Returns:
        0, or with `once` 1 if an object was rejected or its last sync failed.

    Raises:
        HookUnreachable, NoControlPlane, ApiError: Startup failed.
    """
    with ExitStack() as stack:
        cluster, kubeconfig = stack.enter_context(_cluster(options))
        namespace = cluster.namespace if isinstance(cluster, KubeCluster) else "default"
        session = Session(cluster, files, namespace=namespace)
        for each in session.files.skipped_entries():
            log(str(each))
        apply(session)
        hook_context = hook.connect(
            options.connection, options.command, kubeconfig, log=log, stopped=stopped
        )
        connection = stack.enter_context(hook_context)
        inspector = Inspector(connection)
        page = stack.enter_context(inspector.server(options.port))
        if not options.once:
            log(f"inspect the calls at {page.url}")
        supervisor = Supervisor(session, connection, inspector, options)
        stack.callback(supervisor.stop, _EXIT_GRACE_SECONDS)
        return supervisor.watch(stopped)


@contextmanager
def _cluster(options: Options) -> Iterator[tuple[Cluster, Path]]:
    """Return the API server to use, and a kubeconfig for it."""
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="metalocal-")))
        kubeconfig = options.kubeconfig
        if options.api_server:
            log("starting etcd and kube-apiserver")
            kubeconfig = stack.enter_context(control_plane.started(directory))
        if kubeconfig is not None:
            log(f"to use the API server: export KUBECONFIG={kubeconfig}")
            yield stack.enter_context(KubeCluster(kubeconfig, now)), kubeconfig
            return
        memory = MemoryCluster([], now, seed=_UID_SEED)
        child_status.simulate(memory, options.statuses, now, log)
        server = stack.enter_context(ApiServer(memory))
        yield memory, server.kubeconfig(directory / "kubeconfig")


class Supervisor:
    """Keeps a runner running for the controllers that the files currently contain."""

    def __init__(
        self, session: Session, connection: HookConnection, inspector: Inspector, options: Options
    ) -> None:
        self._session = session
        self._connection = connection
        self._options = options
        self._view = View(log)
        self._loops = SyncLoopDetector()
        self._handlers = [self._view.handle, inspector.handle, self._loops.handle]
        if options.record:
            self._handlers.append(Recorder(options.record, log).handle)
        self._runner: Runner | None = None
        self._not_started = 0
        self._inputs: object = None

    def watch(self, stopped: threading.Event) -> int:
        """Apply file changes until stopped, crashed or, with --once, idle; return the exit code."""
        while True:
            if self._session.files.changed():
                apply(self._session)
                self._update_runner(self._session.controllers)
            if stopped.wait(POLL_SECONDS):
                return 0
            self._restart_edited_hook()
            crash = self._runner.crash if self._runner is not None else None
            if isinstance(crash, RunnerCrashed):
                log(f"Metacontroller would have crashed: {crash}")
                return 1
            if crash is not None:
                raise crash
            if self._options.once and (code := self._exit_code()) is not None:
                return code

    def _exit_code(self) -> int | None:
        """Return the exit code once the runner is idle or in a sync loop, and None until then."""
        if self._runner is None or self._session.empty:
            return 1
        if self._loops.message:
            self.stop()
            log(f"{self._loops.message}. Run `metalocal conform` to find the cause")
            return 1
        if not self._runner.idle(IDLE_SECONDS):
            return None
        numbers = {
            "failed": len(self._view.failed),
            "with missing children": len(self._view.incomplete),
            "deferred by the hook": len(self._view.deferred),
            "rejected": len(self._session.refused),
            "not started": self._not_started,
        }
        counts = [f"{number} {what}" for what, number in numbers.items() if number]
        log(f"finished with problems: {', '.join(counts)}" if counts else "all objects are synced")
        return 1 if counts else 0

    def stop(self, timeout: float = _STOP_GRACE_SECONDS) -> None:
        """Stop the runner, waiting up to `timeout` seconds for running calls."""
        if self._runner is not None and self._runner.crash is None:
            self._runner.stop(timeout)
        self._runner = None

    def _restart_edited_hook(self) -> None:
        """Restart the hook if it was edited, and resync every object."""
        try:
            if not self._connection.restart_if_edited():
                return
        except HookUnreachable as error:
            log(f"the hook was edited: {error}")
            return
        log("restarted the hook because it was edited")
        if self._runner is not None and self._runner.crash is None:
            self._runner.resync(why="the hook was edited")

    def _update_runner(self, controllers: list[Manifest]) -> None:
        """Restart the runner if the controllers or the served kinds have changed."""
        cluster = self._session.cluster
        inputs = (controllers, cluster.kinds, cluster.with_status)
        if inputs == self._inputs:
            return
        if not controllers:
            log("there is no CompositeController or DecoratorController in these files")
        self.stop()
        self._inputs = inputs
        good, bad = config.partition_valid(controllers, cluster)
        for error in bad:
            log(f"Metacontroller would not start {error}")
        self._not_started = len(bad)
        if bad and not good:
            return
        runner = Runner(
            self._session.cluster,
            good,
            connect=self._connection,
            strategy=self._options.strategy,
            on_event=self._emit,
        )
        for spec in (config.read(each, cluster) for each in good):
            idle = (
                ""
                if any(spec.select_parents(cluster))
                else f"; there is no {_parent_kinds(spec)} for it yet"
            )
            log(f"{spec.type} {spec.name} started{idle}")
        self._runner = runner
        runner.start()

    def _emit(self, event: Event) -> None:
        for handler in self._handlers:
            handler(event)


def _parent_kinds(spec: config.ControllerSpec) -> str:
    return " or ".join(kind.kind for kind in spec.parents)


def apply(session: Session) -> None:
    """Apply the files, and print what was rejected, not checked or deleted."""
    for what, why in session.apply().items():
        log(f"{what} {why}")
    for what in session.unchecked:
        log(what)
    for what in session.removed:
        log(f"{what} was removed from the files: deleting it")


def now() -> datetime:
    """Return the current time."""
    return datetime.now(UTC)  # noqa: TID251  the clock of the in-memory cluster


def log(line: str) -> None:
    """Print a line with a timestamp, and flush it in case the output is a pipe."""
    print(f"{now().astimezone():%H:%M:%S}  {line}", flush=True)  # noqa: T201  command output
