"""A simulated API server whose list continuations can expire."""

from metalocal.cluster.server import ApiServer
from metalocal.http_server import Request, Response, Upgrade

TOKEN = "a-token-in-no-text"


class Server(ApiServer):
    """The API simulator. The next `expired` requests with a continue token get a 410."""

    expired: int = 0

    def _answer(self, request: Request) -> Response | Upgrade | None:
        if "continue=" in request.target and self.expired:
            self.expired -= 1
            return Response.of({"kind": "Status", "reason": "Expired", "message": "too old"}, 410)
        return super()._answer(request)
