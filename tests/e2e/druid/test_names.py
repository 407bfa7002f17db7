"""Datasource names that are also routes of Druid's API, need escaping, or are very long."""

from __future__ import annotations

import pytest

from hooks.ingestion.document import MAX_DATASOURCE
from tests.e2e.druid import specs
from tests.e2e.druid.releases import STREAMING
from tests.e2e.druid.server import DruidServer
from tests.e2e.druid.waiting import until
from tests.e2e.druid.world import IngestionWorld

RELEASES = (STREAMING,)

POLICIES = {"rules": [{"type": "loadForever"}], "compaction": {"skipOffsetFromLatest": "P2D"}}


@pytest.mark.parametrize("name", ["history", "terminateAll", "a%41 %s;=\\\"'{b}?#+&é東 "])
def test_a_supervisor_runs_with_its_rules_and_compaction(
    ingestions: IngestionWorld, server: DruidServer, name: str
) -> None:
    document = specs.stream(name, "nothing", "127.0.0.1:1")
    ingestion = {"type": "kafka", "nativeSpec": document, **POLICIES}
    ingestions.make("kafka", {}, ingestion=ingestion, suspend=True)
    ingestions.until("Suspended")
    assert server.call("GET", "/druid/indexer/v1/supervisor") == [name]
    [rule] = server.call("GET", "/druid/coordinator/v1/rules")[name]
    assert rule["type"] == "loadForever"
    ingestions.delete()
    ingestions.until_gone()
    assert server.call("GET", "/druid/indexer/v1/supervisor") == []


def test_the_longest_name_is_the_longest_that_druid_can_ingest_into(
    ingestions: IngestionWorld, server: DruidServer
) -> None:
    ingestion = {"type": "native-batch", "nativeSpec": specs.batch("x" * MAX_DATASOURCE)}
    ingestions.make("native-batch", {}, ingestion=ingestion | POLICIES)
    ingestions.until("TaskSucceeded")
    too_long = "x" * (MAX_DATASOURCE + 1)
    server.call("POST", "/druid/indexer/v1/task", specs.batch(too_long) | {"id": "too-long"})
    until(lambda: list(server.tasks(too_long).values()) == ["FAILED"])
