"""Imitates an Argo CD sync, and evaluates the health checks with its version of Lua, 5.1."""

import json
import subprocess
from itertools import groupby
from typing import NamedTuple

from hooks.shared import manifests
from hooks_demo.servers.programs import programs
from tests.support.manifests.files import ROOT, Manifest, load
from tests.support.server.process import until


class Health(NamedTuple):
    """What Argo CD shows for an object."""

    status: str
    message: str


def sync(admin, objects: list[Manifest], namespace: str) -> str:
    """Apply objects wave by wave, and wait for each wave's health. Hooks are deleted first."""

    def wave(manifest):
        return int(manifests.annotations(manifest).get("argocd.argoproj.io/sync-wave", "0"))

    def kubectl(manifest, *arguments):
        return admin.run("kubectl", *arguments, "-n", namespace, "-f-", stdin=json.dumps(manifest))

    def is_healthy(manifest):
        live = admin.get(manifest["kind"], manifests.name(manifest), "-n", namespace)
        if live["kind"] == "Job":
            return manifests.condition(live, "Complete").get("status") == "True"
        return evaluate_health(live).status == "Healthy"

    output = ""
    for _, group in groupby(sorted(objects, key=wave), wave):
        members = list(group)
        for each in members:
            notes = manifests.annotations(each)
            if hook := notes.get("argocd.argoproj.io/hook") or notes.get("helm.sh/hook"):
                assert hook == "Sync", "other phases are not imitated"
                kubectl(each, "delete", "--ignore-not-found")
            output += kubectl(each, "apply", "--server-side")
        until(lambda: all(map(is_healthy, members)))  # noqa: B023  called at once
    return output


def evaluate_health(manifest: Manifest) -> Health:
    """Return the health status and message of an object."""
    (config,) = load(ROOT / "metacontroller" / "argocd-health.yaml")
    group = manifest["apiVersion"].partition("/")[0]
    check = config["data"][f"resource.customizations.health.{group}_{manifest['kind']}"]
    # Argo CD does not expose most of the standard library to a check.
    script = f"""
        local function check() {check} end
        local health = setfenv(check, {{obj = {_to_lua(manifest)}, ipairs = ipairs}})()
        io.write(health.status, " ", health.message)
    """
    output = subprocess.check_output([programs("lua=5.1.5") / "lua", "-"], input=script, text=True)
    status, _, message = output.partition(" ")
    return Health(status, message)


def _to_lua(value: object) -> str:
    if isinstance(value, list):
        value = dict(enumerate(value, 1))
    if isinstance(value, dict):
        return "{" + ",".join(f"[{_to_lua(k)}]={_to_lua(v)}" for k, v in value.items()) + "}"
    if isinstance(value, str):
        return '"' + "".join(f"\\{byte}" for byte in value.encode()) + '"'
    return "nil" if value is None else str(value).lower()
