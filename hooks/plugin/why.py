"""`kubectl hooks why`: run `hooks why` in the controller's Pod, or else on this machine.

The plugin adds Events and workloads, which it reads with the user's permissions.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime

from hooks.commands import EXIT_FAILURE, USAGE, names, print_errors
from hooks.commands.kinds import ACCOUNTS, MANAGED, WORKLOADS
from hooks.commands.names import Named
from hooks.core import durations, messages
from hooks.plugin import controller, events, overview, pause, selection, used_by, why_workload
from hooks.plugin.controller import Controller, NotRunning
from hooks.plugin.events import Event, Events
from hooks.plugin.explanation import Explanation, paragraphs
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.plugin.used_by import UsedBy
from hooks.shared.manifests import Manifest

KINDS = (*MANAGED, *WORKLOADS)

_SEES_LESS = (
    "so this diagnosis sees less: the Kubernetes objects, but not PostgreSQL, OpenBao or the"
    " controller's settings"
)


def main(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Explain each named object, or print the overview."""
    given = names.without_namespace(arguments.objects, arguments.namespace)
    arguments.objects, arguments.namespace = given
    selected = selection.parse(arguments, KINDS)
    if unnamed := [each for each in selected.kinds if each in WORKLOADS]:
        raise Usage(f"a workload needs a name: use {unnamed[0].short}/NAME")
    try:
        pod = controller.find(kubectl, arguments.controller_namespace)
    except Failure:
        pod = None
    if not selected.named:
        return overview.show(kubectl, selected, arguments.output, _obstacle(pod))
    is_namespaced = any(each.kind.namespaced for each in selected.named)
    namespace = selected.namespace or (kubectl.namespace() if is_namespaced else "")
    command = _Command(kubectl, _Explainer(arguments, pod), namespace, arguments.output)
    codes: list[int] = []
    for named in selected.named:
        if codes and arguments.output == "text":
            sys.stdout.write("\n")
        explanation = command.explain(named)
        if arguments.output == "json" and explanation.document is not None:
            sys.stdout.write(json.dumps(explanation.document, indent=2) + "\n")
        else:
            sys.stdout.write(explanation.text)
        codes.append(explanation.code)
    return max(codes)


class _Command:
    """Adds the evidence that needs the user's permissions to each diagnosis of `hooks why`."""

    def __init__(
        self, kubectl: Kubectl, explainer: _Explainer, namespace: str, output: str
    ) -> None:
        self._kubectl = kubectl
        self._explainer = explainer
        self._namespace = namespace
        self._output = output
        self._reader = used_by.Reader(kubectl, namespace)

    def explain(self, named: Named) -> Explanation:
        if named.kind not in WORKLOADS:
            return self._explain_object(named)
        return why_workload.explain(
            self._kubectl, named, self._namespace, self._reader, self._explain_object
        )

    def _explain_object(self, named: Named) -> Explanation:
        where = f"--namespace={self._namespace if named.kind.namespaced else ''}"
        words = ["why", named.kind.short, named.name, where, f"--output={self._output}"]
        result = self._explainer.run(words)
        obstacle = self._explainer.obstacle
        # A status that nothing updates does not show that the object is Ready.
        code = result.code or (EXIT_FAILURE if obstacle else 0)
        if not result.printed:  # the command has failed, and has printed its error
            return Explanation(code)
        failures, used = self._read_evidence(named, where, is_failing=result.code == EXIT_FAILURE)
        if self._output == "text":
            return Explanation(code, _as_text(result.printed, failures, used))
        try:
            document = json.loads(result.printed)
        except ValueError:
            return Explanation(code, result.printed)
        return Explanation(code, document=document | _fields(failures, used, obstacle))

    def _read_evidence(
        self, named: Named, where: str, *, is_failing: bool
    ) -> tuple[Events, UsedBy | None]:
        has_secret = named.kind in ACCOUNTS
        if not (is_failing or has_secret):
            return Events(), None
        try:
            current = self._kubectl.get(f"{named.kind.resource}/{named.name}", where)
        except Failure as error:
            cause = events.cause_of(error)
            failures = Events(unchecked=cause) if is_failing else Events()
            return failures, UsedBy(unchecked=cause) if has_secret else None
        if not current:
            return Events(), None
        failures = events.of_failures(self._kubectl, current[0]) if is_failing else Events()
        return failures, self._reader.read(current[0]) if has_secret else None


def _as_text(printed: str, failures: Events, used: UsedBy | None) -> str:
    quoted = [list(_event_lines(event)) for event in failures.found]
    ending = [f"Events: not checked: {failures.unchecked}"] if failures.unchecked else []
    if used:
        ending += used_by.lines(used)
    return paragraphs(*quoted, printed.splitlines(), ending)


def _event_lines(event: Event) -> Iterator[str]:
    age = durations.describe(_age_in_seconds(event), units=2)
    yield f"Event of {event.kind} {event.name}, {age} ago:"
    yield from events.quoted(f"{event.reason}: {event.message}")


def _fields(failures: Events, used: UsedBy | None, obstacle: str | None) -> Manifest:
    document: Manifest = {}
    if obstacle:
        document["controller"] = obstacle
    document["events"] = [_event_entry(each) for each in failures.found]
    if failures.unchecked:
        document["eventsNotChecked"] = failures.unchecked
    if used:
        document |= used_by.fields(used)
    return document


def _event_entry(event: Event) -> Manifest:
    return {
        "kind": event.kind,
        "name": event.name,
        "reason": event.reason,
        "message": event.message,
        "ageSeconds": _age_in_seconds(event),
    }


def _age_in_seconds(event: Event) -> int:
    now = datetime.now(UTC)  # noqa: TID251  a command has no request time
    return max(0, int((now - event.last_seen).total_seconds()))


def _obstacle(pod: Controller | None) -> str | None:
    """Return what keeps the controller from syncing, if the user may read its Deployment."""
    if pod is None:
        return None
    if stopped := pod.not_running():
        return str(stopped)
    return messages.PAUSED if pause.is_set(pod) else None


@dataclass(frozen=True, slots=True)
class _Result:
    """The exit code and the output of `hooks why`."""

    code: int
    printed: str


class _Explainer:
    """Runs `hooks why` in the Pod until that proves impossible, and from then on locally.

    Attributes:
        obstacle: what keeps the controller from syncing, if that is known.
    """

    def __init__(self, arguments: argparse.Namespace, pod: Controller | None) -> None:
        self._arguments, self._pod = arguments, pod
        self.obstacle: str | None = None
        if pod is None:
            self._leave_pod("this account cannot find the controller's Pod", None)
        elif not pod.may_exec():
            problem = "this account cannot run commands in the controller's Pod"
            self._leave_pod(problem, _obstacle(pod))

    def run(self, words: list[str]) -> _Result:
        result = self._in_pod(self._pod, words) if self._pod else None
        return result or self._locally(words)

    def _in_pod(self, pod: Controller, words: list[str]) -> _Result | None:
        try:
            result = pod.run(words, stdout=subprocess.PIPE)
        except NotRunning as error:
            self._leave_pod("the controller has no running Pod", str(error))
            return None
        if not result.stdout and result.returncode != USAGE:
            self._leave_pod("the command failed in the controller's Pod", None)
            return None
        return _Result(result.returncode, result.stdout.decode(errors="replace"))

    def _leave_pod(self, problem: str, obstacle: str | None) -> None:
        self._pod, self.obstacle = None, obstacle
        print_errors(f"{problem}, {_SEES_LESS}")
        if obstacle and self._arguments.output == "text":
            sys.stdout.write(f"Controller: {obstacle}\n\n")

    def _locally(self, words: list[str]) -> _Result:
        arguments = self._arguments
        environment = dict(os.environ)  # noqa: TID251  passed on unread
        if arguments.kubeconfig:
            environment["KUBECONFIG"] = arguments.kubeconfig
        options = [
            each for each in Kubectl.of(arguments).options if not each.startswith("--kubeconfig=")
        ]
        options.append("--outside-pod")
        if self.obstacle:
            options.append("--controller-stopped")
        # -P: a directory named hooks in the working directory must not be imported.
        command = [sys.executable, "-P", "-m", "hooks", *words, *options]
        sys.stdout.flush()
        result = subprocess.run(command, env=environment, stdout=subprocess.PIPE, check=False)  # noqa: S603  no shell
        return _Result(result.returncode, result.stdout.decode(errors="replace"))
