"""Unusual datasource names work or are rejected with a reason, and never block deletion."""

import pytest

from hooks_demo.druid.server import Behaviour
from tests.support.druid.environment import BATCH, KAFKA, IngestionEnvironment, edited

FOREVER = [{"type": "loadForever"}]
POLICIES = {"rules": FOREVER, "compaction": {"skipOffsetFromLatest": "P1D"}}


def named(text: str, datasource: str) -> str:
    return edited(text, "spec", "dataSchema", "dataSource", value=datasource)


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("version", ["27.0.0", "34.0.0"])
@pytest.mark.parametrize(
    "name",
    ["history", "resumeAll", "suspendAll", "terminateAll", "taskslots", "a%41;?#+ é", "x" * 180],
    ids=lambda name: name[:12],
)
def test_unusual_datasource_name_works_with_rules_and_compaction(version: str, name: str) -> None:
    with IngestionEnvironment(Behaviour(version=version)) as env:
        coordinator = env.druid.coordinator
        env.start(named(KAFKA, name), "kafka", ingestion=POLICIES)
        assert env.condition() == ("True", "SupervisorRunning")
        assert coordinator.rules == {name: FOREVER}
        assert list(coordinator.compaction) == [name]
        env.delete()
        env.settle()
        assert env.parents == {}
        assert dict(env.druid.supervisors) == {}
        assert coordinator.compaction == {}


def test_datasource_name_over_180_characters_is_rejected(env: IngestionEnvironment) -> None:
    env.start(named(KAFKA, "x" * 181), "kafka")
    assert env.condition() == ("False", "InvalidSpec")
    assert env.message().endswith("invalid dataSource: it is longer than 180 characters")
    env.delete()
    env.settle()
    assert env.parents == {}
    assert env.runs == []


def test_cluster_default_rules_are_not_overwritten(env: IngestionEnvironment) -> None:
    rules = env.druid.coordinator.rules
    rules["_default"] = FOREVER
    env.start(named(KAFKA, "_default"), "kafka", ingestion={"rules": [{"type": "dropForever"}]})
    assert env.condition() == ("False", "RulesRejected")
    assert "to every datasource" in env.message()
    assert rules == {"_default": FOREVER}


def test_cluster_default_rules_are_not_removed(env: IngestionEnvironment) -> None:
    rules = env.druid.coordinator.rules
    rules["_default"] = FOREVER
    env.start(named(KAFKA, "_default"), "kafka", ingestion={"rules": FOREVER})
    assert env.status()["rules"] == FOREVER
    env.edit(ingestion={"rules": None})
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    assert rules == {"_default": FOREVER}


def test_batch_into_query_select_datasource_is_retried(
    env: IngestionEnvironment,
) -> None:
    env.start(named(BATCH, "__query_select"), retryPolicy={"maxRetries": 1})
    env.druid.tasks.fail(env.task(), "no lock for __query_select")
    env.settle()
    env.wait(60)
    env.settle()
    env.succeed()
    assert env.condition() == ("True", "TaskSucceeded")
