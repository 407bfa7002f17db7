"""Send requests to a real API server through the Kubernetes client's generic calls.

Manifests are passed as dicts. An error response raises the `ApiError` of its Status object, and a
server that does not respond raises one with status 503.

Nothing is retried. A watch has no client-side timeout; the server ends it.
"""

import contextlib
import json
from typing import TYPE_CHECKING
from urllib.parse import urlencode

import urllib3
from kubernetes.client.api_client import ApiClient
from kubernetes.client.configuration import Configuration
from kubernetes.client.exceptions import ApiException

from metalocal.cluster.kinds import ApiError
from metalocal.remote.kubeconfig import load_kubeconfig

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path

    from kubernetes.client.rest import RESTResponse

    from hooks.shared.manifests import Manifest

_CONNECTIONS = 64
_TIMEOUT = 30.0
_FAILURE = 400


class KubeClient:
    """A client for the API server and the user of a kubeconfig.

    Attributes:
        namespace: the namespace of the current context.
    """

    def __init__(self, kubeconfig: Path) -> None:
        configuration = Configuration(retries=False, connection_pool_maxsize=_CONNECTIONS)
        self.namespace = load_kubeconfig(kubeconfig, configuration)
        self._client = ApiClient(configuration)

    def request(
        self,
        method: str,
        path: str,
        *,
        query: Mapping[str, str] | None = None,
        body: Manifest | None = None,
        content_type: str = "application/json",
    ) -> Manifest:
        """Send a request and return the object in the response.

        Raises:
            ApiError: The request is rejected, or there is no response.
        """
        headers = {"Accept": "application/json", "Content-Type": content_type}
        with _as_api_error():
            response = self._send(method, path, query, headers, body, timeout=_TIMEOUT)
            found = _object(response.read())  # type: ignore[no-untyped-call]  # the client is untyped
        if response.status >= _FAILURE:
            raise failure(found, response.status)
        return found

    def watch(self, path: str, version: str) -> Watch:
        """Open a watch that starts after a resourceVersion.

        Raises:
            ApiError: The request is rejected, or there is no response.
        """
        query = {"watch": "true", "resourceVersion": version, "allowWatchBookmarks": "true"}
        headers = {"Accept": "application/json"}
        with _as_api_error():
            response = self._send("GET", path, query, headers, None, timeout=(_TIMEOUT, None))
            if response.status >= _FAILURE:
                raise failure(_object(response.read()), response.status)  # type: ignore[no-untyped-call]  # the client is untyped
        return Watch(response.response)

    def _send(
        self,
        method: str,
        path: str,
        query: Mapping[str, str] | None,
        headers: dict[str, str],
        body: Manifest | None,
        *,
        timeout: float | tuple[float, None],
    ) -> RESTResponse:
        target = f"{path}?{urlencode(query)}" if query else path
        # This also refreshes the token when it is due.
        method, url, sent, _, _ = self._client.param_serialize(
            method, target, header_params=headers, auth_settings=["BearerToken"]
        )
        return self._client.call_api(method, url, sent, body, _request_timeout=timeout)


class Watch:
    """An open watch. One thread reads it, and any other can end it with `interrupt`."""

    def __init__(self, response: urllib3.HTTPResponse) -> None:
        self._response = response

    def events(self) -> Iterator[Manifest]:
        """Yield events, with `type` and `object`, until the server ends the watch.

        Raises:
            ApiError: The watch failed or was interrupted; 410 if its resourceVersion expired.
        """
        rest = b""
        try:
            with _as_api_error():
                for chunk in self._response.stream(None):
                    *lines, rest = (rest + chunk).split(b"\n")
                    for line in lines:
                        yield _event(line)
        finally:
            self._response.close()

    def interrupt(self) -> None:
        """Unblock the reading thread, which then closes the response."""
        with contextlib.suppress(ValueError, RuntimeError, OSError):
            self._response.shutdown()


def failure(status: Manifest, code: int) -> ApiError:
    """Return the error that a Status object describes; the object may be empty."""
    return ApiError(
        int(status.get("code") or code),
        str(status.get("reason") or "Unknown"),
        str(status.get("message") or f"the server returned {code}"),
        details=status.get("details"),
    )


def _event(line: bytes) -> Manifest:
    event = _object(line)
    if event.get("type") == "ERROR":
        raise failure(event["object"], _FAILURE)
    return event


def _object(content: bytes) -> Manifest:
    try:
        found = json.loads(content)
    except ValueError:
        return {}
    return found if isinstance(found, dict) else {}


@contextlib.contextmanager
def _as_api_error() -> Iterator[None]:
    """Convert connection errors to an ApiError."""
    try:
        yield
    except (ApiException, urllib3.exceptions.HTTPError, OSError, ValueError) as error:
        text = f"no response from the API server: {type(error).__name__}"
        raise ApiError(503, "ServiceUnavailable", text) from error
