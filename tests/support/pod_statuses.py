"""Statuses of Pods with the container `hooks`, in the form that the kubelet and scheduler write."""

IMAGE = "registry.example/database-hooks:missing"
_TIME = "2026-01-02T03:04:05Z"
_INITIALIZING = {"waiting": {"reason": "PodInitializing"}}


def _ended(code, reason):
    return {
        "terminated": {"exitCode": code, "reason": reason, "startedAt": _TIME, "finishedAt": _TIME}
    }


def _container(name, state, **fields):
    idle = {"ready": False, "started": False, "restartCount": 0, "lastState": {}}
    return {"name": name, "image": IMAGE, "imageID": "", "state": state} | idle | fields


def _status(phase, init, main):
    is_ready = str(main["ready"])
    states = {"PodScheduled": "True", "Initialized": str(init["ready"])}
    states |= {"ContainersReady": is_ready, "Ready": is_ready}
    return {
        "phase": phase,
        "conditions": [{"type": type_, "status": state} for type_, state in states.items()],
        "initContainerStatuses": [init],
        "containerStatuses": [main],
    }


def initializing(state, **fields):
    """The init container is in this state."""
    init = _container("make-secrets", state, **fields)
    return _status("Pending", init, _container("hooks", _INITIALIZING))


def initialized(state, phase="Running", **fields):
    """The init container has completed, and the other one is in this state."""
    init = _container("make-secrets", _ended(0, "Completed"), ready=True)
    return _status(phase, init, _container("hooks", state, **fields))


def waiting(reason, message=None):
    return {"waiting": {"reason": reason, **({"message": message} if message else {})}}


_BACK_OFF = waiting("CrashLoopBackOff", "back-off 40s restarting failed container")
_RUNNING = {"running": {"startedAt": _TIME}}
READY = initialized(_RUNNING, ready=True, started=True)
NOT_READY = initialized(_RUNNING, started=True)
CRASHING = initialized(_BACK_OFF, restartCount=3, lastState=_ended(2, "Error"))
JUST_CRASHED = initialized(_ended(2, "Error"))
OUT_OF_MEMORY = initialized(_BACK_OFF, restartCount=3, lastState=_ended(137, "OOMKilled"))
INIT_CRASHING = initializing(_BACK_OFF, restartCount=3, lastState=_ended(1, "Error"))
NO_IMAGE = initializing(waiting("ImagePullBackOff", f'Back-off pulling image "{IMAGE}"'))
NO_SECRET = initialized(waiting("CreateContainerConfigError", 'secret "a" not found'), "Pending")
NOT_STARTED = initializing(_INITIALIZING)
UNSCHEDULABLE = {
    "phase": "Pending",
    "conditions": [
        {
            "type": "PodScheduled",
            "status": "False",
            "reason": "Unschedulable",
            "message": "0/3 nodes are available: 3 Insufficient memory.",
        }
    ],
}
