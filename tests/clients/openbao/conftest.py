"""Each test runs on a real OpenBao and a real Vault; a proxy injects faults."""

import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest

from hooks.clients import CredentialStore
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.core.deadline import Deadline
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from metalocal.http_server import HttpServer
from tests.support.openbao import BASE, KV1_MOUNT, RULES, fault_proxy
from tests.support.server.process import TEST_SECONDS


def with_kv1_mount(server: OpenBaoServer) -> OpenBaoServer:
    root = server.client(server.root_token)
    root.sys.enable_secrets_engine("kv", path=KV1_MOUNT, options={"version": "1"})
    return server


@pytest.fixture(scope="session")
def openbao_server(
    tmp_path_factory: pytest.TempPathFactory, authority: Authority
) -> Iterator[OpenBaoServer]:
    with OpenBaoServer.start(tmp_path_factory.mktemp("openbao"), authority) as server:
        yield with_kv1_mount(server)


@pytest.fixture(scope="session")
def vault_server(vault: OpenBaoServer) -> OpenBaoServer:
    return with_kv1_mount(vault)


@pytest.fixture(params=["openbao", "vault"])
def server(openbao_server: OpenBaoServer, request: pytest.FixtureRequest) -> OpenBaoServer:
    return request.getfixturevalue("vault_server") if request.param == "vault" else openbao_server


@pytest.fixture
def token(server: OpenBaoServer) -> str:
    """A token with exactly the documented policy."""
    return server.token(RULES)


@pytest.fixture
def token_file(tmp_path: Path, token: str) -> Path:
    file = tmp_path / "token"
    file.write_text(f"{token}\n")
    return file


@pytest.fixture
def openbao(server: OpenBaoServer, token_file: Path) -> OpenBao:
    return OpenBao(
        address=server.address, mount=MOUNT, auth=TokenFile(token_file), ca_file=server.ca_file
    )


@pytest.fixture
def store(openbao: OpenBao) -> CredentialStore:
    return openbao.bind(Deadline(TEST_SECONDS))


@pytest.fixture
def path() -> str:
    """An unused path."""
    return f"{BASE}/shop/orders-{uuid.uuid4().hex[:8]}"


@pytest.fixture
def proxy(server: OpenBaoServer) -> Iterator[HttpServer]:
    with fault_proxy(server) as proxy:
        yield proxy


@pytest.fixture
def fronted(proxy: HttpServer, token_file: Path) -> CredentialStore:
    """A client that connects through the proxy."""
    behind = OpenBao(address=proxy.url, mount=MOUNT, auth=TokenFile(token_file))
    return behind.bind(Deadline(TEST_SECONDS))
