"""The interface to the Kubernetes API that the runner and the commands use.

It has two implementations: memory.py, and remote/cluster.py for a real API server. Manifests are
copied in both directions, and a rejected request raises `ApiError`.

There is no watch from a resourceVersion: a listener receives only future changes.
"""

from typing import TYPE_CHECKING, Literal, Protocol

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.kinds import ApiKind

Change = Literal["ADDED", "MODIFIED", "DELETED"]
Propagation = Literal["Background", "Orphan"]


class Listener(Protocol):
    """Receives each change after it happens, in order."""

    def __call__(self, change: Change, obj: Manifest, /) -> None:
        """Handle a change."""


class Cluster(Protocol):
    """The subset of the Kubernetes API that metalocal needs.

    The namespace of a cluster-scoped object is None or empty.
    """

    @property
    def kinds(self) -> Sequence[ApiKind]:
        """Return the kinds that are served."""

    @property
    def with_status(self) -> Collection[ApiKind]:
        """Return the kinds whose status is a subresource."""

    def get(self, kind: ApiKind, namespace: str | None, name: str) -> Manifest | None:
        """Return one object, None when there is none."""

    def list(self, kind: ApiKind, namespace: str | None = None) -> list[Manifest]:
        """Return the objects of a kind, in a namespace or in all, by namespace and name."""

    def create(self, obj: Manifest) -> Manifest:
        """Create an object, without its status."""

    def replace(self, obj: Manifest) -> Manifest:
        """Write everything but status.

        A stale resourceVersion causes a Conflict. Custom resources require a resourceVersion.
        """

    def replace_status(self, obj: Manifest) -> Manifest:
        """Write status and nothing else."""

    def apply(self, obj: Manifest, *, manager: str = ..., dry: bool = False) -> Manifest:
        """Run a forced server-side apply as a field manager, optionally as a dry run.

        The namespace defaults to `default`.
        """

    def delete(
        self,
        kind: ApiKind,
        namespace: str | None,
        name: str,
        *,
        uid: str | None = None,
        propagation: Propagation = "Background",
    ) -> None:
        """Delete an object. One with finalizers stays until the last is removed."""

    def subscribe(self, listener: Listener) -> Callable[[], None]:
        """Call a listener for each future change; return a function that unsubscribes it."""

    def record_event(self, obj: Manifest, reason: str, message: str) -> None:
        """Record a Warning Event for an object; a repeat only increments its count."""

    @property
    def events(self) -> Sequence[Manifest]:
        """Return the Events of all namespaces, oldest first."""
