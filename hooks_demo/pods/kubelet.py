"""A simulated node, which runs Jobs, PostgresCluster members and pods/exec commands."""

from contextlib import ExitStack
from dataclasses import dataclass
from typing import TYPE_CHECKING, Self

from hooks_demo.pods.exec_service import ExecService
from hooks_demo.pods.jobs import Jobs
from hooks_demo.pods.postgres import MemberServer, PodContext
from hooks_demo.pods.postgres_clusters import PostgresClusters

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import datetime
    from pathlib import Path

    from metalocal.cluster.memory import MemoryCluster
    from metalocal.cluster.server import ApiServer


@dataclass(frozen=True, slots=True)
class Pods:
    """The simulators that run the Pods of an in-memory cluster."""

    jobs: Jobs
    clusters: PostgresClusters

    @classmethod
    def create(
        cls,
        cluster: MemoryCluster,
        api: ApiServer,
        directory: Path,
        start_server: Callable[[Path], MemberServer],
        now: Callable[[], datetime],
        stack: ExitStack,
    ) -> Self:
        """Create the simulators without starting them. Closing the stack stops them."""
        execs = ExecService(cluster)
        api.upgrade = execs.upgrade
        stack.callback(execs.close)
        for name in ("jobs", "clusters"):
            (directory / name).mkdir()
        jobs = Jobs(cluster, api, directory / "jobs", now)
        context = PodContext(cluster, execs, lambda: f"{now():%Y-%m-%dT%H:%M:%SZ}")
        clusters = PostgresClusters(context, directory / "clusters", start_server)
        stack.callback(jobs.stop)
        stack.callback(clusters.stop)
        return cls(jobs, clusters)

    def start(self) -> None:
        """Run the simulators in the background."""
        self.clusters.start()
        self.jobs.start()
