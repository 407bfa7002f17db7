"""Submissions are retried after transient errors, but not after Druid rejects the content."""

import itertools
import json

import pytest

from hooks_demo.druid.server import Behaviour, Fault
from tests.support.druid.environment import (
    BATCH,
    KAFKA,
    SQL,
    A,
    IngestionEnvironment,
    batch,
    edited,
)
from tests.support.druid.errors import FULL, TRANSIENT, uncaught

CLICKS = "checkout_clicks"
SLOWER = edited(KAFKA, "spec", "ioConfig", "taskDuration", value="PT20M")


def failing(path: str, exception: str = FULL, times: int = 1) -> list[Fault]:
    return [Fault("POST", path, status=500, body=uncaught(exception))] * times


@pytest.mark.parametrize("name", TRANSIENT)
def test_transient_submission_failure_is_retried(env: IngestionEnvironment, name: str) -> None:
    status, body = TRANSIENT[name]
    env.druid.faults.extend([Fault("POST", "/task", status=status, body=body)] * 5)
    env.make(BATCH)
    for _ in range(4):
        env.sync()
    assert env.condition("Submitted") == ("False", "SubmissionFailed")
    assert env.status()["state"] == "Submitting"
    for _ in range(12):
        env.wait(env.sync().recheck or 1)
    assert env.condition() == ("Unknown", "TaskRunning")
    assert len(env.runs) == 1


def test_status_reports_druid_error_message(env: IngestionEnvironment) -> None:
    env.druid.faults.extend(failing("/task"))
    env.start(BATCH)
    assert env.message() == (f"the submission failed and will be retried. Druid's error is {FULL}")
    assert env.status()["reason"] == env.message()


def test_backoff_grows_regardless_of_sync_frequency(env: IngestionEnvironment) -> None:
    env.druid.faults.extend(failing("/task", times=1000))
    env.make(BATCH)
    sent = []
    for second in range(0, 2400, 5):
        if "POST /druid/indexer/v1/task" in env.requests_of(env.sync):
            sent.append(second)
        env.wait(5)
    pauses = [later - earlier for earlier, later in itertools.pairwise(sent)]
    assert pauses == sorted(pauses)
    assert pauses[0] == 5
    assert pauses[-1] == 300
    assert len(pauses) < 20


def test_edit_is_submitted_without_backoff(env: IngestionEnvironment) -> None:
    env.druid.faults.extend(failing("/task"))
    env.start(A)
    env.edit(batch("2026-05-01/2026-05-02"))
    env.sync()
    env.sync()
    assert env.condition() == ("Unknown", "TaskRunning")


def test_failed_update_keeps_supervisor_running_and_is_retried(
    env: IngestionEnvironment,
) -> None:
    env.start(KAFKA, "kafka")
    unknown = "java.lang.IllegalStateException: who knows"
    env.druid.faults.extend(failing("/supervisor", unknown))
    env.edit(SLOWER)
    env.settle()
    assert env.condition() == ("False", "SubmissionFailed")
    assert f"Supervisor {CLICKS} is still running with its previous spec" in env.message()
    env.wait(60)
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    (supervisor,) = env.druid.supervisors.values()
    assert supervisor.spec["ioConfig"]["taskDuration"] == "PT1200S"


def test_rejected_spec_is_not_resubmitted(env: IngestionEnvironment) -> None:
    env.start(edited(BATCH, "type", value="no_such_type"))
    assert env.condition() == ("False", "SubmissionRejected")
    env.wait(7200)
    sent = env.requests_of(env.settle)
    assert [one for one in sent if one.startswith("POST")] == []


@pytest.mark.parametrize(
    ("kind", "path", "content"),
    [
        ("compaction", "/datasources/bike_dock_events", {"skipOffsetFromLatest": "P1D"}),
        ("rules", "/rules/bike_dock_events", [{"type": "loadForever"}]),
    ],
)
def test_failed_compaction_and_rule_writes_are_retried(
    env: IngestionEnvironment, kind: str, path: str, content: object
) -> None:
    env.druid.faults.extend(failing(path, "java.lang.IllegalStateException: not now", times=3))
    env.start(BATCH, ingestion={kind: content})
    env.succeed()
    assert env.condition() == ("False", "SubmissionFailed")
    assert f"writing {kind} failed" in env.message()
    assert "not now" in env.message()
    for _ in range(8):
        env.wait(env.sync().recheck or 1)
    assert env.condition() == ("True", "TaskSucceeded")
    assert getattr(env.druid.coordinator, kind) == {
        "bike_dock_events": {"dataSource": "bike_dock_events", **content}
        if isinstance(content, dict)
        else content
    }


def test_rejected_compaction_does_not_block_rules(env: IngestionEnvironment) -> None:
    rules = [{"type": "loadForever"}]
    env.start(BATCH, ingestion={"compaction": {"skipOffsetFromLatest": 1.5}, "rules": rules})
    env.succeed()
    assert env.condition() == ("False", "CompactionRejected")
    assert env.druid.coordinator.rules["bike_dock_events"] == rules
    env.wait(3600)
    sent = env.requests_of(env.settle)
    assert [one for one in sent if one.startswith("POST")] == []


@pytest.mark.parametrize("method", ["GET", "DELETE"])
def test_failed_compaction_removal_blocks_deletion(env: IngestionEnvironment, method: str) -> None:
    env.start(BATCH, ingestion={"compaction": {"skipOffsetFromLatest": "P1D"}})
    env.succeed()
    env.druid.faults.append(Fault(method, "/compaction/", status=500))
    env.delete()
    env.sync()
    assert env.condition() == ("False", "DruidUnavailable")
    env.settle()
    assert env.parents == {}
    assert env.druid.coordinator.compaction == {}


def test_compaction_is_written_to_active_compactor() -> None:
    config = {"skipOffsetFromLatest": "P1D"}
    for compacts in ("Coordinator", "Supervisor"):
        with IngestionEnvironment(Behaviour(compacts=compacts)) as env:
            env.start(BATCH, ingestion={"compaction": config})
            assert env.status()["applied"]["compactor"] == compacts
            supervised = [one.spec["spec"] for one in env.druid.supervisors.values()]
            kept = [*supervised, *env.druid.coordinator.compaction.values()]
            assert [one["skipOffsetFromLatest"] for one in kept] == ["P1D"]
            assert bool(supervised) == (compacts == "Supervisor")
            env.edit(ingestion={"compaction": None})
            env.settle()
            assert list(env.druid.supervisors) == []
            assert env.druid.coordinator.compaction == {}


def test_compaction_uses_coordinator_before_druid_33() -> None:
    with IngestionEnvironment(Behaviour(version="32.0.1")) as env:
        env.start(BATCH, ingestion={"compaction": {"skipOffsetFromLatest": "P1D"}})
        assert list(env.druid.coordinator.compaction) == ["bike_dock_events"]
        assert env.status()["applied"]["compactor"] == "Coordinator"


def test_legacy_compaction_config_gets_supervisor() -> None:
    with IngestionEnvironment(Behaviour(compacts="Supervisor")) as env:
        env.start(BATCH, ingestion={"compaction": {"skipOffsetFromLatest": "P1D"}})
        env.succeed()
        env.druid.supervisors.handle("POST", "autocompact__bike_dock_events", "terminate")
        applied = env.status()["applied"]
        env.status()["applied"] = {key: applied[key] for key in ("datasource", "compaction")}
        env.settle()
        assert list(env.druid.supervisors) == ["autocompact__bike_dock_events"]
        assert json.dumps(env.status()["applied"]) == json.dumps(applied)


@pytest.mark.parametrize(
    ("status", "category", "reason"),
    [(429, "CAPACITY_EXCEEDED", "TooManyRequests"), (504, "TIMEOUT", "DruidUnavailable")],
)
def test_druid_message_is_masked_while_retrying(
    env: IngestionEnvironment, status: int, category: str, reason: str
) -> None:
    body = json.dumps({"category": category, "errorMessage": "no slot for s3cr3t"})
    env.druid.faults.extend([Fault("POST", "/task", status=status, body=body)] * 20)
    env.hidden.add("s3cr3t")
    env.start(edited(BATCH, "context", "password", value="s3cr3t"))
    assert env.condition() == ("False", reason)
    assert "no slot for ***" in env.message()
    env.druid.faults.clear()
    env.settle()
    assert env.condition() == ("Unknown", "TaskRunning")


@pytest.mark.parametrize("comment", ["// daily\n", "/* a\n b */ ", "\ufeff# a\r\n# b\r\n"])
@pytest.mark.parametrize("type_", ["native-batch", "sql"])
def test_json_with_leading_comment_is_not_reported_as_yaml(
    env: IngestionEnvironment, comment: str, type_: str
) -> None:
    env.start(comment + BATCH, type_)
    assert "comments" in env.message()
    env.start("# daily\ntype: index", type_)
    assert "YAML" in env.message()


@pytest.mark.parametrize(
    ("text", "type_", "has_keys"),
    [(SQL, "sql", True), (BATCH, "native-batch", False)],
    ids=["sql", "native"],
)
def test_only_forbidden_sql_names_the_context_keys(env, text, type_, has_keys):
    env.druid.faults.append(Fault("POST", "/task", status=403, times=99))
    env.start(text, type_)
    assert env.condition() == ("False", "Forbidden")
    assert "DATASOURCE WRITE" in env.message()
    cause = (
        "QUERY_CONTEXT WRITE for one of them. The controller adds druid.apache.org/ingestion,"
        " druid.apache.org/namespace-uid and failOnEmptyInsert"
    )
    assert (cause in env.message()) is has_keys
