"""The API server's address and credentials, from the Pod's ServiceAccount or a kubeconfig."""

from __future__ import annotations

import ssl
from pathlib import Path

import yaml
from kubernetes.client import Configuration
from kubernetes.config import ConfigException, load_kube_config
from kubernetes.config.incluster_config import InClusterConfigLoader

from hooks.clients.files import credential
from hooks.clients.http_adapter import POOL_SIZE
from hooks.clients.tls import create_tls_context
from hooks.core.errors import Misconfigured

SYSTEM = "Kubernetes"
CHECK = "the API server's address and CA"

POD = Path("/var/run/secrets/kubernetes.io/serviceaccount")
"""Where the kubelet mounts the CA and the ServiceAccount token, which it rotates."""


class Account:
    """An API server and the credentials for it, as the kubernetes package has loaded them."""

    def __init__(self, config: Configuration) -> None:
        self.config = config

    @property
    def url(self) -> str:
        """The server's URL."""
        return self.config.host

    @property
    def name(self) -> str:
        """The name that the server's certificate must have, if it differs from the host."""
        return self.config.tls_server_name or ""

    def context(self) -> ssl.SSLContext:
        """Return the TLS context of a new connection, or raise Misconfigured."""
        config = self.config
        try:
            context = create_tls_context(cafile=config.ssl_ca_cert)
            if config.cert_file:
                context.load_cert_chain(config.cert_file, config.key_file)
        except OSError:
            # The cause may quote the key.
            raise Misconfigured(SYSTEM, "cannot read the CA or the client certificate") from None
        if not config.verify_ssl:
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return context

    def authorization(self) -> str:
        """Return the Authorization header; empty if a client certificate is used."""
        try:
            # Rereads the Pod's token, or runs the kubeconfig's plugin if its token has expired.
            return self.config.get_api_key_with_prefix("BearerToken") or ""
        except (ConfigException, OSError, ValueError):
            # The cause may quote the token.
            raise Misconfigured(SYSTEM, "the kubeconfig's credentials cannot be used") from None


def find(kubeconfig: Path | None) -> Account:
    """Return the account of a kubeconfig file, or the Pod's ServiceAccount.

    Raises:
        Misconfigured: the kubeconfig is unusable, or there is none and this is not a Pod.
    """
    return _from_pod() if kubeconfig is None else _from_kubeconfig(kubeconfig)


def of_user(context: str = "") -> Account:
    """Return the account that the user's kubectl uses, or raise Misconfigured.

    Args:
        context: a kubeconfig context; empty for the current one.
    """
    return _from_kubeconfig(None, context)


def _from_pod() -> Account:
    config = _new_config()
    loader = InClusterConfigLoader(str(POD / "token"), str(POD / "ca.crt"))  # type: ignore[no-untyped-call]  # untyped library
    try:
        loader.load_and_set(config)  # type: ignore[no-untyped-call]  # as above
    except (ConfigException, OSError, ValueError):
        raise Misconfigured(
            SYSTEM,
            "the Pod's ServiceAccount is missing or cannot be used; outside of a cluster set"
            " KUBECONFIG to the path of a kubeconfig file",
        ) from None
    # The loader's own hook would keep sending a replaced token for up to a minute.
    config.refresh_api_key_hook = _reload_pod_token  # type: ignore[assignment]  # declared as None
    return Account(config)


def _reload_pod_token(config: Configuration) -> None:
    token = credential(POD / "token", SYSTEM, "token of the Pod")
    config.api_key["BearerToken"] = f"Bearer {token}"


def _from_kubeconfig(path: Path | None, context: str = "") -> Account:
    config = _new_config()
    try:
        load_kube_config(  # type: ignore[no-untyped-call]  # untyped library
            path and str(path), context or None, client_configuration=config, persist_config=False
        )
    except (ConfigException, OSError, yaml.YAMLError):
        problem = "is missing or cannot be used: set KUBECONFIG to its path"
        if context:
            problem = f"has no usable context {context}"
        # The cause may quote the file, which holds credentials.
        raise Misconfigured(SYSTEM, f"the kubeconfig {problem}") from None
    return Account(config)


def _new_config() -> Configuration:
    """Return a configuration without retries, redirects and the environment's proxy settings."""
    return Configuration(retries=False, proxy="", no_proxy="", connection_pool_maxsize=POOL_SIZE)
