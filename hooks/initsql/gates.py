"""Decide whether a cluster's SQL is applied and, if not, whether to start an attempt."""

import math

from hooks.clients.pods.values import NotFound
from hooks.core.backoff import backoff
from hooks.core.decision import Act, Decision, Gate, Met, Stuck, Verdict, Wait, decide
from hooks.core.errors import EffectError
from hooks.core.messages import sentences
from hooks.initsql.attempt import Outcome
from hooks.initsql.facts import Facts
from hooks.initsql.instances import DATABASE
from hooks.initsql.job import Attempt, Job
from hooks.initsql.script import MissingKey
from hooks.initsql.spec import MAX_ATTEMPTS
from hooks.shared.config_maps import FIELD, FROM

APPLIED = "Applied"
"""The script completed. See docs/guides/init-sql.md#failures-that-are-not-detected."""
RECONCILING = "Reconciling"
"""A Job is running, or the cluster is starting, paused, shut down or a standby. If the Job gets no
Pod, see docs/operate/troubleshooting-init-sql.md#the-job-gets-no-pod.
"""
INVALID_SPEC = "InvalidSpec"
"""The field or an annotation is invalid, or both name one script beside PGO."""
CONFIG_MAP_MISSING = "ConfigMapMissing"
"""The ConfigMap does not exist. The script runs as soon as it is created."""
KEY_MISSING = "KeyMissing"
"""The key is not in the ConfigMap's `data`. kubectl stores files that are not UTF-8 in
`binaryData`, which is not supported.
"""
DEPENDENCY_UNAVAILABLE = "DependencyUnavailable"
"""The Kubernetes API is unavailable, or the component's `rbac.yaml` is not applied."""
JOB_PENDING = "JobPending"
"""The Job's Pod cannot be scheduled, or cannot start. `kubectl describe pod` has the details. For
`ImagePullBackOff`, see docs/operate/troubleshooting-init-sql.md#the-jobs-image-cannot-be-pulled.
"""
JOB_STUCK = "JobStuck"
"""The Job's Pod is still Terminating a minute after its grace period. The script may have been
applied, and is not retried. See docs/operate/troubleshooting-init-sql.md#the-jobs-node-is-lost.
"""
ATTEMPTS_EXHAUSTED = "AttemptsExhausted"
"""The limit in `init-sql-max-attempts` was reached. Change the script or raise the limit."""
DEFERRED_TO_OPERATOR = "DeferredToOperator"
"""Crunchy's operator runs the spec field itself. See docs/guides/init-sql.md#with-crunchy-pgo."""

SQL_FAILED = "SQLFailed"
"""The script failed. The message gives the statement's last line and the SQLSTATE; the PostgreSQL
log has the error text.
"""
OUTCOME_UNKNOWN = "OutcomeUnknown"
"""The connection was lost during the run. The script may have been applied in full."""
NOT_EXECUTED = "NotExecuted"
"""Nothing ran: the primary changed, another attempt was still running, or the Job could not reach
the API server.
"""
JOB_FAILED = "JobFailed"
"""The Job ended without a result, for example because it exceeded `INIT_SQL_SECONDS` or
`INIT_SQL_MEMORY`, or its node failed.
"""
_DUPLICATES = frozenset({"23505", "42701", "42710", "42723", "42P04", "42P06", "42P07"})
"""The SQLSTATEs for a duplicate row, column, object, function, database, schema or table."""
_DUPLICATE_OBJECT = "42710"
_NOT_PRELOADED = "an extension that is not in shared_preload_libraries"
"""Without its library, pg_cron fails with 42704, or with XX000 if cron.database_name is set."""
_POSSIBLE_CAUSES = {
    "0A000": "an extension that the server's image lacks",
    "25001": "a statement that cannot run in a transaction or DO block, such as CREATE DATABASE",
    "42704": (
        "a role or type that has not been created, a setting that this PostgreSQL version lacks, or"
        f" {_NOT_PRELOADED}"
    ),
    "42883": "an extension that has not been created in this database, or a wrong argument type",
    "42P01": "a table in another schema or database (the script starts in the database postgres)",
    # Before PostgreSQL 15, a missing extension is reported as a missing file.
    "58P01": "an extension or file that the database container lacks",
    "XX000": (
        "a collation version mismatch of the template, if the statement is CREATE DATABASE, or"
        f" {_NOT_PRELOADED}"
    ),
}
"""Fixed hints by SQLSTATE, which can have other causes too. The server's message is never shown,
because it can quote the script.
"""
_SERVER_LOG = (
    "the server's message is in the primary's PostgreSQL log. See"
    " docs/operate/troubleshooting-init-sql.md#find-the-error-text"
)
FAILURES = frozenset({SQL_FAILED, OUTCOME_UNKNOWN, NOT_EXECUTED, JOB_FAILED})
"""The reasons of a failed attempt, which are reported while the same SQL is retried."""

MIN_BACKOFF_SECONDS, MAX_BACKOFF_SECONDS = 10.0, 300.0
"""The bounds of the delay after a failed attempt, which doubles each time."""

_STARTING = "waiting for the Pod of the init SQL Job"
_STUCK = sentences(
    "the Job's Pod is stuck in Terminating, probably because its node is lost",
    "the SQL may have been applied",
    "mark it as applied, or remove the Pod for another attempt",
    "see docs/operate/troubleshooting-init-sql.md#the-jobs-node-is-lost",
)


def evaluate(facts: Facts) -> Decision[Attempt]:
    """Evaluate the gates for a cluster that requests init SQL."""
    return decide(GATES, facts) if applied(facts) is None else Decision("", "", Met())


def applied(facts: Facts) -> str | None:
    """Return the name of the ConfigMap whose SQL was applied, if any.

    A completed Job is sufficient evidence, even if the record on the cluster was lost.
    """
    if facts.spec.applied is not None:
        return facts.spec.applied
    return next((job.source for job in facts.jobs if job.state == "complete"), None)


def no_job_runs(facts: Facts) -> Verdict[Attempt]:
    """No init SQL Job is running.

    A Job finishes even if the SQL changes. It is deleted only when init SQL is no longer requested.
    A stuck Job does not count as failed, because a retry could run a finished script again.
    """
    for job in facts.jobs:
        if job.state == "unfinished":
            if job.scheduling_error:
                return Wait(JOB_PENDING, _describe_unscheduled(job, facts.spec.namespace))
            if job.is_stuck(facts.now):
                return Wait(JOB_STUCK, _STUCK)
            if job.start_error:
                return Wait(JOB_PENDING, f"the Job's Pod cannot start: {job.start_error}")
            return Wait(RECONCILING, _STARTING if job.has_no_pod else "the Job is running")
    return Met()


def _describe_unscheduled(job: Job, namespace: str) -> str:
    return (
        f"the Job's Pod cannot be scheduled ({job.scheduling_error}). For the cause, run kubectl"
        f" describe pod -n {namespace} -l batch.kubernetes.io/job-name={job.name}"
    )


def spec_valid(facts: Facts) -> Verdict[Attempt]:
    """The cluster specifies a valid ConfigMap name and key."""
    return Stuck(INVALID_SPEC, facts.spec.problem) if facts.spec.problem else Met()


def cluster_active(facts: Facts) -> Verdict[Attempt]:
    """The cluster is not paused, shut down or a standby."""
    return Wait(RECONCILING, facts.inactive_reason) if facts.inactive_reason else Met()


def sql_readable(facts: Facts) -> Verdict[Attempt]:
    """The ConfigMap exists and contains the key."""
    error = facts.digest
    source_field = FROM if facts.spec.annotated else f"spec.{FIELD}"
    if isinstance(error, NotFound):
        return Wait(CONFIG_MAP_MISSING, f"{error.detail}. Create it, or correct {source_field}")
    if isinstance(error, MissingKey):
        return Stuck(KEY_MISSING, f"{error.detail}. Correct the ConfigMap, or {source_field}")
    if isinstance(error, EffectError):
        return Wait.on(error, reason=DEPENDENCY_UNAVAILABLE)
    return Met()


def primary_running(facts: Facts) -> Verdict[Attempt]:
    """A writable primary is running.

    The Job looks up the primary again. While there is none, the last failure of this SQL is still
    reported, because that attempt may have stopped the primary.
    """
    if facts.instances.writable_pod(DATABASE) is not None:
        return Met()
    problem = "no writable primary is running"
    last = last_failed(facts)
    if last is None or last.digest != facts.digest:
        return Wait(RECONCILING, problem)
    reason, message = failure(last)
    return Wait(reason, sentences(message, problem))


def sql_applied(facts: Facts) -> Verdict[Attempt]:
    """The SQL has completed; changed SQL runs immediately, failed SQL after a backoff."""
    digest = str(facts.digest)
    last = last_attempt(facts)
    if last is None:
        return Act(Attempt(digest, 1), RECONCILING, _STARTING)
    retry = Act(Attempt(digest, last.attempt + 1, _first_failure(last)), RECONCILING, _STARTING)
    if not is_retrying(facts):
        return retry  # other SQL has failed since, so this is a change back
    reason, message = failure(last)
    if last.attempt >= (facts.spec.max_attempts or math.inf):
        limit = f"the annotation {MAX_ATTEMPTS} allows no further attempt with this SQL"
        return Stuck(ATTEMPTS_EXHAUSTED, sentences(message, limit))
    waited = (facts.now - last.finished).total_seconds() if last.finished else math.inf
    delay = backoff(
        first=MIN_BACKOFF_SECONDS, cap=MAX_BACKOFF_SECONDS, retries=last.attempt - 1, waited=waited
    )
    if delay:
        return Wait(reason, message, recheck=delay)
    return retry


GATES: tuple[Gate[Facts, Attempt], ...] = (
    Gate("NoJobRuns", no_job_runs, reasons=FAILURES),
    Gate("SpecValid", spec_valid),
    Gate("ClusterActive", cluster_active),
    Gate("SQLReadable", sql_readable),
    Gate("PrimaryRunning", primary_running, reasons=FAILURES),
    Gate("SQLApplied", sql_applied, reasons=FAILURES),
)


def last_failed(facts: Facts) -> Job | None:
    """Return the most recent failed Job, if any."""
    return next((job for job in reversed(facts.jobs) if job.state == "failed"), None)


def last_attempt(facts: Facts) -> Job | None:
    """Return the failed Job of the requested SQL that has the highest number, if any.

    The next attempt is numbered after it, because a Job with a name that exists would never start.
    """
    failed = [job for job in facts.jobs if job.state == "failed" and job.digest == facts.digest]
    return max(failed, key=lambda job: job.attempt, default=None)


def is_retrying(facts: Facts) -> bool:
    """Return whether the running or next attempt repeats the requested SQL after its failure."""
    running = next((job for job in facts.jobs if job.state == "unfinished"), None)
    if running is not None:
        has_changed = isinstance(facts.digest, str) and facts.digest != running.digest
        return running.attempt > 1 and not has_changed
    last = last_failed(facts)
    return last is not None and last.digest == facts.digest


def failure(job: Job) -> tuple[str, str]:
    """Return the reason of a failed attempt, and a message that starts with the first failure."""
    latest = _reported_outcome(job)
    first = _first_failure(job)
    reasons = {"again": NOT_EXECUTED, "unknown": OUTCOME_UNKNOWN}
    reason = reasons.get(latest.result, SQL_FAILED) if job.outcome else JOB_FAILED
    if first is None or first == latest:
        clauses = [_describe_outcome(latest), _advise(latest)]
    else:
        clauses = [
            sentences(f"first failure: {_describe_outcome(first)}", _advise(first)),
            sentences(
                f"latest attempt: {_describe_outcome(latest)}", _advise(latest, is_retry=True)
            ),
        ]
    if _is_server_error(first) or _is_server_error(latest):
        clauses.append(_SERVER_LOG)
    return reason, sentences(*clauses)


def _is_server_error(outcome: Outcome | None) -> bool:
    return outcome is not None and outcome.result == "failed" and bool(outcome.sqlstate)


def _reported_outcome(job: Job) -> Outcome:
    return job.outcome or Outcome(
        "unknown", f"the Job failed: {job.failure_reason or 'reason unknown'}"
    )


def _first_failure(job: Job) -> Outcome | None:
    """Return the first failure of this SQL, ignoring attempts that executed nothing.

    An SQL error replaces an interruption, unless the interrupted attempt may have caused it.
    """
    first = job.first_failure
    latest = _reported_outcome(job)
    if first is None:
        return None if latest.result == "again" else latest
    is_new_error = latest.result == "failed" and latest.sqlstate not in _DUPLICATES
    return latest if first.result == "unknown" and is_new_error else first


def _describe_outcome(outcome: Outcome) -> str:
    return outcome.detail + (f" (SQLSTATE {outcome.sqlstate})" if outcome.sqlstate else "")


def _advise(outcome: Outcome, *, is_retry: bool = False) -> str:
    """Return the caution, possible cause or fix for an outcome; empty if there is none."""
    if outcome.result == "unknown":
        return "the SQL may have been applied"
    if cause := _POSSIBLE_CAUSES.get(outcome.sqlstate):
        return f"a possible cause is {cause}"
    if outcome.sqlstate not in _DUPLICATES:
        return ""
    if is_retry:
        return "an earlier attempt may have created the object. Make the SQL idempotent"
    text = "the object already exists. Remove the statement or make it idempotent"
    if outcome.sqlstate == _DUPLICATE_OBJECT:
        text += ". In pg_dumpall output, remove CREATE ROLE for existing roles such as postgres"
    return text
