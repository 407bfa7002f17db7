"""How the client interprets recorded Druid responses about tasks."""

from collections.abc import Callable
from decimal import Decimal

import pytest

from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import Task
from tests.support.druid.recordings import Recording, replayed, result_of
from tests.support.tables import rows

S01 = "index_parallel_bike_dock_events_kfgnadhf_2026-11-29T18:48:36.620Z"
PARSEFAIL = "index_parallel_parsefail_akjghgda_2026-11-29T18:49:48.754Z"


@rows(
    ("name", "expected"),
    {
        "success-with-runner-status-waiting": (
            "37/native-s01-status",
            Task(
                id=S01,
                state="SUCCESS",
                type="index_parallel",
                datasource="bike_dock_events",
                created="2026-11-29T18:48:36.797Z",
                duration_ms=2586,
            ),
        ),
        "an-error-without-its-stack-trace": (
            "37/parsefail-status",
            Task(
                id=PARSEFAIL,
                state="FAILED",
                type="index_parallel",
                datasource="parsefail",
                error="org.apache.druid.java.util.common.RE: Max parse exceptions[0] exceeded",
                created="2026-11-29T18:49:48.760Z",
                duration_ms=156,
            ),
        ),
    },
)
def test_task_state_is_parsed_from_status_code(name: str, expected: Task) -> None:
    assert result_of(name, lambda cluster: cluster.task(expected.id)) == expected


@pytest.mark.parametrize(
    ("name", "question"),
    [
        ("37/unknown-task-status", lambda cluster: cluster.task("nope-1")),
        ("37/unknown-task", lambda cluster: cluster.payload("nope-1")),
        ("37/unknown-task-reports", lambda cluster: cluster.report("nope-1")),
        ("33/unk33", lambda cluster: cluster.task("nope")),
        ("37/noop-shutdown-again", lambda cluster: cluster.shut_down("noop-1795978160")),
        ("37/native-s01-report-early", lambda cluster: cluster.report(S01)),
        (
            "27/sql-cancel-report",
            lambda cluster: cluster.report("query-72a41056-93b4-4fa5-9bfc-06211b734f0e"),
        ),
    ],
)
def test_unknown_task_or_report_returns_none(
    name: str, question: Callable[[Cluster], object]
) -> None:
    assert result_of(name, question) is None


def test_null_status_returns_none() -> None:
    path = "/druid/indexer/v1/task/gone/status"
    with replayed(Recording("GET", path, 404, {}, '{"task":"gone","status":null}')) as cluster:
        assert cluster.task("gone") is None


def test_payload_numbers_keep_exact_precision() -> None:
    path = "/druid/indexer/v1/task/exact"
    body = '{"task":"exact","payload":{"whole":9007199254740993,"part":0.1}}'
    with replayed(Recording("GET", path, 200, {}, body)) as cluster:
        found = cluster.payload("exact")
    assert found == {"whole": 9007199254740993, "part": Decimal("0.1")}
