"""Credentials for the API server: certificates, tokens and kubeconfigs."""

import secrets
from dataclasses import dataclass
from pathlib import Path

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from hooks_demo.servers.certificates import Authority
from tests.e2e.node.paths import ADDRESS, API, API_SERVICE, NAME, RUN
from tests.support.cluster.control_plane import write_kubeconfig, write_private

_DNS = "kubernetes.default.svc.cluster.local"
# The kubeconfig's name, the user, and the user's groups.
_USERS = (
    ("admin", "admin", "system:masters"),
    ("kubelet", f"system:node:{NAME}", "system:nodes"),
    ("scheduler", "system:kube-scheduler", ""),
    ("controllers", "system:kube-controller-manager", ""),
    ("proxy", "system:kube-proxy", ""),
    ("dns", "dns", ""),
)


@dataclass(frozen=True, slots=True)
class Identities:
    """The credential files, all readable only by their owner."""

    ca: Path
    api_cert: Path
    api_key: Path
    client_cert: Path
    client_key: Path
    account_key: Path
    account_public_key: Path
    tokens: Path

    def kubeconfig(self, user: str) -> Path:
        """Return the kubeconfig of admin, kubelet, scheduler, controllers, proxy or dns."""
        return RUN / f"{user}.kubeconfig"


def generate() -> Identities:
    """Generate new credentials."""
    authority = Authority(RUN / "pki")
    names = ["localhost", *(".".join(_DNS.split(".")[:length]) for length in range(1, 6))]
    server = authority.issue("apiserver", dns=names, ips=[ADDRESS, API_SERVICE, "127.0.0.1"])
    # The kubelet trusts every client certificate from this CA.
    client = authority.issue("kubelet-client", dns=["kubelet-client"], common_name="kubelet-client")
    private, public = _account_keys()
    identities = Identities(
        ca=authority.ca_file,
        api_cert=server.cert,
        api_key=server.key,
        client_cert=client.cert,
        client_key=client.key,
        account_key=private,
        account_public_key=public,
        tokens=RUN / "tokens.csv",
    )
    _create_users(identities)
    return identities


def _account_keys() -> tuple[Path, Path]:
    """Return the key pair that signs ServiceAccount tokens."""
    key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
    private = key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.NoEncryption(),
    )
    public = key.public_key().public_bytes(
        serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
    )
    return (
        write_private(RUN / "pki" / "accounts.key", private.decode()),
        write_private(RUN / "pki" / "accounts.pub", public.decode()),
    )


def _create_users(identities: Identities) -> None:
    lines = []
    for file, user, groups in _USERS:
        token = secrets.token_urlsafe(24)
        lines.append(f'{token},{user},{user},"{groups}"\n')
        write_kubeconfig(identities.kubeconfig(file), API, identities.ca, {"token": token})
    write_private(identities.tokens, "".join(lines))
