"""Build the Job that runs the SQL and its RBAC objects, and read the state of existing Jobs.

The Job, ServiceAccount, Role and RoleBinding share one name. The RBAC objects exist only while the
Job runs. A completed Job is kept as evidence that the SQL was applied.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Literal

from hooks.core.contract import Request
from hooks.initsql import legacy
from hooks.initsql.attempt import Outcome
from hooks.initsql.instances import ObservedInstances
from hooks.initsql.spec import Spec
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

UID = "database.ddupan.top/init-sql-uid"
"""Label of the Jobs and their Pods: the cluster's UID. Selecting by it finds both."""
SOURCE = "database.ddupan.top/init-sql-configmap"
"""Annotation of a Job: the ConfigMap whose SQL it runs."""
FIRST_FAILURE = "database.ddupan.top/init-sql-first-failure"
"""Annotation of a retry's Job: the termination message of the first failure of the same SQL."""

_RBAC = "rbac.authorization.k8s.io"
KINDS = frozenset(
    {
        ("batch/v1", "Job"),
        ("v1", "ServiceAccount"),
        (f"{_RBAC}/v1", "Role"),
        (f"{_RBAC}/v1", "RoleBinding"),
    }
)

_APPLICATION = {"app.kubernetes.io/name": "database-hooks-init-sql"}
"""Not `database-hooks`, by which the controller's Service selects its Pods."""
_CONTAINER = "init-sql"
"""The container that runs the SQL; sidecars may be injected beside it."""
_TERMINATION_LOG = "/dev/termination-log"
_MAX_NAME = 63
_NAME = re.compile(r"-([0-9a-f]+)-([0-9]{1,9})\Z")
"""Captures the digest and the attempt of a Job's name, such as `hippo-init-sql-3f9a1c0b77de-2`."""

_STUCK_AFTER = timedelta(minutes=1)
"""Counted from the Pod's deletionTimestamp, which is the end of its grace period."""

JobState = Literal["unfinished", "complete", "failed"]

# The kubelet alternates between two reasons for a failed pull; the reported one must be stable.
_CANNOT_START = {
    "ErrImagePull": "ImagePullBackOff",
    "ImagePullBackOff": "ImagePullBackOff",
    "InvalidImageName": "InvalidImageName",
    "ErrImageNeverPull": "ErrImageNeverPull",
    "CreateContainerConfigError": "CreateContainerConfigError",
    "CreateContainerError": "CreateContainerError",
}


@dataclass(frozen=True, slots=True)
class Config:
    """The settings that apply to all Jobs.

    Attributes:
        image, pull_policy, pull_secrets: the controller's image, and how the Job pulls it.
        deadline_seconds: the Job's activeDeadlineSeconds.
        cpu: the container's CPU request.
        memory: the container's memory request and limit.
    """

    image: str
    pull_policy: str
    pull_secrets: tuple[str, ...]
    deadline_seconds: int
    cpu: str
    memory: str


@dataclass(frozen=True, slots=True)
class Attempt:
    """A Job to create."""

    digest: str
    number: int
    first_failure: Outcome | None = None


@dataclass(frozen=True, slots=True)
class Job:
    """An observed Job.

    Attributes:
        digest: the digest of its SQL; empty if unknown.
        attempt: the number of attempts with this SQL, including this Job.
        source: the name of the ConfigMap with the SQL.
        finished: when it ended; None if unknown.
        failure_reason: the reason that Kubernetes reports for a failure.
        outcome: the termination message of its container.
        has_no_pod: true, for example, if the Job is new or its Pod was rejected.
        scheduling_error: the reason for which its Pod has no node.
        start_error: why its Pod cannot start.
        pod_deletion: the deletionTimestamp of its Pod.
        first_failure: how an earlier attempt with the same SQL failed.
        is_deletable: Metacontroller deletes it once a response omits it; false for a legacy Job.
    """

    name: str
    digest: str
    attempt: int
    source: str
    state: JobState
    finished: datetime | None = None
    failure_reason: str = ""
    outcome: Outcome | None = None
    has_no_pod: bool = False
    scheduling_error: str = ""
    start_error: str = ""
    pod_deletion: datetime | None = None
    first_failure: Outcome | None = None
    is_deletable: bool = True

    def is_stuck(self, now: datetime) -> bool:
        """Return whether its Pod's deletion is overdue, because no kubelet has confirmed it."""
        return self.pod_deletion is not None and now - self.pod_deletion >= _STUCK_AFTER


def new(
    spec: Spec, attempt: Attempt, instances: ObservedInstances, config: Config
) -> tuple[Manifest, ...]:
    """Return the Job for an attempt, and its RBAC objects.

    The digest and the attempt number are stored in the Job's name, because a name is immutable.
    """
    digest = attempt.digest
    first = attempt.first_failure
    end = f"-init-sql-{digest}-{attempt.number}"
    name = spec.name[: _MAX_NAME - len(end)].replace(".", "-").strip("-") + end
    source = spec.source.name if spec.source else ""
    metadata = _metadata(name, spec)
    metadata["labels"] |= _APPLICATION
    pods = instances.pods()
    arguments = [f"--namespace={spec.namespace}", f"--cluster={spec.name}", f"--digest={digest}"]
    arguments += [f"--pod={pod}" for pod in pods]
    annotations = {SOURCE: source} | ({FIRST_FAILURE: first.write()} if first else {})
    pod = _pod(name, arguments, config)
    if tolerations := instances.primary_tolerations():
        pod["tolerations"] = tolerations
    job = {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": metadata | {"annotations": annotations},
        "spec": {
            "backoffLimit": 0,
            "activeDeadlineSeconds": config.deadline_seconds,
            "template": {
                "metadata": {"labels": metadata["labels"]},
                "spec": pod,
            },
        },
    }
    return job, *rbac_objects(name, source, spec, pods)


def _pod(account: str, arguments: list[str], config: Config) -> Manifest:
    container = {
        "name": _CONTAINER,
        "image": config.image,
        "imagePullPolicy": config.pull_policy,
        "args": [
            "run-init-sql",
            *arguments,
            f"--seconds={config.deadline_seconds}",
            f"--termination-log={_TERMINATION_LOG}",
        ],
        "resources": {
            "requests": {"cpu": config.cpu, "memory": config.memory},
            "limits": {"memory": config.memory},
        },
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "capabilities": {"drop": ["ALL"]},
            "readOnlyRootFilesystem": True,
        },
        "terminationMessagePath": _TERMINATION_LOG,
        "terminationMessagePolicy": "File",
    }
    secrets = [{"name": secret} for secret in config.pull_secrets]
    return {
        "restartPolicy": "Never",
        "serviceAccountName": account,
        "automountServiceAccountToken": True,
        "securityContext": {
            "runAsNonRoot": True,
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": [container],
    } | ({"imagePullSecrets": secrets} if secrets else {})


def rbac_objects(name: str, source: str, spec: Spec, pods: Sequence[str]) -> tuple[Manifest, ...]:
    """Return the RBAC objects that let a Job read its input and exec into these Pods only."""
    rules = [
        _rule("", "configmaps", ["get"], [source]),
        _rule("postgres-operator.crunchydata.com", "postgresclusters", ["get"], [spec.name]),
    ]
    if pods:  # a rule without resourceNames would apply to every Pod
        rules.append(_rule("", "pods", ["get"], pods))
        rules.append(_rule("", "pods/exec", ["create", "get"], pods))
    metadata = _metadata(name, spec)
    subject = {"kind": "ServiceAccount", "name": name, "namespace": spec.namespace}
    return (
        {
            "apiVersion": "v1",
            "kind": "ServiceAccount",
            "metadata": metadata,
            "automountServiceAccountToken": False,
        },
        {"apiVersion": f"{_RBAC}/v1", "kind": "Role", "metadata": metadata, "rules": rules},
        {
            "apiVersion": f"{_RBAC}/v1",
            "kind": "RoleBinding",
            "metadata": metadata,
            "roleRef": {"apiGroup": _RBAC, "kind": "Role", "name": name},
            "subjects": [subject],
        },
    )


def _rule(group: str, resource: str, verbs: list[str], names: Sequence[str]) -> Manifest:
    return {
        "apiGroups": [group],
        "resources": [resource],
        "resourceNames": list(names),
        "verbs": verbs,
    }


def _metadata(name: str, spec: Spec) -> Manifest:
    labels = {
        "app.kubernetes.io/component": "init-sql",
        "app.kubernetes.io/managed-by": "database-hooks",
        UID: spec.uid,
    }
    return {"name": name, "namespace": spec.namespace, "labels": labels}


def observed(request: Request) -> tuple[Job, ...]:
    """Return the Jobs that are not being deleted, oldest attempt first.

    Legacy Jobs are included, so that SQL that they applied does not run again.
    """
    # The Pod of a deleted Job can still be terminating when a Job of the same name is created.
    pods = {
        (labels.get("batch.kubernetes.io/job-name"), manifests.controller_uid(pod) or ""): pod
        for pod in request.related.get("Pod.v1", {}).values()
        if UID in (labels := manifests.metadata(pod).get("labels") or {})
    }
    related = legacy.jobs(request)
    jobs = [
        _observed(
            manifest,
            pods.get((manifests.name(manifest), manifests.uid(manifest))),
            is_deletable=key not in related,
        )
        for key, manifest in {**related, **request.children.get("Job.batch/v1", {})}.items()
        if not manifests.deleting(manifest)
    ]
    return tuple(sorted(jobs, key=lambda job: (job.finished is None, job.finished, job.name)))


def _observed(manifest: Manifest, pod: Manifest | None, *, is_deletable: bool) -> Job:
    """Read a Job; the state of its own container takes precedence over the Job's conditions.

    An injected sidecar keeps the Job active until its deadline.
    """
    match = None if legacy.is_legacy_job(manifest) else _NAME.search(manifests.name(manifest))
    complete, failed = (manifests.condition(manifest, kind) for kind in ("Complete", "Failed"))
    ended = next((one for one in (complete, failed) if one.get("status") == "True"), {})
    exited = _state(pod, "terminated")
    exited_at = exited.get("finishedAt")  # unset if the kubelet lost track of the container
    outcome = Outcome.read(exited.get("message"))
    exit_code = outcome.exit_code if outcome else exited.get("exitCode")
    state: JobState = "unfinished"
    if ended is complete or exit_code == 0:
        state = "complete"
    elif ended or exited_at:
        state = "failed"
    return Job(
        name=manifests.name(manifest),
        digest=match[1] if match else "",
        attempt=int(match[2]) if match else 1,
        source=manifests.annotations(manifest).get(SOURCE, ""),
        state=state,
        finished=manifests.timestamp(exited_at or ended.get("lastTransitionTime")),
        failure_reason=_failure_reason(failed, exited),
        outcome=outcome,
        has_no_pod=pod is None,
        scheduling_error=_scheduling_error(pod),
        start_error=_CANNOT_START.get(str(_state(pod, "waiting").get("reason")), ""),
        pod_deletion=manifests.timestamp(manifests.metadata(pod or {}).get("deletionTimestamp")),
        first_failure=Outcome.read(manifests.annotations(manifest).get(FIRST_FAILURE)),
        is_deletable=is_deletable,
    )


def _scheduling_error(pod: Manifest | None) -> str:
    """Return the reason of PodScheduled=False. Its message describes nodes, and keeps changing."""
    scheduled = manifests.condition(pod or {}, "PodScheduled")
    if scheduled.get("status") != "False":
        return ""
    return str(scheduled.get("reason") or "reason unknown")


def _failure_reason(condition: Manifest, exited: Manifest) -> str:
    """Return the reason of the Job's Failed condition, unless the container's says more."""
    if exited.get("reason") == "OOMKilled":
        return "OOMKilled"
    cause = condition or exited
    return str(cause.get("reason") or "")


def _state(pod: Manifest | None, state: str) -> Manifest:
    """Return the details of a state of the init SQL container; empty if it is in another state."""
    for entry in manifests.status(pod or {}).get("containerStatuses") or ():
        if entry.get("name") == _CONTAINER:
            details: Manifest = (entry.get("state") or {}).get(state) or {}
            return details
    return {}
