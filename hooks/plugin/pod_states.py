"""Describe the Pods of a team's workload for `kubectl hooks why`, from objects that were read.

An application can write a password to its log or its termination message, and the runtime's errors
can quote its command line. So only reasons are shown, and one message that the kubelet composes.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Literal

from hooks.commands.secret_facts import section
from hooks.commands.wrapping import wrap
from hooks.plugin import events
from hooks.plugin.workload import STARTING
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_State = Literal["ready", "not ready", "completed", "failed", "terminating"]

_INACTIVE: tuple[_State, ...] = ("completed", "failed", "terminating")
_MAX_PODS = 3
_MAX_CONTAINERS = 3
_CONFIG_ERROR = "CreateContainerConfigError"
"""Its message names the Secret or the key that is missing."""


def lines(pods: Iterable[Manifest]) -> Iterator[str]:
    """Yield how many Pods are ready, and the reasons of the newest ones that are not."""
    by_state: dict[_State, list[Manifest]] = defaultdict(list)
    for pod in sorted(pods, key=_creation_time, reverse=True):
        by_state[_state(pod)].append(pod)
    ready = len(by_state["ready"])
    active = ready + len(by_state["not ready"])
    counts = [f"{ready} of {active} ready"] if active else []
    counts += (f"{len(by_state[each])} {each}" for each in _INACTIVE if by_state[each])
    yield f"Pods: {', '.join(counts) or 'none'}"
    failing = by_state["not ready"] + by_state["failed"]
    for pod in failing[:_MAX_PODS]:
        yield from _explain(pod)


def _creation_time(pod: Manifest) -> str:
    return manifests.metadata(pod).get("creationTimestamp") or ""


def _state(pod: Manifest) -> _State:
    phase = manifests.status(pod).get("phase")
    if manifests.deleting(pod):
        return "terminating"
    if phase == "Succeeded":
        return "completed"
    if phase == "Failed":
        return "failed"
    return "ready" if manifests.condition(pod, "Ready").get("status") == "True" else "not ready"


def _explain(pod: Manifest) -> Iterator[str]:
    containers = _failing_containers(pod)
    has_own_reason = bool(manifests.status(pod).get("reason"))  # such as Evicted
    if has_own_reason:
        # It has stopped the containers, so their exit codes explain nothing.
        containers = list(filter(_has_config_error, containers))
    if has_own_reason or not containers:
        yield from _line(pod, _describe_pod(pod))
    for container in containers[:_MAX_CONTAINERS]:
        yield from _line(pod, _describe(container))
        if _has_config_error(container):
            message = section(container, "state", "waiting").get("message") or ""
            yield from events.quoted(events.sanitized(message))
    if omitted := containers[_MAX_CONTAINERS:]:
        yield from _line(pod, f"and {len(omitted)} more")


def _line(pod: Manifest, text: str) -> Iterator[str]:
    yield from wrap(f"pod/{manifests.name(pod)}: {events.sanitized(text)}", "  ", "    ")


def _describe_pod(pod: Manifest) -> str:
    status = manifests.status(pod)
    phase = status.get("phase") or "Pending"
    reasons = (manifests.condition(pod, each).get("reason") for each in ("PodScheduled", "Ready"))
    reason = status.get("reason") or next(filter(None, reasons), None)
    return f"{phase} ({reason})" if reason else phase


def _failing_containers(pod: Manifest) -> list[Manifest]:
    """Return the statuses of the containers that explain the Pod, the most relevant first."""
    status = manifests.status(pod)
    containers = (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ()))
    unready = [each for each in containers if not (each.get("ready") or _has_completed(each))]
    failed = list(filter(_has_failed, unready))
    if _state(pod) == "failed":
        # The kubelet stops the sidecars of a finished Pod, which often exit with 143 then.
        sidecars = _sidecar_names(pod)
        failed.sort(key=lambda each: each["name"] in sidecars)
    running = [each for each in unready if "running" in section(each, "state")]
    return failed or running or unready[:1]


def _sidecar_names(pod: Manifest) -> set[str]:
    init_containers = section(pod, "spec").get("initContainers") or ()
    return {each["name"] for each in init_containers if each.get("restartPolicy") == "Always"}


def _has_config_error(container: Manifest) -> bool:
    return section(container, "state", "waiting").get("reason") == _CONFIG_ERROR


def _has_completed(container: Manifest) -> bool:
    return section(container, "state", "terminated").get("exitCode") == 0


def _has_failed(container: Manifest) -> bool:
    reason = section(container, "state", "waiting").get("reason")
    return bool(_termination(container)) or reason not in (None, *STARTING)


def _termination(container: Manifest) -> Manifest:
    current = section(container, "state", "terminated")
    return current or section(container, "lastState", "terminated")


def _describe(container: Manifest) -> str:
    state = section(container, "state")
    clauses = []
    if reason := section(state, "waiting").get("reason"):
        clauses.append(f"is waiting ({reason})")
    elif "running" in state:
        clauses.append("is running but not ready")
    if ended := _termination(container):
        how = f"exit code {ended.get('exitCode')} ({ended.get('reason') or 'no reason'})"
        clauses.append(f"last terminated with {how}")
    return f"container {container['name']} {', and '.join(clauses) or 'is not ready'}"
