"""Ownership metadata changes only from the expected owner, and never holds a password."""

from contextlib import suppress

import pytest

from hooks.clients import Credentials, StoredCredential
from hooks.core.errors import Taken, Unavailable
from metalocal.http_server import Fault
from tests.support.tables import rows

OLD, NEW, OTHER = ({"tenant-uid": uid} for uid in ("old", "new", "other"))
LOGIN = Credentials("orders", "a-password")

ONLY_VAULT = pytest.mark.parametrize("server", ["vault"], indirect=True)


@rows(
    "prepare",
    {
        "other owner": lambda store, path: store.reserve(path, OTHER),
        "unmanaged": lambda store, path: store.store(path, LOGIN, after=0),
        "deleted": lambda _store, _path: None,
    },
)
def test_only_a_credential_of_the_expected_owner_is_reassigned(store, path, prepare):
    prepare(store, path)
    before = store.read(path)
    with pytest.raises(Taken):
        store.reassign(path, NEW, was="old")
    assert store.read(path) == before


@pytest.mark.parametrize("server", ["openbao"], indirect=True)  # Vault ignores metadata_cas
def test_only_one_concurrent_reassignment_succeeds(store, fronted, proxy, path):
    store.reserve(path, OLD)
    forward = proxy.respond

    def respond(request):
        if request.method == "POST":
            store.reassign(path, OTHER, was="old")
        return forward(request)

    proxy.respond = respond
    with pytest.raises(Taken):
        fronted.reassign(path, NEW, was="old")
    assert fronted.read(path).owner == OTHER


@ONLY_VAULT
@pytest.mark.parametrize("is_interrupted", [False, True])
def test_reassigned_reservation_keeps_its_new_owner(store, fronted, proxy, path, is_interrupted):
    if is_interrupted:
        proxy.faults.append(Fault(method="POST", path="/metadata/"))
    with suppress(Unavailable):
        fronted.reserve(path, OLD)
    fronted.reassign(path, NEW, was="old")
    store.store(path, LOGIN, after=1)
    assert store.read(path) == StoredCredential(2, NEW, LOGIN)


@ONLY_VAULT
def test_stale_read_does_not_undo_a_reassignment(store, fronted, proxy, path):
    proxy.faults.append(Fault(method="POST", path="/metadata/"))
    with pytest.raises(Unavailable):
        fronted.reserve(path, OLD)
    forward = proxy.respond
    first_responses = {}

    def respond(request):
        real = forward(request)
        return first_responses.setdefault(request.target, real) if request.method == "GET" else real

    proxy.respond = respond
    fronted.reassign(path, NEW, was="old")
    fronted.store(path, LOGIN, after=1)
    assert store.read(path).owner == NEW


def test_password_is_not_copied_to_the_metadata(store, path):
    store.store(path, LOGIN, after=0)
    store.store(path, LOGIN, after=1)
    assert store.read(path).owner == {}


def test_path_that_is_reserved_again_is_not_reported_as_absent(store, path):
    store.reserve(path, OLD)
    store.destroy(path)
    store.reserve(path, NEW)
    assert store.read(path).owner == NEW
