"""`kubectl hooks sync`: sync objects now, and wait for the result."""

from __future__ import annotations

import argparse
import sys

from hooks.core import manifests
from hooks.core.manifests import Manifest
from hooks.plugin import objects, sync_requests
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.plugin.objects import LOGIN, TENANT, Reference
from hooks.plugin.report import report
from hooks.plugin.sync_requests import Result
from hooks.plugin.waiting import Waiter

_MISSING = "MissingPrivileges"


def main(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Sync the objects; the exit code is 0 if all are Ready and no login lacks privileges."""
    references = list(dict.fromkeys(map(Reference.of, _select(kubectl, arguments))))
    sync_requests.check_crds(kubectl, {each.kind for each in references})
    with Waiter(arguments.timeout) as waiter:
        results = sync_requests.synchronize(kubectl, references, waiter)
    return report({each: problem(result) for each, result in results.items()}, sys.stdout)


def _select(kubectl: Kubectl, arguments: argparse.Namespace) -> list[Manifest]:
    if bool(arguments.objects) == arguments.all:
        raise Usage("specify either KIND/NAME or --all")
    namespace = [f"--namespace={arguments.namespace}"] if arguments.namespace else []
    if arguments.all:
        found = kubectl.get(",".join(map(objects.resource, (TENANT, LOGIN))), *namespace)
        if live := [each for each in found if not manifests.deleting(each)]:
            return live
        raise Failure(f"this namespace has no {TENANT} or {LOGIN}: check -n")
    names = {_qualified(word): word for word in arguments.objects}
    found = kubectl.get(*names, *namespace)
    existing = {f"{objects.resource(each['kind'])}/{manifests.name(each)}" for each in found}
    if missing := [word for name, word in names.items() if name not in existing]:
        raise Failure(f"there is no {', '.join(missing)}: check the name and -n")
    return found


def _qualified(word: str) -> str:
    alias, _, name = word.partition("/")
    kind = objects.kind_of(alias)
    if kind is None or not name or "/" in name:
        kinds = ", ".join(objects.SHORT_NAMES.values())
        raise Usage(f"'{word}' is not KIND/NAME with one of the kinds {kinds}")
    return f"{objects.resource(kind)}/{name}"


def problem(result: Result) -> str | None:
    """Return why applications cannot rely on the object. Excess privileges do not count."""
    if result.problem or result.found["kind"] != LOGIN:
        return result.problem
    match = manifests.condition(result.found, "PrivilegesMatch")
    if not match:
        return "NotVerified: the privileges were not read"
    if match["status"] == "Unknown":
        return f"{match['reason']}: {match['message']}"
    is_missing = manifests.condition(result.found, "PrivilegesMissing").get("status") == "True"
    if is_missing or match["reason"] == _MISSING:
        return f"{_MISSING}: {match['message']}"
    return None
