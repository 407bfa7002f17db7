"""Datasource names that are also routes of Druid's API, need escaping, or are very long."""

import pytest

from hooks.ingestion.spec.document import MAX_DATASOURCE
from tests.e2e.druid import specs
from tests.support.druid.real.environment import RealIngestionEnvironment
from tests.support.druid.real.releases import STREAMING
from tests.support.druid.real.server import DruidServer
from tests.support.server.process import until

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])

POLICIES = {"rules": [{"type": "loadForever"}], "compaction": {"skipOffsetFromLatest": "P2D"}}


@pytest.mark.parametrize("name", ["history", "terminateAll", "a%41 %s;=\\\"'{b}?#+&é東 "])
def test_supervisor_and_rules_support_special_datasource_names(
    env: RealIngestionEnvironment, server: DruidServer, name: str
) -> None:
    document = specs.stream(name, "nothing", "127.0.0.1:1")
    ingestion = {"type": "kafka", "nativeSpec": document, **POLICIES}
    env.make({}, "kafka", ingestion=ingestion, suspend=True)
    env.until("Suspended")
    assert server.call("GET", "/druid/indexer/v1/supervisor") == [name]
    [rule] = server.call("GET", "/druid/coordinator/v1/rules")[name]
    assert rule["type"] == "loadForever"
    env.delete()
    env.until_gone()
    assert server.call("GET", "/druid/indexer/v1/supervisor") == []


def test_datasource_length_limit_matches_druid(
    env: RealIngestionEnvironment, server: DruidServer
) -> None:
    ingestion = {"type": "native-batch", "nativeSpec": specs.batch("x" * MAX_DATASOURCE)}
    env.make({}, ingestion=ingestion | POLICIES)
    env.until("TaskSucceeded")
    too_long = "x" * (MAX_DATASOURCE + 1)
    server.call("POST", "/druid/indexer/v1/task", specs.batch(too_long) | {"id": "too-long"})
    until(lambda: list(server.tasks(too_long).values()) == ["FAILED"])
