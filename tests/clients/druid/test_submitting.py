"""How the client interprets recorded Druid responses to submitted specs."""

import json
from collections.abc import Iterator

import pytest

from hooks.clients.druid.values import (
    DruidUnavailable,
    Endpoint,
    Forbidden,
    NoLeader,
    ProxyDisabled,
    Unauthorized,
    WriteResult,
)
from hooks.core.errors import EffectError
from tests.support.druid.errors import TRANSIENT, uncaught
from tests.support.druid.recordings import Recording, recording, replayed, result_of

SYSTEM = "Druid"
NO_LEADER = NoLeader(
    SYSTEM, "the Router found no Coordinator or Overlord leader that is ready", code="503"
)
NO_SQL = ProxyDisabled(
    SYSTEM,
    "SQL-based ingestion is not available",
    fix="load the extension druid-multi-stage-query",
    code="405",
)


def submitted(name: str, endpoint: Endpoint, chosen: str = "") -> object:
    return result_of(name, lambda cluster: cluster.submit(endpoint, b"{}", id=chosen))


def message(name: str) -> str:
    """Return the error message of a recorded response, which is its longest string."""

    def texts(value: object) -> Iterator[str]:
        if isinstance(value, dict):
            for inner in value.values():
                yield from texts(inner)
        elif isinstance(value, str):
            yield value

    return max(texts(json.loads(recording(name).body)), key=len)


@pytest.mark.parametrize(
    ("name", "endpoint", "code", "task_id"),
    [
        (
            "37/native-s01",
            "task",
            200,
            "index_parallel_bike_dock_events_kfgnadhf_2026-11-29T18:48:36.620Z",
        ),
        ("37/unicode", "task", 200, "lot été 東京:1"),
        ("27/sql-submit", "sql", 202, "query-cb3050f8-0c86-4a8f-bd8a-676301839ab4"),
        ("33/k-create", "supervisor", 200, "checkout_clicks"),
    ],
)
def test_accepted_submission_returns_id_from_response(
    name: str, endpoint: Endpoint, code: int, task_id: str
) -> None:
    response = submitted(name, endpoint)
    assert isinstance(response, WriteResult)
    assert response.code == code
    assert response.id == task_id
    assert json.loads(response.text).items() <= json.loads(recording(name).body).items()
    assert list(json.loads(response.text).values()) == [task_id]


@pytest.mark.parametrize(
    ("name", "endpoint", "chosen"),
    [
        ("33/n33-dup", "task", "nightly-meter-load_2026-05-05"),
        ("27/sql-own-id-dup", "sql", "query-own-1795978860"),
    ],
)
def test_duplicate_id_is_detected_for_tasks_and_sql(
    name: str, endpoint: Endpoint, chosen: str
) -> None:
    expected = WriteResult(recording(name).status, None, message(name), exists=True)
    assert submitted(name, endpoint, chosen) == expected


@pytest.mark.parametrize("chosen", ["", "nightly", "another"])
def test_duplicate_error_for_another_id_does_not_set_exists(chosen: str) -> None:
    assert submitted("33/n33-dup", "task", chosen) == WriteResult(400, None, message("33/n33-dup"))


@pytest.mark.parametrize(
    ("name", "endpoint"),
    [
        ("37/empty-object", "task"),
        ("37/f-validate", "supervisor"),
        ("27/sql-bad-syntax", "sql"),
        ("27/sql-no-partitioned", "sql"),
        ("27/sql-empty", "sql"),
    ],
)
def test_rejection_returns_druid_message(name: str, endpoint: Endpoint) -> None:
    assert submitted(name, endpoint) == WriteResult(recording(name).status, None, message(name))


@pytest.mark.parametrize(
    ("name", "endpoint", "text"),
    [
        (
            "33/k-type-change",
            "supervisor",
            "No dataSources found to perform authorization checks",
        ),
        (
            "37/f-topic-change",
            "supervisor",
            "from [a] to [b] is not supported for a running supervisor.",
        ),
    ],
)
def test_druid_error_page_returns_exception_text(name: str, endpoint: Endpoint, text: str) -> None:
    response = submitted(name, endpoint)
    assert isinstance(response, WriteResult)
    assert response.text.endswith(text)
    assert "<" not in response.text


def test_rejection_without_message_is_transient() -> None:
    silent = "HTTP 415 without a message: see the Overlord's log"
    assert submitted("33/ct33", "task") == WriteResult(415, None, silent, transient=True)


@pytest.mark.parametrize(
    "page",
    [
        "<title>Error 500 java.lang.IllegalStateException: secret</title>\tat com.example.Shop",
        "<title>Error 500 secret</title>",
        "<title>Error 500 secret</title><th>URI:</th><td>/druid/indexer/v1/task</td>",
        "<title>Error 500 java.lang.IllegalStateException: secret</title><th>URI:</th><td>/shop",
    ],
)
def test_non_druid_error_page_is_not_exposed(page: str) -> None:
    response = Recording("POST", "/druid/indexer/v1/task", 500, {}, page)
    with replayed(response) as cluster, pytest.raises(DruidUnavailable) as raised:
        cluster.submit("task", b"{}")
    assert str(raised.value) == "Druid: internal server error (500)"


def test_stack_frames_are_stripped_from_rejection() -> None:
    frames = r"\n\tat a.B.c(B.java:1)\n\t... 3 more"
    body = rf'{{"error":"A: no{frames}\nCaused by: D: \"why\"{frames}"}}'
    shown = 'A: no\nCaused by: D: "why"'
    refusal = Recording("POST", "/druid/indexer/v1/task", 400, {}, body)
    with replayed(refusal) as cluster:
        response = cluster.submit("task", b"{}")
        assert response == WriteResult(400, None, shown)


@pytest.mark.parametrize(
    ("name", "endpoint", "expected"),
    [
        ("37/down-post", "task", NO_LEADER),
        ("33/sql33-task", "sql", NO_SQL),
        (
            "37auth/post-nohdr",
            "task",
            Unauthorized(SYSTEM, "authentication is required", fix="set spec.auth", code="401"),
        ),
        (
            "37auth/post-nobody",
            "task",
            Forbidden(SYSTEM, "the user lacks a permission: DATASOURCE WRITE", code="403"),
        ),
        (
            "37auth/sup-post-nobody",
            "supervisor",
            Forbidden(SYSTEM, "the user lacks a permission: DATASOURCE WRITE", code="403"),
        ),
        (
            "27/sql-w-noext",
            "sql",
            Forbidden(
                SYSTEM,
                "the user lacks a permission: DATASOURCE WRITE, and EXTERNAL READ for EXTERN",
                code="403",
            ),
        ),
    ],
)
def test_availability_and_auth_failures_raise_errors(
    name: str, endpoint: Endpoint, expected: EffectError
) -> None:
    assert submitted(name, endpoint) == expected


@pytest.mark.parametrize("name", TRANSIENT)
def test_server_state_error_is_transient(name: str) -> None:
    status, body = TRANSIENT[name]
    with replayed(Recording("POST", "/druid/indexer/v1/task", status, {}, body)) as cluster:
        response = cluster.submit("task", b"{}")
    assert response.accepted is False
    assert response.transient is True


REJECTED_BY_DRUID = {
    "37/f-create-throws": "supervisor",
    "37/f-create-throws-druid": "supervisor",
    "37/f-topic-change": "supervisor",
    "33/k-type-change": "supervisor",
    "33/mal33": "task",
    "27/sql-bad-syntax": "sql",
    "37/unknown-type": "task",
}


@pytest.mark.parametrize("name", REJECTED_BY_DRUID)
def test_invalid_spec_error_is_permanent(name: str) -> None:
    response = submitted(name, REJECTED_BY_DRUID[name])  # type: ignore[arg-type]  # one of its literals
    assert isinstance(response, WriteResult)
    assert response.accepted is False
    assert response.transient is False


@pytest.mark.parametrize(
    ("endpoint", "exception", "transient"),
    [
        ("supervisor", "java.util.regex.PatternSyntaxException: Unclosed class", False),
        ("supervisor", "java.lang.IllegalStateException: no such reader", False),
        ("supervisor", "java.sql.SQLException: Connection is not available", True),
        ("task", "java.lang.IllegalStateException: no such reader", True),
    ],
)
def test_supervisor_creation_error_is_permanent_unless_from_metadata_store(
    endpoint: Endpoint, exception: str, *, transient: bool
) -> None:
    """SupervisorManager.createAndStartSupervisorInternal wraps errors in a RuntimeException.

    MetadataTaskStorage.insert wraps errors of the metadata store in the same way.
    """
    path = f"/druid/indexer/v1/{endpoint}"
    page = uncaught(f"java.lang.RuntimeException: {exception}")
    with replayed(Recording("POST", path, 500, {}, page)) as cluster:
        response = cluster.submit(endpoint, b"{}")
    assert response.accepted is False
    assert response.transient == transient


def test_unsupported_operation_is_permanent() -> None:
    """DruidException.Category.UNSUPPORTED is a 501."""
    body = '{"error":"druidException","category":"UNSUPPORTED","errorMessage":"no such join"}'
    with replayed(Recording("POST", "/druid/v2/sql/task", 501, {}, body)) as cluster:
        response = cluster.submit("sql", b"{}")
        assert response == WriteResult(501, None, "no such join")
