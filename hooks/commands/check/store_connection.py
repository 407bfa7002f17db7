"""Check that the ClusterSecretStore can connect to the vault. External Secrets does not."""

import base64
from contextlib import suppress
from urllib.parse import urlsplit

from hooks.clients import Kubernetes, Resource
from hooks.clients.openbao.diagnostics import Diagnostics
from hooks.commands.check.results import STORE_CONNECTION, Result, failed, passed
from hooks.core.errors import EffectError
from hooks.settings import Settings
from hooks.shared.manifests import Manifest

_CONFIG_MAPS = Resource("", "v1", "configmaps")
_BEGIN = b"-----BEGIN"
_SET_CA = (
    "set the store's caBundle to the server's CA in base64 (Helm value ca.openbao), and apply it"
)
_SET_PROVIDED_CA = (
    "put the server's CA into the object that the store's caProvider names (openbao.crt in the"
    " overlay), and apply it"
)


def check(
    settings: Settings, kubernetes: Kubernetes, server: Diagnostics | None, provider: Manifest
) -> Result:
    """Check the fields of the store's provider. `server` is None if it is known not to work."""
    address = str(provider.get("server") or "")
    own = settings.openbao_address
    if provider.get("version", "v2") != "v2":
        return failed(STORE_CONNECTION, "it does not read KV v2", "set the store's version to v2")
    if _canonical(address) != _canonical(own):
        # What a name resolves to, and what it can reach, may differ for External Secrets.
        cause = f"the store names {address}, and the controller {own}; only --provision tests that"
        return Result(STORE_CONNECTION, "not checked", cause)
    if str(provider.get("namespace") or "").strip("/") != settings.openbao_namespace:
        wanted = settings.openbao_namespace
        fix = f"set the store's namespace to {wanted}" if wanted else "remove the store's namespace"
        return failed(STORE_CONNECTION, "its OpenBao namespace is not OPENBAO_NAMESPACE", fix)
    if server is None:
        return Result(STORE_CONNECTION, "not checked", "a check of the vault failed")
    try:
        return _trust(kubernetes, server, own, provider)
    except EffectError as error:
        return Result(STORE_CONNECTION, "not checked", str(error))


def _trust(kubernetes: Kubernetes, server: Diagnostics, address: str, provider: Manifest) -> Result:
    if not address.startswith("https:"):
        return passed(STORE_CONNECTION, "it has the controller's address")
    bundle = _bundle(kubernetes, provider)
    if bundle != "" and server.is_trusted_by(address, bundle):
        return passed(STORE_CONNECTION, "it has the controller's address, and trusts that server")
    if bundle is None:
        problem = f"the store has no CA, so External Secrets must trust {address} by itself"
        return Result(STORE_CONNECTION, "warning", problem, (f"unless it does, {_SET_CA}",))
    fix = _SET_CA if provider.get("caBundle") else _SET_PROVIDED_CA
    return failed(STORE_CONNECTION, f"the store's CA does not verify {address}", fix)


def _bundle(kubernetes: Kubernetes, provider: Manifest) -> str | None:
    """Return the store's CAs; None if it has none, and empty if their source lacks them."""
    source = provider.get("caProvider")
    if provider.get("caBundle"):
        data = _decoded(provider["caBundle"].encode())
    elif not source:
        return None
    elif not (namespace := source.get("namespace")):
        data = b""
    elif source["type"] == "Secret":
        secret = kubernetes.secret(namespace, source["name"])
        data = secret.data.get(source.get("key"), b"") if secret else b""
    else:
        config_map = kubernetes.get(_CONFIG_MAPS, source["name"], namespace) or {}
        data = config_map.get("data", {}).get(source.get("key"), "").encode()
    # External Secrets also accepts a bundle that was encoded twice.
    return _decoded(data).decode("ascii", errors="ignore")


def _decoded(data: bytes) -> bytes:
    with suppress(ValueError):
        return data if _BEGIN in data else base64.b64decode(data)
    return b""


def _canonical(address: str) -> object:
    try:
        url = urlsplit(address)
        port = url.port or {"http": 80, "https": 443}.get(url.scheme)
    except ValueError:
        return address
    return url.scheme, url.hostname, port, url.path.rstrip("/")
