"""Call the hooks of a CompositeController as the application does."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from hooks.clients import Services
from hooks.core.contract import Request, Response
from hooks.serving.app import Controller, call_hook
from metalocal.http_server import HttpServer, Upgrade
from metalocal.http_server import Request as HttpRequest
from metalocal.http_server import Response as HttpResponse


def sync_or_finalize(hooks: Controller, request: Request, services: Services) -> Response:
    """Return the response of sync or finalize. A deleted parent is left unchanged."""
    response = call_hook(hooks, request, services)
    assert isinstance(response, Response)
    return response


@contextmanager
def before_each_response(server: HttpServer, callback: Callable[[str], object]) -> Iterator[None]:
    """Call `callback` with the path of each request, before the server responds."""
    respond = server.respond

    def intercept(request: HttpRequest) -> HttpResponse | Upgrade | None:
        callback(request.path)
        return respond(request)

    server.respond = intercept
    yield
    server.respond = respond
