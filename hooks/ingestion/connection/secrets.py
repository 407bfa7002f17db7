"""Resolve an object's connection to Druid: the Router, its TLS settings and the credentials.

A Secret is used only if its keys show that it is meant for Druid, or if its owner has allowed it.
"""

import shlex
from collections.abc import Container
from dataclasses import dataclass, field, replace

from hooks.clients import Kubernetes, Secret
from hooks.clients.druid.values import BasicAuth, Router
from hooks.core.contract import Objects
from hooks.ingestion.connection import router
from hooks.ingestion.reasons import (
    ROUTER_NOT_ALLOWED,
    SECRET_KEY_MISSING,
    SECRET_NOT_ALLOWED,
    SECRET_NOT_FOUND,
    Fault,
)
from hooks.ingestion.spec.document import digest
from hooks.ingestion.spec.model import Auth, DruidConnection, Owner, Tls

ALLOWED = "druid.apache.org/allowed-ingestions"
"""The namespaces and `namespace/name` objects that may use this Secret. Example:
`druid,team-b/load`
"""

_DEFAULT_KEYS = {
    ("OperatorUserName", "OperatorPassword"): "spec.auth.usernameKey and spec.auth.passwordKey",
    ("ca.crt",): "spec.tls.caSecretRef.key",
}
"""A Secret in the object's own namespace needs no annotation if it is read under these keys. The
values are the fields that select other keys.
"""


class _UnusableSecret(Exception):
    """A Secret or one of its keys is missing, invalid or not allowed."""

    def __init__(self, fault: Fault) -> None:
        super().__init__(fault.reason)
        self.fault = fault


@dataclass(frozen=True, slots=True)
class ResolvedConnection:
    """Everything that is needed to send requests to a Druid cluster.

    Attributes:
        secret: the UID and version of the credentials' Secret, to detect changes; empty for none.
    """

    router: Router
    credentials: BasicAuth | None = field(default=None, repr=False)
    secret: str = ""

    def fingerprint(self, generation: int) -> str:
        """Return a digest that changes whenever retrying a rejected write may help.

        It excludes the password, which a reader of the status could guess from a hash.
        """
        return digest(str(generation), self.router.url, self.secret)


def find(
    owner: Owner,
    connection: DruidConnection,
    related: Objects,
    kubernetes: Kubernetes,
    hosts: Container[str],
) -> ResolvedConnection | Fault:
    """Resolve the connection, or return what the user has to fix.

    Raises:
        EffectError: a Kubernetes read failed.
    """
    address = router.find(related, kubernetes, owner.namespace, connection, hosts)
    if isinstance(address, Fault):
        return address
    auth = connection.auth or Auth()
    tls = connection.tls or Tls()
    verified = address.url.startswith("https:") and not tls.insecure_skip_verify
    if auth.secret_ref.name and address.outside and not verified:
        return Fault(
            ROUTER_NOT_ALLOWED,
            f"sending credentials to {address.url} requires HTTPS with a verified certificate: set"
            " spec.tls without insecureSkipVerify, and name the Service port https",
        )
    try:
        target = _router_with_tls(address.url, tls, owner, kubernetes)
        target = replace(target, is_absolute=address.is_absolute)
        if not auth.secret_ref.name:
            return ResolvedConnection(target)
        secret, credentials = _credentials(auth, owner, kubernetes)
        return ResolvedConnection(target, credentials, f"{secret.uid}@{secret.version}")
    except _UnusableSecret as error:
        return error.fault


def _router_with_tls(url: str, tls: Tls, owner: Owner, kubernetes: Kubernetes) -> Router:
    """Return the Router with the CA and client certificate from the object's namespace."""
    ca_pem = client_pem = None
    if name := tls.ca_secret_ref.name:
        key = tls.ca_secret_ref.key or "ca.crt"
        path = "spec.tls.caSecretRef"
        secret = _read_allowed(owner, kubernetes, (owner.namespace, name), (key,), path)
        ca_pem = _value(secret, owner.namespace, key, f"{path}.key")
    if name := tls.client_cert_secret_ref.name:
        keys = ("tls.crt", "tls.key")
        path = "spec.tls.clientCertSecretRef"
        secret = _read_allowed(owner, kubernetes, (owner.namespace, name), keys, path)
        chain, private = (_value(secret, owner.namespace, key, path) for key in keys)
        client_pem = (chain, private)
    return Router(url, ca_pem, client_pem, verify=not tls.insecure_skip_verify)


def _read_allowed(
    owner: Owner,
    kubernetes: Kubernetes,
    reference: tuple[str, str],
    keys: tuple[str, ...],
    path: str,
) -> Secret:
    """Return a Secret that this object may use.

    The author of a DruidIngestion may have no permission to read Secrets. The error therefore does
    not reveal whether a Secret that is not allowed exists.
    """
    namespace, name = reference
    secret = kubernetes.secret(namespace, name)
    user = f"{owner.namespace}/{owner.name}"
    if secret is not None:
        users = {one.strip() for one in secret.annotations.get(ALLOWED, "").split(",")}
        if users & {owner.namespace, user}:
            return secret
    if namespace == owner.namespace and keys in _DEFAULT_KEYS:
        if secret is not None and all(key in secret.data for key in keys):
            return secret
        text = (
            f"{path}: there is no Secret {namespace}/{name} with {' and '.join(keys)}. Create it,"
            f" or correct {path}. If the Secret has other keys, set {_DEFAULT_KEYS[keys]}, and"
            f" have its owner add {user} to its {ALLOWED} annotation"
        )
        raise _UnusableSecret(Fault(SECRET_NOT_FOUND, text))
    command = ("kubectl", "-n", namespace, "annotate", "secret", name, f"{ALLOWED}={user}")
    text = (
        f"{path}: Secret {namespace}/{name} does not exist, or does not allow this"
        " DruidIngestion. To allow it, the Secret's owner adds the following annotation to its"
        f" manifest. If it has no manifest, the owner can run {shlex.join(command)}"
    )
    raise _UnusableSecret(Fault(SECRET_NOT_ALLOWED, text))


def _value(secret: Secret, namespace: str, key: str, path: str) -> bytes:
    value = secret.data.get(key, b"")
    if not value:
        raise _UnusableSecret(_key_fault(secret, namespace, key, path))
    return value


def _key_fault(secret: Secret, namespace: str, key: str, path: str) -> Fault:
    return Fault(
        SECRET_KEY_MISSING,
        f"{path}: Secret {namespace}/{secret.name} has no usable value under key {key!r}. Add it,"
        f" or correct {path}",
    )


def _credentials(auth: Auth, owner: Owner, kubernetes: Kubernetes) -> tuple[Secret, BasicAuth]:
    """Read the username and password, without the trailing newline that editors add."""
    keys = (auth.username_key or "OperatorUserName", auth.password_key or "OperatorPassword")
    namespace = auth.secret_ref.namespace or owner.namespace
    reference = (namespace, auth.secret_ref.name)
    secret = _read_allowed(owner, kubernetes, reference, keys, "spec.auth.secretRef")
    texts: list[str] = []
    for key, path in zip(keys, ("spec.auth.usernameKey", "spec.auth.passwordKey"), strict=True):
        try:
            text = _value(secret, namespace, key, path).decode()
        except UnicodeDecodeError:
            text = ""
        text = text.removesuffix("\n").removesuffix("\r")
        is_username = not texts  # in basic authentication, the first colon ends the username
        has_invalid_character = "\0" in text or (is_username and ":" in text)
        if not text or has_invalid_character:
            raise _UnusableSecret(_key_fault(secret, namespace, key, path))
        texts.append(text)
    username, password = texts
    return secret, BasicAuth(username, password)
