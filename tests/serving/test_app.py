"""HTTP application: authentication, validation, responses, metrics and request logs."""

import json
from functools import partial

import pytest
import structlog
from flask.testing import FlaskClient
from structlog.testing import capture_logs

from hooks.clients import Services
from hooks.core import contract
from hooks.core.deadline import Deadline
from hooks.serving.app import Limits, call_hook, create_app
from hooks.serving.telemetry import MAX_REASONS, Metrics
from tests.support.server.stubs import (
    CONFIG_MAP,
    OTHER_TOKEN,
    SECRET,
    TOKEN,
    Stub,
    bearer,
    call,
    make,
    services,
)
from tests.support.tables import rows

LOG_CONTEXT = [structlog.contextvars.merge_contextvars]


@pytest.fixture
def client() -> FlaskClient:
    return make().test_client()


def no_services(_deadline: Deadline) -> Services:
    raise AssertionError("this request must not create clients")


def test_sync_returns_controller_response(
    client: FlaskClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hooks.serving.app.Deadline", partial(Deadline, clock=lambda: 0.0))
    response = client.post("/stub/sync", data=call(), headers=bearer())
    assert response.status_code == 200
    assert response.content_type == "application/json"
    assert response.json == {
        "status": {"secondsLeft": 20},
        "children": [CONFIG_MAP],
        "resyncAfterSeconds": 30.0,
    }


def test_finalize_response_sets_finalized(client: FlaskClient) -> None:
    response = client.post("/stub/finalize", data=call(finalizing=True), headers=bearer())
    assert response.json == {
        "status": {"at": "2026-01-02T03:04:05+00:00"},
        "children": [],
        "finalized": True,
    }


def test_customize_returns_rules_without_building_services() -> None:
    client = make(env=no_services).test_client()
    response = client.post("/stub/customize", data=call(), headers=bearer())
    assert response.json == {
        "relatedResources": [
            {"apiVersion": "v1", "resource": "configmaps", "namespace": "a", "names": ["in"]}
        ]
    }


@pytest.mark.parametrize("token", [TOKEN, OTHER_TOKEN])
def test_every_configured_token_is_accepted(client: FlaskClient, token: str) -> None:
    response = client.post("/stub/sync", data=call(), headers=bearer(token))
    assert response.status_code == 200


@rows(
    "header",
    {
        "none": None,
        "wrong": "Bearer wrong",
        "other-scheme": f"Basic {TOKEN}",
        "prefix": f"Bearer {TOKEN[:-1]}",
        "no-ascii": "Bearer \u00fc\u00fc",
    },
)
def test_invalid_token_returns_401_before_parsing(client: FlaskClient, header: str | None) -> None:
    headers = {"Authorization": header} if header is not None else {}
    response = client.post("/stub/sync", data=b"not JSON", headers=headers)
    assert response.status_code == 401
    assert response.headers["WWW-Authenticate"] == "Bearer"
    assert response.json is not None
    assert response.json["code"] == "Unauthorized"


def test_empty_token_never_authenticates() -> None:
    app = create_app([Stub()], services, tokens=lambda: [b""], metrics=Metrics())
    response = app.test_client().post("/stub/sync", data=call(), headers=bearer(""))
    assert response.status_code == 401


@pytest.mark.parametrize(
    ("method", "path", "status", "code"),
    [
        ("POST", "/other/sync", 404, "NotFound"),
        ("POST", "/stub/sync/", 404, "NotFound"),
        ("POST", "/stub//sync", 404, "NotFound"),
        ("POST", "/stub/replay", 404, "NotFound"),
        ("GET", "/static/x", 404, "NotFound"),
        ("GET", "/stub/sync", 405, "MethodNotAllowed"),
        ("POST", "/healthz", 405, "MethodNotAllowed"),
    ],
)
def test_only_the_exact_paths_and_methods_are_served(
    client: FlaskClient, method: str, path: str, status: int, code: str
) -> None:
    response = client.open(path, method=method, data=call(), headers=bearer())
    assert response.status_code == status
    assert "Location" not in response.headers
    assert response.json is not None
    assert set(response.json) == {"code", "requestId"}
    assert response.json["code"] == code


@rows(
    ("hook", "body"),
    {
        "empty": ("sync", b""),
        "no-text": ("sync", b"\xff\xfe{"),
        "too-deep": ("sync", b"[" * 100_000),
        "no-name": ("sync", b'{"parent": {"metadata": {}}}'),
        "customize-parent-number": ("customize", b'{"parent": 1}'),
        "finalizing-in-sync": ("sync", call(finalizing=True)),
        "live-object-in-finalize": ("finalize", call()),
    },
)
def test_malformed_body_returns_400_without_building_services(hook: str, body: bytes) -> None:
    client = make(env=no_services).test_client()
    response = client.post(f"/stub/{hook}", data=body, headers=bearer())
    assert response.status_code == 400
    assert response.json is not None
    assert set(response.json) == {"code", "requestId"}
    assert response.json["code"] == "BadRequest"


@pytest.mark.parametrize(
    ("hook", "do"),
    [
        ("sync", "raise"),
        ("sync", "effect-error"),
        ("sync", "null-child"),
        ("sync", "secret-child"),
        ("sync", "twice"),
        ("customize", "null-rule"),
    ],
)
def test_internal_error_returns_500_with_code_and_request_id(hook: str, do: str) -> None:
    client = make().test_client()
    with capture_logs(LOG_CONTEXT) as logs:
        response = client.post(f"/stub/{hook}", data=call(do), headers=bearer())
    assert response.status_code == 500
    assert response.json == {"code": "InternalError", "requestId": logs[-1]["request_id"]}
    (line,) = logs
    assert line["log_level"] == "error"
    assert isinstance(line["exc_info"], Exception)


def test_internal_error_does_not_count_as_in_flight() -> None:
    client = make(limits=Limits(in_flight=1)).test_client()
    with capture_logs():
        statuses = [
            client.post("/stub/sync", data=call(do), headers=bearer()).status_code
            for do in ("raise", "null-child", "", "effect-error", "")
        ]
    assert statuses == [500, 500, 200, 500, 200]


def test_unready_responses_are_counted_by_reason(
    client: FlaskClient,
) -> None:
    for reason in ("Conflict", *(f"Made{number}Up" for number in range(MAX_REASONS)), "Conflict"):
        client.post("/stub/sync", data=call("conflict", reason=reason), headers=bearer())
    counted = [
        line for line in client.get("/metrics").text.splitlines() if "unready_total{" in line
    ]
    assert 'hooks_unready_total{reason="Conflict",resource="stub"} 2.0' in counted
    assert 'hooks_unready_total{reason="Other",resource="stub"} 1.0' in counted
    assert len(counted) == MAX_REASONS + 1


def test_overdue_rotations_are_counted(client: FlaskClient) -> None:
    for reason in ("OnSchedule", "RotationOverdue"):
        client.post("/stub/sync", data=call("rotation", reason=reason), headers=bearer())
    assert 'hooks_rotation_overdue_total{resource="stub"} 1.0' in client.get("/metrics").text


def test_warnings_of_ready_objects_are_counted(client: FlaskClient) -> None:
    for request in (call(), call("warning"), call("warning", ready="False")):
        client.post("/stub/sync", data=request, headers=bearer())
    assert 'hooks_warnings_total{resource="stub"} 1.0' in client.get("/metrics").text


def test_requests_are_counted_by_resource_hook_and_result(client: FlaskClient) -> None:
    client.post("/stub/sync", data=call(), headers=bearer())
    with capture_logs():
        client.post("/stub/sync", data=call("raise"), headers=bearer())
    page = client.get("/metrics")
    assert page.content_type.startswith("text/plain")
    for result in ("OK", "InternalError"):
        labels = f'hook="sync",resource="stub",result="{result}"'
        assert f"hooks_duration_seconds_count{{{labels}}} 1.0" in page.text


def test_pause_defers_sync_and_finalize_and_is_logged_once() -> None:
    with capture_logs() as logs:
        client = make(env=no_services, limits=Limits(is_paused=True)).test_client()
        deferred = [
            client.post(f"/stub/{hook}", data=call(finalizing=hook != "sync"), headers=bearer())
            for hook in ("sync", "finalize")
        ]
    assert [
        (each.status_code, each.headers["Retry-After"], each.get_json()["code"])
        for each in deferred
    ] == [(429, "15", "Paused")] * 2
    assert [line["event"] for line in logs if line["log_level"] != "debug"] == ["paused"]
    metrics = client.get("/metrics").text
    assert 'count{hook="sync",resource="stub",result="Paused"} 1.0' in metrics
    assert "\nhooks_paused 1.0" in metrics
    assert "TooManyRequests" not in metrics


def test_pause_leaves_probes_customize_and_authentication_alone() -> None:
    with capture_logs():
        client = make(limits=Limits(is_paused=True)).test_client()
        responses = (
            client.get("/readyz"),
            client.post("/stub/customize", data=call(), headers=bearer()),
            client.post("/stub/sync", data=call()),
        )
    assert [each.status_code for each in responses] == [200, 200, 401]


# The request log


def test_request_logs_one_line_with_object_identity_and_no_body(client: FlaskClient) -> None:
    with capture_logs(LOG_CONTEXT) as logs:
        client.post("/stub/sync", data=call(), headers=bearer())
    (line,) = logs
    request_id = line.pop("request_id")
    seconds = line.pop("seconds")
    assert len(request_id) == 16
    assert type(seconds) is float
    assert line == {
        "event": "hook",
        "log_level": "info",
        "resource": "stub",
        "hook": "sync",
        "kind": "Stub",
        "namespace": "a",
        "name": "one",
        "uid": "u-1",
        "generation": 3,
        "result": "OK",
        "children": 1,
        "resync": 30.0,
    }


def test_request_log_includes_ready_status_and_reason(client: FlaskClient) -> None:
    with capture_logs() as logs:
        client.post("/stub/sync", data=call("conflict", reason="Conflict"), headers=bearer())
    assert logs[0]["result"] == "OK"
    assert logs[0]["ready"] == "False"
    assert logs[0]["reason"] == "Conflict"


def test_finalize_log_includes_finalized(client: FlaskClient) -> None:
    with capture_logs() as logs:
        client.post("/stub/finalize", data=call(finalizing=True), headers=bearer())
    assert logs[0]["finalized"] is True


@pytest.mark.parametrize(
    ("token", "body", "result"),
    [(TOKEN, b"{", "BadRequest"), ("wrong-token-of-somebody", call(), "Unauthorized")],
)
def test_rejected_request_logs_warning_without_token_or_body(
    client: FlaskClient, token: str, body: bytes, result: str
) -> None:
    with capture_logs(LOG_CONTEXT) as logs:
        client.post("/stub/sync", data=body, headers=bearer(token))
    (line,) = logs
    assert line["log_level"] == "warning"
    assert line["result"] == result
    assert "uid" not in line
    logged = json.dumps(line)
    assert [word for word in (token, SECRET, TOKEN) if word in logged] == []


def test_log_context_is_cleared_after_request(client: FlaskClient) -> None:
    client.post("/stub/sync", data=call(), headers=bearer())
    with capture_logs(LOG_CONTEXT) as logs:
        structlog.get_logger().info("later")
    assert logs == [{"event": "later", "log_level": "info"}]


def test_log_points_to_the_local_server_for_a_recorded_call(client):
    with capture_logs() as logs:
        response = client.post("/stub/sync", json={"request": json.loads(call())}, headers=bearer())
    assert response.status_code == 400
    assert response.json.keys() == {"code", "requestId"}
    assert "hooks serve --local" in logs[0]["problem"]


def test_log_says_why_nothing_was_done_for_a_parent(client):
    with capture_logs() as logs:
        response = client.post("/stub/sync", data=call("deleted"), headers=bearer())
    assert response.json == {"status": {}, "children": []}
    assert logs[0]["problem"] == "the parent is being deleted, so nothing was done"


@rows("decorates", {"composite": False, "decorator": True})
@rows(("parent", "expected"), {"vanished": ("vanished", 5), "being deleted": ("deleted", None)})
def test_only_a_vanished_parent_gets_a_resync(decorates, parent, expected):
    controller = Stub()
    controller.decorates = decorates
    response = call_hook(controller, contract.parse(call(parent)), services(Deadline(1)))
    assert response.recheck == expected


def test_decorator_keeps_the_attachments_of_a_parent_that_is_being_deleted():
    controller = Stub()
    controller.decorates = True
    body = json.loads(call("deleted"))
    body["object"] = body.pop("parent")
    body.pop("children", None)
    body["attachments"] = {"ConfigMap.v1": {"out": CONFIG_MAP}}
    app = create_app([controller], services, tokens=lambda: [TOKEN.encode()], metrics=Metrics())
    response = app.test_client().post("/stub/sync", json=body, headers=bearer())
    assert response.json == {"attachments": [CONFIG_MAP]}
