"""The condition reasons of a DruidIngestion. Alerts depend on them, so they must not change."""

from dataclasses import dataclass

from hooks.ingestion.spec import sql

RECONCILING = "Reconciling"
"""Reconciliation is in progress; the message names the current step."""

INVALID_SPEC = "InvalidSpec"
"""The spec is invalid and was not submitted. A running ingestion is not affected. `ingestion.spec`
accepts neither comments nor YAML; use `nativeSpec` for those.
"""
SPEC_NOT_FOUND = "SpecNotFound"
"""The ConfigMap or key in `specFrom` does not exist. A running ingestion is not affected."""
UNSUPPORTED_TYPE = "UnsupportedType"
"""`ingestion.type` is unknown. See docs/guides/druid.md#types."""
IMMUTABLE_FIELD = "ImmutableField"
"""`druidCluster` or `ingestion.type` changed after the first submission. Revert the change, or
create a new DruidIngestion.
"""
OTHER_CONTROLLER = "OtherController"
"""druid-operator manages this object. See docs/operate/druid-operator.md."""
ROUTER_NOT_FOUND = "RouterNotFound"
"""No Service in the namespace has both Router labels, or its port is ambiguous. See
docs/guides/druid.md#connect-to-druid.
"""
ROUTER_NOT_ALLOWED = "RouterNotAllowed"
"""The Service has no selector or is of type ExternalName. Its host must be listed in
`DRUID_ROUTER_HOSTS`, and credentials require verified HTTPS.
"""
SECRET_NOT_FOUND = "SecretNotFound"  # noqa: S105  a reason
"""The Secret does not exist, or lacks the keys in the message. A new one is detected within a
minute.
"""
SECRET_KEY_MISSING = "SecretKeyMissing"  # noqa: S105  a reason
"""A key of the Secret is missing, empty or not UTF-8, or the username contains a colon."""
SECRET_NOT_ALLOWED = "SecretNotAllowed"  # noqa: S105  a reason
"""The Secret does not exist, or does not grant access to this object. The message has the command
that its owner must run.
"""
NOT_ALLOWED = frozenset({ROUTER_NOT_ALLOWED, SECRET_NOT_ALLOWED})
ACCEPTED = "Accepted"
"""The spec is valid. The message may contain warnings, such as a field without effect."""

PROTOCOL_ERROR = "ProtocolError"

SUBMITTING = "Submitting"
"""The ingestion spec is being submitted. If this persists, check that Druid responds."""
SUBMITTED = "Submitted"
"""Druid has accepted the current ingestion spec."""
SUBMISSION_REJECTED = "SubmissionRejected"
"""Druid rejected the ingestion spec with a permanent error. Correct the spec; the Overlord's log
has the details. If you fixed the cause in Druid, change any field in `spec` to submit it again.
"""
SUBMISSION_FAILED = "SubmissionFailed"
"""Submitting the ingestion spec, rules or compaction failed with a transient error. The controller
retries with a backoff from five seconds to five minutes. The Overlord's log has the details.
"""
STREAM_CHANGE_NOT_ALLOWED = "StreamChangeNotAllowed"
"""Druid 34 and later do not allow changing the stream or type of a supervisor, because the stored
offsets depend on them. See docs/operate/druid-streams.md#change-the-topic-or-stream.
"""
ID_CONFLICT = "IdConflict"
"""The id is used by another DruidIngestion, a manually submitted task or supervisor, or a previous
spec of this object. Or an object of the same name has a schedule on this datasource, as after a
restore. Or the annotation `druid.apache.org/adopt-id` and the `id` name different supervisors. Or
a new `id` would leave a stream's offsets behind. Nothing was changed. See
docs/reference/druid.md#adoption-of-a-task-or-supervisor.
"""
PREVIOUS_RUN_FOUND = "PreviousRunFound"
"""The batch has run before under this name, and was not submitted, because it would duplicate or
overwrite rows. See docs/reference/druid.md#batches-that-have-run-before.
"""
HADOOP_REMOVED = "HadoopRemoved"
"""This Druid has no Hadoop ingestion. Create a new object of type `native-batch` or `sql`."""
HADOOP_DISABLED = "HadoopDisabled"
"""Druid 34 to 36 need `druid.indexer.task.allowHadoopTaskExecution=true` for Hadoop tasks."""
STOPPING = "Stopping"
"""The controller waits for a task or supervisor to stop. A supervisor can take up to its
`shutdownTimeout` (80 seconds by default) per task.
"""

TASK_RUNNING = "TaskRunning"
"""The task is running, or is waiting for the task slot or lock that the message names. To stop it,
delete the object. If it waits, see docs/operate/troubleshooting-druid.md#a-batch-does-not-start.
"""
TASK_SUCCEEDED = "TaskSucceeded"
"""The batch has succeeded. The message and `status.task.rows` have the row counts, if Druid reports
them. See docs/reference/druid.md#row-counts-of-a-batch.
"""
ROWS_REJECTED = "RowsRejected"
"""The task succeeded, but rejected every row, and is not retried. Correct the ingestion spec, which
reruns it. See docs/operate/troubleshooting-druid.md#a-batch-wrote-no-rows.
"""
TASK_FAILED = "TaskFailed"
"""The task failed with the error in the message. Correct the ingestion spec, which reruns it, or
set `retryPolicy`. A plain `SELECT` counts as failed, because it ingests nothing.
"""
TASK_LOST = "TaskLost"
"""Druid no longer lists the task, so check whether its data is in the datasource. The controller
keeps looking, because the task may reappear. The batch is retried only if `retryPolicy` allows it,
and after at least two minutes. With `adopt-id`, no task has the given id.
"""
SUPERVISOR_STARTING = "SupervisorStarting"
"""The supervisor has not yet connected to its stream and created its tasks. This lasts at least its
`startDelay` (five seconds by default), and recurs after an update, a resume or a change of the
Overlord leader.
"""
SUPERVISOR_RUNNING = "SupervisorRunning"
"""The supervisor has connected to its stream, is healthy and matches the spec. A bounded
supervisor keeps this reason after it has finished; `status.supervisor.state` is then `COMPLETED`.
"""
SUPERVISOR_UNHEALTHY = "SupervisorUnhealthy"
"""Druid reports the supervisor as unhealthy, or lists errors before it has started. See `errors`
and `detailedState` in `status.supervisor`. The usual causes are an unreachable stream, missing
credentials and failing tasks. The controller also reports this if the tasks keep failing unnoticed
by Druid or parse nothing, and for a schedule whose runs fail.

- For `UNHEALTHY_TASKS`, the message has the newest failed task and the first line of its error.
- For `Failed to construct kafka consumer`, check `consumerProperties` and the Overlord's log.
- For `Previous sequenceNumber [N] is no longer available`, do not reset the supervisor before you
  have read docs/operate/troubleshooting-druid.md#an-offset-is-out-of-range.
- `unable to fetch sequence number` means that a Kinesis shard is quiet. Send it a record, or set
  `useEarliestSequenceNumber`.
- For `LAST_RUN_FAILED` or `RUN_MISSED`, see docs/operate/troubleshooting-druid.md#a-schedule-fails.
- `NOT_ENABLED` means that compaction supervisors are disabled: set `useSupervisors` in Druid's
  cluster compaction config, or use `ingestion.compaction`.
- `INVALID_SPEC` means that Druid stored a compaction supervisor but does not run it, although its
  state is `RUNNING`: correct the ingestion spec.
"""
OFFSETS_CONFLICT = "OffsetsConflict"
"""The supervisor's tasks fail to publish, because Druid stores the offsets of a previous topic or
stream. See docs/operate/druid-streams.md#if-you-have-already-edited-the-stream.
"""
SUPERVISOR_LOST = "SupervisorLost"
"""The supervisor was terminated in Druid, or lost during a failed update. To recreate it, set
`drift` to `Restore`, change the ingestion spec, or revert the update. It resumes from the stored
offsets unless Druid has deleted them, so pause with `suspend` instead. See
docs/guides/druid.md#deletion.
"""
DRIFTED = "Drifted"
"""The supervisor, rules or compaction in Druid differ from the spec. Revert the change in Druid,
update the spec, or set `drift` to `Restore`. If an upgrade of Druid dropped a field, remove it. If
the message refers to another DruidIngestion, see docs/guides/druid.md#shared-datasources.
"""
SUSPENDED = "Suspended"
"""`suspend` is true. Set it to false to start or resume the ingestion. If a supervisor's ingestion
spec has `"suspended": true`, remove that too.
"""
NOT_SUSPENDED = "NotSuspended"
"""The ingestion is not suspended."""
COMPACTION_REJECTED = "CompactionRejected"
"""Druid rejected `ingestion.compaction`, or stored it but does not run it, with the error in the
message. The ingestion continues.
"""
RULES_REJECTED = "RulesRejected"
"""`ingestion.rules` was rejected with the error in the message. The ingestion continues. Rules are
never written for the datasource `_default`, because Druid applies those to every datasource.
"""

IN_FLIGHT = frozenset(
    {RECONCILING, SUBMITTING, TASK_RUNNING, SUPERVISOR_STARTING, STOPPING, SUSPENDED}
)
"""Work in progress: an unmet condition with one of these reasons is Unknown, not False."""


@dataclass(frozen=True, slots=True)
class Fault:
    """A problem that needs a manual fix; the message describes the fix."""

    reason: str
    message: str


_NO_HADOOP = Fault(
    HADOOP_REMOVED,
    "this Druid version does not support Hadoop ingestion. Use type native-batch or sql"
    " in a new DruidIngestion",
)
_PERMANENT_ERRORS = {
    "Hadoop ingestion task was removed": _NO_HADOOP,
    "Could not resolve type id 'index_hadoop'": _NO_HADOOP,
    "allowHadoopTaskExecution": Fault(
        HADOOP_DISABLED,
        "this Druid runs Hadoop tasks only with druid.indexer.task.allowHadoopTaskExecution=true."
        " Set that property, or use type native-batch or sql",
    ),
}
_NO_INGESTION = Fault(
    TASK_FAILED,
    "the query is a SELECT and ingests nothing. Start it with INSERT INTO or REPLACE INTO",
)


def permanent_failure(error: str) -> Fault | None:
    """Explain a task error that no retry can fix; return None for any other."""
    known = (fault for text, fault in _PERMANENT_ERRORS.items() if text.lower() in error.lower())
    fault = _NO_INGESTION if error == sql.SELECT_DATASOURCE else next(known, None)
    if fault is None:
        return None
    return Fault(fault.reason, f"{fault.message}. Druid's error is {error}")
