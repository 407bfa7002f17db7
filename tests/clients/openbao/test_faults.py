"""Credential store errors: server failures, races and secret redaction."""

import traceback
from pathlib import Path

import pytest

from hooks.clients import Credentials, CredentialStore, StoredCredential
from hooks.clients.openbao import AppRole, OpenBao, TokenFile
from hooks.clients.openbao.transport import USE_ACTIVE_NODE
from hooks.core.deadline import Deadline
from hooks.core.errors import (
    EffectError,
    Misconfigured,
    OutOfTime,
    Refused,
    Taken,
    Unavailable,
    read_or_error,
)
from hooks_demo.servers.openbao import MOUNT
from metalocal.http_server import Fault, HttpServer, Request, Response
from tests.support.postgres.relay import Relay
from tests.support.server.process import TEST_SECONDS
from tests.support.tables import rows

LOGIN = Credentials("orders", "a-password-in-no-text")
SYSTEM = "OpenBao"
NOTHING = '{"errors":[]}'


def failure(store: CredentialStore, path: str) -> EffectError:
    with pytest.raises(EffectError) as raised:
        store.read(path)
    return raised.value


@rows(
    ("fault", "expected"),
    {
        "storage-error": (
            Fault(status=500, body='{"errors":["1 error occurred"]}'),
            Unavailable(SYSTEM, "the server is unavailable", code="500"),
        ),
        "no-backend": (
            Fault(status=503, body="<html>"),
            Unavailable(SYSTEM, "the server is unavailable", code="503"),
        ),
        "sealed": (
            Fault(status=503, body='{"errors":["Vault is sealed"]}'),
            Unavailable(SYSTEM, "the server is sealed", fix="unseal it", code="503"),
        ),
        "namespace-being-deleted": (
            Fault(status=404, body='{"errors":["or namespace is tainted."]}', path="/data/"),
            Refused(
                SYSTEM,
                "the namespace or the mount is being removed",
                fix="check OPENBAO_NAMESPACE and OPENBAO_MOUNT",
                code="404",
            ),
        ),
        "new": (
            Fault(status=501, body=NOTHING),
            Unavailable(SYSTEM, "the server is not initialized", code="501"),
        ),
        "quota": (
            Fault(status=429, body=NOTHING),
            Unavailable(SYSTEM, "too many requests", code="429"),
        ),
        "stale": (
            Fault(status=412, body=NOTHING),
            Unavailable(SYSTEM, "the node is behind the active node", code="412"),
        ),
        "connection-closed": (Fault(), Unavailable(SYSTEM, "the server closed the connection")),
        "standby": (
            Fault(status=307),
            Unavailable(
                SYSTEM,
                "a standby responded",
                fix=USE_ACTIVE_NODE,
                code="307",
            ),
        ),
    },
)
def test_fault_maps_to_client_error(
    fronted: CredentialStore, proxy: HttpServer, path: str, fault: Fault, expected: EffectError
) -> None:
    proxy.faults.append(fault)
    assert failure(fronted, path) == expected


@rows(
    ("fault", "connections"),
    {
        "standby": (Fault(status=307, path="/data/"), 2),
        "not initialized": (Fault(status=501, path="/data/"), 2),
        "sealed": (Fault(status=503, path="/data/"), 2),
        "behind": (Fault(status=412, body=NOTHING, path="/data/"), 2),
        "sealed health": (Fault(status=200, body='{"initialized":true,"sealed":true}'), 2),
        "quota": (Fault(status=429, path="/data/"), 1),
    },
)
def test_node_that_cannot_serve_gets_no_further_request(
    fronted: CredentialStore,
    proxy: HttpServer,
    token_file: Path,
    path: str,
    fault: Fault,
    connections: int,
) -> None:
    fronted.store(path, LOGIN, after=0)
    proxy.faults.append(fault)
    with Relay(proxy.port) as service:
        address = f"http://127.0.0.1:{service.port}"
        openbao = OpenBao(address=address, mount=MOUNT, auth=TokenFile(token_file))
        store = openbao.bind(Deadline(TEST_SECONDS))
        read_or_error(lambda: store.read(path))
        stored = store.read(path)
    assert stored.credentials == LOGIN
    assert service.accepted == connections


def test_second_reservation_after_stale_read_raises_taken(
    fronted: CredentialStore, store: CredentialStore, proxy: HttpServer, path: str
) -> None:
    first = store.reserve(path, {"tenant-uid": "first"})
    proxy.faults.append(Fault(status=404, body=NOTHING, method="GET", path="/metadata/"))
    with pytest.raises(Taken):
        fronted.reserve(path, {"tenant-uid": "second"})
    assert store.read(path) == first


def test_reserve_does_not_overwrite_existing_metadata(
    fronted: CredentialStore, store: CredentialStore, proxy: HttpServer, path: str
) -> None:
    store.reserve(path, {"tenant-uid": "first"})
    proxy.faults.append(Fault(status=204, method="POST", path="/metadata/"))
    with pytest.raises(Taken):
        fronted.reserve(path, {"tenant-uid": "second"})


def test_version_created_during_read_raises_unavailable(
    fronted: CredentialStore, proxy: HttpServer, path: str
) -> None:
    fronted.store(path, LOGIN, after=0)
    proxy.faults.append(Fault(status=404, body=NOTHING, path="/data/"))
    assert failure(fronted, path) == Unavailable(SYSTEM, "the credential changed during the read")


def test_kv_v1_write_response_raises_misconfigured(
    fronted: CredentialStore, proxy: HttpServer, path: str
) -> None:
    proxy.faults.append(Fault(status=204, method="POST"))
    with pytest.raises(Misconfigured):
        fronted.store(path, LOGIN, after=0)


def test_no_request_is_sent_near_deadline(openbao: OpenBao, path: str) -> None:
    error = failure(openbao.bind(Deadline(0.5)), path)
    assert error == OutOfTime(
        SYSTEM, "not contacted: this sync ran out of time; the next sync tries again"
    )


@pytest.mark.parametrize("status", [None, 200, 204, 307, 400, 401, 403, 404, 429, 500, 503])
def test_errors_and_reprs_contain_no_secrets(
    proxy: HttpServer, token: str, token_file: Path, tmp_path: Path, path: str, status: int | None
) -> None:
    (tmp_path / "role-id").write_text("a-role-id")
    (tmp_path / "secret-id").write_text("a-secret-id")
    echo = f"{LOGIN.password} {token} a-secret-id"
    proxy.faults.append(Fault(status=status, body=echo, times=9))
    auths = (TokenFile(token_file), AppRole(tmp_path / "role-id", tmp_path / "secret-id"))
    texts = [repr(LOGIN), repr(StoredCredential(1, {}, LOGIN)), *map(repr, auths)]
    for auth in auths:
        openbao = OpenBao(address=proxy.url, mount=MOUNT, auth=auth)
        with pytest.raises(EffectError) as raised:
            openbao.bind(Deadline()).store(path, LOGIN, after=0)
        texts += [repr(openbao), repr(raised.value), str(raised.value)]
        texts += traceback.format_exception(raised.value)
    output = "\n".join(texts)
    assert [secret for secret in echo.split() if secret in output] == []


@pytest.mark.parametrize("server", ["openbao"], indirect=True)
def test_standby_that_does_not_forward_cannot_confirm_version_or_absence(
    proxy: HttpServer, fronted: CredentialStore, path: str
) -> None:
    """The responses are those of a real standby of OpenBao 2.6.1."""
    health, forward = {"initialized": True, "standby": False, "version": "2.6.1"}, proxy.respond

    def respond(request: Request) -> Response:
        if request.path == "/v1/sys/health":
            return Response.of(health)
        real = forward(request)
        fails = health["standby"] and "X-Vault-Wrap-Ttl" in request.headers and real.status == 200
        return Response.of({"errors": ["internal error"]}, 500) if fails else real

    proxy.respond = respond
    fronted.store(path, LOGIN, after=0)
    assert fronted.read(path, confirmed=True).version == 1
    health["standby"] = True
    for wanted in (path, f"{path}-missing"):
        with pytest.raises(Unavailable, match=r"a standby responded\. An election ends"):
            fronted.read(wanted, confirmed=True)
