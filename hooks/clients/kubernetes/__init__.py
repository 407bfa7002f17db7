"""The Kubernetes client: uncached reads, and writes that create an Event or add keys to a Secret.

One `ApiServer` holds the connections for the lifetime of the process, and all threads share it.
`bind` returns the client for one request.
"""

from pathlib import Path

from hooks.clients.kubernetes import account
from hooks.clients.kubernetes.api import ApiServer
from hooks.shared.manifests import Manifest

__all__ = ["ApiServer", "connect", "connect_as_user"]


def connect(kubeconfig: Path | None) -> ApiServer:
    """Return the API server of a kubeconfig file, or that of the cluster that runs this Pod.

    Raises:
        Misconfigured: the kubeconfig is unusable, or there is none and this is not a Pod.
    """
    return ApiServer(account.find(kubeconfig))


def connect_as_user(context: str = "", impersonation: Manifest | None = None) -> ApiServer:
    """Return the API server that the user's kubectl connects to, or raise Misconfigured."""
    return ApiServer(account.of_user(context, impersonation))
