"""Where HashiCorp Vault differs from OpenBao."""

from pathlib import Path

import pytest

from hooks.clients import Credentials, CredentialStore, StoredCredential
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.clients.openbao.transport import USE_ACTIVE_NODE
from hooks.core.deadline import Deadline
from hooks.core.errors import Misconfigured, Taken, Unavailable
from hooks_demo.servers.openbao import MOUNT
from metalocal.http_server import Fault, HttpServer, Request, Response

OURS, THEIRS = ({"tenant-uid": uid, "instance-uid": uid} for uid in ("ours", "theirs"))
LOGIN = Credentials("orders", "a-password")

pytestmark = pytest.mark.parametrize("server", ["vault"], indirect=True)


def test_only_one_concurrent_reservation_succeeds(
    fronted: CredentialStore, proxy: HttpServer, path: str
) -> None:
    response = proxy.respond

    def respond(request: Request) -> object:
        if request.method == "POST":  # both clients have read the path as empty
            proxy.respond = response
            fronted.reserve(path, THEIRS)
        return response(request)

    proxy.respond = respond
    with pytest.raises(Taken):
        fronted.reserve(path, OURS)
    assert fronted.read(path) == StoredCredential(1, THEIRS, credentials=None)


def test_interrupted_reservation_holds_and_is_completed_by_store(
    fronted: CredentialStore, proxy: HttpServer, path: str
) -> None:
    proxy.faults.append(Fault(method="POST", path="/metadata/"))
    with pytest.raises(Unavailable):
        fronted.reserve(path, OURS)
    assert fronted.read(path) == StoredCredential(1, OURS, credentials=None)
    with pytest.raises(Taken):
        fronted.reserve(path, THEIRS)
    fronted.store(path, LOGIN, after=1)
    assert fronted.read(path) == StoredCredential(2, OURS, LOGIN)


def test_performance_standby_cannot_confirm_version_or_absence(
    proxy: HttpServer, fronted: CredentialStore, path: str
) -> None:
    """No package ships Vault Enterprise, so its health endpoint is simulated."""
    health = {"initialized": True, "performance_standby": False, "enterprise": True}
    forward = proxy.respond
    proxy.respond = lambda request: (
        Response.of(health) if request.path == "/v1/sys/health" else forward(request)
    )
    fronted.store(path, LOGIN, after=0)
    health["performance_standby"] = True
    assert fronted.read(path) == StoredCredential(1, {}, LOGIN)
    for wanted, confirmed in ((path, True), (f"{path}-2", False)):
        with pytest.raises(Unavailable) as raised:
            fronted.read(wanted, confirmed=confirmed)
        assert raised.value == Unavailable("OpenBao", "a standby responded", fix=USE_ACTIVE_NODE)


def test_unsupported_namespace_is_reported(proxy: HttpServer, token_file: Path, path: str) -> None:
    store = OpenBao(address=proxy.url, mount=MOUNT, auth=TokenFile(token_file), namespace="team")
    with pytest.raises(Misconfigured) as raised:
        store.bind(Deadline()).store(path, LOGIN, after=0)
    assert raised.value == Misconfigured(
        "OpenBao", "this edition of Vault has no namespaces", fix="unset OPENBAO_NAMESPACE"
    )


def test_messages_name_vault_once_detected(
    fronted: CredentialStore, proxy: HttpServer, path: str
) -> None:
    advice = "OpenBao: restore it there: run bao kv rollback"
    assert fronted.reword(advice) == advice
    proxy.faults.append(Fault(path="/data/", status=503))
    with pytest.raises(Unavailable):
        fronted.read(path)
    reworded = fronted.reword(advice)
    assert reworded == "Vault: restore it there: run vault kv rollback"
