"""The HTTP client for Apache Druid, which reaches each cluster through its Router.

One `DruidClusters` holds the connection pools for all threads of the process. `bind` returns the
client for one hook request, under that request's deadline.

No request is retried and no redirect is followed. After a timeout the outcome is unknown, and
reading the state is safer than a second attempt.
"""

from pathlib import Path

from hooks.clients.druid.cluster import STATS_PAUSE_SECONDS, Druid
from hooks.clients.druid.transport import Transport
from hooks.clients.recent import Recent
from hooks.core.deadline import Deadline

__all__ = ["DruidClusters"]


class DruidClusters:
    """The process's connections to all Druid clusters."""

    def __init__(self, *, ca_file: Path | None = None) -> None:
        """Keep the settings, without connecting.

        Args:
            ca_file: the CA bundle for Routers whose DruidIngestion specifies none; None for the
                system's.
        """
        self._transport = Transport(ca_file)
        self._stats_paused = Recent(STATS_PAUSE_SECONDS)

    def bind(self, deadline: Deadline) -> Druid:
        """Return the client for one hook request."""
        return Druid(self._transport, self._stats_paused, deadline)
