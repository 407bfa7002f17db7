"""The observed state of a cluster, which is the only input of the gates.

It contains a digest of the SQL, never the SQL itself.
"""

from dataclasses import dataclass
from datetime import datetime

from hooks.clients import Kubernetes
from hooks.core.contract import Request
from hooks.core.errors import EffectError, Unavailable, read_or_error
from hooks.initsql.cluster import DatabaseInitSQL
from hooks.initsql.instances import CLUSTER, ObservedInstances
from hooks.initsql.job import Job, observed
from hooks.initsql.script import read_sql, sql_in
from hooks.initsql.spec import Spec, read
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


@dataclass(frozen=True, slots=True)
class Facts:
    """The input of the gates.

    Attributes:
        digest: the digest of the SQL, or the error from reading it; None if it was not read.
        inactive_reason: why no SQL may run on the cluster now; empty if it may.
    """

    spec: Spec
    digest: str | EffectError | None
    instances: ObservedInstances
    jobs: tuple[Job, ...]
    inactive_reason: str
    now: datetime


def gather(spec: Spec, request: Request, kubernetes: Kubernetes, now: datetime) -> Facts:
    """Observe the state that a sync needs."""
    pods = [
        pod
        for pod in request.related.get("Pod.v1", {}).values()
        if (manifests.metadata(pod).get("labels") or {}).get(CLUSTER) == spec.name
    ]
    jobs = observed(request)
    return Facts(
        spec=spec,
        digest=_digest(spec, jobs, request, kubernetes),
        instances=ObservedInstances.of(pods),
        jobs=jobs,
        inactive_reason=_inactive_reason(request.parent, managed=spec.managed),
        now=now,
    )


def _digest(
    spec: Spec, jobs: tuple[Job, ...], request: Request, kubernetes: Kubernetes
) -> str | EffectError | None:
    """Hash the SQL, from the related ConfigMap if the request has it, or else from a live read.

    Metacontroller caches the related-object rules per generation. An annotation does not change the
    generation, so a ConfigMap that an annotation names may be missing from the request. Applied
    SQL is read only while there is a completed Job to compare it with.
    """
    source = spec.source
    if source is None:
        return None
    related = request.related.get("ConfigMap.v1", {}).get(f"{spec.namespace}/{source.name}")
    if related is not None:
        return read_or_error(lambda: spec.digest(sql_in(related, source.key)))
    is_comparable = any(job.state == "complete" and job.source == source.name for job in jobs)
    if spec.applied is not None and not is_comparable:
        return None
    return read_or_error(lambda: spec.digest(_read_live_sql(spec, source, kubernetes)))


def _read_live_sql(spec: Spec, source: DatabaseInitSQL, kubernetes: Kubernetes) -> str:
    """Read the SQL if the live cluster references it: a forged request can name any ConfigMap."""
    current = read(kubernetes, spec.namespace, spec.name)
    if current is None or (current.uid, current.source) != (spec.uid, source):
        raise Unavailable("Kubernetes", "the cluster no longer references this ConfigMap")
    return read_sql(kubernetes, spec.namespace, source)


def _inactive_reason(parent: Manifest, *, managed: bool) -> str:
    spec = parent.get("spec") or {}
    if manifests.deleting(parent):
        return "the cluster is being deleted"
    if spec.get("shutdown"):
        return "the cluster is shut down"
    if spec.get("paused"):
        return "the cluster is paused"
    standby = spec.get("standby")
    if isinstance(standby, dict) and standby.get("enabled"):
        return "the cluster is a standby"
    return _pending_operator_work(parent) if managed else ""


def _pending_operator_work(parent: Manifest) -> str:
    """Return why a role or database from Crunchy's operator may still be missing; empty if none.

    Without `spec.users`, the operator creates one of each, named after the cluster.
    """
    status = manifests.status(parent)
    generation = manifests.generation(parent)
    if not status.get("usersRevision"):
        return "the operator has not created the users yet"
    if status.get("observedGeneration", generation) < generation:
        return "the operator has not reconciled the latest spec yet"
    return ""
