"""The manifest of the temporary Pod, and what its status means."""

import shlex

from hooks.core.text import printable
from hooks.plugin.data import exports, jobs
from hooks.plugin.data.account import Account
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

CONTAINER = "client"
_WORK = "/work"
_MOUNT = "/etc/database"
CHECK_SECONDS = 120
"""Exceeds an outage of a minute, together with the heartbeats before and after it."""
KEEP_SECONDS = 3600
_MAIN = f"""
while sleep {CHECK_SECONDS} && rm alive; do :; done
[ -n "$(find {exports.DIRECTORY} -type f)" ] || exit 0
for link in *.pid; do sh -c {shlex.quote(jobs.KILL)} "${{link%%.*}}"; done
sleep {KEEP_SECONDS}
"""
"""Ends the work once the plugin has stopped recreating `alive`, but keeps unsaved files."""
_NO_EVICTION = {
    "karpenter.sh/do-not-disrupt": "true",
    "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
}

GUIDE = "see docs/guides/psql.md#the-pod"
MORE_SPACE = f"give the Pod a larger volume with --overrides; {GUIDE}"
_OTHER_IMAGE = f"name a mirror with --image, or add a pull secret with --overrides; {GUIDE}"
_FIXES = {
    **dict.fromkeys(("ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull"), _OTHER_IMAGE),
    "ImageInspectError": f"give --image a name that includes its registry; {GUIDE}",
    "CreateContainerConfigError": f"check --overrides; {GUIDE}",
    "Evicted": f"if it ran out of storage, {MORE_SPACE}",
    "OOMKilled": f"raise its memory limit with --overrides; {GUIDE}",
}


def manifest(account: Account, image: str) -> Manifest:
    """Return a Pod without a name, which passes the restricted level and a ResourceQuota."""
    variables = {"PGHOST": account.host, "PGPORT": account.port, "SECRET": _MOUNT, "HOME": _WORK}
    container = {
        "name": CONTAINER,
        "image": image,
        "command": ["sh", "-c", _MAIN],
        "workingDir": _WORK,
        "env": [{"name": name, "value": str(value)} for name, value in variables.items()],
        "resources": {
            "requests": {"cpu": "100m", "memory": "128Mi"},
            "limits": {"cpu": "1", "memory": "512Mi"},
        },
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "capabilities": {"drop": ["ALL"]},
            "readOnlyRootFilesystem": True,
        },
        "volumeMounts": [
            {"name": "work", "mountPath": _WORK},
            {"name": "secret", "mountPath": _MOUNT, "readOnly": True},
        ],
    }
    spec = {
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "restartPolicy": "Never",
        "terminationGracePeriodSeconds": 1,
        "securityContext": {
            "runAsNonRoot": True,
            **dict.fromkeys(("runAsUser", "runAsGroup", "fsGroup"), 999),  # postgres in the image
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": [container],
        "volumes": [
            {"name": "work", "emptyDir": {}},
            {"name": "secret", "secret": {"secretName": account.secret}},
        ],
    }
    labels = {"app.kubernetes.io/name": "database-hooks-client"}
    metadata = {"labels": labels, "annotations": _NO_EVICTION}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def problem(pod: Manifest | None) -> str:
    """Return why a Pod will not run, or has ended; empty if it runs or may still start."""
    if pod is None or manifests.deleting(pod):
        return "the Pod was deleted"
    status = manifests.status(pod)
    state = _state(pod)
    for each in (status, *state.values()):
        reason = each.get("reason", "")
        has_terminated = bool(reason) and each is state.get("terminated")
        if reason in _FIXES or has_terminated:
            cause = ": ".join(filter(None, (reason, each.get("message", "").strip())))
            return printable(f"the Pod cannot run ({cause}): {_FIXES.get(reason, GUIDE)}")
    return f"the Pod has failed: {status.get('message')}" if status.get("phase") == "Failed" else ""


def is_running(pod: Manifest | None) -> bool:
    """Return whether the Pod's container runs."""
    return "running" in _state(pod or {})


def _state(pod: Manifest) -> Manifest:
    statuses = manifests.status(pod).get("containerStatuses") or ()
    return next((each["state"] for each in statuses if each["name"] == CONTAINER), {})
