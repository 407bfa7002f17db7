"""The init SQL Job's precondition checks, and how its outcome is read."""

from datetime import UTC, datetime

import pytest

from hooks.clients.pods.values import NotExecuted, OutcomeUnknown, ScriptFailed
from hooks.core.errors import Denied, EffectError
from hooks.initsql import attempt
from hooks.initsql.attempt import JobArguments, Outcome
from hooks.initsql.job import Job, observed
from hooks.initsql.script import MissingKey
from hooks.shared.manifests import Manifest
from tests.support.builders import merged
from tests.support.initsql.builders import (
    NAME,
    NAMESPACE,
    SQL,
    UID,
    MemoryPods,
    cluster,
    config_map,
    created_children,
    ended,
    job_pod,
    pod,
    request,
    sync,
)
from tests.support.kubernetes import SimulatedApi
from tests.support.postgres.sqlstates import UNDEFINED_TABLE
from tests.support.tables import rows

JOB = created_children(sync(cluster(), pod(), config_map()))[0]
DIGEST = JOB["metadata"]["name"].split("-")[-2]
MEMBER = "hippo-instance1-abcd-0"
ORDER = JobArguments(NAMESPACE, NAME, DIGEST, (MEMBER,))


def run(pods: MemoryPods, /, **changes: Manifest | EffectError | None) -> list[str]:
    """Run an attempt with these objects replaced; return the application name of each psql."""
    objects = {"postgresclusters": cluster(), "configmaps": config_map(), "pods": pod()} | changes
    api = SimulatedApi(*(found for found in objects.values() if isinstance(found, dict)))
    api.errors = {kind: found for kind, found in objects.items() if isinstance(found, EffectError)}
    called: list[str] = []

    def psql(application: str) -> MemoryPods:
        called.append(application)
        return pods

    attempt.run(ORDER, api.client(), psql)
    return called


def test_sql_runs_with_cluster_uid_in_application_name() -> None:
    pods = MemoryPods()
    application_names = run(pods)
    assert application_names == [f"init-sql-{UID}"]
    assert pods.ran == [(NAMESPACE, MEMBER, "database", SQL)]


GONE = "init SQL is no longer requested"
CHANGED = "the SQL changed after the Job was created"


@pytest.mark.parametrize(
    ("changes", "detail"),
    [
        ({"postgresclusters": None}, GONE),
        ({"postgresclusters": cluster(spec={"databaseInitSQL": None})}, GONE),
        ({"postgresclusters": cluster(status={"databaseInitSQL": "seed"})}, GONE),
        ({"postgresclusters": cluster(metadata={"uid": "another"})}, CHANGED),
        ({"configmaps": config_map("SELECT 2;")}, CHANGED),
        ({"pods": pod("replica")}, "no writable primary is running"),
    ],
)
def test_sql_is_not_run_when_preconditions_changed(
    changes: dict[str, Manifest | None], detail: str
) -> None:
    pods = MemoryPods()
    with pytest.raises(NotExecuted) as caught:
        run(pods, **changes)
    assert caught.value.detail == detail
    assert pods.ran == []


def test_reconciler_errors_propagate() -> None:
    with pytest.raises(MissingKey):
        run(MemoryPods(), configmaps=config_map(key="other"))
    with pytest.raises(Denied):
        run(MemoryPods(), postgresclusters=Denied("Kubernetes", "may not", code="403"))


@pytest.mark.parametrize(
    ("error", "expected", "code"),
    [
        (
            ScriptFailed("PostgreSQL", "x", code=UNDEFINED_TABLE),
            Outcome("failed", "x", UNDEFINED_TABLE),
            1,
        ),
        (OutcomeUnknown("PostgreSQL", "lost"), Outcome("unknown", "lost"), 1),
        (NotExecuted("PostgreSQL", "later"), Outcome("again", "PostgreSQL: later"), 75),
    ],
)
def test_error_maps_to_outcome_message_and_exit_code(
    error: EffectError, expected: Outcome, code: int
) -> None:
    assert Outcome.of(error) == expected
    assert Outcome.read(expected.write()) == expected
    assert expected.exit_code == code


def test_termination_message_is_bounded_and_invalid_ones_are_ignored() -> None:
    assert len(Outcome("again", "密" * 5000).write()) < 4096
    strange = [None, "", "{", "[]", "{}", '{"result":"else"}', '{"result":[]}', "killed"]
    assert [Outcome.read(message) for message in strange] == [None] * len(strange)


END = datetime(2026, 3, 1, 10, tzinfo=UTC)
FAILED = Outcome("failed", "x", UNDEFINED_TABLE)
APPLIED = Outcome("applied", "the SQL was applied")


def seen(**changes: object) -> Job:
    known = {"name": JOB["metadata"]["name"], "digest": DIGEST, "attempt": 1, "source": "seed"}
    return Job(**({"state": "unfinished"} | known | changes))


def pod_with_scheduling(**condition):
    conditions = [{"type": "PodScheduled", **condition}]
    return merged(job_pod(JOB, "waiting"), {"status": {"conditions": conditions}})


@rows(
    ("manifest", "its_pod", "expected"),
    {
        "new": (JOB, None, seen(has_no_pod=True)),
        "complete": (
            ended(JOB, "Complete"),
            None,
            seen(has_no_pod=True, state="complete", finished=END),
        ),
        "failed": (
            ended(JOB, "Failed", reason="DeadlineExceeded"),
            None,
            seen(has_no_pod=True, state="failed", finished=END, failure_reason="DeadlineExceeded"),
        ),
        "failed-with-a-message": (
            ended(JOB, "Failed"),
            job_pod(JOB, "terminated", message=FAILED.write()),
            seen(state="failed", finished=END, outcome=FAILED),
        ),
        "applied-though-another-container-kept-its-pod-alive": (
            ended(JOB, "Failed", reason="DeadlineExceeded"),
            job_pod(JOB, "terminated", message=APPLIED.write()),
            seen(
                state="complete", finished=END, failure_reason="DeadlineExceeded", outcome=APPLIED
            ),
        ),
        "message-of-another-container": (
            ended(JOB, "Failed"),
            job_pod(JOB, "terminated", container="proxy", message=APPLIED.write()),
            seen(state="failed", finished=END),
        ),
        "failed-while-a-sidecar-runs": (
            JOB,
            job_pod(JOB, "terminated", message=FAILED.write(), finishedAt="2026-03-01T10:00:00Z"),
            seen(state="failed", finished=END, outcome=FAILED),
        ),
        "killed-while-a-sidecar-runs": (
            JOB,
            job_pod(
                JOB,
                "terminated",
                reason="OOMKilled",
                exitCode=137,
                finishedAt="2026-03-01T10:00:00Z",
            ),
            seen(state="failed", finished=END, failure_reason="OOMKilled"),
        ),
        "container-lost-before-the-job-fails": (
            JOB,
            job_pod(JOB, "terminated", reason="ContainerStatusUnknown", exitCode=137),
            seen(failure_reason="ContainerStatusUnknown"),
        ),
        "succeeded-without-a-message": (
            JOB,
            job_pod(JOB, "terminated", exitCode=0),
            seen(state="complete"),
        ),
        "pod-of-a-deleted-job-of-the-same-name": (
            merged(JOB, {"metadata": {"uid": "new"}}),
            merged(
                job_pod(JOB, "terminated", message=FAILED.write()),
                {"metadata": {"ownerReferences": [{"uid": "old", "controller": True}]}},
            ),
            seen(has_no_pod=True),
        ),
        "scheduled": (JOB, pod_with_scheduling(status="True"), seen()),
        "unscheduled": (
            JOB,
            pod_with_scheduling(status="False", reason="Unschedulable"),
            seen(scheduling_error="Unschedulable"),
        ),
        "no-image": (
            JOB,
            job_pod(JOB, "waiting", reason="ErrImagePull"),
            seen(start_error="ImagePullBackOff"),
        ),
        "of-another-name": (
            merged(JOB, {"metadata": {"name": "strange", "annotations": None}}),
            None,
            seen(has_no_pod=True, name="strange", digest="", source=""),
        ),
    },
)
def test_job_state_includes_pod_status(
    manifest: Manifest, its_pod: Manifest | None, expected: Job
) -> None:
    others = (its_pod,) if its_pod else ()
    assert observed(request(cluster(), manifest, *others)) == (expected,)


def test_jobs_are_sorted_by_their_end_and_not_by_name():
    def named(number):
        return merged(JOB, {"metadata": {"name": f"hippo-init-sql-{DIGEST}-{number}"}})

    ninth = ended(named(9), "Failed", at="2026-03-01T10:00:00Z")
    tenth = ended(named(10), "Failed", at="2026-03-01T10:05:00Z")
    jobs = observed(request(cluster(), named(11), tenth, ninth))
    assert [job.attempt for job in jobs] == [9, 10, 11]
