"""`kubectl hooks why` without a name: the objects that need attention, grouped by their cause.

It reads only statuses, with one request per kind, so it works with a team's permissions.
"""

import json
import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from hooks.commands import EXIT_FAILURE, finalizers, freshness, kinds, print_errors
from hooks.commands.kinds import CLUSTER, INSTANCE, LOGIN, MANAGED, TENANT, CliKind
from hooks.core.conditions import READY, RECONCILING
from hooks.core.messages import beginning
from hooks.core.report import WARNING
from hooks.core.text import printable
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.plugin.selection import Selection
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_MAX_MESSAGE = 600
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
    objects, instances, is_complete = _read(kubectl, selected)
    known = {each.key: each for each in _findings([*instances, *objects])}
    listed = [known[key] for key in map(_key, objects) if key in known]
    note = controller or _stalled_note(objects)
    failed = sum(each.ready != "True" for each in listed)
    if output == "json":
        entries = [_entry(each, _cause(each, known)) for each in listed]
        document = {"total": len(objects), "objects": entries, "controller": note}
        sys.stdout.write(f"{json.dumps(document, indent=2)}\n")
    else:
        lines = [f"Controller: {note}"] if note else []
        lines += _lines(listed, known, with_namespace=selected.all_namespaces)
        lines.append(_summary(len(objects), failed=failed, warned=len(listed) - failed))
        sys.stdout.writelines(f"{printable(line)}\n" for line in lines)
    return EXIT_FAILURE if failed or controller or not is_complete else 0


def _stalled_note(objects: Sequence[Manifest]) -> str | None:
    """Return the advice for a missing or outdated status, if any object has one."""
    stalled = [each for each in objects if _ready(each)["reason"] in (_NO_STATUS, _OUTDATED)]
    return freshness.advice(stalled) if stalled else None


def _summary(total: int, *, failed: int, warned: int) -> str:
    warnings = f", {warned} of them with a warning" if warned else ""
    return f"{total - failed} of {total} objects are Ready{warnings}."


def _read(kubectl: Kubectl, selected: Selection) -> tuple[list[Manifest], list[Manifest], bool]:
    """Return the selected objects, all readable Instances, and whether no read failed."""
    wanted = selected.kinds or _default_kinds(selected)
    with ThreadPoolExecutor() as pool:
        causes = pool.submit(_readable_instances, kubectl)
        by_kind, errors = _list_kinds(kubectl, selected, wanted)
    objects = [each for items in by_kind.values() for each in items if _is_served(each)]
    if not objects:
        has_read_accounts = TENANT in by_kind and LOGIN in by_kind
        if errors and not has_read_accounts:
            raise Failure(next(iter(errors.values())))
        raise Usage(selected.nothing_found([kind for kind in wanted if kind not in errors]))
    for kind, error in errors.items():
        print_errors(f"{kind.name} is left out: {error.splitlines()[-1]}")
    is_complete = all(_FORBIDDEN in error and not selected.kinds for error in errors.values())
    return objects, causes.result(), is_complete


def _default_kinds(selected: Selection) -> list[CliKind]:
    return [kind for kind in MANAGED if kind.namespaced or selected.all_namespaces]


def _readable_instances(kubectl: Kubectl) -> list[Manifest]:
    try:
        return kubectl.get(INSTANCE.resource)
    except Failure:  # they only explain why other objects wait
        return []


def _list_kinds(
    kubectl: Kubectl, selected: Selection, wanted: Sequence[CliKind]
) -> tuple[dict[CliKind, list[Manifest]], dict[CliKind, str]]:
    """Return the objects of each kind that can be read, and the errors of the other kinds."""
    with ThreadPoolExecutor() as pool:
        reads = [pool.submit(kubectl.get, kind.resource, *selected.options) for kind in wanted]
    by_kind = {}
    errors = {}
    for kind, read in zip(wanted, reads, strict=True):
        try:
            by_kind[kind] = read.result()
        except Failure as error:
            # A kind that is not installed matters only if the user has asked for it.
            if selected.kinds or _NO_CRD not in str(error):
                errors[kind] = str(error)
    return by_kind, errors


def _is_served(manifest: Manifest) -> bool:
    """Return False for a PostgresCluster that requests no init SQL from this controller."""
    if manifest["kind"] != CLUSTER.name:
        return True
    source = manifests.annotations(manifest).get(f"{_INIT_SQL}-from")
    is_requested = bool(source or manifest.get("spec", {}).get("databaseInitSQL"))
    return is_requested and _INIT_SQL in (manifests.metadata(manifest).get("labels") or {})


def _key(manifest: Manifest) -> _Key:
    return manifest["kind"], manifests.namespace(manifest), manifests.name(manifest)


def _findings(objects: Sequence[Manifest]) -> Iterator[Finding]:
    instance_of = {_key(each): manifests.spec_text(each, "instanceRef") for each in objects}
    for each in objects:
        key = _key(each)
        ready = _ready(each)
        tenant_name = manifests.spec_text(each, "tenantRef") or ""
        tenant = TENANT.name, manifests.namespace(each), tenant_name
        recorded = manifests.status(each).get("instance", "")
        instance = instance_of[key] or instance_of.get(tenant) or recorded
        waits_for = {"InstanceNotReady": (INSTANCE.name, "", instance), "TenantNotReady": tenant}
        if ready["status"] != "True":
            reason = ready["reason"]
            message = ready.get("message", "")
            yield Finding(key, ready["status"], reason, message, waits_for.get(reason))
        elif (warning := manifests.condition(each, WARNING)).get("status") == "True":
            yield Finding(key, "True", WARNING, warning.get("message", ""))


def _ready(manifest: Manifest) -> Manifest:
    """Return the Ready condition, or a substitute if it is missing or outdated."""
    if finalizers.waits_only_for_others(manifest):
        message = finalizers.describe(manifest)
        return {"status": "Unknown", "reason": RECONCILING, "message": message}
    ready = manifests.condition(manifest, READY)
    if manifest["kind"] == CLUSTER.name:  # another controller owns its status
        state = manifests.annotations(manifest).get(f"{_INIT_SQL}-state", "")
        reason, _, message = state.partition(": ")
        statuses = {"Applied": "True", "Reconciling": "Unknown", "DeferredToOperator": "Unknown"}
        ready = {"status": statuses.get(reason, "False"), "reason": reason, "message": message}
    elif ready and freshness.is_outdated(manifest):
        message = "the object was not synced since its last change"
        if warning := manifests.condition(manifest, WARNING).get("message"):
            message += f"; its last warning: {warning}"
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
        first, *others = {_cause(each, known) for each in members}
        subject = "" if others else f"{name(first)}: "
        yield f"{subject}{reason}: {_shortened(message)}"
        for each in members:
            if others or each is not first:
                own_reason = "" if each.reason == reason else f": {each.reason}"
                yield f"  {name(each)}{own_reason}"


def _shortened(message: str) -> str:
    """Cut a long message between words, unless its first word is already too long."""
    if len(message) <= _MAX_MESSAGE:
        return message
    whole_words, _, _ = message[: _MAX_MESSAGE + 1].rpartition(" ")
    kept = beginning(message, len(whole_words) or _MAX_MESSAGE)
    return f"{kept.rstrip()} ..."
