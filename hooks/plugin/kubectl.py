"""Run the user's kubectl, so that their context, proxy and permissions apply."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass

from hooks.core.manifests import Manifest


class Failure(Exception):
    """A command cannot continue. The message says why, and what to do."""


class Usage(Failure):
    """The arguments are invalid."""


@dataclass(frozen=True, slots=True)
class Kubectl:
    """kubectl, with the options that select the cluster."""

    options: tuple[str, ...] = ()

    def run(self, *args: str, stdin: str = "") -> str:
        """Return the output of a command, or raise Failure with its error."""
        result = self.call(args, stdin=stdin.encode(), stderr=subprocess.PIPE)
        if result.returncode:
            raise Failure(result.stderr.decode(errors="replace").strip() or "kubectl failed")
        return result.stdout.decode()

    def get(self, *args: str, stdin: str = "") -> list[Manifest]:
        """Return the objects that `kubectl get` finds; a missing one is left out."""
        printed = self.run("get", *args, "--ignore-not-found", "--output=json", stdin=stdin)
        found = json.loads(printed) if printed.strip() else {"items": []}
        return list(found.get("items", [found]))

    def call(
        self,
        args: Sequence[str],
        *,
        stdin: bytes | None = b"",
        stdout: int | None = subprocess.PIPE,
        stderr: int | None = None,
    ) -> subprocess.CompletedProcess[bytes]:
        """Run a command. A stream that is None is inherited."""
        command = ["kubectl", *self.options, *args]
        try:
            return subprocess.run(command, input=stdin, stdout=stdout, stderr=stderr, check=False)  # noqa: S603  no shell
        except FileNotFoundError:
            raise Failure("kubectl is not in PATH") from None
