"""What `check --provision` deletes and reports when the cluster interferes."""

import signal
from typing import NamedTuple

import pytest

from hooks.plugin.check.diagnosis import explain
from hooks.plugin.check.provision import Trial
from hooks.plugin.kubectl import Kubectl
from hooks.shared import manifests
from metalocal.cluster.kinds import ApiError
from tests.support.accounts.controller import TENANTS
from tests.support.builders import merged, tenant
from tests.support.simulated_kubectl import installed

READY = {
    "phase": "Ready",
    "conditions": [
        {
            "type": "Ready",
            "status": "True",
            "reason": "Ready",
            "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z",
        }
    ],
}


@pytest.fixture
def kubectl():
    found = installed("database-hooks")
    found.cluster.load({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "default"}})
    return found


class TrialResult(NamedTuple):
    problems: dict
    left: list[str]


def run(kubectl):
    """Return the results of the stages that did not pass, and the names of the Tenants left."""
    results = []
    with kubectl.patched():
        Trial(Kubectl(), None, 60, results.append).run("shared", "default")
    others = {each.subject: each for each in results if each.state != "passed"}
    return TrialResult(others, list(map(manifests.name, kubectl.cluster.list(TENANTS))))


def change(kubectl, **parts):
    for each in kubectl.cluster.list(TENANTS):
        kubectl.cluster.load(merged(each, parts))


def test_tenant_is_labelled_and_deleted_after_a_timeout(kubectl):
    seen = []
    kubectl.before["delete"] = lambda: seen.extend(kubectl.cluster.list(TENANTS))
    problems, left = run(kubectl)
    assert list(problems) == ["Synced"]
    assert left == []
    assert problems["Synced"].message.startswith("not reached after 60.0 s: Metacontroller has not")
    assert seen[0]["metadata"]["labels"] == {"database.ddupan.top/check": "provision"}
    assert seen[0]["spec"]["deletionPolicy"] == "Delete"


def test_another_tenant_of_the_same_name_is_not_deleted(kubectl):
    def replace():
        (found,) = kubectl.cluster.list(TENANTS)
        kubectl.cluster.delete(TENANTS, "default", manifests.name(found))
        metadata = {key: found["metadata"][key] for key in ("name", "namespace", "labels")}
        kubectl.cluster.create(found | {"metadata": metadata})

    kubectl.between_polls = lambda: change(kubectl, status=READY)
    kubectl.before["delete"] = replace
    problems, left = run(kubectl)
    assert problems == {}
    assert len(left) == 1


def test_tenant_whose_uid_was_lost_is_left_with_the_command(kubectl, monkeypatch):
    create = kubectl.cluster.create

    def lose_response(wanted):
        create(wanted)
        raise ApiError(504, "Timeout", "no response")

    monkeypatch.setattr(kubectl.cluster, "create", lose_response)
    problems, (name,) = run(kubectl)
    assert (
        problems["Created"].fix[0].endswith(f"delete pgtenant/{name} -n default --ignore-not-found")
    )


def test_interruption_during_the_creation_still_deletes(kubectl):
    handler = signal.getsignal(signal.SIGINT)
    kubectl.before["create"] = lambda: signal.raise_signal(signal.SIGINT)
    problems, left = run(kubectl)
    assert problems["Synced"].state == "not checked"
    assert left == []
    assert signal.getsignal(signal.SIGINT) is handler


def test_ignored_signal_does_not_interrupt(kubectl, request):
    previous = signal.signal(signal.SIGINT, signal.SIG_IGN)
    request.addfinalizer(lambda: signal.signal(signal.SIGINT, previous))
    kubectl.before["create"] = lambda: signal.raise_signal(signal.SIGINT)
    kubectl.between_polls = lambda: change(kubectl, status=READY)
    problems, left = run(kubectl)
    assert problems == {}
    assert left == []


def test_closed_output_still_deletes(kubectl):
    def closed(_):
        raise BrokenPipeError

    with kubectl.patched(), pytest.raises(BrokenPipeError):
        Trial(Kubectl(), None, 60, closed).run("shared", "default")
    assert kubectl.cluster.list(TENANTS) == []


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_finalizer_stays_and_what_is_left_is_named(kubectl, is_interrupted):
    def hold():
        change(kubectl, metadata={"finalizers": ["example.com/hold"]}, status=READY)
        if is_interrupted:
            signal.raise_signal(signal.SIGINT)

    kubectl.between_polls = hold
    problems, (name,) = run(kubectl)
    left, completion = problems["Deleted"].fix[-2:]
    assert left.startswith(f"pgtenant default/{name} is left")
    assert completion.endswith(f"see kubectl hooks why pgtenant/{name} -n default")
    assert (kubectl.seconds < 60) == is_interrupted
    (held,) = kubectl.cluster.list(TENANTS)
    assert held["metadata"]["finalizers"] == ["example.com/hold"]


def test_refused_deletion_is_reported_with_the_command(kubectl):
    kubectl.between_polls = lambda: change(kubectl, status=READY)
    kubectl.forbidden = {"delete"}
    problems, (name,) = run(kubectl)
    assert problems["Deleted"].message.endswith("delete is forbidden")
    assert problems["Deleted"].fix[-1].endswith(f"run kubectl delete pgtenant/{name} -n default")


def test_failed_read_is_not_taken_for_a_deletion(kubectl):
    kubectl.before["get"] = lambda: kubectl.forbidden.add("get")
    problems = run(kubectl).problems
    assert list(problems) == ["Synced", "Deleted"]
    assert "cannot be read" in problems["Synced"].message


def test_changed_policy_is_not_reported_as_a_cleanup(kubectl):
    kubectl.between_polls = lambda: change(kubectl, spec={"deletionPolicy": "Retain"})
    problems, left = run(kubectl)
    assert left == []
    assert "Retain has kept" in problems["Deleted"].message


def test_only_an_instance_can_be_named(kubectl):
    outcome = kubectl.plugin("check --provision pgtenant/orders")
    assert outcome.code == 2


def test_missing_secret_points_to_the_log_of_external_secrets(kubectl):
    waiting = tenant(status=READY | {"phase": "ExternalSecretCreated"})
    with kubectl.patched():
        lines = explain(Kubectl(), None, waiting)
    assert "run kubectl -n external-secrets logs deployment/external-secrets" in lines
