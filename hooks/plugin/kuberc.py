"""Keep the defaults of the user's kuberc, such as `delete --interactive`, from our commands.

`KUBERC=off` would also turn off its policy for credential plugins, so kubectl gets a copy instead.
"""

# ruff: noqa: TID251  the variable is kubectl's, and every kubectl that the plugin starts inherits it
from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from subprocess import DEVNULL
from tempfile import TemporaryDirectory

from hooks.plugin.kubectl import Failure, Kubectl

_VARIABLE = "KUBERC"
_PATCH = json.dumps({"defaults": None, "overrides": None})
"""Removes the defaults, by their names in v1beta1 and v1alpha1. An alias cannot hide a command."""


@contextmanager
def without_defaults() -> Iterator[None]:
    """Let kubectl read the copy. A file that cannot be copied stays in force, with its policy."""
    path = os.environ.get(_VARIABLE) or os.path.expanduser("~/.kube/kuberc")  # noqa: PTH111  Path raises without a home
    with ExitStack() as stack:
        with suppress(Failure, OSError):
            if path != "off" and (content := _patched(Path(path).read_bytes())):
                copy = Path(stack.enter_context(TemporaryDirectory()), "kuberc")
                copy.write_bytes(content)
                stack.enter_context(_selected(str(copy)))
        yield


def _patched(content: bytes) -> bytes:
    """Edit the file with kubectl's own parser. Without a kubeconfig, no credential plugin runs."""
    args = "patch", "--local", "--filename=-", "--type=merge", f"--patch={_PATCH}", "--output=yaml"
    with _selected("off"):
        result = Kubectl((f"--kubeconfig={os.devnull}",)).call(args, stdin=content, stderr=DEVNULL)
    return b"" if result.returncode else result.stdout


@contextmanager
def _selected(value: str) -> Iterator[None]:
    previous = os.environ.get(_VARIABLE)
    os.environ[_VARIABLE] = value
    try:
        yield
    finally:
        if previous is None:
            del os.environ[_VARIABLE]
        else:
            os.environ[_VARIABLE] = previous
