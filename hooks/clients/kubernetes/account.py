"""The API server's address and credentials, from the Pod's ServiceAccount or a kubeconfig."""

import ssl
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

import yaml
from kubernetes.client import Configuration
from kubernetes.config import ConfigException, load_kube_config_from_dict
from kubernetes.config.incluster_config import InClusterConfigLoader

from hooks.clients.files import credential
from hooks.clients.http_adapter import POOL_SIZE
from hooks.clients.kubernetes import kubeconfig
from hooks.clients.tls import create_tls_context
from hooks.core.errors import Misconfigured
from hooks.shared import proxy
from hooks.shared.manifests import Manifest

SYSTEM = "Kubernetes"
CHECK = "the API server's address and CA"

POD = Path("/var/run/secrets/kubernetes.io/serviceaccount")
"""Where the kubelet mounts the CA and the ServiceAccount token, which it rotates."""
_UNUSABLE = (
    ConfigException,
    OSError,
    yaml.YAMLError,
    ValueError,
    KeyError,
    TypeError,
    AttributeError,
)
"""What loading a kubeconfig raises; the last four, if a field is missing or malformed."""


class Account:
    """An API server and the credentials for it, as the kubernetes package has loaded them.

    Attributes:
        namespace: the namespace that kubectl would use without `--namespace`.
    """

    def __init__(
        self,
        config: Configuration,
        namespace: str = "default",
        impersonation: Sequence[tuple[str, str]] = (),
    ) -> None:
        self.config = config
        self.namespace = namespace
        self._impersonation = impersonation

    @property
    def url(self) -> str:
        """The server's URL."""
        return self.config.host

    @property
    def name(self) -> str:
        """The name that the server's certificate must have, which has no trailing dot."""
        return (self.config.tls_server_name or urlsplit(self.url).hostname or "").rstrip(".")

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
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
        return context

    def headers(self) -> list[tuple[str, str]]:
        """Return the headers that identify the user; a name can occur more than once."""
        try:
            # Rereads the Pod's token, or runs the kubeconfig's plugin if its token has expired.
            token = self.config.get_api_key_with_prefix("BearerToken")
        except ConfigException, OSError, ValueError:
            # The cause may quote the token.
            raise Misconfigured(SYSTEM, "the kubeconfig's credentials cannot be used") from None
        authorization = [("Authorization", token)] if token else []
        return [*authorization, *self._impersonation]


def find(file: Path | None) -> Account:
    """Return the account of a kubeconfig file, or the Pod's ServiceAccount.

    Raises:
        Misconfigured: the kubeconfig is unusable, or there is none and this is not a Pod.
    """
    return _from_pod() if file is None else _from_kubeconfig(str(file.expanduser()))


def of_user(context: str = "", impersonation: Manifest | None = None) -> Account:
    """Return the account that the user's kubectl uses, or raise Misconfigured.

    Args:
        context: a kubeconfig context; empty for the current one.
        impersonation: replaces the fields as, as-groups and as-uid of the kubeconfig's user.
    """
    account = _from_kubeconfig(kubeconfig.paths_of_user(), context, impersonation)
    account.config.proxy = account.config.proxy or proxy.from_environment(account.url)
    return account


def _from_pod() -> Account:
    config = _new_config()
    loader = InClusterConfigLoader(str(POD / "token"), str(POD / "ca.crt"))  # type: ignore[no-untyped-call]  # untyped library
    try:
        loader.load_and_set(config)  # type: ignore[no-untyped-call]  # as above
    except ConfigException, OSError, ValueError:
        raise Misconfigured(
            SYSTEM,
            "the Pod's ServiceAccount is missing or cannot be used; outside of a cluster set"
            " KUBECONFIG to the path of a kubeconfig file",
        ) from None
    # The loader's own hook would keep sending a replaced token for up to a minute.
    config.refresh_api_key_hook = partial(_reload_token, POD / "token", "token of the Pod")  # type: ignore[assignment]  # declared as None
    return Account(config)


def _reload_token(path: Path, what: str, config: Configuration) -> None:
    config.api_key["BearerToken"] = f"Bearer {credential(path, SYSTEM, what)}"


def _from_kubeconfig(paths: str, name: str = "", impersonation: Manifest | None = None) -> Account:
    config = _new_config()
    try:
        context = kubeconfig.select(paths, name)
        context.user.update(impersonation or {})
        load_kube_config_from_dict(context.document(), client_configuration=config)  # type: ignore[no-untyped-call]  # untyped library
        account = Account(config, context.namespace, tuple(context.impersonation()))
    except _UNUSABLE:
        problem = "is missing or cannot be used: set KUBECONFIG to its path"
        if name:
            problem = f"has no usable context {name}"
        # The cause may quote the file, which holds credentials.
        raise Misconfigured(SYSTEM, f"the kubeconfig {problem}") from None
    has_plugin = "exec" in context.user or "auth-provider" in context.user
    if file := context.user.get("tokenFile"):
        # The package would send the file's final newline.
        config.refresh_api_key_hook = partial(_reload_token, Path(file), "kubeconfig's tokenFile")  # type: ignore[assignment]  # declared as None
    elif has_plugin and not (config.api_key or config.cert_file):
        # The package has logged the cause, and would continue as the anonymous user.
        raise Misconfigured(SYSTEM, "the kubeconfig's plugin returned no credentials")
    return account


def _new_config() -> Configuration:
    """Return a configuration without retries, redirects and the environment's proxy settings."""
    return Configuration(retries=False, proxy="", no_proxy="", connection_pool_maxsize=POOL_SIZE)
