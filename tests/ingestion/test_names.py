"""Every datasource name either works or is refused with the reason, and its object is deleted."""

from __future__ import annotations

import pytest

from hooks_demo.druid.server import Conduct
from tests.ingestion.world import BATCH, KAFKA, IngestionWorld, edited

FOREVER = [{"type": "loadForever"}]
POLICIES = {"rules": FOREVER, "compaction": {"skipOffsetFromLatest": "P1D"}}


def named(text: str, datasource: str) -> str:
    return edited(text, "spec", "dataSchema", "dataSource", value=datasource)


@pytest.mark.parametrize("version", ["27.0.0", "34.0.0"])
@pytest.mark.parametrize(
    "name",
    ["history", "resumeAll", "suspendAll", "terminateAll", "taskslots", "a%41;?#+ é", "x" * 180],
    ids=lambda name: name[:12],
)
def test_a_supervisor_runs_with_its_rules_and_compaction(version: str, name: str) -> None:
    with IngestionWorld(Conduct(version=version)) as world:
        coordinator = world.druid.coordinator
        world.start(named(KAFKA, name), "kafka", ingestion=POLICIES)
        assert world.condition() == ("True", "SupervisorRunning")
        assert (coordinator.rules, list(coordinator.compaction)) == ({name: FOREVER}, [name])
        world.delete()
        world.settle()
        assert (world.parents, dict(world.druid.supervisors), coordinator.compaction) == (
            {},
            {},
            {},
        )


def test_a_name_that_is_too_long_for_a_segment_id_is_refused(world: IngestionWorld) -> None:
    world.start(named(KAFKA, "x" * 181), "kafka")
    assert world.condition() == ("False", "InvalidSpec")
    assert world.message().endswith("invalid dataSource: it is longer than 180 characters")
    world.delete()
    world.settle()
    assert (world.parents, world.runs) == ({}, [])


def test_the_default_rules_of_the_cluster_are_not_overwritten(world: IngestionWorld) -> None:
    rules = world.druid.coordinator.rules
    rules["_default"] = FOREVER
    world.start(named(KAFKA, "_default"), "kafka", ingestion={"rules": [{"type": "dropForever"}]})
    assert world.condition() == ("False", "RulesRejected")
    assert "to every datasource" in world.message()
    assert rules == {"_default": FOREVER}


def test_the_default_rules_of_the_cluster_are_not_removed(world: IngestionWorld) -> None:
    rules = world.druid.coordinator.rules
    rules["_default"] = FOREVER
    world.start(named(KAFKA, "_default"), "kafka", ingestion={"rules": FOREVER})
    assert world.status()["rules"] == FOREVER
    world.edit(ingestion={"rules": None})
    world.settle()
    assert world.condition() == ("True", "SupervisorRunning")
    assert rules == {"_default": FOREVER}


def test_a_batch_into_the_datasource_of_a_select_is_not_taken_for_one(
    world: IngestionWorld,
) -> None:
    world.start(named(BATCH, "__query_select"), retryPolicy={"maxRetries": 1})
    world.druid.tasks.fail(world.task(), "no lock for __query_select")
    world.settle()
    world.wait(60)
    world.settle()
    world.succeed()
    assert world.condition() == ("True", "TaskSucceeded")
