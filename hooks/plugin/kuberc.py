"""Keep the defaults of the user's kuberc, such as `delete --interactive`, from our commands.

`KUBERC=off` would also turn off its policy for credential plugins, so kubectl gets a copy instead.
The copy is named with --kuberc, because kubectl 1.34 ignores a path in that variable.
"""

import json
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from hooks.plugin.kubectl import Failure, Kubectl

_PATCH = json.dumps({"defaults": None, "overrides": None})
"""Removes the defaults, by their names in v1beta1 and v1alpha1. An alias cannot hide a command."""
_OFFLINE = (f"--kubeconfig={os.devnull}",)
"""Without a kubeconfig, no credential plugin runs."""
_SEPARATOR = re.compile(rb"^---[ \t\r]*(?:#.*)?\n", re.M)
"""The line between two YAML documents: `---`, or `--- # a comment`."""
_EMPTY = "apiVersion: kubectl.config.k8s.io/v1alpha1\nkind: Preference\n"


@contextmanager
def without_defaults() -> Iterator[str]:
    """Yield the path of the copy.

    It is empty if there is no kuberc, or kubectl does not support one. A file that cannot be copied
    stays in force, with its policy.
    """
    path = os.environ.get("KUBERC") or os.path.expanduser("~/.kube/kuberc")  # noqa: PTH111, TID251  as kubectl does, also without a home
    copy = ""
    with ExitStack() as stack:
        with suppress(Failure, OSError):
            if path != "off" and (content := Path(path).read_bytes()):
                copy = _write_copy(content, Path(stack.enter_context(TemporaryDirectory())))
        yield copy


def _write_copy(content: bytes, directory: Path) -> str:
    """Copy each document, because kubectl uses the first one that it understands.

    It tolerates a file without such a document, except with --kuberc, so an empty one comes last.
    """
    copy = directory / "kuberc"
    empty = directory / "empty"
    empty.write_text(_EMPTY)
    documents = [_patched(each, empty) for each in _SEPARATOR.split(content) if each.strip()]
    copy.write_bytes(b"\n---\n".join([*documents, _EMPTY.encode()]))
    Kubectl(_OFFLINE, kuberc=str(copy)).run("version", "--client")
    return str(copy)


def _patched(document: bytes, empty: Path) -> bytes:
    """Edit a document with kubectl's own parser. One that it rejects stays as it is."""
    options = "--local", "--filename=-", "--type=merge", f"--patch={_PATCH}", "--output=yaml"
    kubectl = Kubectl(_OFFLINE, kuberc=str(empty))
    ended = kubectl.call(["patch", *options], stdin=document, stderr=subprocess.DEVNULL)
    return document if ended.returncode else ended.stdout
