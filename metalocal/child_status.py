"""Simulate the status that other controllers give to children in a real cluster.

When an object is created or its spec changes, it gets the usual final status of its kind: a Pod is
Running, a Job is Complete. The user's rules take precedence.

Nothing is run, intermediate statuses are skipped, and a Deployment gets no Pods.
"""

from dataclasses import dataclass
from datetime import UTC
from pathlib import Path
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal import kubernetes_yaml
from metalocal.cluster.builtin import plural
from metalocal.cluster.edits import edit_status
from metalocal.cluster.kinds import ApiError
from metalocal.status_presets import PRESETS

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from datetime import datetime

    from hooks.shared.manifests import Manifest
    from metalocal.cluster.interface import Change
    from metalocal.cluster.memory import MemoryCluster

NO_STATUS = "none"


class BadRule(Exception):
    """A `--status` rule is invalid."""


@dataclass(frozen=True, slots=True)
class Rule:
    """The status to set on the objects of a kind.

    Attributes:
        resource: the kind, or its lowercase plural.
        preset: the name of a status in status_presets.py; empty if `status` is given.
        name: restricts the rule to one object; empty for all objects of the kind.
    """

    resource: str
    preset: str = ""
    status: Manifest | None = None
    api_version: str = ""
    name: str = ""

    def matches(self, obj: Manifest) -> bool:
        """Return whether the rule applies to an object."""
        kind = str(obj.get("kind"))
        return (
            self.resource in (kind, plural(kind))
            and self.api_version in ("", obj.get("apiVersion"))
            and self.name in ("", manifests.name(obj))
        )


def parse_rules(texts: Sequence[str]) -> list[Rule]:
    """Parse `--status` values: `pods=Failed`, or a file of objects with a status.

    Raises:
        BadRule: A value is invalid.
    """
    found: list[Rule] = []
    for text in texts:
        resource, equals, preset = text.partition("=")
        found += [_preset_rule(resource, preset)] if equals else _read_rules(Path(text))
    return found


def _preset_rule(resource: str, preset: str) -> Rule:
    for kind, presets in PRESETS.items():
        if resource in (kind, plural(kind)) and preset not in (*presets, NO_STATUS):
            known = ", ".join([*presets, NO_STATUS])
            raise BadRule(f"--status {resource}={preset}: a {kind} can be {known}")
    return Rule(resource, preset)


def _read_rules(path: Path) -> list[Rule]:
    try:
        documents = kubernetes_yaml.read(path.read_bytes())
    except kubernetes_yaml.BadYaml as error:
        raise BadRule(f"{path}: {error}") from error
    found = []
    for number, each in enumerate(documents, 1):
        if not isinstance(each, dict) or not each.get("kind") or "status" not in each:
            raise BadRule(f"{path}: document {number} must have a kind and a status")
        version = str(each.get("apiVersion") or "")
        found.append(Rule(str(each["kind"]), "", each["status"], version, manifests.name(each)))
    return found


def simulate(
    cluster: MemoryCluster,
    rules: Sequence[Rule],
    clock: Callable[[], datetime],
    log: Callable[[str], None] = print,
) -> Callable[[], None]:
    """Start setting the status of objects, and return a function that stops it.

    Args:
        cluster: the cluster to watch.
        rules: the user's rules; the first match applies.
        clock: returns the current time.
        log: receives a message when the schema of a kind rejects a status.
    """

    def set_status(change: Change, obj: Manifest, /) -> None:
        status = None if change == "DELETED" else _status(obj, rules, clock)
        if status is None or manifests.deleting(obj) or _has_status(obj):
            return
        kind = next(
            each
            for each in cluster.kinds
            if (each.api_version, each.kind) == (obj["apiVersion"], obj["kind"])
        )
        try:
            edit_status(cluster, kind, obj, lambda live: live.update(status))
        except ApiError as error:
            log(f"{kind.kind} {manifests.name(obj)}: cannot apply --status: {error}")

    return cluster.subscribe(set_status)


def _has_status(obj: Manifest) -> bool:
    """Return whether an object has a status for its current generation."""
    status = obj.get("status") or {}
    seen = status.get("observedGeneration")
    return bool(status) and (not isinstance(seen, int) or seen >= manifests.generation(obj))


def _status(obj: Manifest, rules: Sequence[Rule], clock: Callable[[], datetime]) -> Manifest | None:
    """Return the status to set on an object, or None to leave it without one."""
    rule = next((rule for rule in rules if rule.matches(obj)), None)
    if rule is not None and (rule.status is not None or rule.preset == NO_STATUS):
        return rule.status
    presets = PRESETS.get(str(obj.get("kind")), {})
    preset = rule.preset if rule else next(iter(presets), "")
    if preset not in presets:
        return {"phase": preset} if preset else None
    now = clock().astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    return presets[preset](obj, now)
