"""The lifecycle of the temporary Pod."""

import json
import secrets
import subprocess
import threading
import time
from argparse import Namespace
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace

from hooks.core.text import printable
from hooks.plugin.data import exports, interrupts, pod_spec, progress
from hooks.plugin.data.account import Account
from hooks.plugin.data.pod_spec import CONTAINER, GUIDE, problem
from hooks.plugin.data.workspace import Disconnected, Workspace
from hooks.plugin.kubectl import Failure, Kubectl, Usage, is_forbidden
from hooks.plugin.waiting import Waiter
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_HEARTBEAT_SECONDS = 15
_READ_SECONDS = 10
_WRITE_SECONDS = 60
_MAX_MISSED = 2 * pod_spec.CHECK_SECONDS // _HEARTBEAT_SECONDS
"""After so many missed heartbeats, the Pod has ended its work."""
_STATUS_SECONDS = 5
"""How long the kubelet may take to report why a container has ended."""


@contextmanager
def started(
    kubectl: Kubectl, account: Account, arguments: Namespace, image: str
) -> Iterator[Workspace]:
    """Create the Pod, and delete it however the block ends, unless it has unsaved files."""
    # The name is random and known in advance, so the Pod is deleted even if a response is lost.
    name = f"hooks-client-{secrets.token_hex(8)}"
    pod = _Pod(replace(kubectl, is_detached=True), account.reference.namespace, name)
    wanted = _overridden(kubectl, pod_spec.manifest(account, image), arguments.overrides)
    with interrupts.raised():
        try:
            progress.stage("Starting a Pod")
            pod.create(wanted)
            pod.await_start(arguments.timeout)
            workspace = Workspace(lambda options: kubectl.argv(pod.exec_args(options)))
            with pod.kept_alive(on_end=workspace.channel.abort), pod.explaining():
                workspace.await_server()
                yield workspace
        except exports.Unsaved as error:
            raise Failure(f"{error}\n{pod.leave()}") from error
        finally:
            if pod.needs_deletion:
                pod.delete()


def _overridden(kubectl: Kubectl, pod: Manifest, patch: str | None) -> Manifest:
    if patch is None:
        return pod
    options = ("--local", "--filename=-", "--type=strategic", "--output=json", f"--patch={patch}")
    try:
        return dict(json.loads(kubectl.run("patch", *options, stdin=json.dumps(pod))))
    except Failure as error:
        raise Usage(f"--overrides: {error}") from error


@dataclass(slots=True)
class _Pod:
    kubectl: Kubectl
    namespace: str
    name: str
    needs_deletion: bool = True
    last_heartbeat: float = field(default_factory=time.time)

    @property
    def _target(self) -> tuple[str, str]:
        return f"pods/{self.name}", f"--namespace={self.namespace}"

    def exec_args(self, options: Sequence[str] = ()) -> list[str]:
        return ["exec", *self._target, f"--container={CONTAINER}", *options, "--"]

    def create(self, wanted: Manifest) -> None:
        metadata = {**manifests.metadata(wanted), "name": self.name, "namespace": self.namespace}
        text = json.dumps(wanted | {"metadata": metadata})
        try:
            self.kubectl.run("create", "--filename=-", stdin=text, timeout=_WRITE_SECONDS)
        except Failure as error:
            self.needs_deletion = not is_forbidden(str(error))
            raise Failure(f"cannot create the Pod: {error}; {GUIDE}") from error

    def await_start(self, seconds: float) -> None:
        for _ in Waiter(seconds).polls():
            try:
                manifest = self._read()
            except Failure as error:
                if is_forbidden(str(error)):
                    raise
                continue
            if cause := problem(manifest):
                raise Failure(cause)
            if pod_spec.is_running(manifest):
                return
        selector = f"--field-selector=involvedObject.name={self.name}"
        scope = f"--namespace={self.namespace}"
        events = self.kubectl.get("events", selector, scope, timeout=_READ_SECONDS)
        lines = dict.fromkeys(printable(each.get("message", "")) for each in events)
        raise Failure("\n  ".join([f"the Pod did not start within --timeout; {GUIDE}", *lines]))

    @contextmanager
    def kept_alive(self, on_end: Callable[[], None]) -> Iterator[None]:
        """Send heartbeats, and call `on_end` if the Pod has ended, which kubectl may not notice."""
        stopped = threading.Event()

        def beat() -> None:
            missed = 0
            while not stopped.wait(_HEARTBEAT_SECONDS):
                missed = 0 if self._send_heartbeat() else missed + 1
                if missed >= _MAX_MISSED or (missed and self._has_ended()):
                    on_end()

        threading.Thread(target=beat, daemon=True).start()
        try:
            yield
        finally:
            stopped.set()

    def _send_heartbeat(self) -> bool:
        try:
            self.kubectl.run(*self.exec_args(), "touch", "alive", timeout=_HEARTBEAT_SECONDS)
        except Failure:
            return False
        self.last_heartbeat = time.time()
        return True

    def _has_ended(self) -> bool:
        try:
            return bool(problem(self._read()))
        except Failure:
            return False

    @contextmanager
    def explaining(self) -> Iterator[None]:
        """Add to a failure what the Pod has to do with it."""
        try:
            yield
        except Failure as error:
            is_cut = any(isinstance(each, Disconnected) for each in (error, error.__cause__))
            with suppress(Failure, KeyboardInterrupt):  # the failure decides if the Pod stays
                if cause := self._diagnose(_STATUS_SECONDS if is_cut else 0):
                    error.args = (f"{error}\n{cause}",)
            raise

    def _diagnose(self, seconds: float) -> str:
        fill = "head -c 65536 /dev/zero >space || echo full"
        args = [*self.exec_args(), "sh", "-c", fill]
        if self.kubectl.call(args, stderr=subprocess.DEVNULL, timeout=_READ_SECONDS).stdout:
            return f"the Pod's disk is full: {pod_spec.MORE_SPACE}"
        return next(filter(None, (problem(self._read()) for _ in Waiter(seconds).polls())), "")

    def _read(self) -> Manifest | None:
        return next(iter(self.kubectl.get(*self._target, timeout=_READ_SECONDS)), None)

    def leave(self) -> str:
        """Keep the Pod for its files, and return how to fetch them."""
        with interrupts.ignored():
            self.needs_deletion = self._has_ended()
        if self.needs_deletion:
            return "Any files that psql wrote were lost with the Pod."
        end = time.localtime(self.last_heartbeat + pod_spec.KEEP_SECONDS)
        source = f"{self.namespace}/{self.name}:{exports.DIRECTORY}"
        fetch = self.kubectl.command("cp", f"--container={CONTAINER}", source, self.name)
        return (
            f"The Pod keeps any files until {time.strftime('%Y-%m-%d %H:%M %Z', end)}. Fetch them,"
            f" and then delete it:\n  {fetch}\n  {self.kubectl.command('delete', *self._target)}"
        )

    def delete(self) -> None:
        options = "--ignore-not-found", "--timeout=30s"
        try:
            self.kubectl.run("delete", *self._target, *options, timeout=_WRITE_SECONDS)
        except Failure:
            progress.note(
                f"The Pod may be left: run {self.kubectl.command('delete', *self._target)}"
            )
        progress.stage("")
