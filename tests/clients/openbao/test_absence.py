"""A stale or unexpected response never makes an existing credential look absent or deleted."""

import json

import pytest

from hooks.clients import Credentials
from hooks.core.errors import Misconfigured, Unavailable
from hooks_demo.servers.openbao import MOUNT
from metalocal.http_server import Fault
from tests.support.tables import rows

LOGIN = Credentials("orders", "a-password")

pytestmark = pytest.mark.parametrize("server", ["openbao"], indirect=True)


def stop_replication(proxy):
    """Repeat the first response to each read, except those that go to the active node."""
    forward = proxy.respond
    first_responses = {}

    def respond(request):
        real = forward(request)
        if "X-Vault-Wrap-Ttl" in request.headers:
            return real
        return first_responses.setdefault(request.target, real)

    proxy.respond = respond


@pytest.mark.parametrize("was_deleted", [False, True])
def test_password_that_a_standby_lacks_is_not_lost(
    server, store, fronted, proxy, path, was_deleted
):
    version = store.reserve(path, {"tenant-uid": "1"}).version
    if was_deleted:
        store.store(path, LOGIN, after=version)
        kv = server.client(server.root_token).secrets.kv.v2
        kv.delete_latest_version_of_secret(path, mount_point=MOUNT)
    stop_replication(proxy)
    stale = fronted.read(path)
    store.store(path, LOGIN, after=stale.version)
    with pytest.raises(Unavailable, match="stale read"):
        fronted.read(path)


def result(**data):
    return {"request_id": "1", "data": data}


@rows(
    ("status", "document"),
    {
        "bad request": (400, {"errors": []}),
        "bad request with data": (400, result(metadata={"version": 1})),
        "mount was removed": (404, {"errors": ["no handler for route"]}),
        "no metadata": (200, result(password="x")),
        "no version": (200, result(metadata={"version": 0}, data={})),
    },
)
def test_unexpected_response_is_an_error(fronted, proxy, path, status, document):
    proxy.faults.append(Fault(path=path, status=status, body=json.dumps(document), times=9))
    with pytest.raises(Misconfigured):
        fronted.read(path)


def test_secret_of_another_engine_is_not_taken_for_an_empty_history(fronted, proxy, path):
    proxy.faults.append(Fault(path=path, status=200, body=json.dumps(result(key="value"))))
    with pytest.raises(Misconfigured):
        list(fronted.history(path, before="v2"))


def test_mount_of_another_engine_is_not_taken_for_an_empty_one(fronted, proxy, path):
    mount = result(type="plugin", options={"version": "2"})
    proxy.faults.append(Fault(path="/ui/mounts/", status=200, body=json.dumps(mount)))
    with pytest.raises(Misconfigured):
        fronted.read(path)
