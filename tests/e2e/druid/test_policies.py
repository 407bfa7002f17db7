"""Retention rules and compaction of a shared datasource, on both Druid releases."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from hooks.clients.druid.transport import Transport
from hooks.ingestion.policies.equivalence import difference
from tests.support.druid.contract import ADMIN
from tests.support.druid.real import users
from tests.support.druid.real.environment import RealIngestionEnvironment
from tests.support.druid.real.fixtures import RealDruid
from tests.support.druid.real.server import DruidServer

pytestmark = pytest.mark.matrix

FOREVER = [{"type": "loadForever"}]
COMPACTION = {"skipOffsetFromLatest": "P2D"}
CONFIGS = "/druid/coordinator/v1/config/compaction"

RULES = [
    {"type": "loadByInterval", "interval": "2020/2021-06", "tieredReplicants": {"hot": "1"}},
    {"type": "loadByInterval", "interval": "2020-01-31T01:00+02:00/P1M", "unknown": 1},
    {"type": "broadcastByInterval", "interval": "P1W/2020-3-1"},
    {"type": "dropByInterval", "interval": "0000/1000-01-01T00:00:00.000Z"},
    {"type": "loadByPeriod", "period": "P0Y1M", "useDefaultTierForNull": False},
    {"type": "loadByPeriod", "period": "p30d", "tieredReplicants": {}, "includeFuture": "false"},
    {"type": "dropBeforeByPeriod", "period": "PT1.5S"},
    {"type": "dropByPeriod", "period": "P0D"},
    {"type": "broadcastByPeriod", "period": "P1M"},
    {"type": "loadForever", "tieredReplicants": None},
]
COMPACTIONS = [
    {
        "skipOffsetFromLatest": "P0D",
        "taskPriority": "30",
        "engine": "native",
        "granularitySpec": {"segmentGranularity": "day", "queryGranularity": "none"},
        "dimensionsSpec": {
            "dimensions": ["dock", {"type": "long", "name": "bikes", "createBitmapIndex": True}]
        },
        "metricsSpec": [{"type": "longSum", "name": "n", "fieldName": "n"}],
        "transformSpec": {"filter": {"type": "in", "dimension": "dock", "values": ["b", "a"]}},
        "ioConfig": {"dropExisting": True},
        "taskContext": {"ratio": 0.5},
        "tuningConfig": {
            "type": "kafka",
            "forceGuaranteedRollup": True,
            **dict.fromkeys(("maxRowsInMemory", "maxBytesInMemory", "maxTotalRows"), 1000),
            **dict.fromkeys(("maxRowsPerSegment", "maxPendingPersists", "pushTimeout"), 1000),
            **dict.fromkeys(("maxNumConcurrentSubTasks", "maxRetry", "maxColumnsToMerge"), 3),
            **dict.fromkeys(("maxNumSegmentsToMerge", "totalNumMergeTasks"), 3),
            "appendableIndexSpec": {"type": "onheap", "preserveExistingMetrics": True},
            "chatHandlerTimeout": "PT10.0S",
            "splitHintSpec": {"type": "maxSize", "maxSplitSize": "1GiB"},
            "indexSpec": {"bitmap": {"type": "roaring"}, "dimensionCompression": "LZ4"},
            "partitionsSpec": {"type": "dynamic", "maxRowsPerSegment": -1},
        },
    },
    {
        "granularitySpec": {"segmentGranularity": {"type": "period", "period": "P1D"}},
        "tuningConfig": {"partitionsSpec": {"type": "hashed", "targetRowsPerSegment": 1000}},
        "metricsSpec": [],
    },
    {
        "granularitySpec": {
            "segmentGranularity": {
                "type": "period",
                "period": "P1D",
                "timeZone": "Asia/Tokyo",
                "origin": "2020-01-01",
            },
            "queryGranularity": {
                "type": "duration",
                "duration": 7200000,
                "origin": "2020-01-01T00:30Z",
            },
        },
        "dimensionsSpec": {"dimensions": [{"type": "json", "name": "extra"}]},
        "tuningConfig": {
            "partitionsSpec": {
                "type": "range",
                "partitionDimensions": ["dock"],
                "targetRowsPerSegment": 1000,
            }
        },
    },
    {
        "maxRowsPerSegment": 1000,
        "tuningConfig": {
            "partitionsSpec": {
                "type": "single_dim",
                "partitionDimension": "dock",
                "targetPartitionSize": 1000,
            }
        },
    },
]


@pytest.fixture
def create(
    env: RealIngestionEnvironment,
    server: DruidServer,
    datasource: str,
) -> Callable[..., None]:
    """Return a function that creates a batch whose task ends at once."""

    def create(name: str, **policies: object) -> None:
        task = {"type": "noop", "dataSource": datasource, "runTime": 1}
        auth = {"auth": env.log_in(ADMIN)} if server.release.authenticated else {}
        ingestion = {"type": "native-batch", "nativeSpec": task, **policies}
        env.make({}, name=name, ingestion=ingestion, **auth)

    return create


def rule_types(server: DruidServer, datasource: str) -> list[str]:
    rules = server.call("GET", f"/druid/coordinator/v1/rules/{datasource}")
    return [rule["type"] for rule in rules]


def compaction_offsets(server: DruidServer, datasource: str) -> list[str]:
    configs = server.call("GET", CONFIGS)["compactionConfigs"]
    return [one["skipOffsetFromLatest"] for one in configs if one["dataSource"] == datasource]


def test_shared_rules_are_kept_after_batches_are_deleted(
    create: Callable[..., None], env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    for name in ("april", "may"):
        create(name, rules=FOREVER, compaction=COMPACTION)
        env.until("TaskSucceeded", name=name)
    env.delete("april")
    env.until_gone("april")
    assert rule_types(server, datasource) == ["loadForever"]
    assert compaction_offsets(server, datasource) == ["P2D"]

    server.call("POST", f"/druid/coordinator/v1/rules/{datasource}", [])
    server.call("DELETE", f"{CONFIGS}/{datasource}")
    env.sync("may")
    assert rule_types(server, datasource) == ["loadForever"]
    assert compaction_offsets(server, datasource) == ["P2D"]
    assert env.condition(name="may") == ("True", "TaskSucceeded")

    env.delete("may")
    env.until_gone("may")
    assert rule_types(server, datasource) == ["loadForever"]
    assert compaction_offsets(server, datasource) == []


def test_conflicting_policies_report_drift_without_flapping(
    create: Callable[..., None], env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    create("april", rules=FOREVER, compaction=COMPACTION)
    env.until("TaskSucceeded", name="april")
    server.call("POST", f"/druid/coordinator/v1/rules/{datasource}", [{"type": "broadcastForever"}])
    server.call("POST", CONFIGS, {"dataSource": datasource, "skipOffsetFromLatest": "P9D"})
    env.sync("april")
    assert env.condition(name="april") == ("False", "Drifted")
    assert rule_types(server, datasource) == ["broadcastForever"]
    assert compaction_offsets(server, datasource) == ["P9D"]

    create("may", rules=[{"type": "dropForever"}])
    for name, reason in (("april", "TaskSucceeded"), ("may", "Drifted")):
        env.edit(name=name, drift="Restore")
        env.until(reason, name=name)
    assert "DruidIngestion april" in env.message(name="may")
    assert rule_types(server, datasource) == ["loadForever"]
    assert compaction_offsets(server, datasource) == ["P2D"]


def test_removed_compaction_does_not_stay_after_a_lost_response(
    create, env, server, datasource, monkeypatch
):
    create("load")
    env.until("TaskSucceeded")
    send = Transport.send

    def lose_response(transport, router, call, seconds):
        response = send(transport, router, call, seconds)
        is_written = call.method == "POST" and response.status == 200
        return replace(response, status=504) if is_written else response

    with monkeypatch.context() as patch:
        patch.setattr(Transport, "send", lose_response)
        env.edit(ingestion={"compaction": COMPACTION})
        env.sync()
    assert compaction_offsets(server, datasource) == ["P2D"]

    env.edit(ingestion={"compaction": None})
    env.until("TaskSucceeded")
    assert compaction_offsets(server, datasource) == []


def test_documented_permissions_are_sufficient(
    create: Callable[..., None], env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    create("load", rules=FOREVER, compaction=COMPACTION)
    restricted = server.release.authenticated
    if restricted:
        env.log_in(users.make_user(server, *users.INGESTS, ("CONFIG", ".*", "WRITE")))
    env.until("TaskSucceeded")
    assert rule_types(server, datasource) == ["loadForever"]
    assert compaction_offsets(server, datasource) == ["P2D"]
    assert ("CONFIG READ" in env.message("Accepted")) == restricted


@pytest.mark.parametrize("rule", RULES)
def test_normalized_rule_is_not_drift(server: DruidServer, datasource: str, rule: dict) -> None:
    cluster = RealDruid(server).cluster()
    response = cluster.set_rules(datasource, [rule])
    assert response.text == ""
    actual = cluster.rules(datasource)
    assert difference("rules", [rule], actual) == "", str(actual)


@pytest.mark.parametrize("config", COMPACTIONS)
def test_normalized_compaction_is_not_drift(
    server: DruidServer, datasource: str, config: dict
) -> None:
    server.call("POST", CONFIGS, {"dataSource": datasource, **config})
    actual = RealDruid(server).cluster().compaction(datasource)
    assert difference("compaction", config, actual) == "", str(actual)
