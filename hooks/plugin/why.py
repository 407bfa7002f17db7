"""`kubectl hooks why`: run `hooks why` in the controller's Pod, or else on this machine."""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys

from hooks.commands import EXIT_FAILURE, USAGE, names, print_errors
from hooks.commands.kinds import MANAGED
from hooks.core import messages
from hooks.plugin import controller, overview, pause, selection
from hooks.plugin.controller import Controller, NotRunning
from hooks.plugin.kubectl import Failure, Kubectl

_SEES_LESS = (
    "so this diagnosis sees less: the Kubernetes objects, but not PostgreSQL, OpenBao or the"
    " controller's settings"
)


def main(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Explain each named object, or print the overview."""
    given = names.without_namespace(arguments.objects, arguments.namespace)
    arguments.objects, arguments.namespace = given
    selected = selection.parse(arguments, MANAGED)
    try:
        pod = controller.find(kubectl, arguments.controller_namespace)
    except Failure:
        pod = None
    if not selected.named:
        return overview.show(kubectl, selected, arguments.output, _obstacle(pod))
    is_namespaced = any(each.kind.namespaced for each in selected.named)
    namespace = selected.namespace or (kubectl.namespace() if is_namespaced else "")
    explainer = _Explainer(arguments, pod)
    codes: list[int] = []
    for kind, name in selected.named:
        if codes and arguments.output == "text":
            sys.stdout.write("\n")
        where = f"--namespace={namespace if kind.namespaced else ''}"
        codes.append(
            explainer.run(["why", kind.short, name, where, f"--output={arguments.output}"])
        )
    return max(codes)


def _obstacle(pod: Controller | None) -> str | None:
    """Return what keeps the controller from syncing, if the user may read its Deployment."""
    if pod is None:
        return None
    if stopped := pod.not_running():
        return str(stopped)
    return messages.PAUSED if pause.is_set(pod) else None


class _Explainer:
    """Runs `hooks why` in the Pod until that proves impossible, and from then on locally."""

    def __init__(self, arguments: argparse.Namespace, pod: Controller | None) -> None:
        self._arguments, self._pod = arguments, pod
        self._obstacle: str | None = None
        if pod is None:
            self._leave_pod("this account cannot find the controller's Pod", None)
        elif not pod.may_exec():
            problem = "this account cannot run commands in the controller's Pod"
            self._leave_pod(problem, _obstacle(pod))

    def run(self, words: list[str]) -> int:
        code = self._in_pod(self._pod, words) if self._pod else None
        return self._locally(words) if code is None else code

    def _in_pod(self, pod: Controller, words: list[str]) -> int | None:
        try:
            result = pod.run(words, stdout=subprocess.PIPE)
        except NotRunning as error:
            self._leave_pod("the controller has no running Pod", str(error))
            return None
        if not result.stdout and result.returncode != USAGE:
            self._leave_pod("the command failed in the controller's Pod", None)
            return None
        sys.stdout.write(result.stdout.decode(errors="replace"))
        return result.returncode

    def _leave_pod(self, problem: str, obstacle: str | None) -> None:
        self._pod, self._obstacle = None, obstacle
        print_errors(f"{problem}, {_SEES_LESS}")
        if obstacle and self._arguments.output == "text":
            sys.stdout.write(f"Controller: {obstacle}\n\n")

    def _locally(self, words: list[str]) -> int:
        arguments = self._arguments
        environment = dict(os.environ)  # noqa: TID251  passed on unread
        if arguments.kubeconfig:
            environment["KUBECONFIG"] = arguments.kubeconfig
        options = [
            each for each in Kubectl.of(arguments).options if not each.startswith("--kubeconfig=")
        ]
        options.append("--outside-pod")
        if self._obstacle:
            options.append("--controller-stopped")
        # -P: a directory named hooks in the working directory must not be imported.
        command = [sys.executable, "-P", "-m", "hooks", *words, *options]
        sys.stdout.flush()
        result = subprocess.run(command, env=environment, stdout=subprocess.PIPE, check=False)  # noqa: S603  no shell
        printed = result.stdout.decode(errors="replace")
        if self._obstacle and printed and arguments.output == "json":
            document = json.loads(printed) | {"controller": self._obstacle}
            printed = json.dumps(document, indent=2) + "\n"
        sys.stdout.write(printed)
        # A status that nothing updates does not show that the object is Ready.
        return result.returncode or (EXIT_FAILURE if self._obstacle else 0)
