"""Runs kubectl and Helm as a cluster administrator."""

import subprocess
from dataclasses import dataclass
from pathlib import Path

import yaml

from tests.support.cluster.established import await_crds
from tests.support.manifests.files import Manifest
from tests.support.results import CommandResult
from tests.support.tools.programs import program


@dataclass(frozen=True)
class Admin:
    """A cluster administrator."""

    kubeconfig: Path

    def attempt(self, name: str, *arguments: str | Path, stdin: str = "") -> CommandResult:
        """Run kubectl or helm; return its exit code and output."""
        command = [str(program(name)), f"--kubeconfig={self.kubeconfig}", *map(str, arguments)]
        result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
        return CommandResult(result.returncode, result.stdout + result.stderr)

    def run(self, name: str, *arguments: str | Path, stdin: str = "") -> str:
        """Run kubectl or helm, which must succeed."""
        code, output = self.attempt(name, *arguments, stdin=stdin)
        assert code == 0, output
        return output

    def get(self, *arguments: str) -> Manifest:
        """Return the parsed result of `kubectl get`."""
        found: Manifest = yaml.safe_load(self.run("kubectl", "get", *arguments, "-o", "yaml"))
        return found

    def established(self) -> None:
        """Wait until every kind is served."""
        await_crds(self.kubeconfig)
