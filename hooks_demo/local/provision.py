"""Recreate the server state that a status describes, by reconciling a new copy of the object."""

import json
from copy import deepcopy

from hooks.account.server import HANDLED_ROTATE_NOW
from hooks.core.instance_options import InstanceOptions
from hooks.core.options import PREFIX, Options
from hooks.login.spec import LoginOptions
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant.options import TenantOptions
from hooks_demo.local import objects
from hooks_demo.local.environment import LocalEnvironment
from hooks_demo.local.fixture import INGESTION, INSTANCE, LOGIN, TENANT, lookup

_MAX_SYNCS = 6
_NOTHING_CREATED = (None, "Pending", "Planned", "Deleting")
_IN_DRUID = ("Running", "Stopping", "Succeeded", "Failed")
_KEPT_METADATA = ("name", "namespace", "uid", "generation", "labels", "annotations")
_OPTIONS: dict[str, type[Options]] = {
    INSTANCE: InstanceOptions,
    TENANT: TenantOptions,
    LOGIN: LoginOptions,
}
_ROLE_SETTINGS = f"{PREFIX}role-settings"
_LOCALE_OPTIONS = ("encoding", "locale", "lc-collate", "lc-ctype", "icu-locale")


def was_provisioned(obj: Manifest) -> bool:
    """Return whether the status of an object reports something that exists on a server."""
    status = obj.get("status") or {}
    if obj["kind"] == INSTANCE:
        return status.get("phase") == "Ready" or objects.is_ready(obj)
    if obj["kind"] in (TENANT, LOGIN):
        is_deleting_role = status.get("phase") == "Deleting" and "loginRole" in status
        has_progressed = status.get("phase") not in _NOTHING_CREATED or objects.is_ready(obj)
        return has_progressed or is_deleting_role or "databaseOID" in status
    return bool(_submitted_run(obj))


def provision(environment: LocalEnvironment, obj: Manifest, *, has_history: bool) -> Manifest:
    """Provision an object under its own UID, and return the reconciled copy.

    An invalid annotation holds back a new account, but is only a warning for an existing one. So
    the copy has none if the object `has_history`: it is, or serves, an account that existed.
    """
    new = deepcopy({key: value for key, value in obj.items() if key != "status"})
    new["metadata"] = {
        key: value for key, value in new["metadata"].items() if key in _KEPT_METADATA
    }
    if run := _submitted_run(obj):
        return _submit(environment, new, run)
    status = obj.get("status") or {}
    if obj["kind"] in (TENANT, LOGIN):
        _restore_applied_values(new, status)
    if has_history:
        _remove_invalid_annotations(new)
        _state_tables(new)
    result = _converge(environment, new)
    is_held = has_history and not was_provisioned(result)
    if is_held and _ROLE_SETTINGS in manifests.annotations(result):
        # Only the server can tell that a value such as a time zone is invalid.
        del result["metadata"]["annotations"][_ROLE_SETTINGS]
        result = _converge(environment, result)
    if obj["kind"] == TENANT and "databaseOID" in status:
        result = _omit_what_this_machine_lacks(environment, result)
    return result


def _restore_applied_values(account: Manifest, status: Manifest) -> None:
    """Give an account the values of its status, because the spec may have been edited since."""
    spec = account["spec"]
    applied = {TENANT: ("database", "loginRole"), LOGIN: ("loginRole", "access")}
    spec |= {key: status[key] for key in applied[account["kind"]] if status.get(key)}
    if "grants" in spec and spec["access"] != "Custom":
        del spec["grants"]
    elif "grants" not in spec and status.get("access") == "Custom":
        spec["access"] = "ReadOnly"  # the previous list is not recorded
    if secret_name := lookup(status, "credential", "secretRef", "name"):
        spec.setdefault("credential", {})["secretName"] = secret_name
    if token := status.get(HANDLED_ROTATE_NOW):
        # A registry that lacks it counts as restored, and the call would revoke again.
        account["status"] = {HANDLED_ROTATE_NOW: token}


def _state_tables(obj: Manifest) -> None:
    """Make the entries explicit that an existing login may have, and a new one may not."""
    for entry in obj["spec"].get("grants") or ():
        if entry.keys().isdisjoint({"tables", "allTables"}):
            entry["allTables"] = True
        elif entry.get("tables") is None and entry.get("allTables") is None:
            entry["tables"] = []


def _omit_what_this_machine_lacks(environment: LocalEnvironment, tenant: Manifest) -> Manifest:
    """Finish a Tenant whose database existed, without its extensions, its locale, or both."""
    without_extensions = _without_extensions(tenant)
    attempts = (without_extensions, _without_locale(tenant), _without_locale(without_extensions))
    result = tenant
    for attempt in attempts:
        if attempt != tenant and not objects.is_ready(result):
            result = _converge(environment, attempt)
    return result


def _without_extensions(tenant: Manifest) -> Manifest:
    reduced = deepcopy(tenant)
    reduced["spec"].pop("extensions", None)
    return reduced


def _without_locale(tenant: Manifest) -> Manifest:
    reduced = deepcopy(tenant)
    for name in _LOCALE_OPTIONS:
        reduced["metadata"].get("annotations", {}).pop(PREFIX + name, None)
    return reduced


def _remove_invalid_annotations(obj: Manifest) -> None:
    for key, value in list(manifests.annotations(obj).items()):
        alone = {"metadata": {"annotations": {key: value}}}
        if _OPTIONS[obj["kind"]].of(alone).invalid:
            del obj["metadata"]["annotations"][key]


def _converge(environment: LocalEnvironment, obj: Manifest) -> Manifest:
    current = objects.load(environment.cluster, obj)
    for _ in range(_MAX_SYNCS):
        previous = current
        current = environment.reconcile(current)
        if objects.is_ready(current) or current.get("status") == previous.get("status"):
            break
    return current


def _submitted_run(obj: Manifest) -> Manifest:
    """Return the latest entry of status.history that Druid accepted; empty if there is none."""
    if obj["kind"] != INGESTION:
        return {}
    runs = lookup(obj, "status", "history") or ()
    return next((run for run in runs if run.get("state") in _IN_DRUID), {})


def _submit(environment: LocalEnvironment, ingestion: Manifest, run: Manifest) -> Manifest:
    """Put a run into the simulated Druid, with its recorded ID, spec hash and state."""
    ingestion["spec"]["suspend"] = bool(run.get("suspended"))
    planned = environment.reconcile(objects.load(environment.cluster, ingestion))
    if not lookup(planned, "status", "history"):
        return planned
    planned["status"]["history"][0] |= {key: run[key] for key in ("id", "attempt")}
    result = _converge(environment, planned)
    local, druid = result["status"]["history"][0], environment.druid

    def restore_hash(stored: Manifest) -> None:
        old, new = (json.dumps(f"{manifests.uid(result)}/{e['specHash']}") for e in (local, run))
        stored.update(json.loads(json.dumps(stored).replace(old, new)))

    if run["id"] in druid.supervisors:
        restore_hash(druid.supervisors[run["id"]].spec)
        # The simulator stores other defaults than a real Druid, which would look like drift.
        if "copyHash" in run and "copyHash" in local:
            run["copyHash"] = local["copyHash"]
    elif (task := druid.tasks.get(run["id"])) and task.state == "RUNNING":
        restore_hash(task.payload)
        if run["state"] == "Succeeded":
            druid.tasks.succeed(run["id"])
        elif run["state"] == "Failed":
            druid.tasks.fail(run["id"], run.get("error", ""))
    return result
