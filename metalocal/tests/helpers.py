"""Test helpers: an HTTP server that serves functions as hooks, and the kinds used in tests."""

import json
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

from hooks.shared.manifests import Manifest
from metalocal.cluster.kinds import ApiKind
from metalocal.cluster.memory import MemoryCluster
from metalocal.http_server import HttpServer, Request, Response
from metalocal.metacontroller.events import Event
from metalocal.metacontroller.queue import Time
from metalocal.metacontroller.runner import ApplyStrategy, Runner
from metalocal.metacontroller.webhook import HookConnection

THING = ApiKind("example.com/v1", "Thing", "things", namespaced=True)
PART = ApiKind("example.com/v1", "Part", "parts", namespaced=True)
NOW = datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)
HookResponse = Manifest | bytes | tuple[int, dict[str, str], str]
Handler = Callable[[Manifest], HookResponse]


class HookServer(HttpServer):
    """An HTTP server whose hooks are functions. It records every request."""

    def __init__(self) -> None:
        super().__init__(self._call)
        self.requests: list[tuple[str, Manifest]] = []
        self.tokens: set[str | None] = set()
        self.handlers: dict[str, Handler] = {}

    def requests_to(self, hook: str) -> list[Manifest]:
        return [body for path, body in self.requests if path == f"/{hook}"]

    def _call(self, request: Request) -> Response:
        if request.method != "POST":  # a redirected request
            return Response(405)
        body = json.loads(request.body)
        self.requests.append((request.path, body))
        self.tokens.add(request.headers.get("Authorization"))
        response = self.handlers[request.path.lstrip("/")](body)
        code, headers, text = response if isinstance(response, tuple) else (200, {}, response)
        content = text if isinstance(text, bytes) else _encoded(text)
        return Response(code, content, headers)


def _encoded(response: Manifest | str) -> bytes:
    return response.encode() if isinstance(response, str) else json.dumps(response).encode()


def crd(kind: ApiKind) -> Manifest:
    status = {"phase": {"type": "string"}, "observedGeneration": {"type": "integer"}}
    schema = {
        "type": "object",
        "properties": {
            "spec": {"type": "object", "x-kubernetes-preserve-unknown-fields": True},
            "status": {"type": "object", "properties": status},
        },
    }
    version = {
        "name": "v1",
        "served": True,
        "storage": True,
        "schema": {"openAPIV3Schema": schema},
        "subresources": {"status": {}},
    }
    names = {"kind": kind.kind, "plural": kind.plural}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": kind.resource},
        "spec": {
            "group": kind.group,
            "scope": "Namespaced",
            "names": names,
            "versions": [version],
        },
    }


class RunnerEnvironment:
    """A cluster, a hook server and a runner. The clock advances only when it is skipped."""

    def __init__(self, controller: Callable[..., Manifest]) -> None:
        """Take a function that builds the controller from its hook names and its spec."""
        self.hooks = HookServer().__enter__()
        self._controller = controller
        self.cluster = MemoryCluster([crd(THING), crd(PART)], lambda: NOW, namespaces=("a", "b"))
        self.strategy: ApplyStrategy = "dynamic-apply"
        self.events: list[Event] = []
        self._runner: Runner | None = None
        self.set_response("sync", {})
        self.set_response("customize", {})
        self.set_response("finalize", {"finalized": True})

    def runner(self, *hooks: str, **spec: Any) -> Runner:
        """Return the runner, which the first call creates for a controller with these hooks."""
        if self._runner is None:
            self._runner = Runner(
                self.cluster,
                [self._controller(*(hooks or ("sync",)), **spec)],
                connect=HookConnection(self.hooks.url, "token-1"),
                time=Time(lambda: 0.0),
                strategy=self.strategy,
                on_event=self.events.append,
            )
        return self._runner

    def close(self) -> None:
        if self._runner is not None and self._runner.crash is None:
            self._runner.stop()
        self.hooks.close()

    def set_response(self, hook: str, response: HookResponse | Handler) -> None:
        """Set a hook's response: a fixed value, or a function of the request."""
        self.hooks.handlers[hook] = response if callable(response) else lambda _: response

    def thing(
        self,
        name: str = "t",
        namespace: str = "a",
        kind: ApiKind = THING,
        **metadata: Any,
    ) -> Manifest:
        meta = {"name": name, "namespace": namespace} | metadata
        head = {"apiVersion": kind.api_version, "kind": kind.kind}
        return self.cluster.create({**head, "metadata": meta, "spec": {"size": 1}})

    def get(self, kind: ApiKind, name: str) -> Manifest:
        found = self.cluster.get(kind, "a", name)
        assert found is not None
        return found

    def change(self, kind: ApiKind, name: str, **fields: Any) -> Manifest:
        return self.cluster.replace(self.get(kind, name) | fields)

    def names(self, kind: ApiKind) -> list[str]:
        return [str(obj["metadata"]["name"]) for obj in self.cluster.list(kind)]

    def errors(self) -> list[str]:
        return [event["message"] for event in self.cluster.events if event["reason"] == "SyncError"]


def owned(obj: Manifest, owner: Manifest, **labels: str) -> Manifest:
    """Return an object that belongs to a Thing."""
    about = {key: owner["metadata"][key] for key in ("name", "uid")}
    reference = {"apiVersion": "example.com/v1", "kind": "Thing", "controller": True} | about
    meta = {"namespace": "a", "labels": labels, "ownerReferences": [reference]} | obj["metadata"]
    return obj | {"metadata": meta}


def part(name: str = "p", **fields: Any) -> Manifest:
    """Return a child as a hook would return it."""
    return {
        "apiVersion": "example.com/v1",
        "kind": "Part",
        "metadata": {"name": name},
        "spec": {"size": 1},
    } | fields


def config_map(name: str = "c", **data: str) -> Manifest:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data}
