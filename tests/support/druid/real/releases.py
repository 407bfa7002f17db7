"""The Druid releases under test.

Maven Central has no release with all extensions, so there are two: one for streams, and one for
SQL-based ingestion and basic authentication.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from tests.support.druid.real import artifacts

COORDINATOR = "coordinator"
"""This process is also the Overlord and the metadata store."""

SERVICES = (COORDINATOR, "indexer", "broker", "router", "historical")


@dataclass(frozen=True, slots=True)
class Release:
    """A version, with the extensions that Maven Central has for it."""

    version: str
    extensions: tuple[str, ...]
    authenticated: bool = False
    heaps: Mapping[str, str] = field(default_factory=dict)
    properties: Mapping[str, str] = field(default_factory=dict)

    @property
    def jars(self) -> Path:
        """Return the directory of its services' jars."""
        return artifacts.jars(f"{self.version}/services")

    @property
    def extension_directory(self) -> Path:
        """Return the directory that holds a directory for each of its extensions."""
        [directory] = {artifacts.jars(f"{self.version}/{each}").parent for each in self.extensions}
        return directory

    def heap(self, service: str) -> str:
        """Return the size of a service's heap."""
        usual = {COORDINATOR: "384m", "indexer": "640m", "router": "192m"}
        return self.heaps.get(service) or usual.get(service, "256m")


STREAMING = Release(
    "33.0.0",
    ("druid-kafka-indexing-service",),
    heaps={"indexer": "2g"},  # for Hadoop's local job runner
    properties={
        # Not for SQL: an Indexer that interrupts the cleanup of a cancelled worker never gets that
        # worker's processing slot back, and every later statement waits for it.
        "druid.indexer.task.gracefulShutdownTimeout": "PT1S",
        # By default Druid then lists no finished task, as with a taskDuration of over 24 hours.
        "druid.indexer.storage.recentlyFinishedThreshold": "PT1S",
        # The other release keeps the default, so that both forms of error pages are tested.
        "druid.server.http.showDetailedJettyErrors": "false",
    },
)
SQL = Release(
    "27.0.0",
    ("druid-multi-stage-query", "druid-basic-security"),
    authenticated=True,
    heaps={"indexer": "1200m"},
)
RELEASES = {release.version: release for release in (STREAMING, SQL)}
