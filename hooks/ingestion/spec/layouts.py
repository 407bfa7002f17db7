"""Where Druid reads the common keys of an ingestion spec, for each type that is known."""

from hooks.clients.druid.values import Document
from hooks.ingestion.spec.model import STREAM_TYPES, Type

Layout = dict[str, str]
"""The path at which Druid reads each key, such as `spec.ioConfig.topic` for `topic`."""

SECTIONS = ("dataSchema", "ioConfig", "tuningConfig")


def _at(parent: str, *keys: str) -> Layout:
    return {key: f"{parent}.{key}" if parent else key for key in keys}


_COLUMNS = ("dimensionsSpec", "metricsSpec", "granularitySpec", "transformSpec")
_INGESTION = (
    _at("", "id", "context")
    | _at("spec", *SECTIONS)
    | _at("spec.dataSchema", "dataSource", "timestampSpec", *_COLUMNS)
    | _at("spec.tuningConfig", "maxParseExceptions", "maxRowsInMemory")
)
_BATCH = _INGESTION | _at("spec.tuningConfig", "partitionsSpec")
_NATIVE = (
    _BATCH
    | _at("spec.ioConfig", "inputSource", "inputFormat", "appendToExisting", "dropExisting")
    | _at("spec.tuningConfig", "forceGuaranteedRollup", "awaitSegmentAvailabilityTimeoutMillis")
)
_STREAM = (
    _INGESTION
    | _at("", "suspended")
    | _at("spec.ioConfig", "inputFormat", "taskCount", "replicas", "taskDuration")
    | _at("spec.ioConfig", "autoScalerConfig", "idleConfig")
    | _at("spec.tuningConfig", "maxRowsPerSegment", "resetOffsetAutomatically")
)
_KAFKA_KEYS = ("topic", "topicPattern", "consumerProperties", "useEarliestOffset")
_SQL_CONTEXT = ("maxNumTasks", "maxParseExceptions", "failOnEmptyInsert", "waitUntilSegmentsLoad")

_SQL = _at("", "query", "context") | _at("context", *_SQL_CONTEXT)
_BY_TYPE: dict[str, Layout] = {
    "index": _NATIVE,
    "index_parallel": _NATIVE | _at("spec.tuningConfig", "maxNumConcurrentSubTasks"),
    # It has a context both beside `spec` and inside it.
    "index_hadoop": {key: path for key, path in _BATCH.items() if key != "context"},
    "compact": _at("", "id", "context", "ioConfig", "tuningConfig", *_COLUMNS),
    "kafka": _STREAM | _at("spec.ioConfig", *_KAFKA_KEYS),
    "kinesis": _STREAM,
    "rabbit": _STREAM,
    "scheduled_batch": (
        _at("", "id", "suspended", "dataSource", "schedulerConfig")
        | _at("spec", "query", "context")
        | _at("spec.context", *_SQL_CONTEXT)
    ),
    "autocompact": (
        _at("", "suspended")
        | _at("spec", "skipOffsetFromLatest", "taskContext", *_COLUMNS)
        | {"context": "spec.taskContext"}
    ),
}


def of(content: Document, kind: Type) -> Layout:
    """Return the layout of an ingestion spec; empty if its type is unknown."""
    layout = _SQL if kind == "sql" else _BY_TYPE.get(str(content.get("type")), {})
    is_flat_stream = str(content.get("type")) in STREAM_TYPES and content.get("spec") is None
    if is_flat_stream:  # its sections stand at the top
        return {key: path.removeprefix("spec.") for key, path in layout.items()}
    return layout
