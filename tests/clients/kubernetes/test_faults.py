"""Kubernetes client errors: API server failures, invalid responses and secret redaction."""

import json
import traceback
from collections.abc import Callable
from pathlib import Path

import pytest

from hooks.clients import TENANTS, Kubernetes
from hooks.clients.kubernetes import connect
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, Misconfigured, OutOfTime, Refused, Unavailable
from metalocal.http_server import HttpServer, Request, Response
from tests.support.api_server import TOKEN, Server
from tests.support.listener import Listener
from tests.support.server.process import kubeconfig
from tests.support.tables import rows

SYSTEM = "Kubernetes"
GET = "get postgresqltenants.database.ddupan.top in namespace shop"
NOT_SERVED = Misconfigured(
    SYSTEM, "the kind postgresqltenants.database.ddupan.top is not installed", code="404"
)
BUSY = "the API server is unavailable"


def status(code: int, reason: str, **details: str) -> Response:
    """Return a response with a Status object, as API servers send."""
    return Response.of({"kind": "Status", "reason": reason, "details": details}, code)


def failure(kubernetes: Kubernetes) -> EffectError:
    with pytest.raises(EffectError) as raised:
        kubernetes.get(TENANTS, "orders", "shop")
    return raised.value


@rows(
    ("reply", "expected"),
    {
        "no-such-path": (Response(404, b"404 page not found\n"), NOT_SERVED),
        "no-details": (status(404, "NotFound"), NOT_SERVED),
        "another-name": (
            status(404, "NotFound", name="another", kind="postgresqltenants"),
            NOT_SERVED,
        ),
        "internal-error": (Response(500), Unavailable(SYSTEM, BUSY, code="500")),
        "no-backend": (Response(503, b"no endpoints"), Unavailable(SYSTEM, BUSY, code="503")),
        "gateway-time-out": (Response(504), Unavailable(SYSTEM, BUSY, code="504")),
        "unknown-token": (
            status(401, "Unauthorized"),
            Refused(SYSTEM, "the API server rejected the credentials", code="401"),
        ),
        "no-api-server": (
            Response(200, b"<html>"),
            Misconfigured(SYSTEM, f"unexpected response to {GET}", code="200"),
        ),
        "bad-request": (
            status(400, "BadRequest"),
            Misconfigured(SYSTEM, f"unexpected response to {GET}", code="400"),
        ),
        "redirect": (
            Response(307, headers={"Location": "/elsewhere"}),
            Misconfigured(SYSTEM, f"unexpected response to {GET}", code="307"),
        ),
    },
)
def test_fault_maps_to_client_error(
    beside: Kubernetes, bare: HttpServer, reply: Response, expected: EffectError
) -> None:
    bare.respond = lambda _request: reply
    assert failure(beside) == expected


def test_retry_after_header_is_parsed(beside: Kubernetes, bare: HttpServer) -> None:
    bare.respond = lambda _request: Response(429, headers={"Retry-After": "7"})
    error = failure(beside)
    assert error == Unavailable(SYSTEM, BUSY, code="429")
    assert error.retry_after == 7.0


@rows(
    ("response", "every", "detail"),
    {
        "closed": (b"", 0, "the server closed the connection"),
        "silent": (b"H", 60, "the request timed out"),
    },
)
def test_failed_request_is_not_retried(
    tmp_path: Path, response: bytes, every: float, detail: str
) -> None:
    with Listener(response, every=every) as raw:
        api = connect(Path(kubeconfig(tmp_path, raw.url, token=TOKEN)))
        error = failure(api.bind(Deadline(1.0, clock=lambda: 0.0)))
    assert error == Unavailable(SYSTEM, detail)
    assert len(raw.seen) == 1


def test_dots_in_name_do_not_select_another_path(tmp_path: Path) -> None:
    with Listener() as raw, pytest.raises(Unavailable):
        connect(Path(kubeconfig(tmp_path, raw.url))).bind(Deadline()).secret("shop", "..")
    assert raw.seen[0].split()[1] == b"/api/v1/namespaces/shop/secrets/%2E%2E"


def test_no_request_is_sent_near_deadline(server: Server, tmp_path: Path) -> None:
    api = connect(server.kubeconfig(tmp_path / "kubeconfig"))
    expected = OutOfTime(
        SYSTEM, "not contacted: this sync ran out of time; the next sync tries again"
    )
    assert failure(api.bind(Deadline(0.5))) == expected


def test_list_fails_when_later_page_fails(beside: Kubernetes, bare: HttpServer) -> None:
    page = {"kind": "List", "metadata": {"continue": "more"}, "items": [{"metadata": {}}]}
    bare.respond = lambda request: (
        Response(500) if "continue" in request.query else Response.of(page)
    )
    with pytest.raises(EffectError) as raised:
        beside.list(TENANTS)
    assert raised.value == Unavailable(SYSTEM, BUSY, code="500")


def test_list_reduces_full_objects_to_metadata(beside: Kubernetes, bare: HttpServer) -> None:
    item = {"kind": "PostgreSQLTenant", "metadata": {"name": "orders"}, "spec": {"size": 1}}
    bare.respond = lambda _request: Response.of({"kind": "List", "items": [item]})
    assert beside.list(TENANTS) == [{"metadata": {"name": "orders"}}]


def test_non_list_response_is_an_error(beside: Kubernetes, bare: HttpServer) -> None:
    bare.respond = lambda _request: Response.of({"kind": "Status"})
    with pytest.raises(EffectError) as raised:
        beside.list(TENANTS)
    assert raised.value == Misconfigured(
        SYSTEM, "no list in the response to list postgresqltenants.database.ddupan.top"
    )


def test_list_sends_no_resource_version(beside: Kubernetes, bare: HttpServer) -> None:
    seen: list[str] = []

    def answer(request: Request) -> Response:
        seen.append(request.target)
        return Response.of({"items": []})

    bare.respond = answer
    beside.list(TENANTS, fields={"spec.instanceRef": "main"})
    path = "/apis/database.ddupan.top/v1alpha1/postgresqltenants"
    assert seen == [f"{path}?limit=500&fieldSelector=spec.instanceRef%3Dmain"]


@pytest.mark.parametrize("code", [200, 307, 400, 401, 403, 404, 410, 429, 500])
@pytest.mark.parametrize("read", ["get", "secret", "list"])
def test_errors_reprs_and_logs_contain_no_secrets(
    bare: HttpServer, tmp_path: Path, caplog: pytest.LogCaptureFixture, code: int, read: str
) -> None:
    caplog.set_level("DEBUG")
    api = connect(Path(kubeconfig(tmp_path, bare.url, token=TOKEN)))
    kubernetes = api.bind(Deadline())
    body = {"message": TOKEN, "metadata": {"name": "login"}, "data": {"password": 7, "x": TOKEN}}
    bare.respond = lambda _request: Response(code, json.dumps(body).encode(), {"X-Echo": TOKEN})
    reads: dict[str, Callable[[], object]] = {
        "get": lambda: kubernetes.get(TENANTS, "orders", "shop"),
        "secret": lambda: kubernetes.secret("shop", "login"),
        "list": lambda: kubernetes.list(TENANTS),
    }
    with pytest.raises(EffectError) as raised:
        reads[read]()
    texts = [repr(raised.value), repr(api), repr(kubernetes), caplog.text]
    assert TOKEN not in "".join(texts + traceback.format_exception(raised.value))
