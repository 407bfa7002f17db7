"""The ingestion test environment with a real Druid in place of the simulator."""

import json
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

from hooks.core.contract import Response
from hooks.shared.manifests import Manifest
from tests.support.druid.environment import IngestionEnvironment
from tests.support.manifests.generator import Generator
from tests.support.server.process import until


class RealIngestionEnvironment(IngestionEnvironment):
    """Follows the wall clock and polls. `wait` advances the clock of the hooks, not Druid's."""

    def clock(self) -> datetime:
        return datetime.now(UTC)  # noqa: TID251  Druid runs in real time

    def uid(self, name: str) -> str:  # noqa: ARG002
        """Return a random UID: task IDs derive from it, and tests share the server."""
        return str(uuid.uuid4())

    def sync(self, name: str = "load") -> Response:
        """Also assert that the CRD accepts the status."""
        parent = dict(self.parents[name])
        response = super().sync(name)
        assert Generator("DruidIngestion", 0).problems(parent, response.status) == []
        return response

    def sync_concurrently(self, count: int) -> None:
        """Send the same request several times at once, and discard the responses."""
        with ThreadPoolExecutor(count) as threads:
            for _ in range(count):
                threads.submit(self.hooks.sync, self.request(), self.services())

    def until(self, reason: str, *, name: str = "load") -> Manifest:
        """Sync until the Ready condition has this reason, and return the status."""
        try:
            until(lambda: self.sync(name) and self.condition(name=name).reason == reason)
        except TimeoutError as error:
            raise TimeoutError(f"no {reason}: {json.dumps(self.status(name), indent=1)}") from error
        return self.status(name)

    def until_gone(self, name: str = "load") -> None:
        """Finalize until the object is deleted, skipping the time that tasks get to publish."""
        if not self.sync(name).finalized:
            self.wait(301)
            until(lambda: self.sync(name).finalized)
