"""Explain why a Deployment or StatefulSet lacks ready Pods."""

from collections.abc import Iterator
from dataclasses import dataclass

from hooks.core.text import printable
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_PULL_FAILURES = ("ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName")
STARTING = ("ContainerCreating", "PodInitializing")
_OPERATORS = {
    "In": "{key} in ({values})",
    "NotIn": "{key} notin ({values})",
    "Exists": "{key}",
    "DoesNotExist": "!{key}",
}


@dataclass(frozen=True, slots=True)
class Problem:
    """Why Pods are missing or not ready, and what to do. Each is one line without a full stop."""

    cause: str
    fix: str


def problem(kubectl: Kubectl, deployment: Manifest) -> Problem | None:
    """Return the problem of a Deployment or StatefulSet; None if all desired Pods are ready."""
    raw = _Workload(kubectl, deployment).problem()
    return Problem(printable(raw.cause), printable(raw.fix)) if raw else None


def selector(deployment: Manifest) -> str:
    """Return the label selector of a workload's Pods."""
    given = deployment["spec"]["selector"]
    terms = list(map("=".join, given.get("matchLabels", {}).items()))
    terms += (
        _OPERATORS[each["operator"]].format(
            key=each["key"], values=",".join(each.get("values", ()))
        )
        for each in given.get("matchExpressions", ())
    )
    return ",".join(terms)


@dataclass(frozen=True, slots=True)
class _Workload:
    kubectl: Kubectl
    manifest: Manifest

    def problem(self) -> Problem | None:
        desired = self.manifest["spec"].get("replicas", 1)
        title = _title(self.manifest)
        if not desired:
            scale = self._command("scale", _argument(self.manifest), "--replicas=1")
            return Problem(f"{title} is scaled to zero", f"run {scale}")
        try:
            pods = self._get("pods", f"--selector={selector(self.manifest)}")
        except Failure:
            ready = manifests.status(self.manifest).get("readyReplicas", 0)
            cause = f"{title} has {ready} of {desired} Pods ready, and they cannot be listed"
            return Problem(cause, self._describe(self.manifest)) if ready < desired else None
        pods = list(filter(is_active, pods))
        unready = [e for e in pods if manifests.condition(e, "Ready").get("status") != "True"]
        if len(pods) - len(unready) >= desired:
            return None
        # The newest Pod has the current template.
        unready.sort(key=lambda pod: pod["metadata"].get("creationTimestamp", ""), reverse=True)
        for pod in unready:
            for failure in self._failures(pod):
                return failure
        return self._not_ready(unready[0]) if unready else self._not_created(len(pods), desired)

    def _failures(self, pod: Manifest) -> Iterator[Problem]:
        scheduled = manifests.condition(pod, "PodScheduled")
        status = manifests.status(pod)
        if scheduled.get("status") == "False":
            yield Problem(
                f"{_title(pod)} cannot be scheduled: {_message(scheduled)}",
                "add capacity, or correct the Pod's requests, tolerations or affinity",
            )
        for each in (
            *status.get("initContainerStatuses", ()),
            *status.get("containerStatuses", ()),
        ):
            if not each.get("ready") and (failure := self._of_container(pod, each)):
                yield failure

    def _of_container(self, pod: Manifest, container: Manifest) -> Problem | None:
        name = container["name"]
        state = container.get("state", {})
        subject = f"container {name} of {_title(pod)}"
        reason = state.get("waiting", {}).get("reason")
        if reason in _PULL_FAILURES:
            return Problem(
                f"the image {container['image']} of {_title(pod)} cannot be pulled ({reason})",
                f"correct the image or its pull secret; for the error, {self._describe(pod)}",
            )
        if reason and reason not in (*STARTING, "CrashLoopBackOff"):
            return Problem(
                f"{subject} cannot start ({reason}): {_message(state['waiting'])}",
                "create what is missing, or correct the Pod's template",
            )
        ended = state.get("terminated") or container.get("lastState", {}).get("terminated")
        if not ended or (reason != "CrashLoopBackOff" and not ended["exitCode"]):
            return None
        previous = [] if "terminated" in state else ["--previous"]
        logs = self._command("logs", manifests.name(pod), "-c", name, *previous)
        how = f"{ended.get('reason', 'Error')}, exit code {ended['exitCode']}"
        return Problem(
            f"{subject} crashes ({how}, restarts: {container.get('restartCount', 0)})",
            "raise its memory limit" if ended.get("reason") == "OOMKilled" else f"run {logs}",
        )

    def _not_ready(self, pod: Manifest) -> Problem:
        """A volume that cannot be mounted, or a failing probe, is reported only in an Event."""
        state = "not ready" if manifests.status(pod).get("phase") == "Running" else "not started"
        warning = self._last_warning(pod)
        cause = f"{_title(pod)} is {state}" + (f": {warning}" if warning else "")
        return Problem(cause, self._describe(pod))

    def _not_created(self, count: int, desired: int) -> Problem:
        failure = manifests.condition(self.manifest, "ReplicaFailure")
        message = _message(failure) if failure else self._last_warning(self.manifest)
        what = f"cannot create a Pod: {message}" if message else f"has {count} of {desired} Pods"
        return Problem(f"{_title(self.manifest)} {what}", self._describe(self.manifest))

    def _last_warning(self, manifest: Manifest) -> str:
        fields = f"--field-selector=involvedObject.uid={manifests.uid(manifest)},type=Warning"
        try:
            events = self._get("events", fields)
        except Failure:
            return ""
        events.sort(key=lambda each: each.get("lastTimestamp") or each.get("eventTime") or "")
        return _message(events[-1]) if events else ""

    def _get(self, *args: str) -> list[Manifest]:
        return self.kubectl.get(*args, f"--namespace={manifests.namespace(self.manifest)}")

    def _describe(self, manifest: Manifest) -> str:
        return f"run {self._command('describe', _argument(manifest))}"

    def _command(self, *args: str) -> str:
        return self.kubectl.command("-n", manifests.namespace(self.manifest), *args)


def is_active(pod: Manifest) -> bool:
    """Return whether a Pod has neither ended nor been deleted."""
    has_ended = manifests.status(pod).get("phase") in ("Succeeded", "Failed")
    return not (has_ended or manifests.deleting(pod))


def _message(entry: Manifest) -> str:
    return str(entry.get("message") or entry.get("reason")).strip().removesuffix(".")


def _title(manifest: Manifest) -> str:
    return f"{manifest['kind']} {manifests.namespace(manifest)}/{manifests.name(manifest)}"


def _argument(manifest: Manifest) -> str:
    return f"{manifest['kind'].lower()}/{manifests.name(manifest)}"
