"""How a status is written: from what was read back, never what was intended.

phase is a checkpoint for people. It stays where it is while facts cannot be read, and falls only
when something was seen to be missing. Names come from the registry row as soon as there is one.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

from hooks.account.deletion import DELETING, KNOWN
from hooks.account.facts import Facts
from hooks.account.reasons import IMMUTABLE_FIELD, INVALID_SPEC
from hooks.account.spec import PENDING, Config
from hooks.clients import Snapshot
from hooks.core import report
from hooks.core.conditions import READY, RECONCILING, Condition
from hooks.core.decision import Decision, Met, Stuck, Wait
from hooks.core.manifests import Manifest, condition

READY_MESSAGE = "a login to the database with the values of the Secret works"


def present(
    facts: Facts,
    decision: Decision[object],
    parent: Manifest,
    config: Config,
    phases: Sequence[str],
    now: datetime,
) -> Manifest:
    """Return the status of an object that is not being deleted."""
    previous = parent.get("status") or {}
    fields = _names(facts, previous, config)
    fields["phase"] = _phase(decision, previous.get("phase"), phases)
    current = report.ready(decision, facts.previous.ready, met=READY_MESSAGE, now=now)
    return report.write(fields, current, parent, now)


def _phase(decision: Decision[object], previous: object, phases: Sequence[str]) -> str:
    """Return the phase; an edit that is refused changes nothing that was reached."""
    verdict = decision.verdict
    refused = isinstance(verdict, Stuck) and verdict.reason in (INVALID_SPEC, IMMUTABLE_FIELD)
    if refused and previous in phases:
        return str(previous)
    return report.phase(decision, previous, phases)


def _names(facts: Facts, previous: Manifest, config: Config) -> Manifest:
    """Return the effective names: the row's when it is ours, those that were before, the spec's."""
    spec = facts.spec
    row = facts.server.row if isinstance(facts.server, Snapshot) else None
    if row is None and (previous.get("databaseOID") is not None or not spec.role):
        return {}
    database, role, secret_name, kv_path = (
        (row.database, row.role, row.secret_name, row.kv_path)
        if row is not None
        else (spec.database, spec.role, spec.secret_name, spec.kv_path)
    )
    names: Manifest = {
        "database": database,
        "loginRole": role,
        "credential": {
            "secretRef": {"name": secret_name},
            "openBaoURL": f"{config.consumer_address}/v1/{config.mount}/data/{kv_path}",
        },
    }
    if row is not None and row.database_oid is not None:
        names["databaseOID"] = row.database_oid
    if row is not None and spec.access is not None:
        names["instance"] = row.instance_name
    if row is not None and row.access is not None:
        names["access"] = row.access
    return names


def invalid(
    problems: list[str], parent: Manifest, phases: Sequence[str], now: datetime
) -> Manifest:
    """Return the status of an object whose spec cannot be used: the old one, and why."""
    phase = (parent.get("status") or {}).get("phase")
    fields = {"phase": phase if phase in phases else PENDING}
    current = Condition(READY, "False", INVALID_SPEC, "; ".join(problems))
    return report.write(fields, current, parent, now)


def deleting(decision: Decision[object], parent: Manifest, now: datetime) -> Manifest:
    """Return the status of an object whose belongings are being deleted."""
    if isinstance(decision.verdict, Met):
        # Not Ready: somebody else's finalizer may keep the object for long.
        decision = replace(decision, verdict=Wait(RECONCILING, "nothing is left to delete"))
    current = report.ready(decision, condition(parent, READY), met="", now=now)
    fields = {} if decision.gate == KNOWN else {"phase": DELETING}
    return report.write(fields, current, parent, now)
