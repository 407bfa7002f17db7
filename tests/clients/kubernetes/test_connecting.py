"""Kubernetes client connections: kubeconfig, ServiceAccount token and TLS trust."""

import ssl
import traceback
from pathlib import Path

import pytest
import trustme
import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from hooks.clients import TENANTS, Kubernetes
from hooks.clients.kubernetes import account, connect
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, Misconfigured, Refused, Unavailable
from hooks_demo.servers.certificates import Authority
from metalocal.cluster.memory import MemoryCluster
from tests.support.api_server import TOKEN, Server
from tests.support.listener import Listener
from tests.support.server.process import kubeconfig

SYSTEM = "Kubernetes"
UNTRUSTED = Refused(
    SYSTEM, "no trusted TLS connection", fix="check the API server's address and CA"
)


def failure(kubernetes: Kubernetes) -> EffectError:
    with pytest.raises(EffectError) as raised:
        kubernetes.get(TENANTS, "orders", "shop")
    return raised.value


def test_certificate_from_unknown_ca_is_rejected(server: Server, tmp_path: Path) -> None:
    other_ca = Authority(tmp_path / "stranger")
    file = Path(kubeconfig(tmp_path, server.url, token=TOKEN))
    ca = f"    server: {server.url}\n    certificate-authority: {other_ca.ca_file}\n"
    file.write_text(file.read_text().replace(f"    server: {server.url}\n", ca))
    assert failure(connect(file).bind(Deadline())) == UNTRUSTED


@pytest.mark.parametrize(
    "content", [None, "", "{", "a: b", "users: [{name: it, user: {token: a-token-in-no-text}}]"]
)
def test_invalid_kubeconfig_is_reported_without_token(tmp_path: Path, content: str | None) -> None:
    file = tmp_path / "kubeconfig"
    if content is not None:
        file.write_text(content)
    with pytest.raises(Misconfigured) as raised:
        connect(file)
    assert raised.value == Misconfigured(
        SYSTEM, "the kubeconfig is missing or cannot be used: set KUBECONFIG to its path"
    )
    assert TOKEN not in "".join(traceback.format_exception(raised.value))


def test_missing_service_account_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    with pytest.raises(Misconfigured) as raised:
        connect(None)
    assert raised.value == Misconfigured(
        SYSTEM,
        "the Pod's ServiceAccount is missing or cannot be used; outside of a cluster set KUBECONFIG"
        " to the path of a kubeconfig file",
    )


class Pod:
    """A Pod's environment variables and ServiceAccount files."""

    def __init__(
        self,
        directory: Path,
        server: Server,
        authority: Authority,
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        self.token = directory / "token"
        self.ca_file = directory / "ca.crt"
        self.ca_file.write_text(authority.ca_file.read_text())
        monkeypatch.setattr(account, "POD", directory)
        host, _, port = server.url.removeprefix("https://").partition(":")
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", host)
        monkeypatch.setenv("KUBERNETES_SERVICE_PORT", port)


@pytest.fixture
def pod(
    tmp_path: Path, server: Server, authority: Authority, monkeypatch: pytest.MonkeyPatch
) -> Pod:
    return Pod(tmp_path, server, authority, monkeypatch)


def test_rotated_service_account_token_is_reloaded(pod: Pod, server: Server) -> None:
    pod.token.write_text(TOKEN)
    kubernetes = connect(None).bind(Deadline())
    first = kubernetes.list(TENANTS)
    server.token = "rotated"
    pod.token.write_text("rotated")
    assert first == []
    assert kubernetes.list(TENANTS) == []


@pytest.mark.parametrize("content", [None, "", f"{TOKEN}\nand more\n"])
def test_unusable_token_is_reported_without_its_value(pod: Pod, content: str | None) -> None:
    pod.token.write_text(TOKEN)
    kubernetes = connect(None).bind(Deadline())
    pod.token.unlink()
    if content is not None:
        pod.token.write_text(content)
    error = failure(kubernetes)
    assert error == Misconfigured(
        SYSTEM, "the token of the Pod is missing, empty or holds something else"
    )
    assert TOKEN not in "".join(traceback.format_exception(error))


def test_missing_ca_file_is_reported(pod: Pod) -> None:
    pod.token.write_text(TOKEN)
    kubernetes = connect(None).bind(Deadline())
    pod.ca_file.unlink()
    expected = Misconfigured(SYSTEM, "cannot read the CA or the client certificate")
    assert failure(kubernetes) == expected


def without_key_usage(ca_file: Path) -> ssl.SSLContext:
    """Write a CA without a key usage extension; return the context of a server that it signed."""
    ca = trustme.CA()
    usual = x509.load_pem_x509_certificate(ca.cert_pem.bytes())
    key = serialization.load_pem_private_key(ca.private_key_pem.bytes(), None)
    validity = usual.not_valid_before_utc, usual.not_valid_after_utc
    old = (
        x509.CertificateBuilder(usual.issuer, usual.subject, key.public_key(), 1, *validity)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .sign(key, hashes.SHA256())
    )
    ca_file.write_bytes(old.public_bytes(serialization.Encoding.PEM))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    ca.issue_cert("127.0.0.1").configure_cert(context)
    return context


def test_ca_without_key_usage_is_trusted(cluster: MemoryCluster, tmp_path: Path) -> None:
    """Python rejects such a CA by default."""
    ca_file = tmp_path / "old-ca.pem"
    with Server(cluster, tls=without_key_usage(ca_file), ca_file=ca_file, token=TOKEN) as server:
        assert connect(server.kubeconfig(tmp_path / "config")).bind(Deadline()).list(TENANTS) == []


def client(server: Server, directory: Path, fields: dict[str, object]) -> Kubernetes:
    """Return a client whose kubeconfig has more fields in its cluster."""
    file = server.kubeconfig(directory / "kubeconfig")
    document = yaml.safe_load(file.read_text())
    document["clusters"][0]["cluster"] |= fields
    file.write_text(yaml.safe_dump(document))
    return connect(file).bind(Deadline())


def test_kubeconfig_selects_how_certificate_is_verified(server: Server, tmp_path: Path) -> None:
    named: dict[str, object] = {"tls-server-name": "elsewhere.test"}
    assert failure(client(server, tmp_path, named)) == UNTRUSTED
    assert client(server, tmp_path, named | {"insecure-skip-tls-verify": True}).list(TENANTS) == []


def test_only_proxy_of_kubeconfig_is_used(
    server: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with Listener(b"HTTP/1.1 403 Forbidden\r\n\r\n") as proxy:
        for name in ("https_proxy", "all_proxy"):
            monkeypatch.setenv(name, proxy.url)
        monkeypatch.setenv("no_proxy", "elsewhere.test")
        assert client(server, tmp_path, {}).list(TENANTS) == []
        assert proxy.seen == []
        monkeypatch.setenv("no_proxy", "*")
        proxied = client(server, tmp_path, {"proxy-url": proxy.url})
        assert failure(proxied) == Unavailable(SYSTEM, "no connection")
    assert [sent.split()[:2] for sent in proxy.seen] == [
        [b"CONNECT", b"127.0.0.1:%d" % server.port]
    ]
