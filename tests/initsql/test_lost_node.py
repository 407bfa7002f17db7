"""A Job whose Pod stays Terminating, for which Kubernetes reports FailureTarget but no failure."""

from datetime import timedelta

import pytest

from hooks.core.conditions import format_time
from hooks.initsql.attempt import Outcome
from hooks.initsql.status import STATE
from tests.support.builders import NOW, merged
from tests.support.docs.pages import DOCS
from tests.support.docs.quotes import assert_quoted
from tests.support.initsql.builders import (
    cluster,
    config_map,
    created_children,
    ended,
    job_pod,
    pod,
    sync,
)

PAGE = DOCS / "operate" / "troubleshooting-init-sql.md"
JOB, *RBAC = created_children(sync(cluster(), pod(), config_map()))
OBSERVED = (pod(), config_map(), ended(JOB, "FailureTarget"), *RBAC)
RUNNING = job_pod(JOB, "running")


def terminating(its_pod, *, seconds):
    deletion = format_time(NOW - timedelta(seconds=seconds))
    return merged(its_pod, {"metadata": {"deletionTimestamp": deletion}})


def kinds(response):
    return [child["kind"] for child in response.children]


@pytest.mark.parametrize(
    "its_pod",
    [RUNNING, job_pod(JOB, "waiting", reason="ErrImagePull")],
    ids=["running", "last-seen-pulling"],
)
def test_stuck_pod_is_reported(its_pod):
    response = sync(cluster(), *OBSERVED, terminating(its_pod, seconds=60))
    assert_quoted(PAGE, "The Job's node is lost", response.annotations[STATE])
    assert "Mark it as applied, or remove the Pod" in response.annotations[STATE]


@pytest.mark.parametrize("status", [{}, {"databaseInitSQL": "seed"}], ids=["unmarked", "marked"])
def test_stuck_job_loses_its_permissions_and_is_not_retried(status):
    parent = cluster(status=status)
    response = sync(parent, *OBSERVED, terminating(RUNNING, seconds=86400))
    assert kinds(response) == ["Job"]
    assert response.children[0]["metadata"]["name"] == JOB["metadata"]["name"]
    assert response.status is None


def test_pod_that_has_just_been_deleted_is_still_running():
    response = sync(cluster(), *OBSERVED, terminating(RUNNING, seconds=59))
    assert response.annotations == {STATE: "Reconciling: the Job is running"}
    assert kinds(response) == ["Job", "ServiceAccount", "Role", "RoleBinding"]


def test_result_of_a_terminating_pod_is_recorded():
    exited = job_pod(JOB, "terminated", message=Outcome("applied", "the SQL was applied").write())
    response = sync(cluster(), *OBSERVED, terminating(exited, seconds=86400))
    assert response.status == {"databaseInitSQL": "seed"}


def test_advice_to_remove_the_pod_is_not_kept_for_the_next_attempt():
    stuck = sync(cluster(), *OBSERVED, terminating(RUNNING, seconds=60))
    parent = cluster(metadata={"annotations": stuck.annotations})
    response = sync(parent, pod(), config_map(), ended(JOB, "Failed"))
    assert response.annotations == {STATE: "Reconciling: waiting for the Pod of the init SQL Job"}
