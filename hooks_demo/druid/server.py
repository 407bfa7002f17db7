"""A double of Apache Druid: a Router on loopback that remembers and ingests nothing.

Idea: what a request means is rest.py. It answers as Druid 33 with SQL-based ingestion and basic
authentication does for what the hooks ask, and keeps tasks and supervisors as Druid would. It obeys
the contract tests that real servers obey.

Limits: no data, no queries, no metrics; a test, or in a demo the clock, says how tasks end.
"""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

from hooks_demo.druid.conduct import Conduct, Submission, User
from hooks_demo.druid.replies import without_details
from hooks_demo.druid.rest import Api
from metalocal.http_server import Answer, Fault, HttpServer, Request, Upgrade

if TYPE_CHECKING:
    from pathlib import Path

    from hooks_demo.servers.certificates import CertificateFiles

__all__ = ["Conduct", "DruidServer", "Fault", "Submission", "User"]


class DruidServer(HttpServer):
    """The double as a server; a context manager.

    Attributes:
        conduct: what it does and what it fails at; may be changed at any time.
        tasks, supervisors, coordinator: what is there, and how to let it go on.
        submissions: everything that was taken, oldest first.
        seen: "METHOD /path" of every request that arrived, oldest first.
    """

    def __init__(
        self,
        conduct: Conduct | None = None,
        *,
        certificate: CertificateFiles | None = None,
        client_ca: Path | None = None,
    ) -> None:
        """Prepare a server.

        Args:
            conduct: how it behaves; None is a healthy 33.0.0 that asks nobody who he is.
            certificate: what it shows; None is plain HTTP.
            client_ca: who must have signed a client's certificate; None asks for none.
        """
        self._api = Api(conduct or Conduct())
        self.conduct = self._api.conduct
        self.tasks = self._api.tasks
        self.supervisors = self._api.supervisors
        self.coordinator = self._api.coordinator
        self.submissions = self._api.submissions
        self.seen: list[str] = []
        self._one_by_one = threading.Lock()
        super().__init__(self._respond, tls=certificate.context(client_ca) if certificate else None)

    def _respond(self, request: Request) -> Answer:
        with self._one_by_one:
            reply = self._api.answer(request)
        return reply if self.conduct.detailed_errors else without_details(reply, request.path)

    def _answer(self, request: Request) -> Answer | Upgrade | None:
        self.seen.append(f"{request.method} {request.path}")
        return super()._answer(request)
