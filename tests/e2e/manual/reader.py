"""Follows the sections of the manual as its reader does, and compares the output that they show."""

import subprocess
from dataclasses import dataclass

import yaml

from tests.support.cluster.administrator import KUBECTL_LOG, PROGRESS
from tests.support.cluster.operation import Operation
from tests.support.docs.output import assert_shown, own_blocks


@dataclass(frozen=True)
class Reader:
    """A cluster administrator with a shell."""

    operation: Operation

    def follow(self, page, title, *, exit_codes=(0,)):
        """Apply a section's manifests, run its commands, and compare each `output` block.

        An `output` block shows what the last shell block before it printed.
        """
        printed = ""
        compared = 0
        for block in own_blocks(page, title):
            if block.language == "yaml":
                self.apply(block.text)
            elif block.language == "sh":
                printed = self.run(block.text, exit_codes=exit_codes)
            elif block.language == "output":
                assert_shown(page, title, printed, compared)
                compared += 1

    def apply(self, text):
        """Apply manifests. One that has only metadata is an excerpt, and is added to its object."""
        admin = self.operation.administrator
        for manifest in yaml.safe_load_all(text):
            is_excerpt = manifest.keys() == {"apiVersion", "kind", "metadata"}
            if is_excerpt and manifest["kind"] not in ("Namespace", "ServiceAccount"):
                patch = yaml.safe_dump(manifest)
                admin.kubectl("patch", "-f", "-", "--type=merge", "-p", patch, stdin=patch)
            else:
                admin.apply(manifest)

    def run(self, script, *, exit_codes=(0,)):
        """Run a shell block, and return both of its output streams, as a terminal shows them."""
        admin = self.operation.administrator
        result = subprocess.run(
            ["/bin/bash", "-euo", "pipefail", "-c", script],
            env={**admin.environment, "PYTHONUNBUFFERED": "1"},
            cwd=admin.checkout,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            timeout=300,
        )
        assert result.returncode in exit_codes, f"{script}\n{result.stdout}"
        return PROGRESS.sub("", KUBECTL_LOG.sub("", result.stdout))
