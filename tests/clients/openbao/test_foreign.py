"""A response that is not from OpenBao's API is never read as a result or as a rejection."""

import pytest

from hooks.clients import Credentials
from hooks.clients.http import HttpResponse
from hooks.clients.openbao import AppRole, OpenBao, TokenFile
from hooks.clients.openbao.responses import ForeignResponse, require_own
from hooks.core.deadline import Deadline
from hooks.core.errors import read_or_error
from hooks_demo.servers.openbao import MOUNT
from metalocal.http_server import Fault, Response
from tests.support.listener import Listener
from tests.support.server.process import TEST_SECONDS
from tests.support.tables import rows

LOGIN = Credentials("orders", "a-password")
OWNER = {"tenant-uid": "ours"}
HTML = "<html>a page of the ingress</html>"


def client(address, auth, ca_file=None):
    openbao = OpenBao(address=address, mount=MOUNT, auth=auth, ca_file=ca_file)
    return openbao.bind(Deadline(TEST_SECONDS))


@rows(
    ("status", "content", "is_foreign"),
    {
        "no route": (404, "404 page not found", True),
        "no route, in JSON": (404, '{"message":"no Route matched"}', True),
        "errors of another API": (404, '{"errors":[{"code":"UNKNOWN"}]}', True),
        "data of another API": (404, '{"data":null}', True),
        "firewall": (403, HTML, True),
        "redirect to https": (308, HTML, True),
        "plain HTTP to a TLS port": (400, "Client sent an HTTP request to an HTTPS server.", True),
        "sign-in page": (200, HTML, True),
        "success of another API": (200, '{"errors":[]}', True),
        "deeply nested": (200, "[" * 100_000, True),
        "written": (204, "", False),
        "standby": (307, "", False),
        "rate limit of a gateway": (429, HTML, False),
        "error of a gateway": (500, '{"message":"An unexpected error occurred"}', False),
        "bad gateway": (502, HTML, False),
        "no backend": (503, HTML, False),
        "gateway timeout": (504, "", False),
        "policy": (403, '{"errors":["permission denied"]}', False),
        "never written": (404, '{"errors":[]}', False),
        "deleted version": (404, '{"request_id":"1","data":{"data":null}}', False),
    },
)
def test_response_is_recognized_by_its_form(status, content, is_foreign):
    response = HttpResponse(status, content.encode(), whole=True, retry_after=None)
    result = read_or_error(lambda: require_own(response))
    assert isinstance(result, ForeignResponse) is is_foreign


@pytest.mark.parametrize("server", ["openbao"], indirect=True)
@pytest.mark.parametrize("status", [200, 403, 404])
@rows(
    ("request_line", "operation"),
    {
        "health": ("GET /sys/health", lambda store, path: store.read(path)),
        "data": ("GET /data/", lambda store, path: store.read(path)),
        "metadata": ("GET /metadata/", lambda store, path: store.read(path)),
        "mount": ("GET /mounts/", lambda store, path: store.read(path)),
        "reserve": ("POST /metadata/", lambda store, path: store.reserve(path, OWNER)),
        "store": ("POST /data/", lambda store, path: store.store(path, LOGIN, after=0)),
        "destroy": ("DELETE /metadata/", lambda store, path: store.destroy(path)),
    },
)
def test_page_of_an_ingress_fails_each_request(
    fronted, proxy, path, status, request_line, operation
):
    method, part = request_line.split()
    proxy.faults.append(Fault(method=method, path=part, status=status, body=HTML))
    with pytest.raises(ForeignResponse) as raised:
        operation(fronted, path)
    assert raised.value.code == str(status)


@pytest.mark.parametrize("suffix", ["/v1", "/vault"])
def test_address_with_a_wrong_path_is_foreign(server, token_file, path, suffix):
    store = client(server.address + suffix, TokenFile(token_file), server.ca_file)
    with pytest.raises(ForeignResponse):
        store.read(path)


@pytest.mark.parametrize("errors", [[], ["no route"]])
def test_404_in_the_form_of_openbao_is_not_absence_once_the_route_is_lost(
    fronted, proxy, path, errors
):
    fronted.store(path, LOGIN, after=0)
    proxy.respond = lambda _: Response.of({"errors": errors}, 404)
    with pytest.raises(ForeignResponse):
        fronted.read(path)


def test_response_that_is_not_http_is_foreign(tmp_path):
    token = tmp_path / "token"
    token.write_text("a-token")
    with Listener(b"SSH-2.0-OpenSSH\r\n") as other, pytest.raises(ForeignResponse):
        client(other.url, TokenFile(token)).read("a-path")


def test_foreign_response_to_a_login_does_not_delay_the_next_one(server, proxy, tmp_path):
    login = server.approle("behind-ingress", policies=["default"])
    auth = AppRole(tmp_path / "role-id", tmp_path / "secret-id")
    auth.role_id_file.write_text(login.role_id)
    auth.secret_id_file.write_text(login.secret_id)
    openbao = OpenBao(address=proxy.url, mount=MOUNT, auth=auth)
    diagnostics = openbao.diagnostics(Deadline(TEST_SECONDS))
    proxy.faults.append(Fault(path="/login", status=400, body=HTML))
    first = read_or_error(diagnostics.own_token)
    second = read_or_error(diagnostics.own_token)
    assert isinstance(first, ForeignResponse)
    assert isinstance(second, str)
