"""Load a kubeconfig file, and correct where the Kubernetes client differs from kubectl.

A field that the client would ignore, and that selects another user or route, is an error.
"""

import os
from typing import TYPE_CHECKING
from urllib.parse import unquote

from kubernetes.config import ConfigException
from kubernetes.config.kube_config import KubeConfigLoader
from urllib3.util import make_headers, parse_url

from hooks.shared.proxy import from_environment
from hooks.shared.token_files import read_token
from metalocal import kubernetes_yaml
from metalocal.cluster.kinds import bad_request

if TYPE_CHECKING:
    from pathlib import Path

    from kubernetes.client.configuration import Configuration

    from hooks.shared.manifests import Manifest

_IMPERSONATION = {"as", "as-uid", "as-groups", "as-user-extra"}
_INSTEAD_OF_PLUGIN = {"token", "username", "client-certificate", "client-certificate-data"}


def load_kubeconfig(file: Path, configuration: Configuration) -> str:
    """Configure a client for the current context, and return the namespace of that context.

    Raises:
        ApiError: The file cannot be used.
    """
    try:
        return _load(file.absolute(), configuration)
    except (ConfigException, OSError) as error:
        problem = str(error)
    except ValueError, LookupError, TypeError, AttributeError:
        problem = "it is not a valid kubeconfig"  # the error may quote credentials
    raise bad_request(f"the kubeconfig {file} cannot be used: {problem}")


def _load(file: Path, configuration: Configuration) -> str:
    document = kubernetes_yaml.read(file.read_bytes())[0]
    context = _entry(document, "context", document.get("current-context"))
    if not context:
        raise ConfigException("it has no current context")
    cluster = _entry(document, "cluster", context["cluster"])
    user = _user(_entry(document, "user", context.get("user")), file.parent)
    document["clusters"] = [{"name": context["cluster"], "cluster": cluster}]
    document["users"] = [{"name": context.get("user"), "user": user}]
    # With an empty base path, a plugin runs in the working directory.
    for entry in (cluster, user):
        for key in entry.keys() & {"certificate-authority", "client-certificate", "client-key"}:
            entry[key] = str(file.parent / entry[key])
    KubeConfigLoader(document).load_and_set(configuration)  # type: ignore[no-untyped-call]  # the client is untyped
    has_credentials = configuration.api_key or configuration.cert_file
    if user.keys() & {"exec", "auth-provider"} and not has_credentials:
        raise ConfigException("its plugin returned no credentials")
    _set_proxy(cluster, configuration)
    return str(context.get("namespace", "default"))


def _entry(document: Manifest, kind: str, name: str | None) -> Manifest:
    """Return the fields of a context, cluster or user that are not empty."""
    entries = {each["name"]: each.get(kind) for each in document.get(f"{kind}s") or ()}
    return {key: value for key, value in (entries.get(name) or {}).items() if value}


def _user(user: Manifest, directory: Path) -> Manifest:
    if user.keys() & _IMPERSONATION:
        raise ConfigException("impersonation (as) is not supported: use a context without it")
    if "tokenFile" in user:
        user["token"] = read_token(directory / user["tokenFile"])
    if user.keys() & _INSTEAD_OF_PLUGIN:
        user.pop("exec", None)
    if "exec" in user and os.sep in user["exec"]["command"]:
        user["exec"]["command"] = str(directory / user["exec"]["command"])
    return user


def _set_proxy(cluster: Manifest, configuration: Configuration) -> None:
    """Use `proxy-url`, to which NO_PROXY does not apply, or else the environment's proxy."""
    proxy = cluster.get("proxy-url") or from_environment(cluster["server"])
    configuration.proxy, configuration.no_proxy = None, ""
    if not proxy:
        return
    configuration.proxy = proxy if "://" in proxy else f"http://{proxy}"
    url = parse_url(configuration.proxy)
    if url.scheme not in {"http", "https"}:
        raise ConfigException("SOCKS proxies are not supported: use an HTTP proxy")
    if url.auth:
        user, _, password = url.auth.partition(":")
        # urllib3 encodes as Latin-1, so this sends the URL's own bytes.
        credentials = unquote(f"{user}:{password}", encoding="latin-1")
        configuration.proxy_headers = make_headers(proxy_basic_auth=credentials)
