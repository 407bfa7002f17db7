"""The observed instances of a cluster, and which of them is writable.

Patroni identifies the primary in the Pod's `status` annotation. The `role` label is not sufficient,
because the leader of a standby cluster has the same value.
"""

import json
from collections.abc import Iterable
from dataclasses import dataclass

from hooks.clients import Kubernetes, Resource
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

PODS = Resource("", "v1", "pods")
CLUSTER = "postgres-operator.crunchydata.com/cluster"
INSTANCE = "postgres-operator.crunchydata.com/instance"

DATABASE = "database"
"""The container that runs PostgreSQL."""

_MEMBER = "status"
_WRITABLE = frozenset({"master", "primary"})


@dataclass(frozen=True, slots=True)
class ObservedInstances:
    """The Pods of each instance, sorted by instance name."""

    by_name: tuple[tuple[str, tuple[Manifest, ...]], ...] = ()

    @classmethod
    def of(cls, pods: Iterable[Manifest]) -> ObservedInstances:
        """Group Pods by their instance label, and ignore those without it."""
        groups: dict[str, list[Manifest]] = {}
        for pod in pods:
            instance = (manifests.metadata(pod).get("labels") or {}).get(INSTANCE)
            if instance:
                groups.setdefault(str(instance), []).append(pod)
        return cls(tuple((name, tuple(groups[name])) for name in sorted(groups)))

    @classmethod
    def read(cls, kubernetes: Kubernetes, namespace: str, pods: Iterable[str]) -> ObservedInstances:
        """Read Pods by name, and skip those that are not found."""
        observed = [kubernetes.get(PODS, name, namespace) for name in pods]
        return cls.of(pod for pod in observed if pod is not None)

    def pods(self) -> tuple[str, ...]:
        """Return the names of all Pods, sorted."""
        return tuple(sorted(manifests.name(pod) for _, group in self.by_name for pod in group))

    def writable_pod(self, container: str) -> str | None:
        """Return the primary's Pod, if it is not terminating and `container` is running.

        An instance with two Pods is ambiguous and is skipped.
        """
        primary = self._primary(container)
        return manifests.name(primary) if primary else None

    def primary_tolerations(self) -> list[Manifest]:
        """Return the tolerations of the primary's Pod; none if there is no primary."""
        primary = self._primary(DATABASE) or {}
        pod_spec = primary.get("spec") or {}
        return list(pod_spec.get("tolerations") or ())

    def _primary(self, container: str) -> Manifest | None:
        for _, group in self.by_name:
            if len(group) == 1 and _is_writable(group[0], container):
                return group[0]
        return None


def _is_writable(pod: Manifest, container: str) -> bool:
    return (
        not manifests.deleting(pod)
        and _role(manifests.annotations(pod).get(_MEMBER)) in _WRITABLE
        and _is_running(pod, container)
    )


def _role(member: object) -> str:
    """Return Patroni's role of a member, empty when it is not known."""
    try:
        described = json.loads(member) if isinstance(member, str) else None
    except ValueError, RecursionError:
        return ""
    role = described.get("role") if isinstance(described, dict) else None
    return role if isinstance(role, str) else ""


def _is_running(pod: Manifest, container: str) -> bool:
    status = manifests.status(pod)
    for kind in ("containerStatuses", "initContainerStatuses"):
        for entry in status.get(kind) or ():
            if entry.get("name") == container:
                return (entry.get("state") or {}).get("running") is not None
    return False
