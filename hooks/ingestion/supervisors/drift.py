"""Detect changes that were made to a supervisor directly in Druid."""

from collections.abc import Mapping
from dataclasses import replace

from hooks.clients.druid.values import Document
from hooks.ingestion import guards
from hooks.ingestion.facts import Facts
from hooks.ingestion.legacy import first_release
from hooks.ingestion.runs import Run
from hooks.ingestion.spec.document import canonical, digest, is_true
from hooks.ingestion.spec.model import Spec

_CAUSES = "its spec was edited, or an upgrade of Druid dropped a field that the ingestion spec sets"
"""Only a digest of the earlier copy is stored, so the two cannot be told apart."""


def detect_drift(run: Run, copy: Document, facts: Facts) -> Facts:
    """Compare the supervisor with Druid's copy right after the submission.

    Druid adds defaults and reformats values (PT30M becomes PT1800S), so the user's spec cannot be
    compared directly. Only the fields that it sets count, and an added field goes unnoticed.
    """
    if run.state != "Running" or facts.is_deleting:
        return facts
    document = facts.desired.document
    specified = {
        key: value for key, value in document.items() if key not in ("suspended", "context")
    }
    # The guard may have been added since, where the ingestion spec has a null.
    versions = (copy, guards.without_guard(copy)) if guards.is_needed(document) else (copy,)
    is_autoscaled = _is_autoscaled(document)
    for version in versions:
        projected = _projected(version, specified, autoscaled=is_autoscaled)
        actual_hash = digest(canonical(projected))
        recorded = run.copy_hash or actual_hash
        is_same = first_release.is_digest_of(recorded, projected, current=actual_hash)
        if is_same or (is_autoscaled and _is_digest_with_task_count(recorded, version, specified)):
            return facts.with_run(run, replace(run, copy_hash=actual_hash))
    return replace(facts, drift=_CAUSES)


def _is_digest_with_task_count(recorded: str, copy: Document, specified: Document) -> bool:
    """Earlier releases stored such a digest if enableTaskAutoScaler was a string."""
    projected = _projected(copy, specified, autoscaled=False)
    return first_release.is_digest_of(recorded, projected, current=digest(canonical(projected)))


def without_outdated_baseline(run: Run, hash_in_druid: str, spec: Spec) -> Run:
    """Forget the digest of Druid's copy if Druid has received other content since.

    Until Druid accepts a run, that digest is the previous content's, so that a revert still finds
    the drift.
    """
    # The first release's hash of the same content differs.
    has_spec = spec.has_hash(run.hash) and spec.has_hash(hash_in_druid)
    has_content = has_spec or hash_in_druid == run.hash
    is_outdated = not has_content if run.accepted else has_content
    return replace(run, copy_hash="") if is_outdated else run


def _is_autoscaled(document: Document) -> bool:
    for holder in (document.get("spec"), document):
        io_config = holder.get("ioConfig") if isinstance(holder, dict) else None
        scaler = io_config.get("autoScalerConfig") if isinstance(io_config, dict) else None
        if isinstance(scaler, dict) and is_true(scaler.get("enableTaskAutoScaler")):
            return True
    return False


def _projected(copy: object, specified: object, *, autoscaled: bool) -> object:
    """Return the fields of Druid's copy that the user specified."""
    if isinstance(specified, Mapping) and isinstance(copy, Mapping):
        return {
            key: _projected(copy.get(key), value, autoscaled=autoscaled)
            for key, value in specified.items()
            if not (autoscaled and key == "taskCount")
        }
    if isinstance(specified, list) and isinstance(copy, list) and len(specified) == len(copy):
        pairs = zip(copy, specified, strict=True)
        return [_projected(one, other, autoscaled=autoscaled) for one, other in pairs]
    if isinstance(specified, str) and isinstance(copy, Mapping) and specified in copy.values():
        return specified  # Druid expands a dimension's name to an object
    return copy
