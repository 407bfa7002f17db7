"""How the client interprets recorded Druid responses about supervisors."""

import json
from collections.abc import Callable

import pytest

from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import DruidUnavailable, Schedule, Supervisor
from tests.support.druid.recordings import Recording, replayed, result_of
from tests.support.tables import rows

TIMEOUT = (
    "org.apache.kafka.common.errors.TimeoutException: Timeout expired while fetching topic metadata"
)
FAKE = {"type": "fake", "topic": "a", "suspended": False, "fail": None, "slowMs": 0}


@rows(
    ("name", "expected"),
    {
        "suspended": (
            "33/k2-suspended-status",
            Supervisor(
                id="clicks2",
                state="SUSPENDED",
                detailed_state="SUSPENDED",
                healthy=True,
                suspended=True,
                datasource="clicks2",
                stream="shop.checkout.v3",
                topics=frozenset({"shop.checkout.v3"}),
            ),
        ),
        "unreachable-brokers": (
            "33/u3-status",
            Supervisor(
                id="unreach3",
                state="UNHEALTHY_SUPERVISOR",
                detailed_state="UNABLE_TO_CONNECT_TO_STREAM",
                healthy=False,
                suspended=False,
                datasource="unreach3",
                stream="shop.checkout.v3",
                errors=(TIMEOUT, TIMEOUT, TIMEOUT),
            ),
        ),
        "a-schedule-has-no-health": (
            "37/ac-status",
            Supervisor(
                "autocompact__bike_dock_events",
                "AWAITING_FIRST_RUN",
                datasource="bike_dock_events",
            ),
        ),
        "compaction-supervisors-disabled": (
            "33/autocompact-status",
            Supervisor("autocompact__ds2", "NOT_ENABLED", healthy=False, datasource="ds2"),
        ),
        "a-schedule": (
            "33/scheduled-status",
            Supervisor("mine", "RUNNING", schedule=Schedule("2026-12-17T21:57:00.000Z")),
        ),
        "a-schedule-that-never-ran": (
            "33/scheduled-new-suspended-status",
            Supervisor("mine2", "", suspended=None),
        ),
    },
)
def test_supervisor_is_parsed_from_status(name: str, expected: Supervisor) -> None:
    assert result_of(name, lambda cluster: cluster.supervisor(expected.id)) == expected


def test_errors_are_ordered_newest_first() -> None:
    path = "/druid/indexer/v1/supervisor/s/status"
    body = (
        '{"id":"s","payload":{"recentErrors":[{"message":"old"},{"message":"new\\n\\tat a.B(C)"}]}}'
    )
    with replayed(Recording("GET", path, 200, {}, body)) as cluster:
        assert cluster.supervisor("s") == Supervisor("s", "", errors=("new", "old"))


def test_error_without_message_uses_exception_class() -> None:
    path = "/druid/indexer/v1/supervisor/s/status"
    body = '{"id":"s","payload":{"recentErrors":[{"message":null,"exceptionClass":"a.B"}]}}'
    with replayed(Recording("GET", path, 200, {}, body)) as cluster:
        assert cluster.supervisor("s") == Supervisor("s", "", errors=("a.B",))


@pytest.mark.parametrize(
    ("name", "question"),
    [
        ("37/unknown-sup-status", lambda cluster: cluster.supervisor("nope")),
        ("37/unknown-sup", lambda cluster: cluster.supervisor_spec("nope")),
        ("37/noopsup-status", lambda cluster: cluster.supervisor("n1")),
        ("33/k2-terminate-again", lambda cluster: cluster.terminate("clicks2")),
        ("33/k2-suspend-again", lambda cluster: cluster.suspend("clicks2")),
        ("33/k2-resume-again", lambda cluster: cluster.resume("clicks2")),
        ("37/ac-suspend", lambda cluster: cluster.suspend("autocompact__bike_dock_events")),
    ],
)
def test_missing_supervisor_or_repeated_action_returns_none(
    name: str, question: Callable[[Cluster], object]
) -> None:
    assert result_of(name, question) is None


def test_suspending_missing_supervisor_raises() -> None:
    gone = DruidUnavailable("Druid", "the supervisor no longer exists", code="404")
    assert result_of("37/unknown-sup-suspend", lambda cluster: cluster.suspend("nope")) == gone


@pytest.mark.parametrize(
    ("name", "supervisor_id", "expected"),
    [
        ("37/f5-hist", "f5", {**FAKE, "id": "f5"}),
        ("37/noopsup-history", "n1", None),
        ("37/unknown-sup-history", "nope", None),
    ],
)
def test_last_spec_is_none_for_terminated_or_unknown_supervisor(
    name: str, supervisor_id: str, expected: object
) -> None:
    assert result_of(name, lambda cluster: cluster.last_spec(supervisor_id)) == expected


def test_last_spec_reads_first_entry_of_oversized_history() -> None:
    """SupervisorResource.specGetHistory returns every version, unless it supports `count`."""
    newest = '{"version": "2026-03-01T00:00:00Z", "spec": {"type": "kafka", "taskCount": 12}}'
    older = ', {"version": "2026-02-01T00:00:00Z", "spec": {"type": "kafka", "x": "' + "x" * 999_999
    path = "/druid/indexer/v1/supervisor/s/history"
    with replayed(
        Recording("GET", path, 200, {}, f"[{newest}{(older + chr(34) + '}}') * 9}]")
    ) as cluster:
        assert cluster.last_spec("s") == {"type": "kafka", "taskCount": 12}


def test_last_suspension_is_found_in_history_that_is_cut_off_anywhere() -> None:
    versions = [{"version": str(n), "spec": {"suspended": n in (2, 3)}} for n in range(4)]
    text = json.dumps(versions, indent=1)
    first_end, suspension_end = (text.index("},", text.index(f'"{n}"')) + 1 for n in (0, 2))
    for length in range(len(text), first_end, -11):
        path = "/druid/indexer/v1/supervisor/s/history"
        with replayed(Recording("GET", path, 200, {}, text[:length])) as cluster:
            assert cluster.last_suspension("s") == ("2" if length >= suspension_end else "")
