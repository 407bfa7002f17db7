"""`kubectl hooks list`, `onboard` and `version`, which only run `hooks` in the controller's Pod."""

from __future__ import annotations

import argparse
import shlex
import subprocess
import sys

from hooks import __version__
from hooks.commands import print_errors
from hooks.commands.kinds import INSTANCE, NAMESPACE
from hooks.commands.names import Named
from hooks.plugin import controller, selection
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.shared import manifests


def list_databases(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Run `hooks list` for each Instance."""
    selected = selection.parse(arguments, [INSTANCE], bare=INSTANCE)
    instances = [each.name for each in selected.named]
    if selected.is_bulk:
        instances = list(map(manifests.name, selected.read(kubectl, [INSTANCE])))
    pod = controller.find(kubectl, arguments.controller_namespace)
    output = f"--output={arguments.output}"
    if not instances:
        return pod.run(["list", output]).returncode
    codes: list[int] = []
    for name in instances:
        if len(instances) > 1 and arguments.output == "text":
            separator = "\n" if codes else ""
            sys.stdout.write(f"{separator}{Named(INSTANCE, name)}:\n")
        codes.append(pod.run(["list", name, output]).returncode)
    return max(codes)


def onboard(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Run `hooks onboard` for each namespace, or once if there is none."""
    runs = [[name] for name in _namespaces(kubectl, arguments)]
    pod = controller.find(kubectl, arguments.controller_namespace)
    if kubectl.options:  # or the script would act as the user of the current context
        sys.stdout.write(f'kubectl() {{ command kubectl {shlex.join(kubectl.options)} "$@"; }}\n')
    without_namespace = ["--all-namespaces"] if arguments.all_namespaces else []
    for words in runs or [without_namespace]:
        if code := pod.run(["onboard", *words]).returncode:
            return code
    return 0


def _namespaces(kubectl: Kubectl, arguments: argparse.Namespace) -> list[str]:
    selected = selection.parse(arguments, [NAMESPACE], bare=NAMESPACE)
    named = list(selected.named)
    if selected.namespace:
        if named not in ([], [Named(NAMESPACE, selected.namespace)]):
            raise Usage("specify the namespace either with -n or by name")
        named = [Named(NAMESPACE, selected.namespace)]
    if sum(map(bool, (named, selected.all_namespaces, selected.selector))) > 1:
        raise Usage("specify either namespaces, -l or --all-namespaces")
    if selected.selector:
        return list(map(manifests.name, selected.read(kubectl, [NAMESPACE])))
    if missing := [str(each) for each in named if selection.exists(kubectl, each) is False]:
        raise Failure(f"there is no {', '.join(missing)}: check the name, or create it first")
    return [each.name for each in named]


def version(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Print the plugin's version and, if the user may exec, the controller's."""
    sys.stdout.write(f"Plugin: database-hooks {__version__}\n")
    if arguments.client:
        return 0
    try:
        pod = controller.find(kubectl, arguments.controller_namespace)
        result = pod.run(["--version"], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        if result.returncode:
            raise Failure(result.stderr.decode(errors="replace").strip())  # noqa: TRY301  one message for all causes
    except Failure as error:
        return print_errors(f"the controller's version is unknown: {error}", code=0)
    sys.stdout.write(f"Controller: {result.stdout.decode().strip()}\n")
    return 0
