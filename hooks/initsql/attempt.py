"""The code that the Job runs: read the cluster again, run the SQL, and report the outcome.

gates.py decides whether to create a Job. By the time it starts, the primary, the SQL or the
cluster's spec may have changed. In that case nothing is executed, and the next sync decides again.
"""

import json
from collections.abc import Callable
from dataclasses import asdict, dataclass, replace
from typing import Literal, get_args

from hooks.clients import Kubernetes
from hooks.clients.pods.values import NotExecuted, OutcomeUnknown, PodExec, ScriptFailed
from hooks.core.errors import EffectError
from hooks.initsql.instances import ObservedInstances
from hooks.initsql.script import read_sql, run_on_primary
from hooks.initsql.spec import read

_SYSTEM = "PostgresCluster"
_MAX_DETAIL = 512


@dataclass(frozen=True, slots=True)
class JobArguments:
    """The cluster and the SQL that a Job was created for.

    Attributes:
        digest: the expected digest of the SQL.
        pods: the instance Pods, one of which was the primary.
    """

    namespace: str
    cluster: str
    digest: str
    pods: tuple[str, ...]


def run(job: JobArguments, kubernetes: Kubernetes, psql: Callable[[str], PodExec]) -> None:
    """Run the SQL, and raise unless it succeeds.

    Args:
        job: the cluster and the SQL that the Job was created for.
        kubernetes: a client with the Job's permissions.
        psql: creates the executor for an application_name, which identifies an earlier attempt that
            is still running on the server.

    Raises:
        NotExecuted: nothing was executed, because the cluster or the SQL has changed.
        EffectError: a read or the SQL failed.
    """
    spec = read(kubernetes, job.namespace, job.cluster)
    if spec is None or spec.source is None or spec.applied is not None:
        raise NotExecuted(_SYSTEM, "init SQL is no longer requested")
    sql = read_sql(kubernetes, job.namespace, spec.source)
    if spec.digest(sql) != job.digest:
        raise NotExecuted(_SYSTEM, "the SQL changed after the Job was created")
    instances = ObservedInstances.read(kubernetes, job.namespace, job.pods)
    pods = psql(f"init-sql-{spec.uid}")
    if not run_on_primary(sql, job.namespace, instances, pods):
        raise NotExecuted(_SYSTEM, "no writable primary is running")


Result = Literal["applied", "failed", "unknown", "again"]


@dataclass(frozen=True, slots=True)
class Outcome:
    """The termination message of the Job's Pod, which never quotes the SQL.

    Attributes:
        result: "again" if nothing was executed; "unknown" if everything may have been.
        detail: a human-readable message.
        sqlstate: the SQLSTATE of the failed statement, if any.
    """

    result: Result
    detail: str
    sqlstate: str = ""

    @property
    def exit_code(self) -> int:
        """Return the exit code of the Job's container."""
        return {"applied": 0, "again": 75}.get(self.result, 1)

    @classmethod
    def of(cls, error: EffectError) -> Outcome:
        """Return the outcome for an error."""
        if isinstance(error, ScriptFailed | OutcomeUnknown):
            result: Result = "failed" if isinstance(error, ScriptFailed) else "unknown"
            return cls(result, error.detail, error.code or "")
        return cls("again", str(error))

    def write(self) -> str:
        """Return the termination message, shortened because Kubernetes truncates it at 4 KiB."""
        short = replace(self, detail=self.detail[:_MAX_DETAIL])
        return json.dumps(asdict(short), separators=(",", ":"))

    @classmethod
    def read(cls, message: object) -> Outcome | None:
        """Parse a termination message; None if `write` did not produce it."""
        try:
            fields = json.loads(message) if isinstance(message, str) else None
        except ValueError, RecursionError:
            return None
        if not isinstance(fields, dict) or fields.get("result") not in get_args(Result):
            return None
        detail = str(fields.get("detail"))
        sqlstate = str(fields.get("sqlstate"))
        return cls(fields["result"], detail[:_MAX_DETAIL], sqlstate[:5])
