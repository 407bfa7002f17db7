"""An appending batch is held if it ran before the cluster was rebuilt."""

from __future__ import annotations

import re

import pytest

from hooks.core.errors import Denied, Unavailable
from hooks.ingestion.batch.rebuild import MAX_PAYLOAD_READS
from hooks.ingestion.ownership import NAMESPACE_UID
from hooks.shared import manifests
from hooks_demo.druid.server import Fault
from hooks_demo.shipped import crds
from metalocal.cluster.memory import MemoryCluster
from tests.support.docs.kubectl import Kubectl
from tests.support.docs.shell import Shell
from tests.support.druid.environment import BATCH, NAMESPACE, SQL, edited

APPEND = edited(BATCH, "spec", "ioConfig", "appendToExisting", value=True)
INSERT = SQL.replace("REPLACE", "INSERT").replace(" OVERWRITE ALL", "")
HELD, RUNNING = ("False", "PreviousRunFound"), ("Unknown", "TaskRunning")
UNCHECKED = "could not check whether this batch ran before a rebuild: "

appending = pytest.mark.parametrize(
    "batch", [(APPEND, "native-batch"), (INSERT, "sql")], ids=["native", "sql"]
)


def run_and_rebuild(env, text=APPEND, type_="native-batch"):
    """Run a batch, rebuild the cluster a month later, and return the task's ID."""
    env.start(text, type_)
    env.succeed()
    env.wait(30 * 86400)
    env.rebuild_cluster()
    return env.task()


def recreate(env, text=APPEND, type_="native-batch"):
    env.make(text, type_)["metadata"]["uid"] = f"recreated-{len(env.runs)}"
    env.settle()


@appending
def test_printed_command_accepts_the_previous_run(env, tmp_path, batch):
    first = run_and_rebuild(env, *batch)
    env.settle()
    assert env.condition() == HELD
    assert env.status()["state"] == "Held"
    assert env.runs == [first]

    api = MemoryCluster(crds(), lambda: env.now, namespaces=(NAMESPACE,))
    api.create(env.parents["load"])
    (command,) = re.findall(r"`(kubectl .*?)`", env.message())
    Shell(tmp_path, Kubectl(api, tmp_path)).run_shell(command)
    (annotated,) = api.list(next(kind for kind in api.kinds if kind.kind == "DruidIngestion"))
    env.parents["load"]["metadata"]["annotations"] = manifests.annotations(annotated)
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")
    assert env.status()["taskId"] == first
    assert env.runs == [first]


@pytest.mark.parametrize(
    ("before", "after", "type_"),
    [
        (APPEND, edited(APPEND, "context", "rerun", value=1), "native-batch"),
        (INSERT, INSERT.replace("INSERT", "/* again */ INSERT"), "sql"),
    ],
    ids=["native", "sql"],
)
def test_edit_runs_a_held_batch(env, before, after, type_):
    run_and_rebuild(env, before, type_)
    env.settle()
    env.edit(after)
    env.settle()
    assert env.condition() == RUNNING
    assert len(env.runs) == 2
    assert len(env.status()["history"]) == 1


@pytest.mark.parametrize("batch", [(BATCH, "native-batch"), (SQL, "sql")], ids=["native", "sql"])
def test_replacing_batch_runs_again(env, batch):
    run_and_rebuild(env, *batch)
    env.settle()
    assert env.condition() == RUNNING
    assert len(env.runs) == 2


@appending
def test_recreated_object_runs_again_in_the_same_cluster(env, batch):
    env.start(*batch)
    env.succeed()
    recreate(env, *batch)
    assert env.condition() == RUNNING
    assert len(env.runs) == 2
    assert env.message("Accepted") == "the spec is valid"


def test_running_task_holds_the_batch_and_survives_its_deletion(env):
    env.start(APPEND)
    env.rebuild_cluster()
    env.settle()
    assert env.condition() == HELD
    env.delete()
    env.settle()
    assert env.parents == {}
    assert env.running == env.runs


def test_failed_task_does_not_hold_the_batch(env):
    env.druid.tasks.fail(run_and_rebuild(env), "No worker")
    env.settle()
    assert env.condition() == RUNNING


def test_task_of_another_name_does_not_hold_the_batch(env):
    env.start(APPEND, name="load-2")
    env.rebuild_cluster()
    env.start(APPEND)
    assert env.condition() == RUNNING


def test_only_the_latest_matching_task_counts(env):
    run_and_rebuild(env)
    for text in (edited(APPEND, "context", "rerun", value=1), APPEND):
        env.edit(text)
        env.settle()
    recreate(env)
    assert env.condition() == RUNNING


@pytest.mark.parametrize(("rebuilt", "expected"), [(True, HELD), (False, RUNNING)])
def test_task_without_namespace_uid_is_compared_by_age(env, rebuilt, expected):
    env.start(APPEND)
    env.succeed()
    del env.druid.tasks[env.task()].payload["context"][NAMESPACE_UID]
    env.wait(60)
    if rebuilt:
        env.rebuild_cluster()
    recreate(env)
    assert env.condition() == expected


def test_task_from_another_cluster_holds_the_batch_although_the_namespace_is_older(env):
    env.wait(60)
    env.start(APPEND)
    env.succeed()
    env.druid.tasks[env.task()].payload["context"][NAMESPACE_UID] = "in-another-cluster"
    recreate(env)
    assert env.condition() == HELD
    assert len(env.runs) == 1


def test_deletion_of_a_held_batch_stops_a_submission_that_arrived_late(env):
    run_and_rebuild(env)
    env.edit(BATCH)
    env.sync()
    unconfirmed = env.status()
    env.settle()
    late = env.druid.tasks[env.runs[1]]
    env.druid.tasks.forget(late.id)
    env.parents["load"]["status"] = unconfirmed
    env.edit(APPEND)
    env.sync()

    env.druid.tasks.add(late.id, late.type, late.datasource, late.payload)
    env.delete()
    env.settle()
    assert env.parents == {}
    assert env.running == []


def test_hold_outlasts_the_task_history_and_a_wrong_adoption(env):
    first = run_and_rebuild(env)
    env.settle()
    env.druid.tasks.forget(first)
    for adopt_id, expected in ((first, ("False", "TaskLost")), ("", HELD)):
        env.annotate("adopt-id", adopt_id)
        env.settle()
        assert env.condition() == expected
        assert env.runs == [first]


def test_edit_of_an_unconfirmed_run_is_held_too(env):
    first = run_and_rebuild(env)
    env.edit(BATCH)
    env.sync()
    env.edit(APPEND)
    for _ in range(2):
        env.settle()
        env.wait(120)
    assert env.condition() == HELD
    assert env.runs == [first]


@pytest.mark.parametrize(
    ("fault", "cause"),
    [
        (Fault("GET", "/tasks", status=500), "internal server error"),
        (Fault("GET", "/tasks", status=200, body=f"[{' ' * 2**21}]"), "longer than"),
    ],
    ids=["failed", "too large"],
)
def test_batch_is_submitted_with_a_warning_if_the_listing_fails(env, fault, cause):
    env.druid.faults.append(fault)
    env.start(APPEND)
    env.succeed()
    assert env.message("Accepted").startswith(UNCHECKED)
    assert cause in env.message("Accepted")


@pytest.mark.exhaustive
def test_batch_is_submitted_with_a_warning_if_its_name_has_too_many_tasks(env):
    env.start(APPEND)
    for day in range(MAX_PAYLOAD_READS):
        env.succeed()
        env.edit(edited(APPEND, "context", "day", value=day))
        env.settle()
    recreate(env)
    assert env.condition() == RUNNING
    assert env.message("Accepted") == f"{UNCHECKED}Druid has more than 20 tasks of this name"


def test_leader_election_delays_the_check(env):
    first = run_and_rebuild(env)
    env.druid.faults.append(Fault("GET", "/tasks", status=503))
    env.sync()
    assert env.condition() == ("False", "NoLeader")
    env.settle()
    assert env.condition() == HELD
    assert env.runs == [first]


def test_unavailable_api_server_delays_the_check(env):
    first = run_and_rebuild(env)
    env.kubernetes.errors["namespaces"] = Unavailable("Kubernetes", "timeout")
    env.settle()
    assert env.condition() == ("False", "DependencyUnavailable")
    assert env.runs == [first]


def test_batch_is_submitted_with_a_warning_if_rbac_hides_the_namespace(env):
    env.kubernetes.errors["namespaces"] = Denied("Kubernetes", "forbidden")
    env.start(APPEND)
    assert env.condition() == RUNNING
    assert env.message("Accepted") == f"{UNCHECKED}the Namespace cannot be read"
