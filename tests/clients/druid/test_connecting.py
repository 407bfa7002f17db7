"""Connections to the Druid Router: TLS trust and credentials."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization

from hooks.clients.druid import DruidClusters
from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import (
    BasicAuth,
    ProtocolError,
    Router,
    Untrusted,
)
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
from hooks_demo.druid.server import Behaviour, DruidServer, User
from hooks_demo.servers.certificates import Authority
from metalocal.http_server import HttpServer, Response
from tests.support.listener import resolve_only

LOGIN = BasicAuth("operator", 'pä:ss "w"\n')
NO_TLS = Untrusted(
    "Druid",
    "no trusted TLS connection",
    fix="check the Router's port, its certificate's names, the CA and "
    "whether it requires mutual TLS",
)


def clusters(ca_file: Path | None = None) -> DruidClusters:
    return DruidClusters(ca_file=ca_file)


def cluster(router: Router, *, ca_file: Path | None = None) -> Cluster:
    return clusters(ca_file).bind(Deadline()).cluster(router, None)


def failure(client: Cluster) -> EffectError:
    with pytest.raises(EffectError) as raised:
        client.running_tasks("any")
    return raised.value


@pytest.fixture
def secure(authority: Authority) -> Iterator[DruidServer]:
    certificate = authority.issue("router", ips=["127.0.0.1"])
    with DruidServer(certificate=certificate) as server:
        yield server


def test_absolute_host_is_resolved_without_search_domains(monkeypatch: pytest.MonkeyPatch) -> None:
    with DruidServer() as server:
        router = Router(server.url.replace("127.0.0.1", "router.test"), is_absolute=True)
        resolve_only(monkeypatch, "router.test.")
        assert cluster(router).running_tasks("any") == ()


def test_router_is_verified_with_its_own_ca(secure: DruidServer, authority: Authority) -> None:
    router = Router(secure.url, ca_pem=authority.ca_file.read_bytes())
    assert cluster(router).running_tasks("any") == ()


def test_router_without_ca_falls_back_to_ca_file(secure: DruidServer, authority: Authority) -> None:
    assert cluster(Router(secure.url), ca_file=authority.ca_file).running_tasks("any") == ()


def test_replaced_ca_file_is_reloaded(
    secure: DruidServer, authority: Authority, untrusted_ca: Authority, tmp_path: Path
) -> None:
    ca_file = tmp_path / "ca.pem"
    ca_file.write_bytes(untrusted_ca.ca_file.read_bytes())
    process = clusters(ca_file)
    client = process.bind(Deadline()).cluster(Router(secure.url), None)
    assert failure(client) == NO_TLS
    ca_file.write_bytes(authority.ca_file.read_bytes())
    assert client.running_tasks("any") == ()


def test_certificate_from_unknown_ca_is_rejected(secure: DruidServer) -> None:
    assert failure(cluster(Router(secure.url))) == NO_TLS
    assert secure.seen == []


def test_router_ca_overrides_ca_file(
    secure: DruidServer, authority: Authority, untrusted_ca: Authority
) -> None:
    router = Router(secure.url, ca_pem=untrusted_ca.ca_file.read_bytes())
    assert failure(cluster(router, ca_file=authority.ca_file)) == NO_TLS


def test_verification_is_skipped_only_when_disabled(
    secure: DruidServer, untrusted_ca: Authority
) -> None:
    process = clusters(untrusted_ca.ca_file).bind(Deadline())
    router = Router(secure.url)
    assert process.cluster(replace(router, verify=False), None).running_tasks("any") == ()
    assert failure(process.cluster(router, None)) == NO_TLS


@pytest.fixture
def mutual(authority: Authority) -> Iterator[DruidServer]:
    """A Router that requires a client certificate from its own CA."""
    certificate = authority.issue("mutual", ips=["127.0.0.1"])
    with DruidServer(certificate=certificate, client_ca=authority.ca_file) as server:
        yield server


def test_mutual_tls_requires_client_certificate(mutual: DruidServer, authority: Authority) -> None:
    router = Router(mutual.url, ca_pem=authority.ca_file.read_bytes())
    files = authority.issue("hooks", dns=["hooks"])
    ours = (files.cert.read_bytes(), files.key.read_bytes())
    assert cluster(replace(router, client_pem=ours)).running_tasks("any") == ()
    assert failure(cluster(router)) == NO_TLS


def test_untrusted_client_certificate_is_rejected(
    mutual: DruidServer, authority: Authority, untrusted_ca: Authority
) -> None:
    files = untrusted_ca.issue("hooks", dns=["hooks"])
    theirs = (files.cert.read_bytes(), files.key.read_bytes())
    router = Router(mutual.url, ca_pem=authority.ca_file.read_bytes(), client_pem=theirs)
    assert failure(cluster(router)) == NO_TLS


def encrypted(key: bytes) -> bytes:
    parsed = serialization.load_pem_private_key(key, None)
    return parsed.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.BestAvailableEncryption(b"a-password"),
    )


@pytest.mark.parametrize("kind", ["encrypted", "another", "none"])
def test_unusable_client_key_is_reported(
    mutual: DruidServer, authority: Authority, kind: str
) -> None:
    files = authority.issue("hooks", dns=["hooks"])
    other = authority.issue("other", dns=["other"])
    keys = {
        "encrypted": encrypted(files.key.read_bytes()),
        "another": other.key.read_bytes(),
        "none": b"no key",
    }
    router = Router(
        mutual.url,
        ca_pem=authority.ca_file.read_bytes(),
        client_pem=(files.cert.read_bytes(), keys[kind]),
    )
    unusable = Untrusted("Druid", "the client certificate or its key is invalid")
    assert failure(cluster(router)) == unusable


@pytest.mark.parametrize("ca_pem", [b"", b"no certificate", "kein Zertifikät".encode()])
def test_ca_bundle_without_certificate_is_reported(secure: DruidServer, ca_pem: bytes) -> None:
    none = Untrusted("Druid", "the CA bundle contains no PEM certificate")
    assert failure(cluster(Router(secure.url, ca_pem=ca_pem))) == none


def test_ca_bundle_may_contain_non_ascii_comments(
    secure: DruidServer, authority: Authority
) -> None:
    ca_pem = "# Autorité\n".encode() + authority.ca_file.read_bytes()
    assert cluster(Router(secure.url, ca_pem=ca_pem)).running_tasks("any") == ()


def test_missing_ca_file_is_reported(secure: DruidServer) -> None:
    client = cluster(Router(secure.url), ca_file=Path("/nowhere"))
    assert failure(client) == Untrusted("Druid", "DRUID_CA_FILE cannot be read")


def test_https_to_plaintext_router_is_untrusted(server: DruidServer) -> None:
    url = server.url.replace("http:", "https:")
    assert failure(cluster(Router(url))) == NO_TLS
    assert server.seen == []


def test_client_reconnects_after_router_restart() -> None:
    """The pool still has a connection to the previous Router."""
    nothing = Response.of([])
    with HttpServer(lambda _request: nothing) as before:
        client = cluster(Router(before.url))
        assert client.running_tasks("any") == ()
    with HttpServer(lambda _request: nothing, address=("127.0.0.1", before.port)):
        assert client.running_tasks("any") == ()


def test_invalid_url_is_reported() -> None:
    expected = ProtocolError("Druid", "the address is not a valid URL")
    assert failure(cluster(Router("router:8888"))) == expected


def test_password_may_contain_special_characters() -> None:
    with DruidServer(Behaviour(users={LOGIN.username: User(LOGIN.password)})) as server:
        client = clusters().bind(Deadline()).cluster(Router(server.url), LOGIN)
        assert client.running_tasks("any") == ()


def test_threads_share_connections_but_not_credentials(server: DruidServer) -> None:
    logins = [BasicAuth(f"user-{number}", f"password-{number}") for number in range(8)]
    server.behaviour.users = {
        login.username: User(login.password, write=login.username) for login in logins
    }
    process = clusters()

    def write(login: BasicAuth) -> list[str | None]:
        client = process.bind(Deadline()).cluster(Router(server.url), login)
        return [client.set_rules(login.username, []).id for _ in range(20)]

    with ThreadPoolExecutor(len(logins)) as pool:
        written = list(pool.map(write, logins))
    assert written == [[login.username] * 20 for login in logins]
