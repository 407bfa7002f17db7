"""The lifecycle of the temporary Pod."""

from __future__ import annotations

import json
import secrets
import signal
import subprocess
import threading
from argparse import Namespace
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace

from hooks.plugin.data import progress
from hooks.plugin.data.account import Account
from hooks.plugin.data.workspace import Disconnected, Workspace
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.plugin.report import printable
from hooks.plugin.waiting import Waiter
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_CONTAINER, _WORK, _SECRET = "client", "/work", "/etc/database"
_HEARTBEAT_SECONDS, _READ_SECONDS = 15, 10
_MAIN = "while sleep 90 && rm alive; do :; done"
"""Ends the Pod once the plugin has stopped recreating that file."""
_STATUS_SECONDS = 5
"""How long the kubelet may take to report why a container has ended."""

_GUIDE = "see docs/guides/dump-restore.md#the-pod"
_MORE_SPACE = f"give the Pod a larger volume with --overrides; {_GUIDE}"
_OTHER_IMAGE = f"name a mirror with --image, or add a pull secret with --overrides; {_GUIDE}"
_FIXES = {
    **dict.fromkeys(("ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull"), _OTHER_IMAGE),
    "CreateContainerConfigError": f"check --overrides; {_GUIDE}",
    "Evicted": f"if it ran out of storage, {_MORE_SPACE}",
    "OOMKilled": f"raise its memory limit with --overrides; {_GUIDE}",
}


def manifest(account: Account, image: str) -> Manifest:
    """Return a Pod without a name, which passes the restricted level and a ResourceQuota."""
    variables = {"PGHOST": account.host, "PGPORT": account.port, "SECRET": _SECRET, "HOME": _WORK}
    container = {
        "name": _CONTAINER,
        "image": image,
        "command": ["sh", "-c", _MAIN],
        "workingDir": _WORK,
        "env": [{"name": name, "value": str(value)} for name, value in variables.items()],
        "resources": {
            "requests": {"cpu": "100m", "memory": "128Mi"},
            "limits": {"cpu": "1", "memory": "512Mi"},
        },
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "capabilities": {"drop": ["ALL"]},
            "readOnlyRootFilesystem": True,
        },
        "volumeMounts": [
            {"name": "work", "mountPath": _WORK},
            {"name": "secret", "mountPath": _SECRET, "readOnly": True},
        ],
    }
    spec = {
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "restartPolicy": "Never",
        "terminationGracePeriodSeconds": 1,
        "securityContext": {
            "runAsNonRoot": True,
            **dict.fromkeys(("runAsUser", "runAsGroup", "fsGroup"), 999),  # postgres in the image
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": [container],
        "volumes": [
            {"name": "work", "emptyDir": {}},
            {"name": "secret", "secret": {"secretName": account.secret}},
        ],
    }
    metadata = {"labels": {"app.kubernetes.io/name": "database-hooks-client"}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def problem(found: Manifest | None) -> str:
    """Return why a Pod will not run, or has ended; empty if it runs or may still start."""
    if found is None or manifests.deleting(found):
        return "the Pod was deleted"
    status, state = found.get("status") or {}, _state(found)
    for each in (status, *state.values()):
        reason = each.get("reason")
        if reason in _FIXES or (reason and each is state.get("terminated")):
            cause = ": ".join(filter(None, (reason, each.get("message", "").strip())))
            return printable(f"the Pod cannot run ({cause}): {_FIXES.get(reason, _GUIDE)}")
    return f"the Pod has failed: {status.get('message')}" if status.get("phase") == "Failed" else ""


def _state(found: Manifest) -> Manifest:
    statuses = (found.get("status") or {}).get("containerStatuses") or ()
    return next((each["state"] for each in statuses if each["name"] == _CONTAINER), {})


@contextmanager
def started(kubectl: Kubectl, account: Account, arguments: Namespace) -> Iterator[Workspace]:
    """Create the Pod, and delete it however the block ends."""
    # The name is random and known in advance, so the Pod is deleted even if a response is lost.
    name = f"hooks-client-{secrets.token_hex(8)}"
    pod = _Pod(replace(kubectl, is_detached=True), account.reference.namespace, name)
    wanted = _overridden(kubectl, manifest(account, arguments.image), arguments.overrides)
    with _interruptible():
        try:
            progress.stage("Starting a Pod")
            pod.create(wanted)
            pod.await_start(arguments.timeout)
            workspace = Workspace(lambda options: kubectl.argv(pod.exec_args(options)))
            with pod.kept_alive(on_end=workspace.abort_upload), pod.explaining():
                yield workspace
        finally:
            pod.delete()


def _overridden(kubectl: Kubectl, pod: Manifest, patch: str | None) -> Manifest:
    if patch is None:
        return pod
    options = ("--local", "--filename=-", "--type=strategic", "--output=json", f"--patch={patch}")
    try:
        return dict(json.loads(kubectl.run("patch", *options, stdin=json.dumps(pod))))
    except Failure as error:
        raise Usage(f"--overrides: {error}") from error


@contextmanager
def _interruptible() -> Iterator[None]:
    """Treat a termination and a closed terminal like Ctrl-C."""
    names = (each for each in signal.Signals if each.name in ("SIGTERM", "SIGHUP"))
    caught = [each for each in names if signal.getsignal(each) != signal.SIG_IGN]
    previous = {each: signal.signal(each, signal.default_int_handler) for each in caught}
    try:
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)


@dataclass(frozen=True, slots=True)
class _Pod:
    kubectl: Kubectl
    namespace: str
    name: str

    @property
    def _target(self) -> tuple[str, str]:
        return f"pods/{self.name}", f"--namespace={self.namespace}"

    def exec_args(self, options: Sequence[str] = ()) -> list[str]:
        return ["exec", *self._target, f"--container={_CONTAINER}", *options, "--"]

    def create(self, wanted: Manifest) -> None:
        metadata = {**manifests.metadata(wanted), "name": self.name, "namespace": self.namespace}
        text = json.dumps(wanted | {"metadata": metadata})
        try:
            self.kubectl.run("create", "--filename=-", stdin=text)
        except Failure as error:
            raise Failure(f"cannot create the Pod: {error}; {_GUIDE}") from error

    def await_start(self, seconds: float) -> None:
        for _ in Waiter(seconds).polls():
            found = self._read()
            if cause := problem(found):
                raise Failure(cause)
            if "running" in _state(found or {}):
                return
        selector = f"--field-selector=involvedObject.name={self.name}"
        events = self.kubectl.get("events", selector, f"--namespace={self.namespace}")
        lines = dict.fromkeys(printable(each.get("message", "")) for each in events)
        raise Failure("\n  ".join([f"the Pod did not start within --timeout; {_GUIDE}", *lines]))

    @contextmanager
    def kept_alive(self, on_end: Callable[[], None]) -> Iterator[None]:
        """Send heartbeats, and call `on_end` if the Pod has ended, which kubectl may not notice."""
        stopped = threading.Event()

        def beat() -> None:
            while not stopped.wait(_HEARTBEAT_SECONDS):
                with suppress(Failure):
                    if not self._send_heartbeat() and problem(self._read(_READ_SECONDS)):
                        on_end()

        threading.Thread(target=beat, daemon=True).start()
        try:
            yield
        finally:
            stopped.set()

    def _send_heartbeat(self) -> bool:
        args = [*self.exec_args(), "touch", "alive"]
        try:
            ended = self.kubectl.call(args, stderr=subprocess.DEVNULL, timeout=_HEARTBEAT_SECONDS)
        except Failure:
            return False
        return ended.returncode == 0

    @contextmanager
    def explaining(self) -> Iterator[None]:
        """Add to a failure what the Pod has to do with it."""
        try:
            yield
        except Failure as error:
            is_cut = any(isinstance(each, Disconnected) for each in (error, error.__cause__))
            with suppress(Failure):
                if cause := self._diagnose(_STATUS_SECONDS if is_cut else 0):
                    error.args = (f"{error}\n{cause}",)
            raise

    def _diagnose(self, seconds: float) -> str:
        fill = "head -c 65536 /dev/zero >space || echo full"
        args = [*self.exec_args(), "sh", "-c", fill]
        if self.kubectl.call(args, stderr=subprocess.DEVNULL).stdout:
            return f"the Pod's disk is full: {_MORE_SPACE}"
        return next(filter(None, (problem(self._read()) for _ in Waiter(seconds).polls())), "")

    def _read(self, timeout: float | None = None) -> Manifest | None:
        return next(iter(self.kubectl.get(*self._target, timeout=timeout)), None)

    def delete(self) -> None:
        try:
            self.kubectl.run("delete", *self._target, "--ignore-not-found", "--timeout=30s")
        except Failure:
            progress.note(
                f"The Pod may be left: run {self.kubectl.command('delete', *self._target)}"
            )
        progress.stage("")
