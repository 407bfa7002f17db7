"""Recorded responses of real Druid servers, and a server that replays them.

They are complete responses of Druid 27, 33 and 37, some with basic authentication. Irrelevant
headers are omitted, and very long texts are truncated.
"""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from hooks.clients.druid import DruidClusters
from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import Router
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
from metalocal.http_server import HttpServer, Request, Response

_FOLDER = Path(__file__).parents[2] / "fixtures" / "druid"


@dataclass(frozen=True)
class Recording:
    """A request and its response."""

    method: str
    path: str
    status: int
    headers: dict[str, str]
    body: str


def recording(name: str) -> Recording:
    """Load a recording by version and name, such as "33/k-status"."""
    return Recording(**json.loads((_FOLDER / f"{name}.json").read_text()))


@contextmanager
def replayed(recorded: Recording) -> Iterator[Cluster]:
    """Yield a client whose server has one recorded response, and returns 599 otherwise."""
    expected = (recorded.method, recorded.path.partition("?")[0])

    def respond(request: Request) -> Response:
        if (request.method, request.path) != expected:
            return Response(599)
        return Response(recorded.status, recorded.body.encode(), recorded.headers)

    with HttpServer(respond) as server:
        yield DruidClusters().bind(Deadline()).cluster(Router(server.url), None)


def result_of(name: str, call: Callable[[Cluster], object]) -> object:
    """Return the client's result for a recorded response, or the error that it raises."""
    with replayed(recording(name)) as cluster:
        try:
            return call(cluster)
        except EffectError as error:
            return error
