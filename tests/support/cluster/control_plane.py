"""A Kubernetes control plane on loopback: etcd, kube-apiserver and kube-controller-manager.

There is no node, so Pods are admitted and stay Pending. The audit log records every request to the
API server, without bodies.
"""

import secrets
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import requests
import yaml
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from hooks.shared.manifests import Manifest
from hooks_demo.servers.certificates import Authority
from metalocal.processes import free_port
from metalocal.remote.control_plane import etcd, running
from tests.support.server.process import records
from tests.support.tools.programs import program

_CONTROLLERS = "system:kube-controller-manager"
_ISSUER = "https://kubernetes.default.svc.cluster.local"
_SERVICES = "10.96.0.0/24"


@dataclass(frozen=True)
class ControlPlane:
    """A running API server; `started` creates one."""

    url: str
    ca_file: Path
    kubeconfig: Path
    audit_file: Path

    def kubeconfig_of(self, path: Path, token: Path | str) -> Path:
        """Write a kubeconfig for a token. Clients reread a token that is given as a file."""
        user = {"tokenFile": str(token)} if isinstance(token, Path) else {"token": token}
        return write_kubeconfig(path, self.url, self.ca_file, user)

    def audited(self) -> list[Manifest]:
        """Return the audit events of all completed requests."""
        return records(self.audit_file)


@contextmanager
def started(directory: Path, authority: Authority) -> Iterator[ControlPlane]:
    """Start the three components and wait until they work; leaving the block stops them."""
    directory.mkdir(parents=True, exist_ok=True)
    tokens = {name: secrets.token_urlsafe(24) for name in ("admin", _CONTROLLERS)}
    with (
        etcd(program("etcd"), directory) as storage,
        _api_server(directory, authority, storage, tokens) as control_plane,
        _controller_manager(directory, control_plane, tokens["admin"]),
    ):
        yield control_plane


@contextmanager
def _api_server(
    directory: Path, authority: Authority, storage: str, tokens: Mapping[str, str]
) -> Iterator[ControlPlane]:
    port = free_port()
    control_plane = ControlPlane(
        url=f"https://127.0.0.1:{port}",
        ca_file=authority.ca_file,
        kubeconfig=directory / "admin.kubeconfig",
        audit_file=directory / "audit.log",
    )
    control_plane.kubeconfig_of(control_plane.kubeconfig, tokens["admin"])
    control_plane.kubeconfig_of(directory / "controllers.kubeconfig", tokens[_CONTROLLERS])
    flags = _flags(directory, authority, tokens) | {
        "etcd-servers": storage,
        "secure-port": port,
        "audit-log-path": control_plane.audit_file,
    }
    with running(program("kube-apiserver"), flags, directory) as process:
        process.wait_until(
            lambda: _get(control_plane, tokens["admin"], "/readyz").ok,
            despite=(requests.RequestException,),
        )
        yield control_plane


def _get(control_plane: ControlPlane, token: str, path: str) -> requests.Response:
    headers = {"Authorization": f"Bearer {token}"}
    url = control_plane.url + path
    ca_file = str(control_plane.ca_file)
    return requests.get(url, headers=headers, verify=ca_file, timeout=5)


def _flags(directory: Path, authority: Authority, tokens: Mapping[str, str]) -> dict[str, object]:
    certificate = authority.issue("kubernetes", dns=["localhost"], ips=["127.0.0.1"])
    rows = (f'{token},{name},{name},"{_group(name)}"\n' for name, token in tokens.items())
    policy = {
        "apiVersion": "audit.k8s.io/v1",
        "kind": "Policy",
        "omitStages": ["RequestReceived"],
        "rules": [{"level": "Metadata"}],
    }
    key = write_private(directory / "accounts.key", _rsa_key())
    return {
        "bind-address": "127.0.0.1",
        # Loopback cannot be the endpoint of the Service kubernetes.
        "endpoint-reconciler-type": "none",
        "cert-dir": directory,
        "tls-cert-file": certificate.cert,
        "tls-private-key-file": certificate.key,
        "token-auth-file": write_private(directory / "tokens.csv", "".join(rows)),
        "authorization-mode": "RBAC",
        "service-account-issuer": _ISSUER,
        "service-account-key-file": key,
        "service-account-signing-key-file": key,
        "service-cluster-ip-range": _SERVICES,
        "audit-policy-file": write_private(directory / "audit.yaml", yaml.safe_dump(policy)),
    }


def _group(name: str) -> str:
    return "system:masters" if name == "admin" else ""


@contextmanager
def _controller_manager(directory: Path, control_plane: ControlPlane, token: str) -> Iterator[None]:
    kubeconfig = directory / "controllers.kubeconfig"
    flags = {
        "kubeconfig": kubeconfig,
        "authentication-kubeconfig": kubeconfig,
        "authentication-skip-lookup": "true",
        "authorization-kubeconfig": kubeconfig,
        "bind-address": "127.0.0.1",
        "secure-port": free_port(),
        "cert-dir": directory,
        "leader-elect": "false",
        "root-ca-file": control_plane.ca_file,
        "service-account-private-key-file": directory / "accounts.key",
        "use-service-account-credentials": "true",
        # With the default of 20 requests per second, it takes four seconds longer to start.
        "kube-api-qps": 300,
        "kube-api-burst": 600,
    }
    with running(program("kube-controller-manager"), flags, directory) as process:
        # A Pod is refused until its ServiceAccount exists.
        account = "/api/v1/namespaces/default/serviceaccounts/default"
        process.wait_until(
            lambda: _get(control_plane, token, account).ok, despite=(requests.RequestException,)
        )
        yield


def write_kubeconfig(path: Path, url: str, ca_file: Path, user: Mapping[str, str]) -> Path:
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [
            {"name": "test", "cluster": {"server": url, "certificate-authority": str(ca_file)}}
        ],
        "users": [{"name": "test", "user": dict(user)}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    return write_private(path, yaml.safe_dump(config))


def write_private(path: Path, text: str) -> Path:
    path.touch(mode=0o600)
    path.write_text(text)
    return path


def _rsa_key() -> str:
    key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
    return key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.TraditionalOpenSSL,
        serialization.NoEncryption(),
    ).decode()
