"""The statuses of built-in kinds when they are running, complete or failed."""

from collections.abc import Callable

from hooks.shared import manifests
from hooks.shared.manifests import Manifest

StatusBuilder = Callable[[Manifest, str], Manifest]
"""Builds a status from an object and the current time."""


def _condition(type_: str, reason: str, now: str, *, is_true: bool = True) -> Manifest:
    return {
        "type": type_,
        "status": str(is_true),
        "reason": reason,
        "lastTransitionTime": now,
    }


def _pod(phase: str, state: Callable[[str], Manifest], reason: str) -> StatusBuilder:
    def status(pod: Manifest, now: str) -> Manifest:
        ready = phase == "Running"
        containers = [
            {
                "name": each.get("name"),
                "image": each.get("image", ""),
                "ready": ready,
                "started": ready,
                "restartCount": 0,
                "state": state(now),
            }
            for each in (pod.get("spec") or {}).get("containers") or ()
        ]
        return {
            "phase": phase,
            "startTime": now,
            "podIP": "10.0.0.1",
            "conditions": [
                _condition("PodScheduled", "", now),
                _condition("Initialized", "", now),
                _condition("ContainersReady", reason, now, is_true=ready),
                _condition("Ready", reason, now, is_true=ready),
            ],
            "containerStatuses": containers,
        }

    return status


def _terminated(code: int) -> Callable[[str], Manifest]:
    reason = "Error" if code else "Completed"
    return lambda now: {
        "terminated": {"exitCode": code, "reason": reason, "startedAt": now, "finishedAt": now}
    }


def _complete(job: Manifest, now: str) -> Manifest:
    reason = "CompletionsReached"
    return {
        "startTime": now,
        "completionTime": now,
        "succeeded": job["spec"].get("completions") or 1,
        "ready": 0,
        "conditions": [
            _condition("SuccessCriteriaMet", reason, now),
            _condition("Complete", reason, now),
        ],
    }


def _failed(job: Manifest, now: str) -> Manifest:
    reason = "BackoffLimitExceeded"
    return {
        "startTime": now,
        "failed": job["spec"].get("backoffLimit", 6) + 1,
        "ready": 0,
        "conditions": [
            _condition("FailureTarget", reason, now),
            _condition("Failed", reason, now),
        ],
    }


def _active(job: Manifest, now: str) -> Manifest:
    number = job["spec"].get("parallelism") or 1
    return {"startTime": now, "active": number, "ready": number}


def _replicas(obj: Manifest) -> int:
    wanted = (obj.get("spec") or {}).get("replicas")
    return wanted if isinstance(wanted, int) else 1


def _deployment(*, up: bool) -> StatusBuilder:
    def status(deployment: Manifest, now: str) -> Manifest:
        number = _replicas(deployment)
        reason = "MinimumReplicasAvailable" if up else "MinimumReplicasUnavailable"
        progress = "NewReplicaSetAvailable" if up else "ReplicaSetUpdated"
        return {
            "observedGeneration": manifests.generation(deployment),
            "replicas": number,
            "updatedReplicas": number,
            "readyReplicas": number * up,
            "availableReplicas": number * up,
            "unavailableReplicas": number * (not up),
            "conditions": [
                _condition("Available", reason, now, is_true=up),
                _condition("Progressing", progress, now),
            ],
        }

    return status


def _stateful_set(*, up: bool) -> StatusBuilder:
    def status(stateful_set: Manifest, _: str) -> Manifest:
        number = _replicas(stateful_set)
        revision = f"{manifests.name(stateful_set)}-{manifests.generation(stateful_set)}"
        return {
            "observedGeneration": manifests.generation(stateful_set),
            "replicas": number,
            "currentReplicas": number,
            "updatedReplicas": number,
            "readyReplicas": number * up,
            "availableReplicas": number * up,
            "currentRevision": revision,
            "updateRevision": revision,
        }

    return status


PRESETS: dict[str, dict[str, StatusBuilder]] = {
    "Pod": {
        "Running": _pod("Running", lambda now: {"running": {"startedAt": now}}, ""),
        "Pending": _pod(
            "Pending", lambda _: {"waiting": {"reason": "ContainerCreating"}}, "ContainersNotReady"
        ),
        "Succeeded": _pod("Succeeded", _terminated(0), "PodCompleted"),
        "Failed": _pod("Failed", _terminated(1), "PodFailed"),
    },
    "Job": {"Complete": _complete, "Failed": _failed, "Active": _active},
    "Deployment": {"Available": _deployment(up=True), "Unavailable": _deployment(up=False)},
    "StatefulSet": {"Ready": _stateful_set(up=True), "NotReady": _stateful_set(up=False)},
    "PersistentVolumeClaim": {"Bound": lambda *_: {"phase": "Bound"}},
}
"""By kind, then by the name that `--status` takes. The first preset of a kind is its default."""
