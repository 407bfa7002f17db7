"""The product and edition of a server, for the releases that no package ships."""

import pytest

from hooks.clients import Credentials, StoredCredential
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.clients.openbao.health import Health
from hooks.core.deadline import Deadline
from hooks.core.errors import Unavailable
from hooks_demo.servers.openbao import MOUNT
from metalocal.http_server import Fault, Response

LEGACY_FIELD = {"performance_standby": False}
LOGIN = Credentials("orders", "a-password")


@pytest.mark.parametrize(
    ("response", "is_vault", "has_namespaces", "has_stale_standbys"),
    [
        ({"version": "2.4.0", **LEGACY_FIELD}, False, True, False),
        ({"version": "2.5.5", **LEGACY_FIELD}, False, True, True),
        ({"version": "2.6.1"}, False, True, True),
        ({"version": "2.6.2"}, False, True, False),
        ({"version": "1.14.2", **LEGACY_FIELD}, True, False, False),
        ({"version": "1.14.2+ent", **LEGACY_FIELD}, True, True, True),
        ({"version": "2.5.0", "enterprise": False, **LEGACY_FIELD}, True, False, False),
        ({"version": "", "enterprise": True, **LEGACY_FIELD}, True, True, True),
    ],
)
def test_product_and_edition_are_recognized(response, is_vault, has_namespaces, has_stale_standbys):
    health = Health.of(response)
    assert health.is_vault == is_vault
    assert health.has_namespaces == has_namespaces
    assert health.has_stale_standbys == has_stale_standbys


@pytest.mark.parametrize(
    ("version", "is_vault"), [("2.7.2", False), ("", False), ("1.14.2", True), ("2.0.1+ent", True)]
)
def test_seal_status_reveals_vault_only_by_its_version(version, is_vault):
    assert Health.of_seal_status({"version": version}).is_vault is is_vault


@pytest.mark.parametrize("server", ["openbao"], indirect=True)
@pytest.mark.parametrize(
    ("status", "content"),
    [
        (400, {"errors": ["operation unavailable in namespaces"]}),
        (403, {"message": "Forbidden"}),
        (404, {"errors": ["unsupported path"]}),
    ],
)
def test_seal_status_verifies_an_address_that_refuses_health(proxy, fronted, path, status, content):
    replace_health(proxy, Response.of(content, status))
    assert fronted.read(path) is None


@pytest.mark.parametrize("server", ["openbao"], indirect=True)
@pytest.mark.parametrize("status", [472, 474])
def test_node_that_cannot_serve_is_an_outage(proxy, fronted, path, status):
    replace_health(proxy, Response.of({"initialized": True, "sealed": False}, status))
    with pytest.raises(Unavailable, match="the node is a"):
        fronted.read(path)


def replace_health(proxy, response):
    forward = proxy.respond
    proxy.respond = lambda sent: response if sent.path == "/v1/sys/health" else forward(sent)


def report_health(proxy, health):
    forward = proxy.respond
    replace_health(proxy, Response.of({"initialized": True, **health}))
    return forward


@pytest.mark.parametrize("server", ["openbao"], indirect=True)
def test_standby_of_openbao_2_5_cannot_confirm_absence(proxy, fronted, path):
    report_health(proxy, {"version": "2.5.5", "standby": True, **LEGACY_FIELD})
    with pytest.raises(Unavailable, match="a standby responded"):
        fronted.read(path)


@pytest.mark.parametrize("server", ["openbao"], indirect=True)
def test_reservation_that_took_openbao_for_vault_is_completed(proxy, fronted, token_file, path):
    owner = {"tenant-uid": "ours"}
    forward = report_health(proxy, {"version": "1.14.2", **LEGACY_FIELD})
    proxy.faults.append(Fault(method="POST", path="/metadata/"))
    with pytest.raises(Unavailable):
        fronted.reserve(path, owner)
    proxy.respond = forward
    upgraded = OpenBao(address=proxy.url, mount=MOUNT, auth=TokenFile(token_file)).bind(Deadline())
    upgraded.store(path, LOGIN, after=1)
    assert upgraded.read(path) == StoredCredential(2, owner, LOGIN)
