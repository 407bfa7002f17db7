"""Parse and validate pods/exec requests.

Invalid requests are rejected with a Status object, before the WebSocket handshake.

Limitations: no TTY, no SPDY, and any authenticated client can run any command.
"""

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING
from urllib.parse import parse_qs

from metalocal.cluster.kinds import POD, ApiError, bad_request, not_found

if TYPE_CHECKING:
    from collections.abc import Sequence

    from hooks.shared.manifests import Manifest
    from hooks_demo.pods.containers import Container, Containers
    from metalocal.cluster.interface import Cluster

PROTOCOLS = ("v5.channel.k8s.io", "v4.channel.k8s.io")

_PATH = re.compile(r"/api/v1/namespaces/(?P<namespace>[^/]+)/pods/(?P<pod>[^/]+)/exec")
_FLAGS = ("stdin", "stdout", "stderr", "tty")


@dataclass(frozen=True, slots=True)
class ExecRequest:
    """A command for a container. `container` may be empty if the Pod has only one."""

    namespace: str
    pod: str
    container: str
    command: tuple[str, ...]
    stdin: bool


def parse(path: str, query: str) -> ExecRequest:
    """Parse a request.

    Raises:
        ApiError: The path is not pods/exec, or the query is invalid.
    """
    match = _PATH.fullmatch(path)
    if match is None:
        raise ApiError(404, "NotFound", "the server could not find the requested resource")
    values = parse_qs(query, keep_blank_values=True)
    flags = {name: values.get(name, [""])[-1].lower() in ("true", "1") for name in _FLAGS}
    command = tuple(values.get("command", ()))
    if not command:
        raise bad_request("you must specify at least 1 command for the container")
    if not any(flags[name] for name in ("stdin", "stdout", "stderr")):
        raise bad_request("you must specify at least 1 of stdin, stdout, stderr")
    if flags["tty"]:
        raise bad_request("terminals are not supported by this simulator")
    container = values.get("container", [""])[-1]
    return ExecRequest(match["namespace"], match["pod"], container, command, flags["stdin"])


def container_of(request: ExecRequest, cluster: Cluster, containers: Containers) -> Container:
    """Return the target container of a request.

    Raises:
        ApiError: The Pod or container does not exist, or is not running.
    """
    pod = cluster.get(POD, request.namespace, request.pod)
    if pod is None:
        raise not_found(POD, request.pod)
    name = _container_name(request, pod)
    found = containers.get((pod["metadata"]["uid"], name))
    if found is None:
        text = f'unable to upgrade connection: container not found ("{name}")'
        raise ApiError(500, "InternalError", text)
    return found


def _container_name(request: ExecRequest, pod: Manifest) -> str:
    names = [str(container["name"]) for container in pod["spec"].get("containers") or ()]
    if request.container and request.container not in names:
        raise bad_request(f"container {request.container} is not valid for pod {request.pod}")
    if not request.container and len(names) != 1:
        text = f"a container name must be specified for pod {request.pod}, choose one of: "
        raise bad_request(f"{text}[{' '.join(names)}]")
    return request.container or names[0]


def negotiate_protocol(offered: Sequence[str], served: Sequence[str]) -> str:
    """Return the first offered protocol that the server supports.

    Raises:
        ApiError: There is no common protocol.
    """
    for name in offered:
        if name in served:
            return name
    text = f"client supports {list(offered)}, server accepts {list(served)}"
    raise bad_request(f"unable to upgrade: unable to negotiate protocol: {text}")
