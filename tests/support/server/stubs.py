"""A stub resource whose behaviour is selected by its parent's spec, and request helpers."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import cast

import flask

from hooks.clients import CredentialStore, Druid, Kubernetes, Postgres, Services
from hooks.clients.parents import ParentDeleted, ParentVanished
from hooks.core.contract import Request, Response
from hooks.core.deadline import Deadline
from hooks.core.errors import Unavailable
from hooks.serving.app import Limits, create_app
from hooks.serving.telemetry import Metrics
from hooks.shared.manifests import Manifest, timestamp

TOKEN = "first-hook-token"
OTHER_TOKEN = "second-hook-token"
SECRET = "hunter2-never-shown"

DEFAULT = Limits()

CONFIG_MAP: Manifest = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "out"}}


def services(deadline: Deadline) -> Services:
    """Return services without any usable client."""
    nothing = object()
    now = timestamp("2026-01-02T03:04:05Z")
    assert now
    return Services(
        kubernetes=cast("Kubernetes", nothing),
        postgres=cast("Postgres", nothing),
        credentials=cast("CredentialStore", nothing),
        druid=cast("Druid", nothing),
        deadline=deadline,
        now=now,
    )


class Stub:
    """Responds as `spec.do` specifies."""

    resource = "stub"
    children = frozenset({("v1", "ConfigMap")})
    decorates = False

    def sync(self, request: Request, services: Services) -> Response:
        do = request.parent.get("spec", {}).get("do", "")
        if do == "raise":
            raise KeyError(SECRET)
        if do == "effect-error":
            raise Unavailable("PostgreSQL", SECRET)
        if do == "deleted":
            raise ParentDeleted("the parent is being deleted")
        if do == "vanished":
            raise ParentVanished("the parent is not in the cluster with this UID")
        if do == "fifo":
            return Response(status={"read": Path(request.parent["spec"]["path"]).read_text()})
        if do == "conflict":
            ready = {"type": "Ready", "status": "False", "reason": request.parent["spec"]["reason"]}
            return Response(status={"conditions": [ready]}, recheck=30.0)
        if do == "rotation":
            return Response(status={}, logged={"rotation": request.parent["spec"]["reason"]})
        if do == "warning":
            ready = {"type": "Ready", "status": request.parent["spec"].get("ready", "True")}
            return Response(status={"conditions": [ready, {"type": "Warning", "status": "True"}]})
        children = {
            "null-child": ({**CONFIG_MAP, "data": {"key": None}},),
            "secret-child": ({**CONFIG_MAP, "kind": "Secret"},),
            "twice": (CONFIG_MAP, CONFIG_MAP),
        }.get(do, (CONFIG_MAP,))
        return Response(
            status={"secondsLeft": round(services.deadline.left())}, children=children, recheck=30.0
        )

    def finalize(self, request: Request, services: Services) -> Response:
        assert request.finalizing
        return Response(status={"at": services.now.isoformat()}, finalized=True)

    def customize(self, request: Request) -> list[Manifest]:
        names = None if request.parent.get("spec", {}).get("do") == "null-rule" else ["in"]
        return [{"apiVersion": "v1", "resource": "configmaps", "namespace": "a", "names": names}]


def call(do: str = "", *, finalizing: bool = False, **spec: object) -> bytes:
    """Return the body of a request."""
    parent = {
        "apiVersion": "example.org/v1",
        "kind": "Stub",
        "metadata": {"name": "one", "namespace": "a", "uid": "u-1", "generation": 3},
        "spec": {"do": do, "password": SECRET, **spec},
    }
    document = {"parent": parent, "children": {}, "related": {}, "finalizing": finalizing}
    return json.dumps(document).encode()


def bearer(token: str = TOKEN) -> dict[str, str]:
    """Return the headers of an authenticated request."""
    return {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}


def tokens() -> list[bytes]:
    """Return the valid tokens."""
    return [TOKEN.encode(), OTHER_TOKEN.encode()]


def make(
    *,
    env: Callable[[Deadline], Services] = services,
    limits: Limits = DEFAULT,
) -> flask.Flask:
    """Build the application around a stub."""
    return create_app([Stub()], env, tokens=tokens, metrics=Metrics(), limits=limits)
