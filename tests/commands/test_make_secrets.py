"""`hooks make-secrets` generates the hook token and certificate once, even concurrently."""

import base64
import ssl
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path

import pytest

from hooks.__main__ import main
from hooks.commands.make_secrets import CERTIFICATE, TOKEN
from hooks.shared.manifests import Manifest
from hooks_demo.servers.certificates import Authority
from metalocal.cluster.kinds import SECRET
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from tests.support.missing import require

NAMESPACE = "hooks-of-ours"


@pytest.fixture
def cluster() -> MemoryCluster:
    now = datetime(2026, 1, 1, tzinfo=UTC)
    cluster = MemoryCluster([], lambda: now, namespaces=[NAMESPACE])
    for name in (TOKEN, CERTIFICATE):
        metadata = {"name": name, "namespace": NAMESPACE}
        cluster.create({"apiVersion": "v1", "kind": "Secret", "metadata": metadata})
    return cluster


@pytest.fixture(autouse=True)
def _api_server(
    cluster: MemoryCluster,
    authority: Authority,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> Iterator[None]:
    certificate = authority.issue("api", dns=["localhost"], ips=["127.0.0.1"])
    with ApiServer(
        cluster, tls=certificate.context(), ca_file=authority.ca_file, token="t"
    ) as server:
        monkeypatch.setenv("KUBECONFIG", str(server.kubeconfig(tmp_path / "kubeconfig")))
        yield


def make_secrets(*_: object) -> int:
    """Run what the init container of a Pod runs."""
    return main(["make-secrets", NAMESPACE, "127.0.0.1"])


def secret_data(cluster: MemoryCluster, name: str) -> dict[str, str]:
    found: Manifest | None = cluster.get(SECRET, NAMESPACE, name)
    assert found is not None
    return {key: base64.b64decode(text).decode() for key, text in found["data"].items()}


def test_concurrent_runs_generate_one_token_and_certificate(
    cluster: MemoryCluster, tmp_path: Path
) -> None:
    require("openssl")
    with ThreadPoolExecutor(2) as pods:
        codes = list(pods.map(make_secrets, range(2)))
        assert codes == [0, 0]
    token = secret_data(cluster, TOKEN)
    pair = secret_data(cluster, CERTIFICATE)
    assert token["token"] == token["previous"]
    assert len(token["token"]) == 64
    for key, text in pair.items():
        (tmp_path / key).write_text(text)
    ssl.create_default_context().load_cert_chain(tmp_path / "tls.crt", tmp_path / "tls.key")
    code = make_secrets()
    assert code == 0
    assert secret_data(cluster, TOKEN) == token
    assert secret_data(cluster, CERTIFICATE) == pair


def test_missing_secret_is_reported_as_error(
    cluster: MemoryCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.delete(SECRET, NAMESPACE, TOKEN)
    code = make_secrets()
    assert code == 2
    assert (
        f"Secret {TOKEN} not found in namespace {NAMESPACE}: apply the" in capsys.readouterr().err
    )
