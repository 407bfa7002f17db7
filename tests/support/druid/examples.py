"""DruidIngestion examples modelled on those that druid-operator publishes.

Like its `examples`, `config/samples` and `e2e/configs`, they have `suspend: false`, ingestion specs
as indented text, obsolete fields such as `type: uniform`, a compaction `tuningConfig` with the type
of the stream, and drop and broadcast rules.
"""

import json
from typing import Any

from hooks.shared.manifests import Manifest

_GRAIN = {"type": "uniform", "segmentGranularity": "day", "queryGranularity": "none"}
_BATCH: dict[str, Any] = {
    "type": "index_parallel",
    "spec": {
        "dataSchema": {
            "dataSource": "lift-rides",
            "timestampSpec": {"column": "at", "format": "iso"},
            "dimensionsSpec": {"dimensions": ["lift", "gate", {"name": "wait", "type": "long"}]},
            "metricsSpec": [],
            "granularitySpec": {**_GRAIN, "intervals": ["2024-02-10/2024-02-11"], "rollup": False},
        },
        "ioConfig": {
            "type": "index_parallel",
            "inputSource": {"type": "local", "baseDir": "lifts/", "filter": "rides.json.gz"},
            "inputFormat": {"type": "json"},
            "appendToExisting": False,
        },
        "tuningConfig": {
            "type": "index_parallel",
            "maxRowsPerSegment": 5000000,
            "maxRowsInMemory": 25000,
        },
    },
}
_HADOOP: dict[str, Any] = {
    "type": "index_hadoop",
    "spec": {
        "dataSchema": _BATCH["spec"]["dataSchema"],
        "ioConfig": {"type": "hadoop", "inputSpec": {"type": "static", "paths": "hdfs://lifts/x"}},
        "tuningConfig": {"type": "hadoop"},
    },
}
_STREAM: dict[str, Any] = {
    "type": "kafka",
    "spec": {
        "dataSchema": {
            "dataSource": "lift-loads",
            "timestampSpec": {"column": "at", "format": "auto"},
            "dimensionsSpec": {"dimensions": [], "dimensionExclusions": ["at", "kg"]},
            "metricsSpec": [
                {"name": "count", "type": "count"},
                {"name": "kg_sum", "fieldName": "kg", "type": "doubleSum"},
            ],
            "granularitySpec": {**_GRAIN, "segmentGranularity": "HOUR"},
        },
        "ioConfig": {
            "topic": "loads",
            "inputFormat": {"type": "json"},
            "consumerProperties": {"bootstrap.servers": "localhost:9092"},
            "taskCount": 1,
            "replicas": 1,
            "taskDuration": "PT1H",
        },
        "tuningConfig": {"type": "kafka", "maxRowsPerSegment": 5000000},
    },
}
_POLICIES: dict[str, Any] = {
    "compaction": {
        "tuningConfig": {"type": "kafka", "partitionsSpec": {"type": "dynamic"}},
        "skipOffsetFromLatest": "PT0S",
        "granularitySpec": {"segmentGranularity": "DAY"},
    },
    "rules": [
        {"type": "dropByPeriod", "period": "P1M", "includeFuture": True},
        {"type": "broadcastByPeriod", "period": "P1M", "includeFuture": True},
    ],
}

BATCHES: dict[str, Manifest] = {
    "native": {"type": "native-batch", "spec": json.dumps(_BATCH, indent=2)},
    "hadoop": {"type": "native-batch", "spec": json.dumps(_HADOOP, indent=2)},
}
STREAMS: dict[str, Manifest] = {
    "text": {"type": "kafka", **_POLICIES, "spec": json.dumps(_STREAM, indent=2)},
    "object": {"type": "kafka", **_POLICIES, "nativeSpec": _STREAM},
}
"""The spec.ingestion of each example."""


def example(ingestion: Manifest) -> Manifest:
    """Return the object's spec."""
    return {"suspend": False, "druidCluster": "tiny-cluster", "ingestion": ingestion}


def router(namespace: str) -> Manifest:
    """Return a Router's Service as druid-operator creates it, with an additional metrics port."""
    labels = {"druid_cr": "tiny-cluster", "component": "router"}
    meta = {"name": "druid-tiny-cluster-routers", "namespace": namespace, "labels": labels}
    ports = [{"name": "service-port", "port": 8088}, {"name": "jmx", "port": 9404}]
    spec = {"clusterIP": "None", "selector": labels, "ports": ports}
    return {"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": spec}
