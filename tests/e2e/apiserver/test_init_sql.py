"""databaseInitSQL on a real API server, with real admission, RBAC, Jobs and pruning."""

from collections.abc import Iterator

import pytest

from hooks.initsql.attempt import Outcome
from hooks.initsql.spec import RECORD
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.servers.certificates import Authority
from tests.e2e.apiserver.init_sql import InitSqlInstallation
from tests.e2e.apiserver.init_sql_controllers import running_init_sql
from tests.e2e.apiserver.init_sql_objects import TEAM, backup
from tests.support.accounts.drill import as_velero_restores
from tests.support.cluster import control_plane as control_planes
from tests.support.docs.pages import commands
from tests.support.initsql.pgo import FINALIZER, MEMORY
from tests.support.postgres.sqlstates import UNDEFINED_TABLE
from tests.support.server.process import run_why, until

SQL = "CREATE TABLE t ();\n"
APPLIED = Outcome("applied", "the SQL was applied")
FAILED = Outcome(
    "failed", "the statement that ends on line 2 failed: undefined_table", UNDEFINED_TABLE
)
KINDS = "jobs,serviceaccounts,roles,rolebindings"
NO_MORE_PODS = {
    "apiVersion": "v1",
    "kind": "ResourceQuota",
    "metadata": {"name": "no-more-pods", "namespace": TEAM},
    "spec": {"hard": {"pods": "1"}},
}
NO_FINALIZERS = ("--type=merge", "-p", '{"metadata":{"finalizers":null}}')
MANAGER = "postgrescluster-controller"


@pytest.fixture(
    scope="module",
    params=[pytest.param(False, marks=pytest.mark.release), True],
    ids=["field", "annotation"],
)
def env(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, authority: Authority
) -> Iterator[InitSqlInstallation]:
    directory = tmp_path_factory.mktemp("init-sql")
    with (
        control_planes.started(directory / "control-plane", authority) as control_plane,
        running_init_sql(control_plane, directory, managed=request.param) as created,
    ):
        yield created


def becomes_applied(env: InitSqlInstallation, name: str) -> None:
    until(lambda: env.record(name) == f"{name}-sql", seconds=60)


def test_sql_is_applied_and_only_job_remains(env: InitSqlInstallation) -> None:
    env.start_cluster("hippo", SQL)
    env.report_exit(env.attempt("hippo"), APPLIED)
    becomes_applied(env, "hippo")
    until(lambda: [created["kind"] for created in env.created("hippo", KINDS)] == ["Job"])
    (job,) = env.created("hippo", "jobs")
    until(lambda: bool(manifests.condition(env.created("hippo", "jobs")[0], "Complete")))
    assert env.state("hippo") == "Applied: the SQL was applied"
    assert "CREATE TABLE" not in str([job, env.cluster("hippo")])
    shown = env.admin.kubectl("get", "postgrescluster/hippo", "-n", TEAM)
    assert (
        "Applied: the SQL was applied" in shown
    ) is not env.managed  # only our CRD has the column


@pytest.mark.parametrize("is_marked", [False, True])
def test_restored_cluster_runs_the_sql_unless_it_is_marked_as_applied(env, is_marked):
    name = "okapi" if is_marked else "oryx"
    env.start_cluster(name, SQL)
    env.report_exit(env.attempt(name), APPLIED)
    becomes_applied(env, name)
    restored = as_velero_restores(env.cluster(name))
    env.admin.kubectl("patch", "postgrescluster", name, "-n", TEAM, *NO_FINALIZERS)
    # Without an instance nothing runs, as while Metacontroller is stopped.
    env.admin.kubectl("delete", f"postgrescluster/{name}", f"pod/{name}-00-0", "-n", TEAM)
    env.admin.apply(restored)
    env.report_users(name)
    if env.managed and not is_marked:
        env.admin.kubectl("annotate", "postgrescluster", name, "-n", TEAM, f"{RECORD}-")
    if is_marked and not env.managed:
        _adopt, mark, *_ = commands("After you restore")
        mark = mark.replace("hippo-init", "hippo").replace("hippo", name)
        env.admin.run_shell(mark.replace("-n postgres", f"-n {TEAM}"))
    env.start(name)
    env.resync_twice(name)
    assert len(env.created(name, "jobs")) == (0 if is_marked else 1)


def test_sql_runs_again_after_record_is_cleared(env: InitSqlInstallation) -> None:
    env.start_cluster("eland", SQL)
    first = env.attempt("eland")
    env.report_exit(first, APPLIED)
    becomes_applied(env, "eland")
    env.remove_request("eland")
    until(lambda: env.record("eland") is None, seconds=60)
    assert env.created("eland", "jobs") == []
    env.create_cluster("eland", SQL)
    env.report_exit(env.attempt("eland", other_than=manifests.name(first)), APPLIED)
    becomes_applied(env, "eland")


def test_failure_is_reported_and_configmap_fix_retries_immediately(
    env: InitSqlInstallation,
) -> None:
    env.start_cluster("lion", f"{SQL}-- to be mended")
    pod = env.attempt("lion")
    env.report_exit(pod, FAILED, at="2100-01-01T00:00:00Z")  # no retry during the test
    message = "SQLFailed: the statement that ends on line 2 failed: undefined_table"
    until(lambda: env.state("lion").startswith(f"{message} (SQLSTATE 42P01). "), seconds=60)
    assert env.record("lion") is None
    program = str(env.directory / "database-hooks.kubeconfig")
    for admin, gates in ((program, False), (env.admin.environment["KUBECONFIG"], True)):
        _, why = run_why("postgrescluster", f"{TEAM}/lion", {"KUBECONFIG": admin})
        assert ("ok PrimaryRunning\n-> SQLApplied" in why) == gates
        assert "SQLSTATE 42P01" in why
    env.write("lion", SQL)
    env.report_exit(env.attempt("lion", other_than=manifests.name(pod)), APPLIED)
    becomes_applied(env, "lion")
    until(lambda: len(env.created("lion", KINDS)) == 1)


def test_deleted_pod_reports_sql_as_possibly_applied(
    env: InitSqlInstallation,
) -> None:
    env.start_cluster("bongo", SQL)
    pod = env.attempt("bongo")
    env.admin.kubectl("delete", "pod", manifests.name(pod), "-n", TEAM)
    expected = "JobFailed: the Job failed: BackoffLimitExceeded. The SQL may have been applied"
    until(lambda: env.state("bongo") == expected, seconds=60)


def test_job_blocked_by_quota_reports_waiting_for_pod(env: InitSqlInstallation) -> None:
    env.start("kudu")
    env.admin.apply(NO_MORE_PODS)
    enforced = "--for=jsonpath={.status.used.pods}"
    env.admin.kubectl("wait", "resourcequota/no-more-pods", "-n", TEAM, enforced, "--timeout=60s")
    env.create_cluster("kudu", SQL)
    until(lambda: any("exceeded quota" in event["message"] for event in env.events("Job")))
    env.resync_twice("kudu")
    expected = "Reconciling: waiting for the Pod of the init SQL Job"
    assert env.state("kudu") == expected
    assert env.created("kudu", "pods") == []
    env.admin.kubectl("delete", "resourcequota", "no-more-pods", "-n", TEAM)
    env.report_exit(env.attempt("kudu"), APPLIED)
    becomes_applied(env, "kudu")


def test_job_service_account_has_only_required_permissions(env: InitSqlInstallation) -> None:
    env.start_cluster("zebra", SQL)
    account = env.attempt("zebra")["spec"]["serviceAccountName"]
    impersonation = (f"--as=system:serviceaccount:{TEAM}:{account}", "-n", TEAM)
    allowed = {
        words: env.admin.can(*words.split(), *impersonation)
        for words in (
            "get configmap/zebra-sql",
            "get postgresclusters.postgres-operator.crunchydata.com/zebra",
            "get pod/zebra-00-0",
            "create pods/zebra-00-0 --subresource=exec",
            "create pods/another --subresource=exec",
            "get configmap/another",
            "list configmaps",
            "list pods",
            "get secrets",
            "create pods",
            "update postgresclusters.postgres-operator.crunchydata.com/zebra",
        )
    }
    assert [words for words, yes in allowed.items() if yes] == [
        "get configmap/zebra-sql",
        "get postgresclusters.postgres-operator.crunchydata.com/zebra",
        "get pod/zebra-00-0",
        "create pods/zebra-00-0 --subresource=exec",
    ]


def test_job_service_account_is_authorized_for_pod_exec(env: InitSqlInstallation) -> None:
    """Without a kubelet the request fails, but only after it has been authorized."""
    env.start_cluster("gnu", SQL)
    refused = "Kubernetes: unexpected response to create pods/exec in namespace team-a (400)"
    result = env.run_command(env.attempt("gnu"))
    assert result.code == 75
    assert result.outcome == Outcome("again", refused)


def test_idle_sync_writes_nothing(env: InitSqlInstallation) -> None:
    env.start_cluster("tapir", SQL)
    env.report_exit(env.attempt("tapir"), APPLIED)
    becomes_applied(env, "tapir")
    until(lambda: len(env.created("tapir", KINDS)) == 1)
    until(lambda: bool(manifests.condition(env.created("tapir", "jobs")[0], "Complete")))
    env.resync_twice("tapir")

    def versions() -> list[str]:
        found = [env.cluster("tapir"), *env.created("tapir", KINDS)]
        return [manifests.metadata(one)["resourceVersion"] for one in found]

    before = versions()
    env.resync_twice("tapir")
    assert versions() == before


@pytest.mark.parametrize("env", [True], indirect=True, ids=["annotation"])
def test_pgo_status_fields_and_backup_are_unchanged(env: InitSqlInstallation) -> None:
    requested = env.start_cluster("moose", SQL)
    env.write_pgo_status("moose", MEMORY)
    env.admin.apply(backup(requested))
    its = written_by_pgo(env, "moose")
    first = env.attempt("moose")
    env.report_exit(first, FAILED)
    until(lambda: env.state("moose").startswith("SQLFailed"), seconds=60)
    env.write("moose", f"{SQL}-- mended")
    env.report_exit(env.attempt("moose", other_than=manifests.name(first)), APPLIED)
    becomes_applied(env, "moose")
    env.resync_twice("moose")
    assert written_by_pgo(env, "moose") == its
    assert its["status"] == MEMORY
    assert env.cluster("moose")["metadata"]["finalizers"] == [FINALIZER]


def written_by_pgo(env: InitSqlInstallation, name: str) -> Manifest:
    """Return what PGO wrote: the status, the backup Job and the managed fields."""
    found = env.admin.get(f"postgrescluster/{name}", "-n", TEAM, "--show-managed-fields")
    entries = manifests.metadata(found)["managedFields"]
    return {
        "status": found["status"],
        "fields": [entry for entry in entries if entry["manager"] == MANAGER],
        "backup": env.admin.get(f"job/{name}-backup", "-n", TEAM),
    }


def test_cluster_deletion_is_not_blocked_and_removes_attachments(
    env: InitSqlInstallation,
) -> None:
    requested = env.start_cluster("ibex", SQL)
    env.attempt("ibex")
    assert manifests.metadata(requested).get("finalizers", []) == (
        [FINALIZER] if env.managed else []
    )
    env.admin.kubectl("delete", "postgrescluster", "ibex", "-n", TEAM, "--wait=false")
    if env.managed:
        patch = '{"metadata": {"finalizers": null}}'
        env.admin.kubectl(
            "patch", "postgrescluster", "ibex", "-n", TEAM, "--type=merge", "-p", patch
        )
    env.admin.kubectl("wait", "--for=delete", "postgrescluster/ibex", "-n", TEAM, "--timeout=30s")
    selector = f"database.ddupan.top/init-sql-uid={manifests.uid(requested)}"
    words = (f"{KINDS},pods", "-n", TEAM, "-l", selector)
    until(lambda: env.admin.get(*words)["items"] == [], seconds=60)
