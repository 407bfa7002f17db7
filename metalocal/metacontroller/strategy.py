"""The interface of the apply strategies: dynamic apply and server-side apply."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest
    from metalocal.cluster.kinds import ApiKind
    from metalocal.metacontroller.config import Method
    from metalocal.metacontroller.writes import Writer


@dataclass(frozen=True, slots=True)
class Task:
    """One desired child, and its observed state."""

    kind: ApiKind
    method: Method
    parent: Manifest
    observed: Manifest | None
    desired: Manifest


class Strategy(Protocol):
    """How one desired child is written to the cluster."""

    def reconcile(self, writer: Writer, task: Task) -> None:
        """Create the child, or update it by its update method."""

    def is_current(self, task: Task) -> bool:
        """Return whether the observed child is up to date."""

    def forget(self) -> None:
        """Discard in-memory state, as a restart does."""
