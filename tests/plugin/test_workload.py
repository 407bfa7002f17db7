"""Why the controller has no ready Pod, as the commands that need one report it."""

import pytest

from hooks.plugin import workload
from hooks.shared import manifests
from tests.support import pod_statuses as statuses
from tests.support.builders import merged
from tests.support.simulated_kubectl import DEPLOYMENT, installed

LOGS = "run kubectl -n hooks logs pod -c"


@pytest.fixture
def kubectl():
    kubectl = installed("hooks")
    kubectl.forbidden.add("exec")
    change(kubectl, status={"readyReplicas": 0})
    return kubectl


def change(kubectl, **fields):
    (deployment,) = kubectl.cluster.list(DEPLOYMENT)
    kubectl.cluster.load(merged(deployment, fields))


def add_pod(kubectl, status, name="pod"):
    (deployment,) = kubectl.cluster.list(DEPLOYMENT)
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "hooks"}}
    return kubectl.cluster.load(merged(deployment["spec"]["template"], pod | {"status": status}))


def run_failing_list(kubectl):
    code, printed, (line,) = kubectl.plugin("list")
    assert code == 1
    assert printed == []
    return line


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        (statuses.CRASHING, f"crashes (Error, exit code 2, restarts: 3): {LOGS} hooks --previous"),
        (statuses.JUST_CRASHED, f"crashes (Error, exit code 2, restarts: 0): {LOGS} hooks"),
        (statuses.INIT_CRASHING, f"{LOGS} make-secrets --previous"),
        (statuses.OUT_OF_MEMORY, "(OOMKilled, exit code 137, restarts: 3): raise its memory limit"),
        (statuses.NO_IMAGE, f"{statuses.IMAGE} of Pod hooks/pod cannot be pulled"),
        (statuses.NO_SECRET, 'cannot start (CreateContainerConfigError): secret "a" not found'),
        (statuses.UNSCHEDULABLE, "cannot be scheduled: 0/3 nodes are available"),
        (statuses.NOT_READY, "Pod hooks/pod is not ready: run kubectl -n hooks describe pod/pod"),
    ],
)
def test_cause_comes_from_the_pod(kubectl, status, expected):
    add_pod(kubectl, {"phase": "Failed", "reason": "Evicted"}, "evicted")
    add_pod(kubectl, status)
    error = run_failing_list(kubectl)
    assert expected in error


def test_volume_that_cannot_be_mounted_comes_from_an_event(kubectl):
    message = 'MountVolume.SetUp failed for volume "tls" : secret "tls" not found'
    event = {"apiVersion": "v1", "kind": "Event", "type": "Warning", "message": message}
    subject = {"uid": manifests.uid(add_pod(kubectl, statuses.NOT_STARTED))}
    metadata = {"name": "event", "namespace": "hooks"}
    kubectl.cluster.load(event | {"metadata": metadata, "involvedObject": subject})
    error = run_failing_list(kubectl)
    assert f"Pod hooks/pod is not started: {message}" in error


def test_cause_comes_from_the_deployment_if_there_is_no_pod(kubectl):
    error = run_failing_list(kubectl)
    assert "has 0 of 2 Pods: run" in error
    change(
        kubectl, status={"conditions": [{"type": "ReplicaFailure", "message": "exceeded quota"}]}
    )
    error = run_failing_list(kubectl)
    assert "cannot create a Pod: exceeded quota" in error
    kubectl.forbidden.add("pods")
    error = run_failing_list(kubectl)
    assert "has 0 of 2 Pods ready, and they cannot be listed" in error
    kubectl.cluster.delete(DEPLOYMENT, "hooks", "database-hooks")
    error = run_failing_list(kubectl)
    assert "Deployment hooks/database-hooks does not exist" in error


def test_error_of_kubectl_is_shown_if_the_pods_are_ready(kubectl):
    for name in "ab":
        add_pod(kubectl, statuses.READY, name)
    error = run_failing_list(kubectl)
    assert error == "error: exec is forbidden"


def test_selector_includes_expressions():
    expressions = [
        {"key": "b", "operator": "NotIn", "values": ["1", "2"]},
        {"key": "c", "operator": "DoesNotExist"},
    ]
    selector = {"matchLabels": {"a": "1"}, "matchExpressions": expressions}
    assert workload.selector({"spec": {"selector": selector}}) == "a=1,b notin (1,2),!c"
