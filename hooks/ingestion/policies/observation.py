"""Reconcile the retention rules and the compaction config of a datasource.

Both belong to the datasource, which several DruidIngestions and Druid's administrators may share.
An object never overwrites or removes a value that another object specifies. Retention rules
protect data that outlives the object, so only removing them from the spec clears them.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from hooks.clients.druid.cluster import Cluster
from hooks.clients.druid.values import Forbidden
from hooks.core.errors import EffectError
from hooks.ingestion.ownership import Ownership
from hooks.ingestion.policies.applied import (
    KINDS,
    Applied,
    Kind,
    Refusal,
    content_digest,
    is_digest_of,
)
from hooks.ingestion.policies.equivalence import difference
from hooks.ingestion.policies.peers import Peers
from hooks.ingestion.spec.document import digest
from hooks.ingestion.spec.masking import masked
from hooks.ingestion.spec.model import AUTOCOMPACT, Spec


@dataclass(frozen=True, slots=True)
class PendingWrite:
    """A pending write.

    Attributes:
        hash: digest of the content; empty for a removal.
    """

    kind: Kind
    datasource: str
    hash: str

    def refusal(self, applied: Applied, fingerprint: str) -> Refusal | None:
        """Return the recorded failure of this write, unless its inputs have changed since."""
        expected = digest(self.datasource, self.hash, fingerprint)
        found = (one for one in applied.refusals if (one.kind, one.digest) == (self.kind, expected))
        return next(found, None)


@dataclass(frozen=True, slots=True)
class Drift:
    """A difference between the spec and Druid that is reported and not corrected.

    Attributes:
        path: the first field that differs, relative to spec.ingestion.
        holder: the other DruidIngestion whose value is in effect; empty for none.
        after_write: Druid returned the different value right after a write.
    """

    kind: Kind
    path: str
    holder: str = ""
    after_write: bool = False


@dataclass(frozen=True, slots=True)
class Unverified:
    """The Druid user may write the compaction config, but not read it."""

    error: Forbidden


@dataclass(frozen=True, slots=True)
class InvalidCompaction:
    """Druid has stored the compaction config as a supervisor, but refuses to run it.

    Attributes:
        error: Druid's message; not masked.
    """

    error: str = field(repr=False)


Finding = PendingWrite | Drift | Unverified | InvalidCompaction | EffectError


def is_managed(spec: Spec | None, applied: Applied) -> bool:
    """Return whether there are rules or a compaction config to apply, verify or remove."""
    if spec is None:
        return bool(applied.compaction)
    return bool(applied.to_status() or (spec.datasource and (spec.rules or spec.compaction)))


@dataclass(slots=True)
class Observer:
    """Compares one object's rules and compaction with Druid, without writing.

    Attributes:
        spec: None while the object is being deleted.
        applied: updated where Druid already has the desired state.
        written: the writes that this sync has made.
    """

    spec: Spec | None
    applied: Applied
    druid: Cluster
    peers: Peers
    written: frozenset[PendingWrite]

    def observe(self) -> tuple[Finding, ...]:
        """Return the pending writes, the drift and the failed reads."""
        datasource = self.spec.datasource if self.spec else ""
        if self.applied.datasource != datasource:
            # The previous datasource keeps its rules.
            self.applied = self.applied.record("rules", None)
            if finding := self._check("compaction", None):
                return (finding,)
            self.applied = replace(self.applied, datasource=datasource)
        desired = {kind: getattr(self.spec, kind) if datasource else None for kind in KINDS}
        found = {kind: self._check(kind, content) for kind, content in desired.items()}
        pending = {
            kind for kind, one in found.items() if isinstance(one, PendingWrite | EffectError)
        }
        self.applied = replace(
            self.applied,
            datasource=datasource if pending or any(desired.values()) else "",
            refusals=tuple(one for one in self.applied.refusals if one.kind in pending),
        )
        return tuple(filter(None, found.values()))

    def _check(self, kind: Kind, desired: object) -> Finding | None:
        try:
            if desired:
                return self._check_desired(kind, desired)
            if getattr(self.applied, kind) and self._is_removable(kind):
                return PendingWrite(kind, self.applied.datasource, "")
        except EffectError as error:
            return error
        self.applied = self.applied.record(kind, None)
        return None

    def _read(self, kind: Kind) -> object:
        if kind == "rules":
            return self.druid.rules(self.applied.datasource)
        try:
            return self.druid.compaction(self.applied.datasource)
        except Forbidden as error:  # before Druid 33, CONFIG WRITE does not include CONFIG READ
            return Unverified(error)

    def _check_desired(self, kind: Kind, desired: object) -> Finding | None:
        actual = self._read(kind)
        policy = PendingWrite(kind, self.applied.datasource, content_digest(desired))
        edited = not is_digest_of(getattr(self.applied, kind), desired)
        if isinstance(actual, Unverified) and not edited:
            return actual
        path = difference(kind, desired, actual)
        if not actual and not edited and policy not in self.written:
            return policy  # it was removed in Druid, so writing it again overwrites nothing
        # A field that was removed from the compaction config does not show as a difference.
        if path or (edited and kind == "compaction"):
            holder = self._holder(policy, actual, edited=edited)
            written = policy in self.written
            restore = self.spec is not None and self.spec.restore_drift and not written
            if not holder and (edited or restore):
                return policy
            if path:
                return Drift(kind, path, holder, after_write=written)
        self.applied = self.applied.record(kind, desired)
        return self._check_compactor() if kind == "compaction" else None

    def _check_compactor(self) -> InvalidCompaction | None:
        """Record what runs the compaction. Only the Coordinator validates a config on a write."""
        id_ = f"{AUTOCOMPACT}{self.applied.datasource}"
        if not self.applied.compactor:
            compactor = "Coordinator" if self.druid.supervisor_spec(id_) is None else "Supervisor"
            self.applied = replace(self.applied, compactor=compactor)
        if self.applied.compactor != "Supervisor":
            return None
        supervisor = self.druid.supervisor(id_)
        if supervisor is None or not supervisor.has_invalid_spec:
            return None
        return InvalidCompaction("; ".join(supervisor.errors))

    def _holder(self, policy: PendingWrite, actual: object, *, edited: bool) -> str:
        """Return the name of an object whose different value takes precedence, or ""."""
        if Ownership.of({"spec": actual}):
            return "a DruidIngestion with an autocompact supervisor"
        for peer in self.peers.find(policy.kind, policy.datasource):
            if is_digest_of(policy.hash, peer.content):
                continue
            holds = not difference(policy.kind, peer.content, actual)
            if edited:  # only a peer on the same Druid blocks an edit, even if its value drifted
                holds = peer.same_druid and (holds or is_digest_of(peer.applied, peer.content))
            if holds:
                return peer.name
        return ""

    def _is_removable(self, kind: Kind) -> bool:
        """Return whether Druid still has what this object applied, and no peer needs it."""
        actual = self._read(kind)
        ours = masked(self.applied.contents.get(kind))  # an earlier release masked less
        if not actual or Ownership.of({"spec": actual}):
            return False
        if not isinstance(actual, Unverified) and difference(kind, ours, masked(actual)):
            return False
        peers = self.peers.find(kind, self.applied.datasource, unapplied=kind == "rules")
        return not any(peer.same_druid for peer in peers)
