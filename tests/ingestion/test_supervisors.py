"""Non-streaming supervisors: scheduled batches and compaction."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from hooks_demo.druid.server import Behaviour
from tests.support.druid.environment import KAFKA, IngestionEnvironment, edited
from tests.support.druid.supervisors import QUERY, SCHEDULE
from tests.support.manifests.files import problems

COMPACTION = {"type": "autocompact", "spec": {"dataSource": "docks", "skipOffsetFromLatest": "P1D"}}
INVALID_CONFIG = {"engine": "msq", "taskContext": {"maxNumTasks": 1}}
ANY = pytest.mark.parametrize(
    "document", [SCHEDULE, COMPACTION, json.loads(KAFKA)], ids=lambda one: str(one["type"])
)


@contextmanager
def started(document: dict[str, Any], version: str = "33.0.0") -> Iterator[IngestionEnvironment]:
    """Yield an environment with this supervisor, on a Druid that uses compaction supervisors."""
    with IngestionEnvironment(Behaviour(version=version, compacts="Supervisor")) as env:
        env.start("", "supervisor", ingestion={"nativeSpec": document})
        yield env


@ANY
def test_every_supervisor_type_runs_suspends_and_terminates(document: dict[str, Any]) -> None:
    with started(document) as env:
        assert env.condition() == ("True", "SupervisorRunning")
        (supervisor,) = env.druid.supervisors.values()
        assert env.status()["taskId"] == supervisor.id
        env.edit(suspend=True)
        env.settle()
        assert env.druid.supervisors[supervisor.id].suspended
        assert env.condition() == ("True", "Suspended")
        env.edit(suspend=False)
        env.settle()
        assert env.condition() == ("True", "SupervisorRunning")
        written = env.writes
        env.wait(600)
        env.sync()
        assert env.writes == written
        env.delete()
        env.settle()
        assert env.parents == {}
        assert list(env.druid.supervisors) == []


def test_suspended_export_names_its_field_and_resumes_without_it(env):
    env.start(edited(KAFKA, "suspended", value=True), "kafka", suspend=False)
    assert env.condition() == ("True", "Suspended")
    assert 'is suspended by "suspended": true in spec.ingestion.spec.' in env.message()

    env.edit(KAFKA)
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")


def test_suspended_export_that_was_resumed_in_druid_names_its_field(env):
    env.start(edited(KAFKA, "suspended", value=True), "kafka")
    env.suspend_by_hand(env.status()["taskId"], suspend=False)
    env.settle()
    assert env.condition() == ("False", "Drifted")
    assert 'is running, but "suspended" in spec.ingestion.spec is true' in env.message()


@ANY
@pytest.mark.parametrize("version", ["33.0.0", "34.0.0"])
def test_edit_updates_supervisor_in_place(document: dict[str, Any], version: str) -> None:
    with started(document, version) as env:
        (before,) = env.druid.supervisors
        env.edit(ingestion={"nativeSpec": {**document, "spec": {**document["spec"], "x": 1}}})
        env.settle()
        assert env.condition() == ("True", "SupervisorRunning")
        assert list(env.druid.supervisors) == [before]
        assert len(env.runs) == 2


@ANY
def test_ownership_is_recovered_from_druid_after_status_loss(document: dict[str, Any]) -> None:
    with started(document) as env:
        restarts = [one.restarts for one in env.druid.supervisors.values()]
        env.lose_status()
        env.settle()
        assert env.condition() == ("True", "SupervisorRunning")
        assert [one.restarts for one in env.druid.supervisors.values()] == restarts


@pytest.mark.parametrize(
    ("target", "datasource"), [("docks", "docks"), ('"dock ""a"" 1"', 'dock "a" 1')]
)
def test_scheduled_batch_without_datasource_gets_that_of_its_query(
    target: str, datasource: str
) -> None:
    document = {**SCHEDULE, "spec": {"query": f"-- nightly\n{QUERY.replace('docks', target)}"}}
    del document["dataSource"]
    with started(document) as env:
        assert env.condition() == ("True", "SupervisorRunning")
        assert env.druid.supervisors.datasource(env.status()["taskId"]) == datasource
        assert env.status()["history"][0]["datasource"] == datasource
        env.delete()
        env.settle()
        assert env.parents == {}
        assert list(env.druid.supervisors) == []


def test_scheduled_select_without_datasource_is_rejected() -> None:
    document = {**SCHEDULE, "spec": {"query": "SELECT 1"}}
    del document["dataSource"]
    with started(document) as env:
        assert env.condition() == ("False", "SubmissionRejected")
        assert "INSERT or REPLACE" in env.message()


def test_unmanaged_compaction_supervisor_is_conflict() -> None:
    with IngestionEnvironment(Behaviour(compacts="Supervisor")) as env:
        env.druid.supervisors.submit(COMPACTION, skip_unmodified=False)
        env.start("", "supervisor", ingestion={"nativeSpec": COMPACTION})
        assert env.condition() == ("False", "IdConflict")


def test_disabled_compaction_supervisor_is_not_ready() -> None:
    with IngestionEnvironment(Behaviour(compacts="Coordinator")) as env:
        env.start("", "supervisor", ingestion={"nativeSpec": COMPACTION})
        assert env.condition() == ("False", "SupervisorUnhealthy")
        assert "NOT_ENABLED" in env.message()


def test_compaction_supervisor_with_invalid_spec_is_not_ready_until_corrected() -> None:
    with started({**COMPACTION, "spec": COMPACTION["spec"] | INVALID_CONFIG}) as env:
        assert env.condition() == ("False", "SupervisorUnhealthy")
        assert "its spec is invalid" in env.message()
        supervisor = env.status()["supervisor"]
        assert supervisor["state"] == "RUNNING"
        assert supervisor["detailedState"] == "INVALID_SPEC"
        assert "maxNumTasks[1]" in supervisor["errors"][0]
        env.edit(ingestion={"nativeSpec": COMPACTION})
        env.settle()
        assert env.condition() == ("True", "SupervisorRunning")


def test_invalid_compaction_field_that_a_supervisor_runs_is_reported_until_corrected() -> None:
    with IngestionEnvironment(Behaviour(compacts="Supervisor")) as env:
        env.start(KAFKA, "kafka", ingestion={"compaction": INVALID_CONFIG})
        assert env.condition() == ("False", "CompactionRejected")
        assert "maxNumTasks[1]" in env.message()
        written = env.writes
        env.sync()
        assert env.writes == written
        env.edit(ingestion={"compaction": {"engine": "msq"}})
        env.settle()
        assert env.condition() == ("True", "SupervisorRunning")


@pytest.mark.parametrize("document", [SCHEDULE, COMPACTION], ids=lambda one: str(one["type"]))
def test_stream_on_same_datasource_does_not_conflict(document: dict[str, Any]) -> None:
    """Druid 33 names a stream supervisor by its datasource, and returns its spec without an ID."""
    with IngestionEnvironment(Behaviour(version="33.0.0", compacts="Supervisor")) as env:
        stream = edited(KAFKA, "spec", "dataSchema", "dataSource", value="docks")
        env.druid.supervisors.submit(json.loads(stream), skip_unmodified=False)
        env.start("", "supervisor", ingestion={"nativeSpec": document})
        assert env.condition() == ("True", "SupervisorRunning")
        assert len(env.druid.supervisors) == 2


def test_status_shows_previous_supervisor_after_rejected_update() -> None:
    with started(COMPACTION) as env:
        env.druid.behaviour.creation_error = "no more room"
        moved = {**COMPACTION, "spec": {"dataSource": "piers"}}
        env.edit(ingestion={"nativeSpec": moved})
        env.settle()
        assert env.condition() == ("False", "SubmissionRejected")
        assert env.status()["supervisor"] == {
            "id": "autocompact__docks",
            "state": "AWAITING_FIRST_RUN",
        }
        assert problems(env.parents["load"]) == []
