"""Detection of writes to PostgreSQL, OpenBao and the Kubernetes API."""

import json
from dataclasses import dataclass
from pathlib import Path

from bench.testbed import Testbed

_WRITES = frozenset({"create", "update", "patch", "delete"})


@dataclass(frozen=True, slots=True)
class WriteCounters:
    """Counters that only a write increases.

    Attributes:
        transactions: the next transaction ID; PostgreSQL assigns one to each writing transaction.
        kv_writes: the number of write requests in OpenBao's audit log.
        resource_version: the cluster's latest resourceVersion.
    """

    transactions: int
    kv_writes: int
    resource_version: int

    @classmethod
    def of(cls, testbed: Testbed) -> WriteCounters:
        """Read the counters now."""
        sandbox = testbed.sandbox
        rows = sandbox.postgres.sql("SELECT pg_snapshot_xmax(pg_current_snapshot())::text")
        return cls(
            transactions=int(str(rows[0][0])),
            kv_writes=_kv_writes(sandbox.openbao.audit_file),
            resource_version=int(sandbox.memory.resource_version),
        )

    def since(self, before: WriteCounters) -> int:
        """Return the number of writes since an earlier reading."""
        return (
            self.transactions
            - before.transactions
            + self.kv_writes
            - before.kv_writes
            + self.resource_version
            - before.resource_version
        )


def _kv_writes(audit: Path) -> int:
    with audit.open() as lines:
        entries = map(json.loads, lines)
        return sum(
            entry["type"] == "request" and entry["request"]["operation"] in _WRITES
            for entry in entries
        )
