"""`kubectl hooks why` without a name: the objects that need attention, grouped by their cause.

It reads only statuses, with one request per kind, so it works with a team's permissions.
"""

from __future__ import annotations

import json
import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from hooks.commands import EXIT_FAILURE, freshness, kinds, print_errors
from hooks.commands.kinds import CLUSTER, INSTANCE, LOGIN, MANAGED, TENANT, CliKind
from hooks.core.conditions import READY
from hooks.core.report import WARNING
from hooks.core.text import printable
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.plugin.selection import Selection
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_MAX_MESSAGE = 300
_NO_STATUS, _OUTDATED = "NotCalled", "Outdated"
_INIT_SQL = f"{kinds.GROUP}/init-sql"
_NO_CRD = "doesn't have a resource type"
_FORBIDDEN = "(Forbidden)"

_Key = tuple[str, str, str]


@dataclass(frozen=True, slots=True)
class Finding:
    """An object that is not Ready, or has a warning.

    Attributes:
        key: its kind, namespace and name.
        ready: the status of its Ready condition.
        waits_for: the Instance or Tenant that its reason refers to.
    """

    key: _Key
    ready: str
    reason: str
    message: str
    waits_for: _Key | None = None


def show(kubectl: Kubectl, selected: Selection, output: str, controller: str | None) -> int:
    """Print the overview; `controller` is what is known to stop all syncs. Return the exit code."""
    wanted = selected.kinds or [k for k in MANAGED if k.namespaced or selected.all_namespaces]
    found, instances, is_complete = _read(kubectl, selected, wanted)
    known = {each.key: each for each in _findings([*instances, *found])}
    listed = [known[key] for key in map(_key, found) if key in known]
    is_stalled = any(each.reason in (_NO_STATUS, _OUTDATED) for each in listed)
    note = controller or (freshness.NOT_SYNCED if is_stalled else None)
    failed = sum(each.ready != "True" for each in listed)
    if output == "json":
        entries = [_entry(each, _cause(each, known)) for each in listed]
        document = {"total": len(found), "objects": entries, "controller": note}
        sys.stdout.write(f"{json.dumps(document, indent=2)}\n")
    else:
        lines = [f"Controller: {note}"] if note else []
        lines += _lines(listed, known, with_namespace=selected.all_namespaces)
        warned = f", {len(listed) - failed} of them with a warning" * (len(listed) > failed)
        lines.append(f"{len(found) - failed} of {len(found)} objects are Ready{warned}.")
        sys.stdout.writelines(f"{printable(line)}\n" for line in lines)
    return EXIT_FAILURE if failed or controller or not is_complete else 0


def _read(
    kubectl: Kubectl, selected: Selection, wanted: Sequence[CliKind]
) -> tuple[list[Manifest], list[Manifest], bool]:
    """Return the selected objects, all readable Instances, and whether no read failed."""

    def get(kind: CliKind, options: Sequence[str]) -> list[Manifest] | Failure:
        try:
            return kubectl.get(kind.resource, *options)
        except Failure as error:
            return error

    with ThreadPoolExecutor() as pool:
        causes = pool.submit(get, INSTANCE, ())
        results = dict(
            zip(wanted, pool.map(lambda k: get(k, selected.options), wanted), strict=True)
        )
    errors = {kind: str(each) for kind, each in results.items() if isinstance(each, Failure)}
    if not selected.kinds:  # the user has not asked for a kind that is not installed
        errors = {kind: error for kind, error in errors.items() if _NO_CRD not in error}
    lists = (each for each in results.values() if isinstance(each, list))
    found = [each for items in lists for each in items if _is_served(each)]
    if not found:
        if errors and not all(isinstance(results.get(k), list) for k in (TENANT, LOGIN)):
            raise Failure(next(iter(errors.values())))
        raise Usage(selected.nothing_found([k for k in wanted if k not in errors]))
    print_errors(*(f"{k.name} is left out: {e.splitlines()[-1]}" for k, e in errors.items()))
    instances = causes.result()
    is_complete = all(_FORBIDDEN in error and not selected.kinds for error in errors.values())
    return found, instances if isinstance(instances, list) else [], is_complete


def _is_served(found: Manifest) -> bool:
    """Return False for a PostgresCluster that requests no init SQL from this controller."""
    if found["kind"] != CLUSTER.name:
        return True
    source = manifests.annotations(found).get(f"{_INIT_SQL}-from")
    is_requested = bool(source or found.get("spec", {}).get("databaseInitSQL"))
    return is_requested and _INIT_SQL in (manifests.metadata(found).get("labels") or {})


def _key(found: Manifest) -> _Key:
    return found["kind"], manifests.namespace(found), manifests.name(found)


def _findings(objects: Sequence[Manifest]) -> Iterator[Finding]:
    instance_of = {_key(each): manifests.spec_text(each, "instanceRef") for each in objects}
    for each in objects:
        key, ready = _key(each), _ready(each)
        tenant = TENANT.name, key[1], manifests.spec_text(each, "tenantRef") or ""
        recorded = manifests.status(each).get("instance", "")
        instance = instance_of[key] or instance_of.get(tenant) or recorded
        waits_for = {"InstanceNotReady": (INSTANCE.name, "", instance), "TenantNotReady": tenant}
        if ready["status"] != "True":
            reason, message = ready["reason"], ready.get("message", "")
            yield Finding(key, ready["status"], reason, message, waits_for.get(reason))
        elif (warning := manifests.condition(each, WARNING)).get("status") == "True":
            yield Finding(key, "True", WARNING, warning.get("message", ""))


def _ready(found: Manifest) -> Manifest:
    """Return the Ready condition, or a substitute if it is missing or outdated."""
    ready = manifests.condition(found, READY)
    if found["kind"] == CLUSTER.name:  # another controller owns its status
        state = manifests.annotations(found).get(f"{_INIT_SQL}-state", "")
        reason, _, message = state.partition(": ")
        statuses = {"Applied": "True", "Reconciling": "Unknown", "DeferredToOperator": "Unknown"}
        ready = {"status": statuses.get(reason, "False"), "reason": reason, "message": message}
    elif ready and freshness.is_outdated(found):
        message = "the object was not synced since its last change"
        return {"status": "Unknown", "reason": _OUTDATED, "message": message}
    if not ready.get("reason"):
        return {"status": "Unknown", "reason": _NO_STATUS, "message": "the object has no status"}
    return ready


def _cause(finding: Finding, known: Mapping[_Key, Finding]) -> Finding:
    """Follow a login to its Tenant, and a Tenant to its Instance, while those are not Ready."""
    for _ in (TENANT, INSTANCE):
        other = known.get(finding.waits_for) if finding.waits_for else None
        if other and other.ready != "True":
            finding = other
    return finding


def _entry(finding: Finding, cause: Finding) -> Manifest:
    def described(each: Finding) -> Manifest:
        names = dict(zip(("kind", "namespace", "name"), each.key, strict=True))
        return names | {"ready": each.ready, "reason": each.reason, "message": each.message}

    return described(finding) | {"cause": None if cause is finding else described(cause)}


def _lines(
    listed: Sequence[Finding], known: Mapping[_Key, Finding], *, with_namespace: bool
) -> Iterator[str]:
    """Yield each cause, and below it the objects that it affects. Warnings come last."""

    def name(finding: Finding) -> str:
        kind, namespace, own = finding.key
        option = f" -n {namespace}" if namespace and with_namespace else ""
        return f"{kinds.BY_NAME[kind].short}/{own}{option}"

    groups: dict[tuple[str, str], list[Finding]] = defaultdict(list)
    for each in listed:
        cause = _cause(each, known)
        groups[cause.reason, cause.message].append(each)
    for reason, message in sorted(groups, key=lambda k: (k[0] == WARNING, -len(groups[k]))):
        members = groups[reason, message]
        shortened = message if len(message) <= _MAX_MESSAGE else f"{message[:_MAX_MESSAGE]} ..."
        first, *others = {_cause(each, known) for each in members}
        yield ("" if others else f"{name(first)}: ") + f"{reason}: {shortened}"
        for each in members:
            if others or each is not first:
                yield f"  {name(each)}" + ("" if each.reason == reason else f": {each.reason}")
