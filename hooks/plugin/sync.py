"""`kubectl hooks sync`: sync objects now, and wait for the result."""

import argparse
import sys

from hooks.account.reasons import EXPIRED
from hooks.commands import kinds
from hooks.core.conditions import READY
from hooks.plugin import selection, sync_requests
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.plugin.objects import LOGIN, Reference
from hooks.plugin.report import report
from hooks.plugin.sync_requests import Result
from hooks.plugin.waiting import Waiter
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_MISSING = "MissingPrivileges"


def main(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Sync the objects; the exit code is 0 if all are Ready and no login lacks privileges."""
    references = list(dict.fromkeys(map(Reference.of, _select(kubectl, arguments))))
    sync_requests.check_crds(kubectl, {each.kind for each in references})
    with Waiter(arguments.timeout) as waiter:
        results = sync_requests.synchronize(kubectl, references, waiter)
    ready = [each for each, result in results.items() if not result.problem]
    return report({each: problem(result) for each, result in results.items()}, sys.stdout, ready)


def _select(kubectl: Kubectl, arguments: argparse.Namespace) -> list[Manifest]:
    selected = selection.parse(arguments, kinds.POSTGRESQL)
    default = (kinds.TENANT, kinds.LOGIN)
    if not (selected.named or selected.is_bulk):
        raise Usage("specify TYPE/NAME, --all, -A or -l")
    objects = selected.read(kubectl, default)
    if live := [each for each in objects if selected.named or not manifests.deleting(each)]:
        return live
    raise Failure(selected.nothing_found(selected.kinds or default))


def problem(result: Result) -> str | None:
    """Return why applications cannot rely on the object. Excess privileges do not count."""
    if result.problem or result.manifest["kind"] != LOGIN:
        return result.problem
    if manifests.condition(result.manifest, READY).get("reason") == EXPIRED:
        return None  # it is closed as requested, and its privileges are not read
    match = manifests.condition(result.manifest, "PrivilegesMatch")
    if not match:
        return "NotVerified: the privileges were not read"
    if match["status"] == "Unknown":
        return f"{match['reason']}: {match['message']}"
    is_missing = manifests.condition(result.manifest, "PrivilegesMissing").get("status") == "True"
    if is_missing or match["reason"] == _MISSING:
        return f"{_MISSING}: {match['message']}"
    return None
