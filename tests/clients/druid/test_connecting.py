"""Which Routers are talked to, which are not trusted, and who learns the password."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization

from hooks.clients import Credentials
from hooks.clients.druid import DruidClusters
from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import (
    DruidUnavailable,
    ProtocolError,
    Redirected,
    Router,
    Untrusted,
)
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
from hooks_demo.druid.server import Conduct, DruidServer, Fault, User
from hooks_demo.servers.certificates import Authority
from metalocal.http_server import Answer, HttpServer
from metalocal.processes import free_port

LOGIN = Credentials("operator", 'pä:ss "w"\n')
NO_TLS = Untrusted(
    "Druid",
    "no trusted TLS connection: check the Router's port, its certificate's names, the CA and "
    "whether it requires mutual TLS",
)


def clusters(ca_file: Path | None = None) -> DruidClusters:
    return DruidClusters(ca_file=ca_file)


def cluster(router: Router, *, ca_file: Path | None = None) -> Cluster:
    return clusters(ca_file).bind(Deadline()).cluster(router, None)


def failure(asked: Cluster) -> EffectError:
    with pytest.raises(EffectError) as raised:
        asked.running_tasks("any")
    return raised.value


@pytest.fixture
def secure(authority: Authority) -> Iterator[DruidServer]:
    certificate = authority.issue("router", ips=["127.0.0.1"])
    with DruidServer(certificate=certificate) as server:
        yield server


def test_a_router_brings_its_own_ca(secure: DruidServer, authority: Authority) -> None:
    router = Router(secure.url, ca_pem=authority.ca_file.read_bytes())
    assert cluster(router).running_tasks("any") == ()


def test_a_router_without_a_ca_is_trusted_by_the_deployments(
    secure: DruidServer, authority: Authority
) -> None:
    assert cluster(Router(secure.url), ca_file=authority.ca_file).running_tasks("any") == ()


def test_the_deployments_ca_may_be_replaced(
    secure: DruidServer, authority: Authority, stranger: Authority, tmp_path: Path
) -> None:
    ca_file = tmp_path / "ca.pem"
    ca_file.write_bytes(stranger.ca_file.read_bytes())
    process = clusters(ca_file)
    asked = process.bind(Deadline()).cluster(Router(secure.url), None)
    assert failure(asked) == NO_TLS
    ca_file.write_bytes(authority.ca_file.read_bytes())
    assert asked.running_tasks("any") == ()


def test_a_stranger_is_not_trusted(secure: DruidServer) -> None:
    assert failure(cluster(Router(secure.url))) == NO_TLS
    assert secure.seen == []


def test_a_routers_own_ca_is_the_only_one(
    secure: DruidServer, authority: Authority, stranger: Authority
) -> None:
    router = Router(secure.url, ca_pem=stranger.ca_file.read_bytes())
    assert failure(cluster(router, ca_file=authority.ca_file)) == NO_TLS


def test_a_certificate_for_another_name_is_not_trusted(authority: Authority) -> None:
    certificate = authority.issue("elsewhere", dns=["elsewhere.test"])
    with DruidServer(certificate=certificate) as server:
        router = Router(server.url, ca_pem=authority.ca_file.read_bytes())
        assert failure(cluster(router)) == NO_TLS


def test_a_certificate_is_believed_unseen_only_where_spec_says_so(
    secure: DruidServer, stranger: Authority
) -> None:
    process = clusters(stranger.ca_file).bind(Deadline())
    router = Router(secure.url)
    assert process.cluster(replace(router, verify=False), None).running_tasks("any") == ()
    assert failure(process.cluster(router, None)) == NO_TLS


@pytest.fixture
def mutual(authority: Authority) -> Iterator[DruidServer]:
    """A Router that asks for a certificate of its own authority."""
    certificate = authority.issue("mutual", ips=["127.0.0.1"])
    with DruidServer(certificate=certificate, client_ca=authority.ca_file) as server:
        yield server


def test_a_router_may_want_a_certificate_of_ours(mutual: DruidServer, authority: Authority) -> None:
    router = Router(mutual.url, ca_pem=authority.ca_file.read_bytes())
    files = authority.issue("hooks", dns=["hooks"])
    ours = (files.cert.read_bytes(), files.key.read_bytes())
    assert cluster(replace(router, client_pem=ours)).running_tasks("any") == ()
    assert failure(cluster(router)) == NO_TLS


def test_our_certificate_may_not_be_trusted(
    mutual: DruidServer, authority: Authority, stranger: Authority
) -> None:
    files = stranger.issue("hooks", dns=["hooks"])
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
def test_a_key_that_cannot_be_used_is_named(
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
def test_a_ca_that_is_none_is_named(secure: DruidServer, ca_pem: bytes) -> None:
    none = Untrusted("Druid", "the CA bundle contains no PEM certificate")
    assert failure(cluster(Router(secure.url, ca_pem=ca_pem))) == none


def test_people_write_what_they_like_beside_a_certificate(
    secure: DruidServer, authority: Authority
) -> None:
    ca_pem = "# Autorité\n".encode() + authority.ca_file.read_bytes()
    assert cluster(Router(secure.url, ca_pem=ca_pem)).running_tasks("any") == ()


def test_a_missing_ca_file_is_named(secure: DruidServer) -> None:
    asked = cluster(Router(secure.url), ca_file=Path("/nowhere"))
    assert failure(asked) == Untrusted("Druid", "DRUID_CA_FILE cannot be read")


def test_a_router_without_tls_is_not_trusted(server: DruidServer) -> None:
    url = server.url.replace("http:", "https:")
    assert failure(cluster(Router(url))) == NO_TLS
    assert server.seen == []


@pytest.mark.parametrize("host", ["127.0.0.1", "router.no-such-namespace.invalid"])
def test_a_place_where_nobody_listens_is_unavailable(host: str) -> None:
    nobody = cluster(Router(f"http://{host}:{free_port()}"))
    assert failure(nobody) == DruidUnavailable("Druid", "no connection")


def test_a_router_that_was_restarted_is_asked_anew() -> None:
    """The connection to the one before is still kept."""
    nothing = Answer.of([])
    with HttpServer(lambda _request: nothing) as before:
        asked = cluster(Router(before.url))
        assert asked.running_tasks("any") == ()
    with HttpServer(lambda _request: nothing, address=("127.0.0.1", before.port)):
        assert asked.running_tasks("any") == ()


@pytest.mark.parametrize("url", ["router:8888", "http://", "ftp://router", "http://[::1"])
def test_an_address_that_is_none_is_named(url: str) -> None:
    assert failure(cluster(Router(url))) == ProtocolError("Druid", "the address is not a valid URL")


def test_a_password_may_hold_anything() -> None:
    with DruidServer(Conduct(users={LOGIN.username: User(LOGIN.password)})) as server:
        asked = clusters().bind(Deadline()).cluster(Router(server.url), LOGIN)
        assert asked.running_tasks("any") == ()


@pytest.mark.parametrize("status", [301, 302, 307, 308])
def test_nobody_else_gets_what_was_meant_for_the_router(server: DruidServer, status: int) -> None:
    with DruidServer() as elsewhere:
        server.faults.append(
            Fault(status=status, headers={"Location": f"{elsewhere.url}/druid/indexer/v1/task"})
        )
        asked = clusters().bind(Deadline()).cluster(Router(server.url), LOGIN)
        with pytest.raises(Redirected) as raised:
            asked.submit("task", b"{}")
        assert raised.value == Redirected(
            "Druid",
            "unexpected redirect: point the Service at the Router, not at an Overlord",
            code=str(status),
        )
        assert elsewhere.seen == []


def test_threads_share_the_connections_and_not_the_logins(server: DruidServer) -> None:
    logins = [Credentials(f"user-{number}", f"password-{number}") for number in range(8)]
    server.conduct.users = {
        login.username: User(login.password, write=login.username) for login in logins
    }
    process = clusters()

    def write(login: Credentials) -> list[str | None]:
        asked = process.bind(Deadline()).cluster(Router(server.url), login)
        return [asked.set_rules(login.username, []).id for _ in range(20)]

    with ThreadPoolExecutor(len(logins)) as pool:
        written = list(pool.map(write, logins))
    assert written == [[login.username] * 20 for login in logins]
