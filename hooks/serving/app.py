"""The Flask application: routes, authentication, limits, and the handler of all exceptions.

It implements Metacontroller's protocol and is independent of any resource. A response other than
200 leaves the cluster unchanged. Its body appears in Events, so it contains only a code and a
request ID, never an error message.
"""

import json
import logging
import secrets
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from functools import partial
from typing import Literal, Protocol

import flask
import structlog
from prometheus_client import CONTENT_TYPE_LATEST, generate_latest
from werkzeug.datastructures import WWWAuthenticate
from werkzeug.exceptions import HTTPException, TooManyRequests, Unauthorized

from hooks.clients import Services
from hooks.clients.parents import ParentDeleted, ParentUnreadable, ParentVanished
from hooks.core import contract, messages
from hooks.core.contract import BadRequest, Decoration, Request, Response, UnsafeResponse
from hooks.core.deadline import REQUEST_SECONDS, Deadline
from hooks.core.report import WARNING
from hooks.diagnosis import Diagnosis, ExplainedKind
from hooks.serving.in_flight import InFlightLimiter, Overloaded
from hooks.serving.telemetry import Metrics
from hooks.serving.tokens import Tokens, has_valid_token
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

Hook = Literal["sync", "finalize", "customize"]
HOOKS: tuple[Hook, ...] = ("sync", "finalize", "customize")

MAX_REQUEST_BYTES = 10 * 2**20
"""An object is at most 1.5 MB; the remainder is for its related objects."""

PAUSED_RETRY_SECONDS = 15
"""How often Metacontroller repeats a request during a pause, and so how long resuming takes."""

VANISHED_RECHECK_SECONDS = 5.0
"""Metacontroller resyncs by name, so this reaches a replacement whose creation its watch missed."""

_ERROR_HEADERS = frozenset({"Allow", "Retry-After", "WWW-Authenticate"})

_log = structlog.get_logger(__name__)


class Controller(Protocol):
    """The hooks of one resource."""

    @property
    def resource(self) -> str:
        """The first segment of its paths, "tenant" for `/tenant/sync`."""

    @property
    def children(self) -> frozenset[tuple[str, str]]:
        """The (apiVersion, kind) pairs that the controller's manifest lists as children."""

    @property
    def decorates(self) -> bool:
        """Whether a DecoratorController calls it, and not a CompositeController."""

    @property
    def kind(self) -> ExplainedKind:
        """The description of the kind that `hooks why` uses."""

    def sync(self, request: Request, services: Services) -> Response | Decoration:
        """Reconcile the object with its spec, and return its status and children."""

    def finalize(self, request: Request, services: Services) -> Response | Decoration:
        """Clean up after an object that is being deleted."""

    def customize(self, request: Request) -> list[Manifest]:
        """Return the rules that select related objects, derived from the spec alone."""

    def explain(self, manifest: Manifest, services: Services, /) -> Diagnosis:
        """Diagnose an object without writing anything."""


@dataclass(frozen=True, slots=True)
class Limits:
    """The limits on sync and finalize requests.

    Attributes:
        in_flight: the maximum number of concurrent requests per resource.
        seconds: the time limit of each request.
        is_paused: the controller is paused, so every request is deferred.
    """

    in_flight: int = 10
    seconds: float = REQUEST_SECONDS
    is_paused: bool = False


@dataclass(frozen=True, slots=True)
class RenderedResponse:
    """A validated, serialized response, and the fields that it adds to the request's log line."""

    body: bytes
    log_fields: Mapping[str, object] = field(default_factory=dict)


def respond(
    controller: Controller, hook: Hook, request: Request, services: Callable[[], Services]
) -> RenderedResponse:
    """Run a hook and validate its response. For customize, `services` is not called.

    Raises:
        BadRequest: the request is meant for another hook; nothing was done.
        UnsafeResponse: the response failed validation.
        ParentUnreadable: the parent could not be read; nothing was done.
    """
    if request.finalizing != (hook == "finalize"):
        # Otherwise a controller with swapped webhook paths would finalize live objects.
        raise BadRequest(f"finalizing is {str(request.finalizing).lower()} in a {hook} request")
    if hook == "customize":
        document = {"relatedResources": controller.customize(request)}
        for path in manifests.nulls(document):
            raise UnsafeResponse(f"{path} is null")
        return RenderedResponse(
            json.dumps(document, sort_keys=True, separators=(",", ":")).encode()
        )
    if request.decorates != controller.decorates:
        # A CompositeController would erase the status if it received a decorator's response.
        raise BadRequest("wrong controller type (composite or decorator) for this path")
    response = call_hook(controller, request, services())
    body = contract.render(response, kinds=controller.children, finalizing=request.finalizing)
    log_fields: dict[str, object] = {"children": len(response.children), "resync": response.recheck}
    if request.finalizing:
        log_fields |= {"finalized": response.finalized}
    if response.ready:
        log_fields |= {
            "ready": response.ready.get("status"),
            "reason": response.ready.get("reason"),
        }
    if isinstance(response, Response):
        log_fields |= response.logged
    if manifests.condition({"status": response.status}, WARNING):
        log_fields |= {"warning": True}
    return RenderedResponse(body, log_fields)


def call_hook(
    controller: Controller, request: Request, services: Services
) -> Response | Decoration:
    """Call sync or finalize; if the parent was deleted, return the observed state unchanged."""
    call = controller.finalize if request.finalizing else controller.sync
    try:
        response = call(request, services)
    except ParentDeleted as error:
        unchanged = contract.unchanged_children(request)
        status = manifests.status(request.parent)
        recheck = VANISHED_RECHECK_SECONDS if isinstance(error, ParentVanished) else None
        # A DecoratorController ignores `children`, and would delete its attachments.
        if controller.decorates:
            return Decoration(unchanged, recheck=recheck, finalized=request.finalizing)
        logged = {"problem": f"{error}, so nothing was done"}
        return Response(status, unchanged, recheck, finalized=request.finalizing, logged=logged)
    if not request.finalizing:
        services.events.add_ready(response.ready)
    return response


def create_app(
    controllers: Iterable[Controller],
    services: Callable[[Deadline], Services],
    *,
    tokens: Tokens,
    metrics: Metrics,
    limits: Limits = Limits(),
) -> flask.Flask:
    """Build the WSGI application; `services` creates the clients for one request."""
    app = flask.Flask(__name__, static_folder=None)
    app.config["MAX_CONTENT_LENGTH"] = MAX_REQUEST_BYTES
    # Do not redirect doubled slashes: clients repeat a redirected POST as a GET.
    app.url_map.merge_slashes = False
    in_flight = InFlightLimiter(limits.in_flight)
    handler = _HookHandler(services, tokens, metrics, limits, in_flight)
    metrics.paused.set(limits.is_paused)
    if limits.is_paused:
        _log.warning("paused", problem=messages.PAUSED)
    views: dict[str, tuple[str, Callable[[], flask.Response]]] = {
        f"/{controller.resource}/{hook}": ("POST", partial(handler.serve, controller, hook))
        for controller in controllers
        for hook in HOOKS
    }
    # The probes check no dependency. Its outage would otherwise make all replicas unavailable at
    # once, and none could report the outage in a status.
    for path in ("/healthz", "/readyz"):
        views[path] = ("GET", lambda: flask.Response("ok\n"))
    views["/metrics"] = (
        "GET",
        lambda: flask.Response(generate_latest(metrics.registry), content_type=CONTENT_TYPE_LATEST),
    )
    for path, (method, view) in views.items():
        app.add_url_rule(path, path, view, methods=[method], provide_automatic_options=False)
    app.register_error_handler(HTTPException, _http_error)
    return app


def _http_error(error: HTTPException) -> flask.Response:
    return _error_outcome(error).response(secrets.token_hex(8))


@dataclass(frozen=True, slots=True)
class _Outcome:
    """The result of a request: an HTTP status, with an error code or a response."""

    status: int
    code: str
    rendered: RenderedResponse = RenderedResponse(b"")
    problem: str | None = None
    bug: Exception | None = None
    headers: Mapping[str, str] = field(default_factory=dict)
    level: int = logging.INFO

    def response(self, request_id: str) -> flask.Response:
        body = self.rendered.body or json.dumps({"code": self.code, "requestId": request_id})
        return flask.Response(body, self.status, self.headers, content_type="application/json")

    def log(self, seconds: float) -> None:
        log_fields = {"result": self.code, "seconds": round(seconds, 4), **self.rendered.log_fields}
        if self.bug:
            _log.error("hook", **log_fields, exc_info=self.bug)
        elif self.problem:
            _log.warning("hook", **log_fields, problem=self.problem)
        else:
            _log.log(self.level, "hook", **log_fields)


# Every object repeats its request throughout a pause, which the log reports only at startup.
_PAUSED = _Outcome(
    429, "Paused", headers={"Retry-After": str(PAUSED_RETRY_SECONDS)}, level=logging.DEBUG
)


def _error_outcome(error: HTTPException) -> _Outcome:
    return _Outcome(
        error.code or 500,
        error.name.title().replace(" ", ""),
        problem=error.description,
        headers={name: value for name, value in error.get_headers() if name in _ERROR_HEADERS},
    )


@dataclass(frozen=True, slots=True)
class _HookHandler:
    """Authorizes, limits, runs, logs and measures hook requests."""

    services: Callable[[Deadline], Services]
    tokens: Tokens
    metrics: Metrics
    limits: Limits
    in_flight: InFlightLimiter

    def serve(self, controller: Controller, hook: Hook) -> flask.Response:
        """Handle one request, log one line for it, and update the metrics."""
        started = time.monotonic()
        services = partial(self.services, Deadline(self.limits.seconds))
        request_id = secrets.token_hex(8)
        resource = controller.resource
        structlog.contextvars.clear_contextvars()
        structlog.contextvars.bind_contextvars(request_id=request_id, resource=resource, hook=hook)
        outcome = self._handle(controller, hook, services)
        seconds = time.monotonic() - started
        outcome.log(seconds)
        structlog.contextvars.clear_contextvars()
        self.metrics.duration.labels(resource, hook, outcome.code).observe(seconds)
        self.metrics.count_response(resource, outcome.rendered.log_fields)
        return outcome.response(request_id)

    def _handle(
        self, controller: Controller, hook: Hook, services: Callable[[], Services]
    ) -> _Outcome:
        try:
            return self._run(controller, hook, services)
        except Overloaded as error:
            # Without a positive Retry-After, Metacontroller retries in a tight loop.
            return _error_outcome(TooManyRequests(str(error), retry_after=error.retry_after))
        except BadRequest as error:
            return _Outcome(400, "BadRequest", problem=str(error))
        except ParentUnreadable as error:
            return _Outcome(503, "ParentUnread", problem=str(error))
        except HTTPException as error:
            return _error_outcome(error)
        except Exception as error:  # noqa: BLE001  any other exception is a bug
            return _Outcome(500, "InternalError", bug=error)

    def _run(
        self, controller: Controller, hook: Hook, services: Callable[[], Services]
    ) -> _Outcome:
        if not has_valid_token(flask.request.headers.get("Authorization", ""), self.tokens()):
            raise Unauthorized("no valid token", www_authenticate=WWWAuthenticate("bearer"))
        if self.limits.is_paused and hook != "customize":
            return _PAUSED
        request = _read_request()
        in_progress = self.metrics.in_flight.labels(controller.resource).track_inprogress()
        with self._admit(controller.resource, hook, request), in_progress:
            return _Outcome(200, "OK", respond(controller, hook, request, services))

    def _admit(self, resource: str, hook: Hook, request: Request) -> AbstractContextManager[None]:
        if hook == "customize":  # it makes no remote calls, so it never blocks
            return nullcontext()
        return self.in_flight.acquire(resource, manifests.namespace(request.parent))


def _read_request() -> Request:
    """Parse the request, and add its parent to the log."""
    request = contract.parse(flask.request.get_data(cache=False))
    structlog.contextvars.bind_contextvars(
        kind=request.parent.get("kind"),
        namespace=manifests.namespace(request.parent),
        name=manifests.name(request.parent),
        uid=manifests.uid(request.parent),
        generation=manifests.metadata(request.parent).get("generation"),
    )
    return request
