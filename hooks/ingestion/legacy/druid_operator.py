"""Compatibility with druid-operator's ingestion controller: its submissions and status fields.

In its format, `reason` has Druid's response and `message` the event's name. That is the wrong way
round, but users' tools depend on it. The fields change only on a submission, rejection or stop.
"""

import json
from contextlib import suppress
from dataclasses import replace

from hooks.clients.druid.values import Document
from hooks.core.decision import Decision, Wait
from hooks.ingestion.facts import Facts
from hooks.ingestion.policies.applied import Applied, content_digest
from hooks.ingestion.reasons import SUSPENDED
from hooks.ingestion.runs import Run
from hooks.ingestion.spec import document
from hooks.ingestion.spec.document import Unreadable, canonical, digest
from hooks.ingestion.spec.masking import masked, masked_text
from hooks.ingestion.spec.model import STREAMING, TYPES, Spec, datasource_of
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.shared.masking import MASK

CURRENT_SPEC = "currentIngestionSpec.json"
MAX_SPEC_BYTES = 256 * 1024
"""The ingestion spec is stored twice in the object, which etcd limits to about 1.5 MiB."""


def submitted_runs(parent: Manifest, spec: Spec | None) -> tuple[Run, ...]:
    """Return the run that druid-operator submitted, according to the status that it wrote."""
    status = manifests.status(parent)
    declared = parent.get("spec") or {}
    id_ = status.get("taskId")
    text = status.get(CURRENT_SPEC)
    if not isinstance(id_, str) or not id_:
        return ()
    if spec is None:
        kind = TYPES.get(str((declared.get("ingestion") or {}).get("type")), "native-batch")
        return (Run(id_, 0, "", kind, "", "Running", adopted=True),)
    try:
        stored = document.read(text) if isinstance(text, str) else {}
    except Unreadable:
        stored = {}
    is_unchanged = _is_copy_of(stored, spec)
    # An unchanged stream keeps its ID, by which Druid stores the offsets. A schedule is replaced,
    # because only an ID with the object's name is found again after a restore.
    keeps_id = spec.reads_stream and is_unchanged and id_ in spec.owner.approved
    run = Run(
        id=id_,
        number=0,
        hash=spec.hash if is_unchanged else "",
        type=spec.type,
        cluster=spec.connection.druid_cluster,
        state="Running",
        datasource=datasource_of(stored)[: document.MAX_ID],
        adopted=True,
        requested_id=spec.supervisor_id if keeps_id and id_ != spec.supervisor_id else "",
        # druid-operator ignored spec.suspend, so a difference is drift until the spec is edited.
        suspended=spec.suspend if spec.type in STREAMING else None,
    )
    return (run,)


def applied_policies(status: Manifest, spec: Spec | None) -> Applied:
    """Return what druid-operator applied: it recorded only the rules, without their datasource."""
    applied = Applied.of(status)
    rules = status.get("rules")
    if isinstance(status.get("applied"), dict) or spec is None or not spec.datasource:
        return applied
    if not isinstance(rules, list) or not rules:
        return applied
    return replace(applied, datasource=spec.datasource, rules=content_digest(rules))


def _is_copy_of(stored: Document, spec: Spec) -> bool:
    """Return whether the status has this ingestion spec, with numbers as 64-bit floats.

    This controller's status has no history either if the other CRD pruned that. Its copy is masked,
    possibly by a release that masked less.
    """
    if document.write(stored).count(MASK) > document.write(spec.document).count(MASK):
        return _as_floats(masked(stored)) == _as_floats(masked(spec.document))
    return _as_floats(stored) == _as_floats(spec.document)


def _as_floats(value: object) -> str:
    return canonical(json.loads(document.write(value), parse_int=float))


def previous_fields(status: Manifest) -> dict[str, str]:
    """Return the two fields that the CRD requires, masking what an earlier release did not.

    A spec that druid-operator stored stays as it is, because `submitted_runs` compares it.
    """
    text = str(status.get(CURRENT_SPEC) or "")
    if "history" in status:
        with suppress(Unreadable):  # it is empty, or a digest
            text = masked_text(text, document.read(text))
    return {"taskId": str(status.get("taskId") or ""), CURRENT_SPEC: text}


def status_fields(facts: Facts, previous: Manifest, decision: Decision[object]) -> Manifest:
    """Return druid-operator's status fields; the two that the CRD requires are always present."""
    run = facts.current
    sent = facts.sent
    verb = "Update" if previous.get("taskId") else "Create"
    if run is not None and run.accepted and not facts.is_deleting:
        required = {"taskId": run.id, CURRENT_SPEC: _spec_for_status(facts.desired)}
    else:
        required = previous_fields(previous)
    if sent is not None and sent.verb == "ShutDown":
        return required | _event("ShutDown", sent.response, ok=True)
    if sent is not None:
        return required | _event(verb, sent.response, ok=sent.ok)
    if run is not None and run.accepted and previous.get("status") != "True":
        return required | _event(verb, f"found in Druid: {run.id}", ok=True)
    verdict = decision.verdict
    if decision.gate == "Submitted" and isinstance(verdict, Wait) and verdict.reason != SUSPENDED:
        return required | _event(verb, verdict.message, ok=False)
    return required


def _event(verb: str, reason: str, *, ok: bool) -> Manifest:
    name = f"DruidIngestionController{verb}{'Success' if ok else 'Fail'}"
    return {"type": name, "message": name, "status": "True" if ok else "False", "reason": reason}


def _spec_for_status(spec: Spec) -> str:
    size = len(spec.text.encode())
    if size > MAX_SPEC_BYTES:
        return f"sha256:{digest(spec.text)} ({size} bytes, too large to be kept here)"
    return masked_text(spec.text, spec.document)
