"""DruidIngestion status: stability, transitions and conformance to the CRD schema."""

import json
from dataclasses import replace

import pytest

from hooks.clients.druid.values import BasicAuth
from hooks.core.conditions import format_time
from hooks.ingestion.ownership import OWNERSHIP_KEY
from hooks.ingestion.runs import Run, from_status, to_status
from hooks.ingestion.status import MAX_MESSAGE
from hooks_demo.druid.server import Fault
from tests.support.druid.environment import (
    BATCH,
    KAFKA,
    SQL,
    START,
    A,
    B,
    IngestionEnvironment,
    edited,
    text_of,
)
from tests.support.manifests.files import problems, schema, unknown_fields

CLICKS = "checkout_clicks"

FULL = Run(
    id="task-1",
    number=2,
    hash="hash",
    type="kafka",
    cluster="tiny",
    state="Rejected",
    datasource="d",
    submitted_at="2026-03-01T12:00:00Z",
    ended_at="2026-03-01T12:01:00Z",
    stopping_at="2026-03-01T12:02:00Z",
    error="no",
    warning="unchecked",
    rejected_with="inputs",
    tried_at="2026-03-01T12:03:00Z",
    retries=1,
    adopted=True,
    requested_id="asked",
    copy_hash="copy",
    suspended=False,
    rows={"processed": 1, "withError": 2, "unparseable": 3, "thrownAway": 4},
)


def test_run_round_trips_through_status() -> None:
    entries = json.loads(json.dumps(to_status([FULL])))
    assert from_status({"history": entries}) == (FULL,)


@pytest.mark.parametrize("entry", [None, "x", {"id": "a", "state": "Odd"}, {"state": "Running"}])
def test_malformed_history_entry_is_ignored(entry: object) -> None:
    assert from_status({"history": [entry]}) == ()


def test_history_keeps_last_three_runs_and_active_runs() -> None:
    ended = [replace(FULL, type="sql", number=n, state="Failed") for n in range(9, 3, -1)]
    old = [replace(FULL, type="sql", number=n, state="Running") for n in (2, 1)]
    assert [entry["attempt"] for entry in to_status([*ended, *old])] == [9, 8, 7, 2, 1]


def test_druid_outage_sets_ready_false_and_keeps_run_status(env: IngestionEnvironment) -> None:
    env.start(KAFKA, "kafka")
    steady = env.status()
    env.druid.faults.append(Fault(times=999))
    env.wait(60)
    env.sync()
    assert env.conditions() == {
        "Accepted": ("True", "Accepted"),
        "Submitted": ("True", "Submitted"),
        "Ready": ("False", "DruidUnavailable"),
        "Suspended": ("False", "NotSuspended"),
    }
    kept = {"taskId", "history", "supervisor", "type", "reason", "state"}
    assert {key: env.status()[key] for key in kept} == {key: steady[key] for key in kept}
    during = env.status()
    env.wait(600)
    env.sync()
    assert env.status() == during
    env.druid.faults.clear()
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")


def test_recheck_delay_grows_during_outage_and_resets(env: IngestionEnvironment) -> None:
    env.make(BATCH)
    env.sync()
    env.druid.faults.append(Fault(times=999))
    delays = []
    for pause in (0, 5, 20, 600):
        env.wait(pause)
        delays.append(env.sync().recheck)
    assert delays == [2, 5, 25, 60]
    env.druid.faults.clear()
    env.settle()
    response = env.sync()
    assert response.recheck == 2
    env.wait(40)
    response = env.sync()
    assert response.recheck == 42
    env.druid.tasks.succeed(env.task())
    response = env.sync()
    assert response.recheck is None


def test_transition_time_changes_only_with_condition_status(env: IngestionEnvironment) -> None:
    env.start(BATCH)
    env.wait(100)
    env.druid.tasks.succeed(env.task())
    env.sync()
    times = {one["type"]: one["lastTransitionTime"] for one in env.status()["conditions"]}
    assert times["Accepted"] == format_time(START)
    assert times["Ready"] == format_time(env.now)
    assert env.status()["lastUpdateTime"] == format_time(env.now)


def test_invalid_edit_keeps_supervisor_and_its_status(env: IngestionEnvironment) -> None:
    env.start(KAFKA, "kafka")
    before = env.status()
    env.edit("{")
    sent = env.requests_of(env.settle)
    assert sent == []
    after = env.status()
    kept = {"taskId", "currentIngestionSpec.json", "history", "supervisor", "type", "state"}
    assert {key: after[key] for key in kept} == {key: before[key] for key in kept}
    assert env.conditions()["Submitted"] == ("True", "Submitted")
    assert env.conditions()["Ready"] == ("False", "InvalidSpec")
    env.edit(KAFKA)
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    assert len(env.runs) == 1


def test_required_status_fields_are_set_before_submission(
    env: IngestionEnvironment,
) -> None:
    for number, text in enumerate([BATCH, "{"]):
        name = f"load-{number}"
        env.make(text, name=name)
        env.sync(name)
        status = env.status(name)
        assert status["taskId"] == ""
        assert status["currentIngestionSpec.json"] == ""


def test_warnings_are_in_the_accepted_condition(env: IngestionEnvironment) -> None:
    env.start(SQL, "sql", ingestion={"rules": [{"type": "loadForever"}]})
    assert env.condition("Accepted") == ("True", "Accepted")
    assert "compaction and rules are not applied" in env.message("Accepted")


def test_condition_message_is_truncated_to_limit(env: IngestionEnvironment) -> None:
    env.make(BATCH, ingestion={"rules": [1] * 5000})
    env.sync()
    assert env.condition("Accepted") == ("False", "InvalidSpec")
    assert len(env.message("Accepted")) == MAX_MESSAGE


S3 = {
    "type": "s3",
    "properties": {"accessKeyId": {"type": "default", "password": "AKIAPLAIN"}},
}
JAAS = 'org.apache.Login required username="u" password="jaas-secret";'


def test_status_never_contains_secrets(env: IngestionEnvironment) -> None:
    env.hidden |= {"jaas-secret", "AKIAPLAIN"}
    properties = {"bootstrap.servers": "b:9092", "sasl.jaas.config": JAAS}
    env.make(
        edited(KAFKA, "spec", "ioConfig", "consumerProperties", value=properties),
        "kafka",
        auth=env.log_in(BasicAuth("admin", "a-long-password")),
    )
    env.settle()
    env.druid.supervisors.lose_stream("checkout_clicks", f"bad login {JAAS}")
    env.settle()
    assert env.condition() == ("False", "SupervisorUnhealthy")
    env.make(edited(text_of(1), "spec", "ioConfig", "inputSource", value=S3), name="batch")
    env.settle("batch")
    id_ = env.status("batch")["taskId"]
    env.druid.tasks.fail(id_, "Access denied to AKIAPLAIN", parse_errors=["row AKIAPLAIN"])
    env.settle("batch")
    assert env.condition("Ready", "batch") == ("False", "TaskFailed")
    assert "Access denied to ***" in env.message("Ready", "batch")


def test_large_spec_is_shown_as_digest(env: IngestionEnvironment) -> None:
    env.start(edited(SQL, "query", value="SELECT 1 -- " + "x" * 300_000), "sql")
    shown = env.status()["currentIngestionSpec.json"]
    assert shown.startswith("sha256:")
    assert shown.endswith("bytes, too large to be kept here)")


def test_crd_schema_prunes_no_status_field(env: IngestionEnvironment) -> None:
    statuses = [{"history": to_status([FULL])}]
    env.start(A, ingestion={"rules": [{"type": "loadForever"}, {"type": "nonsense"}]})
    statuses.append(env.status())
    env.edit(B, ingestion={"rules": [{"type": "loadForever"}], "compaction": {"taskPriority": 1}})
    env.settle()
    env.druid.tasks.fail(env.running[0], "x")
    env.settle()
    statuses.append(env.status())
    env.make(KAFKA, "kafka", name="stream")
    env.settle("stream")
    env.druid.supervisors.lose_stream(CLICKS, "gone")
    env.settle("stream")
    statuses.append(env.status("stream"))
    env.make(SQL, "sql", name="sql")
    env.settle("sql")
    statuses.append(env.status("sql"))
    shape = schema("DruidIngestion")["properties"]["status"]
    assert [unknown_fields(status, shape) for status in statuses] == [[]] * len(statuses)


def test_default_status_is_treated_as_no_status(env: IngestionEnvironment) -> None:
    env.make(BATCH)
    env.sync()
    expected = env.status()
    env.make(BATCH)["status"] = {"observedGeneration": 0}
    env.sync()
    assert env.status() == expected
    assert env.condition() == ("Unknown", "Submitting")


def test_edited_object_is_not_ready_when_sync_times_out(env: IngestionEnvironment) -> None:
    env.start(A)
    env.succeed()
    env.edit(B)
    env.sync(wrap=lambda _: env.services(seconds=0))
    assert env.status()["observedGeneration"] == 2
    assert env.condition() == ("Unknown", "Reconciling")


@pytest.mark.parametrize("type_", [[], {}])
def test_non_string_supervisor_type_is_invalid(env: IngestionEnvironment, type_: object) -> None:
    env.start(edited(KAFKA, "type", value=type_), "kafka")
    assert env.condition() == ("False", "InvalidSpec")


def test_long_values_in_the_stored_spec_fit_into_the_history(env: IngestionEnvironment) -> None:
    stored = edited(BATCH, "spec", "dataSchema", "dataSource", value="x" * 2000)
    env.make(BATCH)["status"] = {"taskId": "theirs", "currentIngestionSpec.json": stored}
    env.sync()
    assert problems(env.parents["load"]) == []


def test_long_values_from_druid_fit_into_the_history(env: IngestionEnvironment) -> None:
    env.start(BATCH)
    context = env.druid.tasks[env.task()].payload["context"]
    context[OWNERSHIP_KEY] += "0" * 2000
    env.lose_status()
    env.sync()
    assert problems(env.parents["load"]) == []
