"""From asking for SQL to its record and back, where Crunchy's operator is and where it is not."""

from __future__ import annotations

import json
import re
from copy import deepcopy

import pytest

from hooks.core.conditions import stamp
from hooks.core.contract import Decoration, Request
from hooks.core.manifests import Manifest
from hooks.initsql.attempt import Outcome
from hooks.initsql.hooks import InitSqlHooks
from hooks.initsql.spec import FROM, MAX_ATTEMPTS, RECORD
from hooks.initsql.status import STATE
from tests.builders import EARLIER, NOW, merged
from tests.initsql.builders import (
    CONFIG,
    NAME,
    NAMESPACE,
    UID,
    MemoryKubernetes,
    cluster,
    config_map,
    ended,
    job_pod,
    made,
    managed,
    pod,
    services,
    sync,
)

FIRST = sync(cluster(), pod(), config_map())
JOB, *RIGHTS = made(FIRST)
ATTEMPT = JOB["metadata"]["name"]
DONE = ended(JOB, "Complete")
STARTED = {STATE: "Reconciling: waiting for the Pod of the init SQL Job"}
MEMORY = {"pgbackrest": {"restore": {"id": "x"}}, "conditions": [{"type": "Other"}]}
"""What others remember in the status, and read back."""

both = pytest.mark.parametrize("parent", [cluster(), managed()], ids=["field", "annotation"])


def listed(answer: Decoration) -> list[tuple[str, str]]:
    return [(child["kind"], child["metadata"]["name"]) for child in answer.children]


def noted(parent: Manifest, **notes: str) -> Manifest:
    keys = {"state": STATE, "record": RECORD}
    written = {keys[name]: text for name, text in notes.items()}
    return merged(parent, {"metadata": {"annotations": written}})


@both
def test_a_job_with_rights_of_its_own_is_asked_for(parent: Manifest) -> None:
    answer = sync(parent, pod(), config_map())
    kinds = ["Job", "ServiceAccount", "Role", "RoleBinding"]
    assert listed(answer) == [(kind, ATTEMPT) for kind in kinds]
    assert (answer.annotations, answer.status) == (STARTED, None)


def test_the_job_is_restricted_and_says_nothing_of_the_sql() -> None:
    spec = JOB["spec"]
    container = spec["template"]["spec"]["containers"][0]
    assert (spec["backoffLimit"], spec["activeDeadlineSeconds"]) == (0, 600)
    assert container["args"] == [
        "run-init-sql",
        "--namespace=team-a",
        "--cluster=hippo",
        f"--digest={ATTEMPT.split('-')[-2]}",
        "--pod=hippo-instance1-abcd-0",
        "--seconds=600",
        "--termination-log=/dev/termination-log",
    ]
    assert "env" not in container
    assert container["securityContext"] == {
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
        "readOnlyRootFilesystem": True,
    }
    assert "CREATE" not in json.dumps(FIRST.children)


def test_it_may_read_what_it_needs_by_name_and_enter_the_clusters_pods() -> None:
    role = FIRST.children[2]
    found = [(rule["resources"], rule["resourceNames"], rule["verbs"]) for rule in role["rules"]]
    assert found == [
        (["configmaps"], ["seed"], ["get"]),
        (["postgresclusters"], ["hippo"], ["get"]),
        (["pods"], ["hippo-instance1-abcd-0"], ["get"]),
        (["pods/exec"], ["hippo-instance1-abcd-0"], ["create", "get"]),
    ]


def test_while_it_runs_it_is_held_as_it_was_made_and_its_rights_come_back() -> None:
    older = ended(merged(JOB, {"metadata": {"name": "hippo-init-sql-a-1"}}), "Failed")
    answer = sync(cluster(), config_map("SELECT 2;"), JOB, older)
    assert (answer.children[0], len(answer.children)) == (FIRST.children[0], 4)
    rules = answer.children[2]["rules"]
    assert [rule["resources"] for rule in rules] == [["configmaps"], ["postgresclusters"]]


def test_success_changes_one_field_of_the_status_and_the_rights_go() -> None:
    parent = cluster(status=MEMORY)
    before = deepcopy(parent)
    answer = sync(parent, pod(), config_map(), DONE, *RIGHTS)
    assert answer.status == MEMORY | {"databaseInitSQL": "seed"}
    assert answer.annotations == {STATE: "Applied: the SQL was applied"}
    assert (listed(answer), answer.recheck, parent) == ([("Job", ATTEMPT)], None, before)


def test_where_the_operator_is_success_is_an_annotation_and_the_status_is_left() -> None:
    answer = sync(managed(status=MEMORY), pod(), config_map(), DONE)
    assert answer.annotations == {RECORD: "seed", STATE: "Applied: the SQL was applied"}
    assert (answer.status, listed(answer)) == (None, [("Job", ATTEMPT)])


@pytest.mark.parametrize(
    "parent",
    [cluster(status={"databaseInitSQL": "seed"}), noted(managed(), record="seed")],
    ids=["field", "annotation"],
)
def test_what_is_settled_is_answered_with_nothing_to_write(parent: Manifest) -> None:
    settled = noted(parent, state="Applied: the SQL was applied")
    answer = sync(settled, pod(), config_map())
    assert answer == Decoration()


def test_the_field_is_left_to_an_operator_that_runs_it_itself() -> None:
    asked = {"databaseInitSQL": {"name": "seed", "key": "init.sql"}}
    parent = managed(spec=asked, metadata={"annotations": None}, status={"databaseInitSQL": "x"})
    answer = sync(parent, pod(), config_map())
    text = str(answer.annotations[STATE])
    assert answer == Decoration((), {STATE: text})
    assert text.startswith(
        "DeferredToOperator: Crunchy's operator runs spec.databaseInitSQL itself"
    )
    assert sync(noted(parent, state=text), pod(), config_map()) == Decoration()


def test_sql_that_was_changed_after_it_was_applied_is_told_and_not_run() -> None:
    parent = cluster(status={"databaseInitSQL": "seed"})
    answer = sync(parent, pod(), config_map("SELECT 2;"), DONE)
    text = (
        "Applied: the SQL was applied and has changed since: to run it again, remove"
        " spec.databaseInitSQL, wait until status.databaseInitSQL is cleared, and set it again"
    )
    assert (answer.annotations, listed(answer)) == ({STATE: text}, [("Job", ATTEMPT)])


def test_a_failure_is_told_by_line_and_code_and_stands_while_the_sql_is_tried_again() -> None:
    message = Outcome("failed", "the statement that ends on line 7 failed", "42P01").write()
    its_pod = job_pod(JOB, "terminated", message=message)
    told = "SQLFailed: the statement that ends on line 7 failed (SQLSTATE 42P01)"
    late = sync(cluster(), pod(), config_map(), its_pod, ended(JOB, "Failed", at=stamp(NOW)))
    assert (late.annotations, listed(late), late.recheck) == ({STATE: told}, [("Job", ATTEMPT)], 10)

    parent, failed = noted(cluster(), state=told), ended(JOB, "Failed")
    second = sync(parent, pod(), config_map(), its_pod, failed)
    again = f"{ATTEMPT.removesuffix('1')}2"
    assert (listed(second)[:2], second.annotations) == ([("Job", ATTEMPT), ("Job", again)], {})
    running = sync(parent, pod(), config_map(), failed, made(second)[1])
    assert (listed(running)[0], len(running.children)) == (("Job", again), 4)
    assert running.annotations == {}


OUTCOMES = {
    "error": Outcome("failed", "<error>", "42704"),
    "duplicate": Outcome("failed", "<duplicate>", "42P07"),
    "lost": Outcome("unknown", "<lost>"),
    "skipped": Outcome("again", "<skipped>"),
}


@pytest.mark.parametrize(
    ("attempts", "shown"),
    [
        ("error error", "error"),
        ("error skipped", "error skipped"),
        ("error lost duplicate duplicate", "error duplicate"),
        ("skipped error duplicate", "error duplicate"),
        ("lost error duplicate", "error duplicate"),
        ("lost duplicate duplicate", "lost duplicate"),
    ],
)
def test_the_first_and_the_latest_failure_are_shown(attempts: str, shown: str) -> None:
    """No Job gets a condition here, as when a sidecar keeps running."""
    job = JOB
    for name in attempts.split():
        message = OUTCOMES[name].write()
        waiting, retrying = (
            sync(cluster(), pod(), config_map(), job, job_pod(job, "terminated", **state))
            for state in ({"message": message, "finishedAt": at} for at in (stamp(NOW), EARLIER))
        )
        job = made(retrying)[1]
    assert re.findall("<(.*?)>", waiting.annotations[STATE]) == shown.split()


def test_the_last_allowed_attempt_keeps_its_error_when_its_pod_is_deleted() -> None:
    parent = cluster(metadata={"annotations": {MAX_ATTEMPTS: "1"}})
    exited = job_pod(JOB, "terminated", finishedAt=stamp(NOW), message=OUTCOMES["error"].write())
    state = sync(parent, pod(), config_map(), JOB, exited).annotations[STATE]
    assert state.startswith("AttemptsExhausted: <error>")
    expired = ended(JOB, "Failed", reason="DeadlineExceeded")
    assert sync(noted(parent, state=state), pod(), config_map(), expired).annotations == {}


def test_when_nothing_is_asked_for_the_job_goes_and_then_the_record_and_nothing_else() -> None:
    status = MEMORY | {"databaseInitSQL": "seed"}
    parent = noted(cluster(spec={"databaseInitSQL": None}, status=status), state="Applied: x")
    assert sync(parent, pod(), DONE) == Decoration()
    assert sync(parent, pod()) == Decoration((), {STATE: None}, MEMORY)
    parent = noted(managed(status=status), record="seed", state="Applied: x")
    del parent["metadata"]["annotations"][FROM]
    assert sync(parent, pod(), DONE) == Decoration()
    assert sync(parent, pod()) == Decoration((), {STATE: None, RECORD: None})


@pytest.mark.parametrize(
    ("parent", "problem"),
    [
        (
            cluster(spec={"databaseInitSQL": {"name": "seed", "key": None}}),
            "spec.databaseInitSQL: the key is missing or too long",
        ),
        (
            cluster(spec={"databaseInitSQL": {"name": "Not/A/Name"}}),
            "spec.databaseInitSQL: the ConfigMap name is missing or invalid",
        ),
        (
            managed(metadata={"annotations": {FROM: "seed"}}),
            f"metadata.annotations[{FROM}]: the key is missing or too long",
        ),
    ],
    ids=["no-key", "no-name", "annotation"],
)
def test_what_cannot_be_used_is_told_and_the_job_that_runs_is_held(
    parent: Manifest, problem: str
) -> None:
    assert sync(parent, pod()).annotations == {STATE: f"InvalidSpec: {problem}"}
    assert sync(parent, pod(), JOB).children[0] == FIRST.children[0]
    assert listed(sync(parent, pod(), ended(JOB, "Failed"), *RIGHTS)) == [("Job", ATTEMPT)]


def test_a_job_that_is_being_deleted_proves_nothing() -> None:
    going = merged(DONE, {"metadata": {"deletionTimestamp": EARLIER}})
    assert sync(cluster(), pod(), config_map(), going).status is None


@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ({"spec": {"shutdown": True}}, "the cluster is shut down"),
        ({"spec": {"paused": True}}, "the cluster is paused"),
        ({"spec": {"standby": {"enabled": True}}}, "the cluster is a standby"),
        ({"spec": {"users": [{"name": "app"}]}}, "the operator has not created the users yet"),
        ({"metadata": {"deletionTimestamp": EARLIER}}, "the cluster is being deleted"),
    ],
)
def test_a_cluster_at_rest_gets_no_job(changes: dict[str, object], why: str) -> None:
    answer = sync(managed(**changes), pod(), config_map())
    assert (answer.annotations, listed(answer)) == ({STATE: f"Reconciling: {why}"}, [])


def test_a_config_map_that_is_not_related_is_read_for_the_cluster_that_asks_for_it() -> None:
    api = MemoryKubernetes({("configmaps", "seed"): config_map()})
    api.held["postgresclusters", NAME] = managed()
    assert sync(managed(), pod(), api=api).children == FIRST.children
    for other in (managed(metadata={"uid": "x"}), managed(metadata={"annotations": {FROM: "a/b"}})):
        api.held["postgresclusters", NAME] = other
        text = "Kubernetes: the cluster no longer references this ConfigMap"
        answer = sync(managed(), pod(), api=api)
        assert answer.annotations == {STATE: f"DependencyUnavailable: {text}"}


@pytest.mark.parametrize("name", ["x" * 253, f"{'x' * 36}-y", "a.b.c"])
def test_names_fit_whatever_the_cluster_is_called_and_however_often_it_was_tried(name: str) -> None:
    member = pod(metadata={"labels": {"postgres-operator.crunchydata.com/cluster": name}})
    parent = cluster(metadata={"name": name})
    first = made(sync(parent, member, config_map()))[0]
    last = f"{first['metadata']['name'].removesuffix('1')}999999"
    tried = ended(merged(first, {"metadata": {"name": last}}), "Failed")
    found = sync(parent, member, config_map(), tried).children[1]["metadata"]["name"]
    assert found.endswith("-1000000")
    assert found.strip("-.") == found
    assert len(found) <= 63


def test_customize_names_pods_and_the_config_map_in_the_clusters_namespace() -> None:
    hooks = InitSqlHooks(CONFIG, lambda _action, _outcome: None)
    rules = hooks.customize(Request(parent=cluster()))
    assert {rule["namespace"] for rule in rules} == {NAMESPACE}
    assert rules[0]["labelSelector"] == {"matchLabels": {"database.ddupan.top/init-sql-uid": UID}}
    assert rules[1]["labelSelector"]["matchLabels"] == {
        "postgres-operator.crunchydata.com/cluster": NAME
    }
    assert rules[2]["names"] == ["seed"]
    long = cluster(metadata={"name": "x" * 100}, spec={"databaseInitSQL": 3})
    assert [rule["resource"] for rule in hooks.customize(Request(parent=long))] == ["pods"]


def test_deletion_does_not_wait_for_us() -> None:
    hooks = InitSqlHooks(CONFIG, lambda _action, _outcome: None)
    answer = hooks.finalize(Request(parent=cluster(), finalizing=True), services())
    assert (answer.finalized, answer.status) == (True, None)
