"""What real Druids said to specifications, as the hooks are told it."""

from __future__ import annotations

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
from tests.clients.druid.recordings import Recording, recording, replayed, told

SYSTEM = "Druid"
NO_LEADER = NoLeader(
    SYSTEM, "the Router found no Coordinator or Overlord leader that is ready", code="503"
)
NO_SQL = ProxyDisabled(
    SYSTEM,
    "SQL-based ingestion is not available: load the extension druid-multi-stage-query",
    code="405",
)


def submitted(name: str, endpoint: Endpoint, chosen: str = "") -> object:
    return told(name, lambda cluster: cluster.submit(endpoint, b"{}", id=chosen))


def message(name: str) -> str:
    """Return what a recorded refusal tells people: the longest text in it."""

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
def test_what_was_taken_has_the_id_of_the_answer(
    name: str, endpoint: Endpoint, code: int, task_id: str
) -> None:
    answer = submitted(name, endpoint)
    assert isinstance(answer, WriteResult)
    assert (answer.code, answer.id) == (code, task_id)
    assert json.loads(answer.text).items() <= json.loads(recording(name).body).items()
    assert list(json.loads(answer.text).values()) == [task_id]


@pytest.mark.parametrize(
    ("name", "endpoint", "chosen"),
    [
        ("33/n33-dup", "task", "nightly-meter-load_2026-05-05"),
        ("27/sql-own-id-dup", "sql", "query-own-1795978860"),
    ],
)
def test_an_id_that_ran_already_is_recognised_in_every_form(
    name: str, endpoint: Endpoint, chosen: str
) -> None:
    expected = WriteResult(recording(name).status, None, message(name), exists=True)
    assert submitted(name, endpoint, chosen) == expected


@pytest.mark.parametrize("chosen", ["", "nightly", "another"])
def test_an_id_that_is_not_ours_does_not_exist_for_us(chosen: str) -> None:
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
def test_of_a_refusal_druids_message_is_shown(name: str, endpoint: Endpoint) -> None:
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
def test_of_a_page_that_druids_code_has_thrown_the_exception_is_shown(
    name: str, endpoint: Endpoint, text: str
) -> None:
    answer = submitted(name, endpoint)
    assert isinstance(answer, WriteResult)
    assert answer.text.endswith(text)
    assert "<" not in answer.text


def test_without_a_message_of_druid_nobody_can_tell_whether_it_passes() -> None:
    silent = "HTTP 415 without a message: see the Overlord's log"
    assert submitted("33/ct33", "task") == WriteResult(415, None, silent, passing=True)


@pytest.mark.parametrize(
    "page",
    [
        "<title>Error 500 java.lang.IllegalStateException: secret</title>\tat com.example.Shop",
        "<title>Error 500 secret</title>",
        "<title>Error 500 secret</title><th>URI:</th><td>/druid/indexer/v1/task</td>",
        "<title>Error 500 java.lang.IllegalStateException: secret</title><th>URI:</th><td>/shop",
    ],
)
def test_of_a_page_of_somebody_else_nothing_is_shown(page: str) -> None:
    answer = Recording("POST", "/druid/indexer/v1/task", 500, {}, page)
    with replayed(answer) as cluster, pytest.raises(DruidUnavailable) as raised:
        cluster.submit("task", b"{}")
    assert str(raised.value) == "Druid: internal server error (500)"


def test_of_a_refusal_with_a_stack_trace_the_message_is_shown() -> None:
    frames = r"\n\tat a.B.c(B.java:1)\n\t... 3 more"
    body = rf'{{"error":"A: no{frames}\nCaused by: D: \"why\"{frames}"}}'
    shown = 'A: no\nCaused by: D: "why"'
    refusal = Recording("POST", "/druid/indexer/v1/task", 400, {}, body)
    with replayed(refusal) as cluster:
        assert cluster.submit("task", b"{}") == WriteResult(400, None, shown)


@pytest.mark.parametrize(
    ("name", "endpoint", "expected"),
    [
        ("37/down-post", "task", NO_LEADER),
        ("33/sql33-task", "sql", NO_SQL),
        (
            "37auth/post-nohdr",
            "task",
            Unauthorized(SYSTEM, "authentication is required: set spec.auth", code="401"),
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
def test_what_is_not_about_the_content_is_no_answer_to_it(
    name: str, endpoint: Endpoint, expected: EffectError
) -> None:
    assert submitted(name, endpoint) == expected


def thrown(exception: str) -> str:
    """Return the page of an exception that nobody caught, as recorded in 33/k-type-change."""
    known = recording("33/k-type-change").body
    before = "java.lang.IllegalArgumentException: No dataSources found to perform authorization"
    assert f"{before} checks" in known
    return known.replace(f"{before} checks", exception)


FULL = "java.lang.IllegalStateException: Too many tasks (max = %,d) [1]"
"""TaskQueue.add of Druid up to 28, whose OverlordResource.taskPost catches only an id that is there
(apache/druid issue 15380)."""
PASSING = {
    "a full queue": (500, thrown(FULL)),
    # TaskQueue.add, between two leaders.
    "a queue that stops": (500, thrown("java.lang.IllegalStateException: Queue is not active!")),
    # SupervisorManager.createOrUpdateAndStartSupervisor
    "supervisors that do not run yet": (
        500,
        thrown("java.lang.IllegalStateException: SupervisorManager not started"),
    ),
    # SQLMetadataSupervisorManager.insert
    "a store that is away": (
        500,
        thrown(
            "org.skife.jdbi.v2.exceptions.UnableToObtainConnectionException:"
            " java.sql.SQLTransientConnectionException: Connection is not available"
        ),
    ),
    # An id that is too long is told so too.
    "an insert that failed": (500, recording("33/longid33").body),
    "a table that is not there yet": (400, recording("27/sql-unknown-table").body),
    "a Broker that cannot plan": (400, recording("33/scheduled-nods").body),
    "an answer without a word": (400, ""),
}


@pytest.mark.parametrize("name", PASSING)
def test_what_is_about_the_state_of_druid_is_no_judgement(name: str) -> None:
    status, body = PASSING[name]
    with replayed(Recording("POST", "/druid/indexer/v1/task", status, {}, body)) as cluster:
        answer = cluster.submit("task", b"{}")
    assert (answer.accepted, answer.passing) == (False, True)


JUDGED = {
    "37/f-create-throws": "supervisor",
    "37/f-create-throws-druid": "supervisor",
    "37/f-topic-change": "supervisor",
    "33/k-type-change": "supervisor",
    "33/mal33": "task",
    "27/sql-bad-syntax": "sql",
    "37/unknown-type": "task",
}


@pytest.mark.parametrize("name", JUDGED)
def test_what_is_about_the_content_is_a_judgement(name: str) -> None:
    answer = submitted(name, JUDGED[name])  # type: ignore[arg-type]  # one of its literals
    assert isinstance(answer, WriteResult)
    assert (answer.accepted, answer.passing) == (False, False)


@pytest.mark.parametrize(
    ("endpoint", "exception", "passing"),
    [
        ("supervisor", "java.util.regex.PatternSyntaxException: Unclosed class", False),
        ("supervisor", "java.lang.IllegalStateException: no such reader", False),
        ("supervisor", "java.sql.SQLException: Connection is not available", True),
        ("task", "java.lang.IllegalStateException: no such reader", True),
    ],
)
def test_what_making_a_supervisor_throws_is_a_judgement(
    endpoint: Endpoint, exception: str, *, passing: bool
) -> None:
    """SupervisorManager.createAndStartSupervisorInternal wraps it, and nothing else.

    MetadataTaskStorage.insert wraps the trouble of its store in the same way.
    """
    path = f"/druid/indexer/v1/{endpoint}"
    page = thrown(f"java.lang.RuntimeException: {exception}")
    with replayed(Recording("POST", path, 500, {}, page)) as cluster:
        answer = cluster.submit(endpoint, b"{}")
    assert (answer.accepted, answer.passing) == (False, passing)


def test_what_druid_cannot_do_at_all_is_a_judgement() -> None:
    """DruidException.Category.UNSUPPORTED is a 501."""
    body = '{"error":"druidException","category":"UNSUPPORTED","errorMessage":"no such join"}'
    with replayed(Recording("POST", "/druid/v2/sql/task", 501, {}, body)) as cluster:
        assert cluster.submit("sql", b"{}") == WriteResult(501, None, "no such join")
