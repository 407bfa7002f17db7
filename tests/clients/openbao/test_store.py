"""The credential store on a real KV v2 mount, with the documented policy."""

from collections.abc import Callable
from pathlib import Path

import pytest
from hvac.exceptions import InvalidPath

from hooks.clients import Credentials, CredentialStore, StoredCredential
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, Misconfigured, Taken
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from tests.support.openbao import KV1_MOUNT, MISSING_MOUNT

OWNER = {"tenant-uid": "4f1c", "instance": "main"}
FIRST = Credentials("orders", "first-password")
SECOND = Credentials("orders", "second-password")
TAKEN = Taken("OpenBao", "another client wrote the credential concurrently")


def misconfigured(mount: str) -> Misconfigured:
    return Misconfigured(
        "OpenBao",
        f"{mount} is not an accessible KV v2 mount",
        fix="check OPENBAO_MOUNT and the controller's policy",
    )


def store_at(server: OpenBaoServer, mount: str, token_file: Path) -> CredentialStore:
    return OpenBao(
        address=server.address, mount=mount, auth=TokenFile(token_file), ca_file=server.ca_file
    ).bind(Deadline())


def outcome(store: CredentialStore, call: str, path: str) -> EffectError | None:
    """Call a method of the store and return its error."""
    calls: dict[str, Callable[[], object]] = {
        "read": lambda: store.read(path),
        "reserve": lambda: store.reserve(path, OWNER),
        "store": lambda: store.store(path, FIRST, after=0),
        "destroy": lambda: store.destroy(path),
    }
    try:
        calls[call]()
    except EffectError as error:
        return error
    return None


def test_unwritten_path_returns_none(store: CredentialStore, path: str) -> None:
    assert store.read(path) is None


def test_reserved_path_has_owner_and_no_credentials(store: CredentialStore, path: str) -> None:
    reserved = store.reserve(path, OWNER)
    assert (
        store.read(path) == reserved == StoredCredential(reserved.version, OWNER, credentials=None)
    )


def test_stored_credentials_are_read_back(store: CredentialStore, path: str) -> None:
    begun = store.reserve(path, OWNER).version  # on Vault, reserving creates a version
    store.store(path, FIRST, after=begun)
    assert store.read(path) == StoredCredential(begun + 1, OWNER, FIRST)


def test_password_with_special_characters_round_trips(store: CredentialStore, path: str) -> None:
    login = Credentials("orders", "p@ss:/?#[]'\"\\ %ß")
    store.store(path, login, after=0)
    assert store.read(path) == StoredCredential(1, {}, login)


def test_second_reservation_raises_taken(store: CredentialStore, path: str) -> None:
    reserved = store.reserve(path, OWNER)
    assert outcome(store, "reserve", path) == TAKEN
    assert store.read(path) == reserved


def test_existing_path_without_metadata_cannot_be_reserved(
    store: CredentialStore, path: str
) -> None:
    store.store(path, FIRST, after=0)
    assert outcome(store, "reserve", path) == TAKEN
    assert store.read(path) == StoredCredential(1, {}, FIRST)


def test_cas_0_only_creates(store: CredentialStore, path: str) -> None:
    store.store(path, FIRST, after=0)
    with pytest.raises(Taken) as raised:
        store.store(path, SECOND, after=0)
    assert raised.value == TAKEN
    assert store.read(path) == StoredCredential(1, {}, FIRST)


def test_write_after_stale_version_raises_taken(store: CredentialStore, path: str) -> None:
    store.store(path, FIRST, after=0)
    store.store(path, SECOND, after=1)
    with pytest.raises(Taken) as raised:
        store.store(path, FIRST, after=1)
    assert raised.value == TAKEN
    assert store.read(path) == StoredCredential(2, {}, SECOND)


def test_soft_deleted_version_is_reported_lost(
    store: CredentialStore, server: OpenBaoServer, path: str
) -> None:
    begun = store.reserve(path, OWNER).version
    store.store(path, FIRST, after=begun)
    kv2 = server.client(server.root_token).secrets.kv.v2
    kv2.delete_latest_version_of_secret(path, mount_point=MOUNT)
    assert store.read(path) == StoredCredential(begun + 1, OWNER, credentials=None, lost=True)


def test_destroyed_version_is_reported_lost_and_can_be_superseded(
    store: CredentialStore, server: OpenBaoServer, path: str
) -> None:
    first = store.reserve(path, OWNER).version + 1
    store.store(path, FIRST, after=first - 1)
    kv2 = server.client(server.root_token).secrets.kv.v2
    kv2.destroy_secret_versions(path, versions=[first], mount_point=MOUNT)
    assert store.read(path) == StoredCredential(first, OWNER, credentials=None, lost=True)
    store.store(path, SECOND, after=first)
    assert store.read(path) == StoredCredential(first + 1, OWNER, SECOND)


def test_destroy_removes_path_and_is_idempotent(store: CredentialStore, path: str) -> None:
    store.store(path, FIRST, after=store.reserve(path, OWNER).version)
    store.destroy(path)
    store.destroy(path)
    assert store.read(path) is None


def test_unmanaged_secret_is_read_with_metadata_and_no_credentials(
    store: CredentialStore, server: OpenBaoServer, path: str
) -> None:
    kv2 = server.client(server.root_token).secrets.kv.v2
    kv2.create_or_update_secret(path, {"key": "value"}, mount_point=MOUNT)
    kv2.update_metadata(path, custom_metadata={"team": "billing"}, mount_point=MOUNT)
    assert store.read(path) == StoredCredential(1, {"team": "billing"}, credentials=None)


@pytest.mark.parametrize("call", ["read", "reserve", "store", "destroy"])
@pytest.mark.parametrize("mount", [KV1_MOUNT, MISSING_MOUNT])
def test_kv_v1_or_missing_mount_is_reported(
    server: OpenBaoServer, token_file: Path, path: str, mount: str, call: str
) -> None:
    assert outcome(store_at(server, mount, token_file), call, path) == misconfigured(mount)


@pytest.mark.parametrize("call", ["reserve", "store"])
def test_nothing_is_written_to_a_kv_v1_mount(
    server: OpenBaoServer, token_file: Path, path: str, call: str
) -> None:
    outcome(store_at(server, KV1_MOUNT, token_file), call, path)
    root = server.client(server.root_token)
    with pytest.raises(InvalidPath):
        root.secrets.kv.v1.list_secrets("", mount_point=KV1_MOUNT)


@pytest.mark.parametrize("server", ["openbao"], indirect=True)
def test_openbao_namespaces_are_isolated(
    server: OpenBaoServer, store: CredentialStore, tmp_path: Path, path: str
) -> None:
    root = server.client(server.root_token)
    root.adapter.post("/v1/sys/namespaces/team")
    root.adapter.namespace = "team"
    root.sys.enable_secrets_engine("kv", path=MOUNT, options={"version": "2"})
    rules = f'path "{MOUNT}/*" {{ capabilities = ["create", "read"] }}'
    root.sys.create_or_update_policy("all", rules)
    response = root.auth.token.create(policies=["all"], no_parent=True)
    (tmp_path / "team-token").write_text(response["auth"]["client_token"])
    team = OpenBao(
        address=server.address,
        mount=MOUNT,
        auth=TokenFile(tmp_path / "team-token"),
        ca_file=server.ca_file,
        namespace="team",
    ).bind(Deadline())
    team.store(path, FIRST, after=0)
    assert team.read(path) == StoredCredential(1, {}, FIRST)
    assert store.read(path) is None
