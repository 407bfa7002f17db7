"""Deletion stops owned tasks and supervisors, keeps unmanaged ones and can be unblocked."""

import pytest

from hooks.clients.druid.values import BasicAuth
from hooks.ingestion.spec.model import OTHER_FINALIZER
from hooks.ingestion.writes import LetGo
from hooks_demo.druid.server import Fault
from metalocal.cluster.kinds import SECRET
from tests.support.druid.environment import (
    BATCH,
    KAFKA,
    NAMESPACE,
    SQL,
    A,
    B,
    IngestionEnvironment,
    edited,
    text_of,
)

CLICKS = "checkout_clicks"
PASSWORD = "a-long-password"


@pytest.mark.parametrize(("type_", "text"), [("native-batch", BATCH), ("sql", SQL)])
def test_deletion_shuts_down_task_and_waits_for_it(
    env: IngestionEnvironment, type_: str, text: str
) -> None:
    env.druid.behaviour.lingering = True
    env.start(text, type_)
    env.delete()
    for _ in range(3):
        env.sync()
        env.wait(5)
    assert env.status()["state"] == "Stopping"
    assert env.condition() == ("Unknown", "Stopping")
    assert env.status()["type"] == "DruidIngestionControllerShutDownSuccess"
    shut_down = [one for one in env.druid.seen if one.endswith("/shutdown")]
    assert len(shut_down) == 1
    env.druid.tasks.end(env.task())
    response = env.sync()
    assert response.finalized


def test_supervisor_tasks_are_shut_down_after_publish_grace_period(
    env: IngestionEnvironment,
) -> None:
    env.start(KAFKA, "kafka")
    context = env.druid.supervisors[CLICKS].spec["context"]
    for id_, payload in {"ours": {"context": context}, "theirs": {"context": {}}}.items():
        env.druid.tasks.add(id_, "index_kafka", CLICKS, payload)
    env.delete()
    env.sync()
    assert dict(env.druid.supervisors) == {}
    assert env.condition() == ("Unknown", "Stopping")
    assert env.running == ["ours", "theirs"]
    env.wait(301)
    response = env.sync()
    assert response.finalized
    assert env.running == ["theirs"]


def test_deletion_of_finished_batch_sends_no_requests(env: IngestionEnvironment) -> None:
    env.start()
    env.succeed()
    env.delete()
    sent = env.requests_of(env.sync)
    assert sent == []
    assert "load" not in env.parents


def test_deletion_rechecks_task_after_404_and_stops_it(
    env: IngestionEnvironment,
) -> None:
    env.start()
    id_ = env.task()
    hidden = Fault(
        "GET", f"{id_}/status", status=404, body=f"Cannot find any task with id: [{id_}]"
    )
    env.druid.faults.append(hidden)
    env.delete()
    response = env.sync()
    assert not response.finalized
    env.wait(5)
    env.sync()
    assert env.running == []
    assert "load" not in env.parents


def test_deletion_completes_when_stopping_task_disappears(env: IngestionEnvironment) -> None:
    env.druid.behaviour.lingering = True
    env.start()
    env.delete()
    env.sync()
    assert env.condition() == ("Unknown", "Stopping")
    env.druid.tasks.forget(env.task())
    env.sync()
    env.wait(121)
    response = env.sync()
    assert response.finalized


def test_deletion_before_submission_sends_no_requests(env: IngestionEnvironment) -> None:
    env.start(BATCH, suspend=True)
    env.delete()
    sent = env.requests_of(env.sync)
    assert sent == []
    assert "load" not in env.parents


def test_deletion_waits_for_in_flight_submission(env: IngestionEnvironment) -> None:
    env.make(BATCH)
    env.sync()
    env.delete()
    sent = env.requests_of(env.sync)
    assert {one.partition(" ")[0] for one in sent} == {"GET"}
    assert env.condition() == ("Unknown", "Stopping")
    env.wait(121)
    response = env.sync()
    assert response.finalized
    assert env.runs == []


def test_deletion_shuts_down_task_whose_response_was_lost(env: IngestionEnvironment) -> None:
    env.make(BATCH)
    env.sync()
    env.druid.faults.append(Fault("POST", "/task", processed=True))
    env.sync()
    assert env.running == env.runs
    env.delete()
    env.settle()
    assert "load" not in env.parents
    assert env.running == []


@pytest.mark.parametrize(("type_", "text"), [("native-batch", BATCH), ("kafka", KAFKA)])
def test_deletion_with_lost_status_leaves_nothing_running(
    env: IngestionEnvironment, type_: str, text: str
) -> None:
    env.start(text, type_)
    env.lose_status()
    env.delete()
    env.settle()
    assert "load" not in env.parents
    assert env.running == []
    assert dict(env.druid.supervisors) == {}


@pytest.mark.parametrize("trouble", ["suspended", "down", "no router"])
def test_deletion_stops_task_when_status_could_not_be_recovered(
    env: IngestionEnvironment, trouble: str
) -> None:
    env.start()
    env.lose_status()
    routers = env.routers
    match trouble:
        case "suspended":
            env.edit(suspend=True)
        case "down":
            env.druid.faults.append(Fault(times=999))
        case _:
            env.routers = []
    env.settle()
    env.routers = routers
    env.druid.faults.clear()
    env.delete()
    env.settle()
    assert "load" not in env.parents
    assert env.running == []


def test_deletion_with_invalid_spec_terminates_supervisor(env: IngestionEnvironment) -> None:
    env.start(KAFKA, "kafka")
    env.edit("{ not json")
    env.settle()
    assert env.condition() == ("False", "InvalidSpec")
    assert env.status()["taskId"] == CLICKS
    env.delete()
    response = env.sync()
    assert response.finalized
    assert dict(env.druid.supervisors) == {}


def test_orphan_policy_keeps_supervisor(env: IngestionEnvironment) -> None:
    env.start(KAFKA, "kafka")
    env.edit(deletionPolicy="Orphan")
    env.delete()
    sent = env.requests_of(env.sync)
    assert sent == []
    assert list(env.druid.supervisors) == [CLICKS]


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        (Fault("GET", times=99, status=503), "NoLeader"),
        (Fault("GET", times=99, status=401), "Unauthorized"),
        (Fault("GET", times=99), "DruidUnavailable"),
    ],
    ids=["no leader", "wrong password", "no answer"],
)
def test_druid_error_blocks_deletion_until_let_go_annotation(
    env: IngestionEnvironment, fault: Fault, reason: str
) -> None:
    env.start()
    env.druid.faults.append(fault)
    env.delete()
    env.wait(7200)
    response = env.sync()
    assert not response.finalized
    assert env.condition() == ("False", reason)
    assert 'druid.apache.org/let-go: "true"' in env.message()
    env.annotate("let-go", "true")
    response = env.sync()
    assert response.finalized
    assert env.effects[-1] == (LetGo((env.task(),)), "ok")


def test_deletion_waits_for_router_of_original_cluster(env: IngestionEnvironment) -> None:
    env.make(BATCH)
    env.sync()
    env.druid.faults.append(Fault("POST", "/task", processed=True))
    env.sync()
    assert env.status()["taskId"] == ""
    env.edit(druidCluster="other")
    env.routers = [env.router("other", "other")]
    env.delete()
    env.wait(130)
    env.sync()
    assert env.condition() == ("False", "RouterNotFound")
    assert "druid_cr=tiny" in env.message()
    env.edit(druidCluster="tiny")
    env.routers = [env.router()]
    env.settle()
    assert "load" not in env.parents
    assert env.running == []


def test_deletion_stops_task_in_original_cluster(env: IngestionEnvironment) -> None:
    env.make(BATCH)
    env.sync()
    env.druid.faults.append(Fault("POST", "/task", processed=True))
    env.sync()
    env.edit(druidCluster="other")
    env.routers.append(env.router("other", "other"))
    env.delete()
    env.wait(601)
    env.settle()
    assert "load" not in env.parents
    assert env.running == []


@pytest.mark.parametrize("gone", ["RouterNotFound", "SecretNotFound"])
def test_deletion_waits_ten_minutes_for_missing_router_or_secret(
    env: IngestionEnvironment, gone: str
) -> None:
    env.start(BATCH, auth=env.log_in(BasicAuth("admin", PASSWORD)))
    if gone == "RouterNotFound":
        env.routers = []
    else:
        env.kubernetes.replace_all(SECRET)
    env.delete()
    env.sync()
    assert env.condition() == ("False", gone)
    assert 'druid.apache.org/let-go: "true"' in env.message()
    env.wait(601)
    response = env.sync()
    assert response.finalized
    assert env.effects[-1] == (LetGo((env.task(),)), "ok")


def test_missing_secret_in_terminating_namespace_does_not_block_deletion(
    env: IngestionEnvironment,
) -> None:
    env.start(BATCH, auth=env.log_in(BasicAuth("admin", "a-long-password")))
    env.kubernetes.replace_all(SECRET)
    meta = {"name": NAMESPACE, "deletionTimestamp": "2026-03-01T12:00:00Z"}
    env.kubernetes.cluster.load({"apiVersion": "v1", "kind": "Namespace", "metadata": meta})
    env.delete()
    response = env.sync()
    assert response.finalized
    assert env.effects[-1] == (LetGo((env.task(),)), "ok")


def test_deletion_keeps_unowned_task_with_same_id(env: IngestionEnvironment) -> None:
    text = text_of(9)
    env.start(text, name="first")
    env.make(edited(text, "spec", "tuningConfig", value=None), name="second")
    env.settle("second")
    assert env.condition("Ready", "second") == ("False", "IdConflict")
    env.delete("second")
    env.wait(121)
    env.settle("second")
    assert "second" not in env.parents
    assert env.running == ["nightly-meter-load_2026-05-05"]


def test_deletion_during_update_leaves_no_task_running(env: IngestionEnvironment) -> None:
    env.druid.behaviour.lingering = True
    env.start(A)
    old = env.task()
    env.edit(B)
    env.sync()
    env.delete()
    env.sync()
    assert "load" in env.parents
    env.druid.tasks.end(old)
    env.settle()
    assert "load" not in env.parents
    assert env.running == []


def test_deleting_druid_operator_object_keeps_supervisor(
    env: IngestionEnvironment,
) -> None:
    env.start(KAFKA, "kafka")
    parent = env.parents["load"]
    parent["status"] = {"taskId": CLICKS, "currentIngestionSpec.json": KAFKA}
    parent["metadata"]["finalizers"].append(OTHER_FINALIZER)
    env.delete()
    sent = env.requests_of(env.sync)
    assert sent == []
    assert list(env.druid.supervisors) == [CLICKS]


def test_stop_that_druid_refused_is_repeated_by_the_next_sync(env):
    env.start(BATCH)
    env.delete()
    env.druid.faults.append(Fault("POST", "/shutdown", status=503))
    env.sync()
    assert env.condition() == ("False", "NoLeader")
    env.sync()
    assert env.running == []
