"""`kubectl hooks why`, `list` and `onboard`, which only run `hooks` in the controller's Pod."""

from __future__ import annotations

import argparse
import os
import shlex
import subprocess
import sys

from hooks.commands import print_errors
from hooks.plugin import controller, objects
from hooks.plugin.kubectl import Failure, Kubectl, Usage


def list_databases(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Run `hooks list`."""
    words = ["list", *filter(None, [arguments.instance]), f"--output={arguments.output}"]
    return controller.find(kubectl, arguments.controller_namespace).run(words).returncode


def onboard(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Run `hooks onboard`; -n names the namespace too."""
    namespaces = {arguments.target, arguments.namespace} - {None}
    if len(namespaces) > 1:
        raise Usage("specify only one namespace")
    words = ["onboard", *namespaces, *(["--all-namespaces"] if arguments.all_namespaces else [])]
    pod = controller.find(kubectl, arguments.controller_namespace)
    if kubectl.options:  # or the script would change the cluster of the current context
        sys.stdout.write(f'kubectl() {{ command kubectl {shlex.join(kubectl.options)} "$@"; }}\n')
        sys.stdout.flush()
    return pod.run(words).returncode


def why(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Run `hooks why` in the Pod or, for a user who may not do that, on this machine."""
    words = ["why", arguments.kind, *filter(None, [arguments.target])]
    words += f"--namespace={_namespace(kubectl, arguments)}", f"--output={arguments.output}"
    try:
        pod = controller.find(kubectl, arguments.controller_namespace)
    except Failure:
        pod = None
    if pod and pod.may_exec():
        return pod.run(words).returncode
    print_errors(
        "this account cannot run commands in the controller's Pod, so this diagnosis sees less:"
        " the Kubernetes objects, but not PostgreSQL, OpenBao or the controller's settings"
    )
    environment = dict(os.environ)  # noqa: TID251  passed on unread
    if arguments.kubeconfig:
        environment["KUBECONFIG"] = arguments.kubeconfig
    # -P: a directory named hooks in the working directory must not be imported.
    command = [sys.executable, "-P", "-m", "hooks", *words, f"--context={arguments.context or ''}"]
    return subprocess.run(command, env=environment, check=False).returncode  # noqa: S603  no shell


def _namespace(kubectl: Kubectl, arguments: argparse.Namespace) -> str:
    """Return the namespace as kubectl chooses it; empty for an Instance."""
    if objects.kind_of(arguments.kind.partition("/")[0]) == objects.INSTANCE:
        return ""
    view = ("config", "view", "--minify", "--output=jsonpath={.contexts[0].context.namespace}")
    try:
        return str(arguments.namespace or kubectl.run(*view) or "default")
    except Failure:  # in a Pod, kubectl needs no kubeconfig
        return ""
