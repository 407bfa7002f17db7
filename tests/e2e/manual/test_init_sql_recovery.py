"""The procedures that mark init SQL as applied or replace its Job, with the real Job controller."""

import json

import pytest
import yaml

from hooks.initsql.attempt import Outcome
from hooks.initsql.spec import RECORD
from hooks.shared import manifests
from tests.e2e.apiserver.init_sql_controllers import running_init_sql
from tests.e2e.apiserver.init_sql_objects import LABEL, TEAM, postgres_cluster
from tests.support.builders import merged
from tests.support.cluster import control_plane
from tests.support.docs.pages import DOCS, commands
from tests.support.docs.procedure import steps
from tests.support.docs.quotes import assert_quoted
from tests.support.server.process import until

TROUBLESHOOTING = DOCS / "operate" / "troubleshooting-init-sql.md"
MARK = "Mark a script as applied"
LOST_NODE = "The Job's node is lost"
SQL = "CREATE TABLE t ();\n"
APPLIED = "Applied: the SQL was applied"
KINDS = "jobs,serviceaccounts,roles,rolebindings"
APPLY = {"client-side": ("apply",), "server-side": ("apply", "--server-side")}


@pytest.fixture(scope="module")
def env(tmp_path_factory, authority):
    """With the controller's own CRD, whose clusters can have either kind of request."""
    directory = tmp_path_factory.mktemp("init-sql")
    with (
        control_plane.started(directory / "control-plane", authority) as cluster,
        running_init_sql(cluster, directory, managed=False) as installation,
    ):
        yield installation


def run(env, block, name):
    """Run a block of the manual for a cluster, whose ConfigMap is NAME-sql."""
    block = block.replace("hippo-init", "hippo").replace("hippo", name)
    return env.admin.run_shell(block.replace("-n postgres", f"-n {TEAM}"))


def in_git(name, *, is_annotated):
    return merged(postgres_cluster(name, managed=is_annotated), {"metadata": {"finalizers": None}})


def send(env, verb, manifest):
    """Run `kubectl VERB -f`. Its warning about a missing last-applied annotation is expected."""
    path = env.directory / "manifest.yaml"
    path.write_text(yaml.safe_dump(manifest))
    env.admin.run_shell(f"kubectl {' '.join(verb)} -f {path} 2>&1")


def managers_of_the_record(env, name):
    cluster = env.admin.get(f"postgrescluster/{name}", "-n", TEAM, "--show-managed-fields")
    entries = manifests.metadata(cluster)["managedFields"]
    return [entry["manager"] for entry in entries if RECORD in json.dumps(entry["fieldsV1"])]


@pytest.mark.parametrize("applied", APPLY)
@pytest.mark.parametrize("restored", ["git", "create", *APPLY])
def test_restored_record_survives_the_next_apply(env, restored, applied):
    """Nothing runs without an instance, as during the pause."""
    name = f"{restored}-{applied}"
    manifest = in_git(name, is_annotated=True)
    saved = merged(manifest, {"metadata": {"annotations": {RECORD: f"{name}-sql"}}})
    env.write(name, SQL)
    if restored != "git":
        send(env, APPLY.get(restored, ("create",)), saved)
    apply, annotate = (s for s in steps("After you restore") if s.condition == "`init-sql-from`")

    send(env, APPLY[applied], manifest)
    run(env, *annotate.commands, name)
    send(env, APPLY[applied], merged(manifest, {"spec": {"port": 5433}}))
    env.start(name)
    env.resync_twice(name)

    assert "manifest from Git" in apply.text
    assert managers_of_the_record(env, name) == ["flux-client-side-apply"]
    assert env.state(name) == APPLIED
    assert env.created(name, "jobs") == []


@pytest.mark.parametrize(("name", "is_annotated"), [("field", False), ("annotation", True)])
def test_clone_that_is_marked_before_it_is_labelled_gets_no_job(env, name, is_annotated):
    patch_status, annotate = commands(MARK)
    manifest = in_git(name, is_annotated=is_annotated)
    env.start(name)
    env.write(name, SQL)
    env.admin.apply(merged(manifest, {"metadata": {"labels": {LABEL: None}}}))

    run(env, annotate if is_annotated else patch_status, name)
    env.admin.apply(manifest)
    env.resync_twice(name)

    assert env.state(name) == APPLIED
    assert env.created(name, "jobs") == []


def test_deleted_job_is_replaced(env):
    (delete_job,) = commands("The Job's image cannot be pulled")
    env.start_cluster("bongo", SQL)
    first = env.attempt("bongo")

    run(env, delete_job, "bongo")
    second = env.attempt("bongo", other_than=manifests.name(first))
    env.report_exit(second, Outcome("applied", "the SQL was applied"))
    until(lambda: env.state("bongo") == APPLIED)

    assert manifests.controller_uid(second) != manifests.controller_uid(first)


@pytest.fixture(scope="module")
def stuck_pods(env):
    """The Pods of two clusters' Jobs, which are deleted on a node that has no kubelet."""
    env.admin.apply({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "lost"}})
    pods = {}
    for name in ("marked", "retried"):
        env.start_cluster(name, SQL)
        pods[name] = manifests.name(env.attempt(name))
        binding = {
            "apiVersion": "v1",
            "kind": "Binding",
            "metadata": {"name": pods[name], "namespace": TEAM},
            "target": {"kind": "Node", "name": "lost"},
        }
        send(env, ("create",), binding)
    env.admin.kubectl(
        "delete", "pod", *pods.values(), "-n", TEAM, "--grace-period=1", "--wait=false"
    )
    until(lambda: all(env.state(name).startswith("JobStuck") for name in pods), seconds=300)
    return pods


def remove_pod(env, name):
    (block,) = commands(LOST_NODE)
    run(env, f"{block.strip()} 2>&1", name)  # kubectl warns about --force


def test_stuck_job_is_retried_only_once_its_pod_is_removed(env, stuck_pods):
    until(lambda: len(env.created("retried", KINDS)) == 1)
    env.resync_twice("retried")
    state = env.state("retried")
    (job,) = env.created("retried", KINDS)

    remove_pod(env, "retried")
    retry = env.attempt("retried", other_than=stuck_pods["retried"])

    assert_quoted(TROUBLESHOOTING, LOST_NODE, state)
    assert [condition["type"] for condition in job["status"]["conditions"]] == ["FailureTarget"]
    assert retry["metadata"]["labels"]["batch.kubernetes.io/job-name"].endswith("-2")


@pytest.mark.usefixtures("stuck_pods")
def test_stuck_job_that_is_marked_as_applied_is_not_retried(env):
    patch_status, _annotate = commands(MARK)

    run(env, patch_status, "marked")
    remove_pod(env, "marked")
    until(lambda: manifests.condition(env.created("marked", "jobs")[0], "Failed"))
    env.resync_twice("marked")

    assert env.state("marked") == APPLIED
    assert env.created("marked", "pods") == []
