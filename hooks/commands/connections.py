"""The clients that the commands of one process share."""

from argparse import ArgumentParser
from collections.abc import Callable

from hooks import wiring
from hooks.clients import Services, kubernetes
from hooks.core.deadline import Deadline
from hooks.settings import Settings
from hooks.shared.manifests import Manifest


class Connections:
    """Creates each client on first use, and returns the same one afterwards.

    `hooks batch` runs a command many times with the same settings and options. With clients of its
    own, each run would log in again, and leave an idle admin session open.
    """

    def __init__(self) -> None:
        self._services: Callable[[Deadline], Services] | None = None
        self._api: kubernetes.ApiServer | None = None
        self._user_api: kubernetes.ApiServer | None = None

    def services(
        self, settings: Settings, *, records_events: bool = False
    ) -> Callable[[Deadline], Services]:
        """Return the function that binds the controller's clients to a deadline."""
        if self._services is None:
            self._services = wiring.services(settings, records_events=records_events)
        return self._services

    def api(self, settings: Settings) -> kubernetes.ApiServer:
        """Return the API server for the controller's account."""
        if self._api is None:
            self._api = kubernetes.connect(settings.kubeconfig)
        return self._api

    def user_api(self, context: str, impersonation: Manifest) -> kubernetes.ApiServer:
        """Return the API server for the user's account."""
        if self._user_api is None:
            self._user_api = kubernetes.connect_as_user(context, impersonation)
        return self._user_api


def add_connections(parser: ArgumentParser) -> None:
    """Give the same `connections` to all arguments that this parser returns."""
    parser.set_defaults(connections=Connections())
