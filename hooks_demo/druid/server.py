"""An HTTP server on loopback that simulates a Druid Router; `rest.py` handles the requests.

For the requests that the hooks send, it behaves like Druid 33 with SQL-based ingestion and basic
authentication, and it passes the same contract tests as real servers.

It has no data, queries or metrics. A test decides how each task ends; in the demo, a timer does.
"""

import threading
from typing import TYPE_CHECKING

from hooks_demo.druid.behaviour import Behaviour, Submission, User
from hooks_demo.druid.responses import without_details
from hooks_demo.druid.rest import Api
from metalocal.http_server import Fault, HttpServer, Request, Response, Upgrade

if TYPE_CHECKING:
    from pathlib import Path

    from hooks_demo.servers.certificates import CertificateFiles

__all__ = ["Behaviour", "DruidServer", "Fault", "Submission", "User"]


class DruidServer(HttpServer):
    """The simulator's server; a context manager.

    Attributes:
        behaviour: its configuration, which may be changed at any time.
        tasks, supervisors, coordinator: its state, with methods to advance it.
        submissions: everything that it accepted, oldest first.
        seen: "METHOD /path" of every request, oldest first.
    """

    def __init__(
        self,
        behaviour: Behaviour | None = None,
        *,
        certificate: CertificateFiles | None = None,
        client_ca: Path | None = None,
    ) -> None:
        """Prepare a server.

        Args:
            behaviour: None for a healthy Druid 33.0.0 without authentication.
            certificate: the server's certificate; None for plain HTTP.
            client_ca: the CA that must have signed a client's certificate; None to require none.
        """
        self._api = Api(behaviour or Behaviour())
        self.behaviour = self._api.behaviour
        self.tasks = self._api.tasks
        self.supervisors = self._api.supervisors
        self.coordinator = self._api.coordinator
        self.submissions = self._api.submissions
        self.seen: list[str] = []
        self._api_lock = threading.Lock()
        super().__init__(self._respond, tls=certificate.context(client_ca) if certificate else None)

    def _respond(self, request: Request) -> Response:
        with self._api_lock:
            response = self._api.handle(request)
        return (
            response if self.behaviour.detailed_errors else without_details(response, request.path)
        )

    def _answer(self, request: Request) -> Response | Upgrade | None:
        """Record the request before faults apply, so that failed requests are listed too."""
        self.seen.append(f"{request.method} {request.path}")
        return super()._answer(request)
