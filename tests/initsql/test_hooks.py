"""Init SQL hooks from request to record and removal, with and without Crunchy PGO."""

import json
import re
from copy import deepcopy

import pytest

from hooks.core.conditions import format_time
from hooks.core.contract import Decoration, Request
from hooks.initsql.attempt import Outcome
from hooks.initsql.hooks import InitSqlHooks
from hooks.initsql.spec import FROM, MAX_ATTEMPTS, RECORD
from hooks.initsql.status import STATE
from hooks.shared.manifests import Manifest
from tests.support.builders import EARLIER, NOW, merged
from tests.support.initsql.builders import (
    CONFIG,
    NAME,
    NAMESPACE,
    SQL,
    UID,
    cluster,
    config_map,
    created_children,
    ended,
    job_pod,
    managed,
    pod,
    services,
    sync,
)
from tests.support.kubernetes import SimulatedApi
from tests.support.postgres.sqlstates import DUPLICATE_TABLE, UNDEFINED_OBJECT, UNDEFINED_TABLE

FIRST = sync(cluster(), pod(), config_map())
JOB, *RBAC = created_children(FIRST)
ATTEMPT = JOB["metadata"]["name"]
DONE = ended(JOB, "Complete")
STARTED = {STATE: "Reconciling: waiting for the Pod of the init SQL Job"}
OTHER_STATUS = {"pgbackrest": {"restore": {"id": "x"}}, "conditions": [{"type": "Other"}]}
"""Status fields that other controllers write and depend on."""

both = pytest.mark.parametrize("parent", [cluster(), managed()], ids=["field", "annotation"])


def listed(response: Decoration) -> list[tuple[str, str]]:
    return [(child["kind"], child["metadata"]["name"]) for child in response.children]


def annotated(parent: Manifest, **notes: str) -> Manifest:
    keys = {"state": STATE, "record": RECORD}
    written = {keys[name]: text for name, text in notes.items()}
    return merged(parent, {"metadata": {"annotations": written}})


@both
def test_sync_creates_job_with_dedicated_rbac(parent: Manifest) -> None:
    response = sync(parent, pod(), config_map())
    kinds = ["Job", "ServiceAccount", "Role", "RoleBinding"]
    assert listed(response) == [(kind, ATTEMPT) for kind in kinds]
    assert response.annotations == STARTED
    assert response.status is None


def test_job_is_restricted_and_contains_no_sql() -> None:
    spec = JOB["spec"]
    container = spec["template"]["spec"]["containers"][0]
    assert spec["backoffLimit"] == 0
    assert spec["activeDeadlineSeconds"] == 600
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


def tolerating(instance: Manifest, key: str) -> Manifest:
    return merged(instance, {"spec": {"tolerations": [{"key": key, "operator": "Exists"}]}})


def test_job_pod_has_an_application_name_that_is_not_the_controllers() -> None:
    labels = JOB["spec"]["template"]["metadata"]["labels"]
    assert labels["app.kubernetes.io/name"] == "database-hooks-init-sql"


def test_job_has_only_the_tolerations_of_the_primary() -> None:
    primary = tolerating(pod(), "databases")
    replica = tolerating(pod("replica", instance="hippo-a"), "spot")
    job, *_ = sync(cluster(), replica, primary, config_map()).children
    assert job["spec"]["template"]["spec"]["tolerations"] == primary["spec"]["tolerations"]


def test_job_has_no_tolerations_if_the_primary_has_none() -> None:
    assert "tolerations" not in JOB["spec"]["template"]["spec"]


def test_existing_job_gets_neither_the_label_nor_tolerations() -> None:
    older, *_ = deepcopy(FIRST.children)
    for holder in (older, older["spec"]["template"]):
        holder["metadata"]["labels"].pop("app.kubernetes.io/name", None)
    (observed,) = created_children(Decoration((older,)))
    response = sync(cluster(), tolerating(pod(), "databases"), config_map(), observed)
    assert [child for child in response.children if child["kind"] == "Job"] == [older]


def test_job_role_is_limited_to_named_resources() -> None:
    role = FIRST.children[2]
    found = [(rule["resources"], rule["resourceNames"], rule["verbs"]) for rule in role["rules"]]
    assert found == [
        (["configmaps"], ["seed"], ["get"]),
        (["postgresclusters"], ["hippo"], ["get"]),
        (["pods"], ["hippo-instance1-abcd-0"], ["get"]),
        (["pods/exec"], ["hippo-instance1-abcd-0"], ["create", "get"]),
    ]


def test_running_job_is_unchanged_and_rbac_is_recreated() -> None:
    older = ended(merged(JOB, {"metadata": {"name": "hippo-init-sql-a-1"}}), "Failed")
    response = sync(cluster(), config_map("SELECT 2;"), JOB, older)
    assert response.children[0] == FIRST.children[0]
    assert len(response.children) == 4
    rules = response.children[2]["rules"]
    assert [rule["resources"] for rule in rules] == [["configmaps"], ["postgresclusters"]]


def test_success_sets_one_status_field_and_removes_rbac() -> None:
    parent = cluster(status=OTHER_STATUS)
    before = deepcopy(parent)
    response = sync(parent, pod(), config_map(), DONE, *RBAC)
    assert response.status == OTHER_STATUS | {"databaseInitSQL": "seed"}
    assert response.annotations == {STATE: "Applied: the SQL was applied"}
    assert listed(response) == [("Job", ATTEMPT)]
    assert response.recheck is None
    assert parent == before


def test_success_with_pgo_sets_annotation_and_keeps_status() -> None:
    response = sync(managed(status=OTHER_STATUS), pod(), config_map(), DONE)
    assert response.annotations == {RECORD: "seed", STATE: "Applied: the SQL was applied"}
    assert response.status is None
    assert listed(response) == [("Job", ATTEMPT)]


@pytest.mark.parametrize(
    "parent",
    [cluster(status={"databaseInitSQL": "seed"}), annotated(managed(), record="seed")],
    ids=["field", "annotation"],
)
def test_applied_cluster_needs_no_writes(parent: Manifest) -> None:
    settled = annotated(parent, state="Applied: the SQL was applied")
    response = sync(settled, pod(), config_map())
    assert response == Decoration()


def test_spec_field_is_deferred_to_pgo() -> None:
    requested = {"databaseInitSQL": {"name": "seed", "key": "init.sql"}}
    parent = managed(
        spec=requested, metadata={"annotations": None}, status={"databaseInitSQL": "x"}
    )
    response = sync(parent, pod(), config_map())
    text = str(response.annotations[STATE])
    assert response == Decoration((), {STATE: text})
    assert text.startswith(
        "DeferredToOperator: Crunchy's operator runs spec.databaseInitSQL itself"
    )
    repeated = sync(annotated(parent, state=text), pod(), config_map())
    assert repeated == Decoration()


SAME_SCRIPT = {"databaseInitSQL": {"name": "seed", "key": "init.sql"}}


@pytest.mark.parametrize(
    ("record", "fix"),
    [
        (None, "Remove that field."),
        ("older", "Remove that field."),
        ("seed", "remove the annotation"),
    ],
    ids=["not run", "another has run", "run by PGO"],
)
def test_script_in_both_field_and_annotation_is_invalid(record, fix):
    parent = managed(spec=SAME_SCRIPT, status={"databaseInitSQL": record})
    response = sync(parent, pod(), config_map())
    assert response.children == ()
    assert response.annotations[STATE].startswith(f"InvalidSpec: metadata.annotations[{FROM}]: ")
    assert fix in response.annotations[STATE]


@pytest.mark.parametrize("other", [{"name": "other"}, {"key": "other.sql"}], ids=["name", "key"])
def test_field_may_name_another_script_than_the_annotation(other):
    parent = managed(spec=merged(SAME_SCRIPT, {"databaseInitSQL": other}))
    response = sync(parent, pod(), config_map())
    assert response.children == FIRST.children


@pytest.mark.parametrize("sql", [SQL, "SELECT 2;"], ids=["unchanged", "changed"])
def test_applied_cluster_keeps_its_state_if_the_field_names_its_script(sql):
    observed = (pod(), config_map(sql), DONE)
    with_field = sync(annotated(managed(spec=SAME_SCRIPT), record="seed"), *observed)
    without_field = sync(annotated(managed(), record="seed"), *observed)
    assert with_field == without_field
    assert with_field.annotations[STATE].startswith("Applied: ")


def test_job_that_completed_before_the_field_was_added_is_recorded():
    response = sync(managed(spec=SAME_SCRIPT), pod(), config_map(), DONE)
    assert response.annotations == {RECORD: "seed", STATE: "Applied: the SQL was applied"}


def test_sql_changed_after_success_is_reported_and_not_run() -> None:
    parent = cluster(status={"databaseInitSQL": "seed"})
    response = sync(parent, pod(), config_map("SELECT 2;"), DONE)
    text = (
        "Applied: the SQL was applied and has changed since: to run it again, remove"
        " spec.databaseInitSQL, wait until status.databaseInitSQL is cleared, and set it again"
    )
    assert response.annotations == {STATE: text}
    assert listed(response) == [("Job", ATTEMPT)]


def test_failure_reports_line_and_sqlstate_during_retry() -> None:
    message = Outcome("failed", "the statement that ends on line 7 failed", UNDEFINED_TABLE).write()
    its_pod = job_pod(JOB, "terminated", message=message)
    expected = (
        "SQLFailed: the statement that ends on line 7 failed (SQLSTATE 42P01). A possible cause is"
        " a table in another schema or database (the script starts in the database postgres). The"
        " server's message is in the primary's PostgreSQL log. See"
        " docs/operate/troubleshooting-init-sql.md#find-the-error-text"
    )
    late = sync(cluster(), pod(), config_map(), its_pod, ended(JOB, "Failed", at=format_time(NOW)))
    assert late.annotations == {STATE: expected}
    assert listed(late) == [("Job", ATTEMPT)]
    assert late.recheck == 10

    parent = annotated(cluster(), state=expected)
    failed = ended(JOB, "Failed")
    second = sync(parent, pod(), config_map(), its_pod, failed)
    again = f"{ATTEMPT.removesuffix('1')}2"
    assert listed(second)[:2] == [("Job", ATTEMPT), ("Job", again)]
    assert second.annotations == {}
    running = sync(parent, pod(), config_map(), failed, created_children(second)[1])
    assert listed(running)[0] == ("Job", again)
    assert len(running.children) == 4
    assert running.annotations == {}


OUTCOMES = {
    "error": Outcome("failed", "<error>", UNDEFINED_OBJECT),
    "duplicate": Outcome("failed", "<duplicate>", DUPLICATE_TABLE),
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
def test_first_and_latest_failures_are_shown(attempts: str, shown: str) -> None:
    """No Job gets a condition here, as when a sidecar keeps running."""
    job = JOB
    for name in attempts.split():
        message = OUTCOMES[name].write()
        waiting, retrying = (
            sync(cluster(), pod(), config_map(), job, job_pod(job, "terminated", **state))
            for state in (
                {"message": message, "finishedAt": at} for at in (format_time(NOW), EARLIER)
            )
        )
        job = created_children(retrying)[1]
    assert re.findall("<(.*?)>", waiting.annotations[STATE]) == shown.split()


def test_last_attempt_keeps_error_after_pod_deletion() -> None:
    parent = cluster(metadata={"annotations": {MAX_ATTEMPTS: "1"}})
    exited = job_pod(
        JOB, "terminated", finishedAt=format_time(NOW), message=OUTCOMES["error"].write()
    )
    state = sync(parent, pod(), config_map(), JOB, exited).annotations[STATE]
    assert state.startswith("AttemptsExhausted: <error>")
    expired = ended(JOB, "Failed", reason="DeadlineExceeded")
    without_pod = sync(annotated(parent, state=state), pod(), config_map(), expired)
    assert without_pod.annotations == {}


def test_removing_request_deletes_job_then_record() -> None:
    status = OTHER_STATUS | {"databaseInitSQL": "seed"}
    parent = annotated(cluster(spec={"databaseInitSQL": None}, status=status), state="Applied: x")
    with_job = sync(parent, pod(), DONE)
    assert with_job == Decoration()
    without_job = sync(parent, pod())
    assert without_job == Decoration((), {STATE: None}, OTHER_STATUS)
    parent = annotated(managed(status=status), record="seed", state="Applied: x")
    del parent["metadata"]["annotations"][FROM]
    with_job = sync(parent, pod(), DONE)
    assert with_job == Decoration()
    without_job = sync(parent, pod())
    assert without_job == Decoration((), {STATE: None, RECORD: None})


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
def test_invalid_spec_is_reported_and_running_job_is_kept(parent: Manifest, problem: str) -> None:
    without_job = sync(parent, pod())
    assert without_job.annotations == {STATE: f"InvalidSpec: {problem}"}
    while_running = sync(parent, pod(), JOB)
    assert while_running.children[0] == FIRST.children[0]
    after_failure = sync(parent, pod(), ended(JOB, "Failed"), *RBAC)
    assert listed(after_failure) == [("Job", ATTEMPT)]


def test_terminating_job_does_not_count_as_success() -> None:
    going = merged(DONE, {"metadata": {"deletionTimestamp": EARLIER}})
    response = sync(cluster(), pod(), config_map(), going)
    assert response.status is None


@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ({"spec": {"shutdown": True}}, "the cluster is shut down"),
        ({"spec": {"paused": True}}, "the cluster is paused"),
        ({"spec": {"standby": {"enabled": True}}}, "the cluster is a standby"),
        ({"status": {"usersRevision": None}}, "the operator has not created the users yet"),
        ({"metadata": {"generation": 4}}, "the operator has not reconciled the latest spec yet"),
        ({"metadata": {"deletionTimestamp": EARLIER}}, "the cluster is being deleted"),
    ],
)
def test_inactive_cluster_gets_no_job(changes: dict[str, object], why: str) -> None:
    response = sync(managed(**changes), pod(), config_map())
    assert response.annotations == {STATE: f"Reconciling: {why}"}
    assert listed(response) == []


def test_configmap_is_read_live_only_if_cluster_references_it() -> None:
    api = SimulatedApi(config_map(), managed())
    response = sync(managed(), pod(), api=api)
    assert response.children == FIRST.children
    for other in (managed(metadata={"uid": "x"}), managed(metadata={"annotations": {FROM: "a/b"}})):
        api.cluster.load(other)
        text = "Kubernetes: the cluster no longer references this ConfigMap"
        response = sync(managed(), pod(), api=api)
        assert response.annotations == {STATE: f"DependencyUnavailable: {text}"}


@pytest.mark.parametrize("name", ["x" * 253, f"{'x' * 36}-y", "a.b.c"])
def test_job_name_is_valid_for_any_cluster_name_and_attempt(name: str) -> None:
    member = pod(metadata={"labels": {"postgres-operator.crunchydata.com/cluster": name}})
    parent = cluster(metadata={"name": name})
    first = created_children(sync(parent, member, config_map()))[0]
    last = f"{first['metadata']['name'].removesuffix('1')}999999"
    tried = ended(merged(first, {"metadata": {"name": last}}), "Failed")
    found = sync(parent, member, config_map(), tried).children[1]["metadata"]["name"]
    assert found.endswith("-1000000")
    assert found.strip("-.") == found
    assert len(found) <= 63


def test_customize_selects_pods_and_configmap_in_cluster_namespace() -> None:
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


def test_finalize_completes_immediately() -> None:
    hooks = InitSqlHooks(CONFIG, lambda _action, _outcome: None)
    response = hooks.finalize(Request(parent=cluster(), finalizing=True), services())
    assert response.finalized is True
    assert response.status is None
