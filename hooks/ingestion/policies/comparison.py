"""Compare the retention rules and the compaction config of a datasource with what was read.

Both belong to the datasource, which several DruidIngestions and Druid's administrators may share.
An object never overwrites or removes a value that another object specifies. Retention rules
protect data that outlives the object, so only removing them from the spec clears them.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace

from hooks.clients.druid.values import Forbidden, Supervisor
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
from hooks.ingestion.policies.peers import Peer
from hooks.ingestion.spec.document import digest
from hooks.ingestion.spec.masking import masked
from hooks.ingestion.spec.model import Spec


@dataclass(frozen=True, slots=True)
class PendingWrite:
    """A pending write.

    Attributes:
        hash: the digest of the content; empty for a removal.
    """

    kind: Kind
    datasource: str
    hash: str

    def refusal(self, applied: Applied, fingerprint: str) -> Refusal | None:
        """Return the recorded failure of this write, unless its inputs have changed since."""
        expected = digest(self.datasource, self.hash, fingerprint)
        matching = (
            one for one in applied.refusals if (one.kind, one.digest) == (self.kind, expected)
        )
        return next(matching, None)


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
    if spec is None:  # the object is being deleted
        return bool(applied.compaction)
    is_specified = bool(spec.datasource and (spec.rules or spec.compaction))
    return bool(applied.to_status()) or is_specified


@dataclass(frozen=True, slots=True)
class Policy:
    """The rules or the compaction config of one datasource, as this object wants them.

    Attributes:
        desired: the value in the spec; None if it has none, so that what was applied is removed.
        applied: what it has written to this datasource.
        is_left_behind: the spec now names another datasource, or the object is being deleted.
        restore_drift: a change that was made in Druid is overwritten.
        written: the writes that this sync has made.
    """

    kind: Kind
    desired: object
    applied: Applied
    is_left_behind: bool = False
    restore_drift: bool = False
    written: frozenset[PendingWrite] = frozenset()

    @property
    def datasource(self) -> str:
        """The datasource that it belongs to."""
        return self.applied.datasource

    @property
    def applied_hash(self) -> str:
        """The digest of what this object applied; empty for nothing."""
        return self.applied.rules if self.kind == "rules" else self.applied.compaction

    @property
    def is_edited(self) -> bool:
        """Whether the desired value differs from the one that was applied."""
        return not is_digest_of(self.applied_hash, self.desired)

    @property
    def write(self) -> PendingWrite:
        """The write that applies or removes it."""
        hash_ = content_digest(self.desired) if self.desired else ""
        return PendingWrite(self.kind, self.datasource, hash_)


@dataclass(frozen=True, slots=True)
class Reading:
    """What was read for a policy.

    Attributes:
        actual: the value in Druid, Unverified, or the EffectError of a failed read.
        holder: the name of a peer whose value must stay in Druid; empty for none.
        compactor, supervisor: what runs a compaction config that matches the spec.
    """

    policy: Policy
    actual: object = None
    holder: str = ""
    compactor: str = ""
    supervisor: Supervisor | EffectError | None = None


def policies(
    spec: Spec | None, applied: Applied, written: frozenset[PendingWrite]
) -> tuple[Policy, ...]:
    """Return the policies to read: first any that a previous datasource has, then the spec's."""
    datasource = spec.datasource if spec else ""
    previous = []
    if applied.datasource != datasource:
        previous = [Policy("compaction", None, applied, is_left_behind=True)]
        applied = Applied(datasource)
    restore = spec is not None and spec.restore_drift
    desired = {kind: getattr(spec, kind) if datasource else None for kind in KINDS}
    current = (
        Policy(kind, content, applied, restore_drift=restore, written=written)
        for kind, content in desired.items()
    )
    return (*previous, *current)


def compare(applied: Applied, readings: Sequence[Reading]) -> tuple[Applied, tuple[Finding, ...]]:
    """Return the record, updated where Druid has the desired state, and the findings elsewhere."""
    if readings[0].policy.is_left_behind:
        previous, *readings = readings
        applied = applied.record("rules", None)  # the previous datasource keeps its rules
        if finding := mismatch(previous):
            return applied, (finding,)
        applied = applied.record("compaction", None)
    findings: dict[Kind, Finding | None] = {}
    for reading in readings:
        kind = reading.policy.kind
        finding = mismatch(reading)
        findings[kind] = finding or _compactor_problem(reading)
        if finding is None:
            applied = applied.record(kind, reading.policy.desired or None)
            applied = replace(applied, compactor=reading.compactor or applied.compactor)
    pending = {
        kind for kind, one in findings.items() if isinstance(one, PendingWrite | EffectError)
    }
    is_in_use = pending or any(reading.policy.desired for reading in readings)
    applied = replace(
        applied,
        datasource=readings[0].policy.datasource if is_in_use else "",
        refusals=tuple(one for one in applied.refusals if one.kind in pending),
    )
    return applied, tuple(filter(None, findings.values()))


def mismatch(reading: Reading) -> Finding | None:
    """Return why a policy is not known to be as desired in Druid; None if it is."""
    policy = reading.policy
    actual = reading.actual
    if isinstance(actual, EffectError):
        return actual
    if not policy.desired:
        return policy.write if _is_still_as_applied(reading) and not reading.holder else None
    if isinstance(actual, Unverified) and not policy.is_edited:
        return actual
    if _was_removed_in_druid(reading):
        return policy.write  # writing it again overwrites nothing
    return _overwrite_or_drift(reading) if _may_differ(reading) else None


def depends_on_peers(reading: Reading) -> bool:
    """Return whether the value in Druid is one to overwrite or remove, unless a peer holds it."""
    if not reading.policy.desired:
        return _is_still_as_applied(reading)
    if isinstance(reading.actual, Unverified):
        return reading.policy.is_edited
    return _may_differ(reading) and not (_was_removed_in_druid(reading) or _is_supervisor(reading))


def holder(reading: Reading, peers: Iterable[Peer]) -> str:
    """Return the name of the first peer whose value must stay in Druid, or ""."""
    return next((peer.name for peer in peers if _holds(peer, reading)), "")


def _holds(peer: Peer, reading: Reading) -> bool:
    policy = reading.policy
    if not policy.desired:
        return peer.same_druid
    if is_digest_of(policy.write.hash, peer.content):
        return False
    is_in_effect = not difference(policy.kind, peer.content, reading.actual)
    if policy.is_edited:  # only a peer on the same Druid blocks an edit, even if its value drifted
        return peer.same_druid and (is_in_effect or is_digest_of(peer.applied, peer.content))
    return is_in_effect


def _overwrite_or_drift(reading: Reading) -> PendingWrite | Drift | None:
    policy = reading.policy
    name = reading.holder
    if _is_supervisor(reading):
        name = "a DruidIngestion with an autocompact supervisor"
    is_written = policy.write in policy.written
    should_restore = policy.restore_drift and not is_written
    if not name and (policy.is_edited or should_restore):
        return policy.write
    path = difference(policy.kind, policy.desired, reading.actual)
    return Drift(policy.kind, path, name, after_write=is_written) if path else None


def _may_differ(reading: Reading) -> bool:
    """A field that was removed from the compaction config does not show as a difference."""
    policy = reading.policy
    if policy.kind == "compaction" and policy.is_edited:
        return True
    return bool(difference(policy.kind, policy.desired, reading.actual))


def _was_removed_in_druid(reading: Reading) -> bool:
    policy = reading.policy
    return not reading.actual and not policy.is_edited and policy.write not in policy.written


def _is_supervisor(reading: Reading) -> bool:
    """Return whether the value in Druid is the autocompact supervisor of a DruidIngestion."""
    return Ownership.of({"spec": reading.actual}) is not None


def _is_still_as_applied(reading: Reading) -> bool:
    """Return whether Druid has what this object applied, as far as it can be read."""
    policy = reading.policy
    actual = reading.actual
    if not actual or _is_supervisor(reading):
        return False
    if isinstance(actual, Unverified):
        return True
    candidates = policy.applied.candidates(policy.kind)
    return any(not difference(policy.kind, ours, masked(actual)) for ours in candidates)


def _compactor_problem(reading: Reading) -> InvalidCompaction | EffectError | None:
    supervisor = reading.supervisor
    if not isinstance(supervisor, Supervisor):
        return supervisor
    return InvalidCompaction("; ".join(supervisor.errors)) if supervisor.has_invalid_spec else None
