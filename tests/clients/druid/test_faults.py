"""Druid client errors: Router failures, malformed responses and secret redaction."""

import json
import traceback
from collections.abc import Callable

import pytest

from hooks.clients.druid import DruidClusters
from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import (
    BasicAuth,
    DruidUnavailable,
    NoLeader,
    ProtocolError,
    ProxyDisabled,
    Redirected,
    Report,
    Router,
    TooManyRequests,
    WriteResult,
)
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, OutOfTime
from hooks_demo.druid.server import DruidServer, Fault
from tests.support.druid.contract import native
from tests.support.tables import rows

LOGIN = BasicAuth("an-operator-in-no-text", "a-password-in-no-text")
NO_LEADER = "the Router found no Coordinator or Overlord leader that is ready"
NO_PROXY = ProxyDisabled(
    "Druid",
    "API path not found",
    fix="set druid.router.managementProxy.enabled=true on the Router",
    code="404",
)
NOT_ROUTER = "point the Service at the Router, not at an Overlord"
BATCH = native("ds", "2026-03-01T00:00:00Z,A", task_id="mine")

REQUESTS: dict[str, Callable[[Cluster], object]] = {
    "submit": lambda cluster: cluster.submit("task", BATCH),
    "task": lambda cluster: cluster.task("mine"),
    "payload": lambda cluster: cluster.payload("mine"),
    "report": lambda cluster: cluster.report("mine"),
    "shut-down": lambda cluster: cluster.shut_down("mine"),
    "supervisor": lambda cluster: cluster.supervisor("mine"),
    "supervisor-spec": lambda cluster: cluster.supervisor_spec("mine"),
    "supervisor-ids": lambda cluster: cluster.supervisor_ids(),
    "last-spec": lambda cluster: cluster.last_spec("mine"),
    "running-tasks": lambda cluster: cluster.running_tasks("ds"),
    "suspend": lambda cluster: cluster.suspend("mine"),
    "resume": lambda cluster: cluster.resume("mine"),
    "terminate": lambda cluster: cluster.terminate("mine"),
    "compaction": lambda cluster: cluster.compaction("ds"),
    "rules": lambda cluster: cluster.rules("ds"),
    "set-compaction": lambda cluster: cluster.set_compaction("ds", {}),
    "set-rules": lambda cluster: cluster.set_rules("ds", []),
}
every_request = pytest.mark.parametrize("question", REQUESTS.values(), ids=REQUESTS)


def failure(cluster: Cluster, question: Callable[[Cluster], object]) -> EffectError:
    with pytest.raises(EffectError) as raised:
        question(cluster)
    return raised.value


def at(url: str, seconds: float = 20.0) -> Cluster:
    return DruidClusters().bind(Deadline(seconds)).cluster(Router(url), LOGIN)


@every_request
def test_disabled_management_proxy_is_an_error(
    server: DruidServer, cluster: Cluster, question: Callable[[Cluster], object]
) -> None:
    server.behaviour.management_proxy = False
    assert failure(cluster, question) == NO_PROXY


@every_request
@pytest.mark.parametrize("body", ["", "<html><title>Error 404 Not Found</title></html>", "{}"])
def test_non_druid_404_is_reported_as_disabled_proxy(
    server: DruidServer, cluster: Cluster, question: Callable[[Cluster], object], body: str
) -> None:
    # After a 404, the client tries the compaction paths of older versions.
    server.faults.extend([Fault(status=404, body=body)] * 3)
    assert failure(cluster, question) == NO_PROXY


@every_request
@pytest.mark.parametrize(
    ("overlord", "expected"),
    [
        ("starting", NoLeader("Druid", NO_LEADER, code="503")),
        ("down", NoLeader("Druid", NO_LEADER, code="503")),
        (
            "killed",
            NoLeader(
                "Druid",
                "the Router cannot reach the Coordinator or Overlord leader",
                code="502",
            ),
        ),
    ],
)
def test_missing_leader_raises_no_leader(
    server: DruidServer,
    cluster: Cluster,
    question: Callable[[Cluster], object],
    overlord: str,
    expected: EffectError,
) -> None:
    server.behaviour.overlord = overlord  # type: ignore[assignment]  # one of its literals
    assert failure(cluster, question) == expected


@every_request
@rows(
    ("fault", "expected"),
    {
        "closed": (Fault(), DruidUnavailable("Druid", "the server closed the connection")),
        "redirect": (
            Fault(status=307),
            Redirected("Druid", "unexpected redirect", fix=NOT_ROUTER, code="307"),
        ),
        "a-proxy-without-a-router": (
            Fault(status=503, body="no healthy upstream"),
            DruidUnavailable("Druid", "temporarily unavailable", code="503"),
        ),
        "a-proxy-that-cannot-reach-it": (
            Fault(status=502, body="<html><title>502 Bad Gateway</title></html>"),
            DruidUnavailable("Druid", "temporarily unavailable", code="502"),
        ),
        "proxy-timeout": (
            Fault(status=504),
            DruidUnavailable("Druid", "temporarily unavailable", code="504"),
        ),
        "rate-limited": (
            Fault(status=429),
            TooManyRequests("Druid", "too many tasks or requests", code="429"),
        ),
        "non-druid-500": (
            Fault(status=500, body="stream timeout"),
            DruidUnavailable("Druid", "internal server error", code="500"),
        ),
    },
)
def test_fault_maps_to_client_error(
    server: DruidServer,
    cluster: Cluster,
    question: Callable[[Cluster], object],
    fault: Fault,
    expected: EffectError,
) -> None:
    server.faults.append(fault)
    assert failure(cluster, question) == expected


@pytest.mark.parametrize("name", ["set-compaction", "set-rules"])
def test_empty_500_on_config_write_suggests_invalid_config(
    server: DruidServer, cluster: Cluster, name: str
) -> None:
    server.faults.append(Fault(status=500))
    text = "internal server error or invalid configuration"
    expected = DruidUnavailable("Druid", text, fix="see the Coordinator's log", code="500")
    assert failure(cluster, REQUESTS[name]) == expected


@pytest.mark.parametrize("status", [429, 503])
def test_error_includes_retry_after(server: DruidServer, cluster: Cluster, status: int) -> None:
    server.faults.append(Fault(status=status, headers={"Retry-After": "7"}))
    assert failure(cluster, REQUESTS["task"]).retry_after == 7.0


@pytest.mark.parametrize(
    "body",
    [
        "com.x.ServiceNotAvailableException: Service [overlord] is not available",
        "org.skife.jdbi.v2.exceptions.UnableToObtainConnectionException: refused",
    ],
)
def test_internal_druid_failure_is_unavailable(
    server: DruidServer, cluster: Cluster, body: str
) -> None:
    page = f"<html><title>Error 500 java.lang.RuntimeException: {body}</title></html>"
    server.faults.append(Fault(status=500, body=page))
    expected = DruidUnavailable("Druid", "internal server error", code="500")
    assert failure(cluster, REQUESTS["submit"]) == expected


def test_unresponsive_router_times_out_at_deadline(server: DruidServer) -> None:
    server.faults.append(Fault(hangs=True))
    expected = DruidUnavailable("Druid", "the request timed out")
    error = failure(at(server.url, 1.1), REQUESTS["submit"])
    assert error == expected
    assert at(server.url).task("mine") is None


def test_no_request_is_sent_near_deadline(server: DruidServer) -> None:
    expected = OutOfTime(
        "Druid", "not contacted: this sync ran out of time; the next sync tries again"
    )
    assert failure(at(server.url, 0.5), REQUESTS["submit"]) == expected
    assert server.seen == []


@pytest.mark.parametrize(
    "body",
    [
        "",
        "<html><title>Please log in</title></html>",
        "[]",
        "null",
        "true",
        '{"task": "mine"',
        '{"value": NaN}',
        '{"deep": ' + "[" * 100_000 + "]" * 100_000 + "}",
        '{"digits": ' + "9" * 5000 + "}",
        "\ufeff{}",
    ],
    ids=lambda body: body[:12] or "empty",
)
@pytest.mark.parametrize("name", ["task", "payload", "supervisor", "supervisor-spec"])
def test_invalid_json_document_raises_protocol_error(
    server: DruidServer, cluster: Cluster, name: str, body: str
) -> None:
    server.faults.append(Fault(status=200, body=body))
    assert isinstance(failure(cluster, REQUESTS[name]), ProtocolError)


@pytest.mark.parametrize(
    ("name", "body"),
    [
        ("task", '{"task": "mine", "status": {}}'),
        ("task", '{"task": "mine", "status": {"id": "mine", "statusCode": "DANCING"}}'),
        ("task", '{"anything": "else"}'),
        ("payload", '{"task": "mine", "payload": "text"}'),
        ("supervisor", '{"id": "mine"}'),
        ("last-spec", '{"no": "list"}'),
        ("last-spec", '["no object"]'),
        ("running-tasks", '{"no": "list"}'),
        ("running-tasks", '["no object"]'),
    ],
)
def test_document_without_required_fields_raises_protocol_error(
    server: DruidServer, cluster: Cluster, name: str, body: str
) -> None:
    server.faults.append(Fault(status=200, body=body))
    assert isinstance(failure(cluster, REQUESTS[name]), ProtocolError)


@pytest.mark.parametrize(
    "body", ["", "<html>", "[]", '{"task": null}', '{"task": 7}', '{"id": "x"}']
)
def test_response_without_task_id_is_not_accepted(
    server: DruidServer, cluster: Cluster, body: str
) -> None:
    server.faults.append(Fault(status=200, body=body))
    response = cluster.submit("task", BATCH)
    assert response.code == 200
    assert response.id is None
    assert response.accepted is False


def test_long_error_message_is_truncated(server: DruidServer, cluster: Cluster) -> None:
    server.faults.append(Fault(status=400, body=json.dumps({"error": "x" * 60_000})))
    response = cluster.submit("task", BATCH)
    assert response == WriteResult(400, None, "x" * 16384)


def test_oversized_report_is_read_as_empty(server: DruidServer, cluster: Cluster) -> None:
    server.faults.append(Fault(status=200, body='{"x": "' + "x" * 9_000_000))
    assert cluster.report("mine") == Report()


def test_oversized_document_raises_protocol_error(server: DruidServer, cluster: Cluster) -> None:
    server.faults.append(Fault(status=200, body='{"x": "' + "x" * 9_000_000 + '"}'))
    expected = ProtocolError("Druid", "the response is longer than 8388608 bytes")
    assert failure(cluster, REQUESTS["supervisor-spec"]) == expected


@pytest.mark.parametrize("name", ["", ".", "..", "a/b", "../../status", "\ud800"])
def test_invalid_name_is_rejected_before_request(
    server: DruidServer, cluster: Cluster, name: str
) -> None:
    expected = ProtocolError("Druid", "invalid task, supervisor or datasource name")
    for operation in (cluster.task, cluster.shut_down, cluster.terminate, cluster.running_tasks):
        assert failure(cluster, lambda _, operation=operation: operation(name)) == expected  # type: ignore[misc]  # bound in a loop
    assert server.seen == []


@pytest.mark.parametrize("status", [None, 200, 307, 400, 401, 403, 404, 405, 429, 500, 502, 503])
def test_errors_and_reprs_contain_no_secrets(server: DruidServer, status: int | None) -> None:
    echo = f'<html><title>Error 500 {LOGIN.password} {LOGIN.username}</title> {{"error": "x"}}'
    cluster = at(server.url)
    outputs = [
        repr(LOGIN),
        repr(Router(server.url, client_pem=(b"chain", b"a-key"))),
        repr(cluster),
    ]
    for question in REQUESTS.values():
        server.faults.append(Fault(status=status, body=echo))
        try:
            outputs.append(repr(question(cluster)))
        except EffectError as error:
            outputs += [repr(error), str(error), *traceback.format_exception(error)]
    text = "\n".join(outputs)
    secrets = (LOGIN.password, LOGIN.username, "a-key", "Basic ")
    assert [secret for secret in secrets if secret in text] == []
