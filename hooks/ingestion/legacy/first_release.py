"""Read the ingestion data that the first release stored.

It formatted numbers differently before hashing, so its hashes in `status.history`, in
`status.applied` and in Druid differ from today's. It added no ownership metadata to a task with a
derived ID: that ID depends on the object's UID, so no other object's task can have it.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from decimal import Decimal

from hooks.ingestion.runs import Run
from hooks.ingestion.spec import document
from hooks.ingestion.spec.model import Owner
from hooks.shared.manifests import Manifest


def upgrade(runs: Sequence[Run], owner: Owner) -> tuple[Owner, tuple[Run, ...]]:
    """Return the runs in today's format, and an owner that has adopted that release's tasks."""
    legacy = [run for run in runs if _has_legacy_id(run, owner)]
    # That release numbered runs per content, so the number also counts the retries.
    upgraded = (
        replace(run, retries=run.retries or run.number - 1) if run in legacy else run
        for run in runs
    )
    approved = owner.approved | {run.id for run in legacy}
    return replace(owner, approved=approved), tuple(upgraded)


def _has_legacy_id(run: Run, owner: Owner) -> bool:
    return run.id.endswith(f"_{document.digest(owner.uid, run.hash, str(run.number))[:32]}")


def upgrade_applied(entry: Manifest) -> Manifest:
    """Return status.applied in today's format.

    That release kept a single refusal, as "rules/<digest>" and "rules: <error>".
    """
    kind, _, inputs = str(entry.get("refused") or "").partition("/")
    if kind not in ("compaction", "rules"):
        return entry
    error = str(entry.get("error") or "").removeprefix(f"{kind}: ")
    refusal = {"kind": kind, "digest": inputs, "error": error}
    return entry | {"refusals": [*(entry.get("refusals") or ()), refusal]}


def is_digest_of(recorded: str, value: object, *, current: str) -> bool:
    """Return whether a stored hash is a value's current one, or that of the first release.

    A hash cannot be converted when it is read, because the value behind it is not stored.
    """
    return recorded == current or recorded == digest(value)


def digest(value: object) -> str:
    """Return the first release's hash of a JSON value."""
    return document.digest(_canonical(value))


def _canonical(value: object) -> str:
    match value:
        case None | bool() | str():
            return json.dumps(value)
        case Mapping():
            members = (f"{json.dumps(key)}:{_canonical(value[key])}" for key in sorted(value))
            return "{" + ",".join(members) + "}"
        case list() | tuple():
            return "[" + ",".join(map(_canonical, value)) + "]"
        case _:
            return _number(Decimal(str(value)))


def _number(number: Decimal) -> str:
    sign, digits, exponent = number.as_tuple()
    text = "".join(map(str, digits)).lstrip("0")
    kept = text.rstrip("0")
    if not kept:
        return "0"
    minus = "-" if sign else ""
    zeros = int(exponent) + len(text) - len(kept)
    return f"{minus}{kept}e{zeros}"
