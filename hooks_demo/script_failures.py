"""Explain failed init SQL from the temporary server's log, which the demo deletes on exit."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime

from hooks.initsql.gates import FAILURES
from hooks.shared import config_maps, manifests
from hooks.shared.manifests import Manifest
from hooks_demo.local.fixture import lookup
from hooks_demo.pods.postgres import MemberServer
from hooks_demo.sandbox import Sandbox
from hooks_demo.session import Line
from metalocal import recording
from metalocal.cluster.kinds import CONFIG_MAP

_MAX_ERRORS = 5
"""For each attempt. With ON_ERROR_STOP off, every statement can fail."""
_MAX_LENGTH = 500
_ANY_TIME = datetime(2000, 1, 1, tzinfo=UTC)
_EPILOGUE_ERROR = 'ERROR:  invalid byte sequence for encoding "UTF8": 0xff'
"""The Job appends that byte to fail an unterminated script, so this error would mislead."""


@dataclass(slots=True)
class ScriptFailures:
    """The failures of one PostgresCluster's init SQL.

    Attributes:
        notes: the distinct lines that explain them, since the script was last edited.
    """

    sandbox: Sandbox
    notes: list[str] = field(default_factory=list)
    _scripts: list[str] = field(default_factory=list)
    """Every version, because an error can quote a password that an edit has since removed."""
    _errors_read: int = 0

    def update(self, cluster: Manifest) -> list[str]:
        """Observe the cluster's script and its server's log, and return the new notes."""
        script = self._script(cluster)
        if self._scripts[-1:] != [script]:
            self._scripts.append(script)
            self.notes.clear()
        pods = self.sandbox.pods
        server = pods.clusters.server_of(cluster) if pods else None
        if server is None or Line.of(cluster).reason not in FAILURES:
            return []
        notes = [*self._read_errors(server), *version_notes(cluster, server.major_version)]
        new = [each for each in dict.fromkeys(notes) if each not in self.notes]
        self.notes += new
        return new

    def _script(self, cluster: Manifest) -> str:
        name, key = config_maps.of_cluster(cluster) or ("", "")
        config_map = self.sandbox.cluster.get(CONFIG_MAP, manifests.namespace(cluster), name)
        return str(lookup(config_map or {}, "data", key) or "")

    def _read_errors(self, server: MemberServer) -> list[str]:
        errors = server.script_errors()[self._errors_read :]
        self._errors_read += len(errors)
        relevant = [each for each in errors if each != _EPILOGUE_ERROR]
        return [masked_line(each, self._scripts) for each in relevant[:_MAX_ERRORS]]


def masked_line(error: str, scripts: Sequence[str]) -> str:
    """Return an error's first line, masked like the recorded response to these scripts."""
    call = {"request": {"scripts": list(scripts)}, "answer": error}
    masked: str = recording.cleaned(call, now=_ANY_TIME)["answer"]
    return masked.splitlines()[0][:_MAX_LENGTH]


def version_notes(cluster: Manifest, local_version: int) -> Iterator[str]:
    """Yield a note if the cluster specifies another major version."""
    wanted = lookup(cluster, "spec", "postgresVersion")
    if wanted is not None and str(wanted) != str(local_version):
        yield f"spec.postgresVersion is {wanted}, but the demo runs PostgreSQL {local_version}"
