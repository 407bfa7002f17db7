"""Wiring: token and CA files, and the whole application with its real clients."""

import json
from functools import cache
from pathlib import Path

import pytest
import trustme
from structlog.testing import capture_logs

from hooks import application, wiring
from hooks.clients.openbao import AppRole
from hooks.serving.tokens import TokenFiles
from hooks.settings import Settings
from hooks.settings.ca_files import CaCertificates
from tests.support.server.process import environ, kubeconfig
from tests.support.server.stubs import bearer


def rotate(path: Path, text: str) -> None:
    """Replace a file by renaming another, as the kubelet updates a mounted Secret."""
    fresh = path.with_suffix(".new")
    fresh.write_text(text)
    fresh.replace(path)


def test_token_files_are_read_and_stripped(tmp_path: Path) -> None:
    old, new = tmp_path / "old", tmp_path / "new"
    old.write_text("old-token\n")
    new.write_text(" new-token ")
    assert TokenFiles([old, new])() == [b"old-token", b"new-token"]


def test_token_is_rotated_without_restart(tmp_path: Path) -> None:
    path = tmp_path / "token"
    path.write_text("one")
    tokens = TokenFiles([path])
    assert tokens() == [b"one"]
    rotate(path, "two")
    assert tokens() == [b"two"]
    path.write_text("three")
    assert tokens() == [b"three"]


@pytest.mark.parametrize("gone", [True, False])
def test_removed_token_is_revoked_and_logged_once(
    tmp_path: Path,
    gone: bool,  # noqa: FBT001  a table
) -> None:
    kept, path = tmp_path / "kept", tmp_path / "token"
    kept.write_text("kept")
    path.write_text("one")
    tokens = TokenFiles([kept, path])
    assert tokens() == [b"kept", b"one"]
    if gone:
        path.unlink()
    else:
        rotate(path, "\n")
    with capture_logs() as logs:
        first = tokens()
        second = tokens()
    assert first == [b"kept"]
    assert second == [b"kept"]
    assert logs == [{"event": "token_file_unusable", "log_level": "warning", "path": str(path)}]
    rotate(path, "two")
    assert tokens() == [b"kept", b"two"]


@cache
def certificate(name: str) -> str:
    return trustme.CA(organization_name=name).cert_pem.bytes().decode()


def test_replaced_ca_file_is_reloaded_without_restart(tmp_path: Path) -> None:
    path = tmp_path / "ca.crt"
    path.write_text(f"# the old one\n{certificate('old')}\n{certificate('new')}")
    env = environ(tmp_path) | {"POSTGRES_CA_FILE": str(path)}
    authorities = wiring.tenant_config(Settings.from_env(env)).authorities
    assert authorities() == certificate("old") + certificate("new")
    rotate(path, certificate("new"))
    assert authorities() == certificate("new")


@pytest.mark.parametrize("text", [None, "", certificate("big") * 500], ids=["gone", "empty", "big"])
def test_unusable_ca_file_keeps_last_bundle_and_is_logged_once(
    tmp_path: Path, text: str | None
) -> None:
    path = tmp_path / "ca.crt"
    path.write_text(certificate("good"))
    authorities = CaCertificates(path)
    path.unlink()
    if text is not None:
        path.write_text(text)
    with capture_logs() as logs:
        first = authorities()
        second = authorities()
    assert first == certificate("good")
    assert second == certificate("good")
    assert [(log["event"], log["path"]) for log in logs] == [("ca_file_unusable", str(path))]
    rotate(path, certificate("better"))
    assert authorities() == certificate("better")


def parent(kind: str, **spec: object) -> bytes:
    meta = {"name": "main", "namespace": "a", "uid": "u-1", "generation": 1}
    version = "database.ddupan.top/v1alpha1"
    return json.dumps(
        {"parent": {"apiVersion": version, "kind": kind, "metadata": meta, "spec": spec}}
    ).encode()


def test_application_responds_with_all_dependencies_down(tmp_path: Path) -> None:
    settings = Settings.from_env(environ(tmp_path) | {"KUBECONFIG": kubeconfig(tmp_path)})
    client = application.build(settings).wsgi.test_client()
    endpoint = {
        "host": "db.example.org",
        "hostaddr": "127.0.0.1",
        "port": 1,
        "database": "postgres",
        "sslMode": "verify-full",
    }
    secret = {"name": "admin", "usernameKey": "username", "passwordKey": "password"}
    instance = parent("PostgreSQLInstance", endpoint=endpoint, adminCredentialRef=secret)
    tenant = parent("PostgreSQLTenant", instanceRef="main", databaseName="shop")
    responses = {
        path: client.post(path, data=body, headers=bearer())
        for path, body in {
            "/instance/sync": instance,
            "/instance/customize": instance,
            "/tenant/sync": tenant,
            "/tenant/customize": tenant,
        }.items()
    }
    assert {path: response.status_code for path, response in responses.items()} == {
        "/instance/sync": 503,
        "/instance/customize": 200,
        "/tenant/sync": 503,
        "/tenant/customize": 200,
    }
    assert responses["/instance/sync"].get_json()["code"] == "ParentUnread"
    assert client.get("/readyz").status_code == 200
    # The other components are not enabled.
    others = [client.post(f"/{name}/sync", headers=bearer()) for name in ("ingestion", "initsql")]
    assert [response.status_code for response in others] == [404, 404]


def test_approle_auth_uses_configured_files(tmp_path: Path) -> None:
    role, secret = tmp_path / "role-id", tmp_path / "secret-id"
    for file in (role, secret):
        file.write_text(file.name)
    env = {"OPENBAO_ROLE_ID_FILE": str(role), "OPENBAO_SECRET_ID_FILE": str(secret)}
    settings = Settings.from_env(environ(tmp_path) | env | {"OPENBAO_AUTH": "approle"})
    assert wiring.openbao_auth(settings) == AppRole(role, secret, mount="approle")


def test_ca_file_in_utf_16_is_reported_at_the_start(tmp_path: Path) -> None:
    path = tmp_path / "ca.crt"
    path.write_text(certificate("good"), encoding="utf-16")
    with capture_logs() as logs:
        CaCertificates(path)
    (log,) = logs
    assert "UTF-16" in log["problem"]
