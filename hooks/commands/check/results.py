"""The names of the checks, in the order of the output, and their results.

The docstrings of the names become docs/reference/checks.md.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

KUBERNETES = "Kubernetes"
"""The API server responds, and its version is 1.32 or later."""
METACONTROLLER = "Metacontroller"
"""Its CRDs are installed, and its Pods are ready."""
METACONTROLLER_VERSION = "MetacontrollerVersion"
"""Its image tag is 4.17.2 or later."""
METACONTROLLER_FLAGS = "MetacontrollerFlags"
"""It has `--client-go-qps` 100 and `--client-go-burst` 200 or more, a `--zap-log-level` below 6, no
`--zap-devel`, the default `--apply-strategy`, and `--leader-election` if it has several replicas.
"""
EXTERNAL_SECRETS = "ExternalSecrets"
"""Its CRDs serve `external-secrets.io/v1`, and its Pods are ready."""
EXTERNAL_SECRETS_VERSION = "ExternalSecretsVersion"
"""Its image tag is 0.17.0 or later. Earlier versions share a cached token between namespaces, so
one can read another's passwords.
"""
EXTERNAL_SECRETS_FLAGS = "ExternalSecretsFlags"
"""Its token cache is on, so that it logs in once per namespace instead of once per Secret. The flag
is `--enable-vault-token-cache` since 2.3.0. That flag stops an earlier version from starting, which
takes `--experimental-enable-vault-token-cache`.
"""
CONTROLLER = "Controller"
"""The controller's Pods are ready."""
NETWORK_POLICY = "NetworkPolicy"
"""The NetworkPolicies of those Pods admit Metacontroller, in the namespace in which it runs."""
PLUGIN = "Plugin"
"""The plugin and the controller have the same version."""
CRDS = "CRDs"
"""The CRD of each enabled component has every field of this release. Other differences, as after a
rollback, are a warning.
"""
PAUSE = "Pause"
"""The controller is not paused."""
VAULT_CERTIFICATE = "VaultCertificate"
"""The controller trusts the certificate at `OPENBAO_ADDRESS`. Plain HTTP is a warning."""
VAULT_SERVER = "VaultServer"
"""It is an unsealed OpenBao 2.4 or later, or Vault 1.14 or later. `OPENBAO_NAMESPACE` is unset on
Vault Community Edition, which would ignore it.
"""
VAULT_ACTIVE_NODE = "VaultActiveNode"
"""The active node responds. The controller follows no redirect, and cannot create or change a
password through a standby of OpenBao 2.5.0 to 2.6.1 or a performance standby of Vault. An address
that balances between nodes can pass by chance.
"""
VAULT_LOGIN = "VaultLogin"
"""The controller can log in."""
VAULT_POLICY = "VaultPolicy"
"""Its policies let it manage the passwords under `OPENBAO_BASE_PATH`."""
VAULT_MOUNT = "VaultMount"
"""`OPENBAO_MOUNT` is a KV v2 mount."""
STORE = "Store"
"""The ClusterSecretStore, or the SecretStore of each namespace with a Tenant, exists, names that
mount and is Ready.
"""
STORE_LOGIN = "StoreLogin"
"""A namespace can log in with the role of the ClusterSecretStore, and read its own passwords but
not another's. External Secrets does not validate this. The check requests a token of the
ServiceAccount `default` in the controller's namespace, with your permissions, and logs in with it
at `OPENBAO_ADDRESS`.
"""
INSTANCE = "Instance"
"""Each Instance passes the checks of `kubectl hooks why`. Its warnings are shown as warnings."""

VAULT = (VAULT_CERTIFICATE, VAULT_SERVER, VAULT_ACTIVE_NODE, VAULT_LOGIN, VAULT_POLICY, VAULT_MOUNT)
STORE_AUDIENCE = "database-hooks"

State = Literal["passed", "warning", "failed", "not checked"]


@dataclass(frozen=True, slots=True)
class Result:
    """The result of one check.

    Attributes:
        fix: the lines that say what to do.
        subject: the object, for a check that runs for several.
    """

    name: str
    state: State
    message: str
    fix: tuple[str, ...] = ()
    subject: str = ""


def passed(name: str, message: str) -> Result:
    """Return the result of a check that passed."""
    return Result(name, "passed", message)


def failed(name: str, message: str, *fix: str) -> Result:
    """Return the result of a check that failed."""
    return Result(name, "failed", message, fix)


def not_checked(cause: object, *names: str) -> list[Result]:
    """Return the results of checks that could not run."""
    return [Result(name, "not checked", str(cause)) for name in names]
