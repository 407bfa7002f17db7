"""Errors are classified by status, category and exception class, whatever their message says."""

import json
import random

from tests.support.druid.errors import uncaught
from tests.support.druid.recordings import Recording, recording, replayed
from tests.support.tables import rows

WRAPPED = "java.lang.RuntimeException: "
FORWARDED = "org.apache.druid.rpc.HttpResponseException: Server error "


def categorized(category: str, text: str) -> str:
    return json.dumps({"error": "druidException", "category": category, "errorMessage": text})


def legacy(name: str, text: str) -> str:
    return json.dumps({"error": "Unknown exception", "errorClass": name, "errorMessage": text})


def schedule(text: str) -> str:
    """Return the Overlord's response when the Broker rejects a scheduled query."""
    recorded = json.loads(recording("33/scheduled-nods").body)["error"]
    broker = f'[400 Bad Request]; body: {{"category":"INVALID_INPUT","errorMessage":"{text}"}}'
    return json.dumps({"error": recorded.replace("[405 Method Not Allowed]; no body", broker)})


def is_retried(status: int, body: str) -> bool:
    with replayed(Recording("POST", "/druid/indexer/v1/supervisor", status, {}, body)) as cluster:
        return cluster.submit("supervisor", b"{}").transient


@rows(
    ("status", "body"),
    {
        "a timeout": (500, uncaught(f"{WRAPPED}java.util.concurrent.TimeoutException")),
        "a timeout as the cause": (
            500,
            uncaught(f"{WRAPPED}a.StreamException: x")
            + "\nCaused by: java.net.SocketTimeoutException",
        ),
        "DNS": (500, uncaught(f"{WRAPPED}java.net.UnknownHostException: kafka")),
        "a runtime failure": (500, categorized("RUNTIME_FAILURE", "task[com.fasterxml.jackson]")),
        "a legacy timeout": (500, legacy("org.apache.druid.query.QueryTimeoutException", "x")),
        "a forwarded 503": (500, categorized("UNCATEGORIZED", f"{FORWARDED}[503 Unavailable]")),
        "a concurrent update": (400, '{"error":"Config value has changed"}'),
        "the metadata store": (400, '{"error":"java.sql.SQLException: no"}'),
        "a schedule without its table": (400, schedule("Object 'a' not found")),
    },
)
def test_transient_error_is_retried(status: int, body: str) -> None:
    assert is_retried(status, body)


@rows(
    ("status", "body"),
    {
        "a column": (400, categorized("INVALID_INPUT", "Column 'connection_id' not found")),
        "a field": (400, '{"error":"Cannot deserialize connectionTimeout"}'),
        "an argument": (500, uncaught(f"{WRAPPED}org.apache.kafka.ConfigException: connection.ms")),
        "a legacy plan error": (500, legacy("org.apache.calcite.tools.ValidationException", "x")),
        "a forwarded 400": (500, categorized("UNCATEGORIZED", f"{FORWARDED}[400 Bad Request]")),
        "a schedule with a bad column": (400, schedule("Column 'a' not found")),
    },
)
def test_permanent_error_is_not_retried(status: int, body: str) -> None:
    assert not is_retried(status, body)


def test_quoted_user_input_never_changes_the_class() -> None:
    rng = random.Random(3)  # noqa: S311  seeded test data
    words = ["connection", "timed out", "Object 'a' not found", "java.sql.SQLException: ", "]", " "]
    words += [
        "java.lang.IllegalArgumentException: ",
        "Unable to parse the SQL",
        f"{FORWARDED}[400 ",
    ]
    for _ in range(15):
        text = f"Value [{''.join(rng.choices(words, k=4))}]"
        assert not is_retried(400, json.dumps({"error": text}))
        assert is_retried(500, uncaught(f"java.lang.IllegalStateException: {text}"))
