"""The kinds that Kubernetes serves without a CRD.

Field names and types are validated, but few values. Only Jobs and Secrets get defaults. A deleted
Pod is removed immediately.
"""

from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.kinds import JOB, ApiKind, Resource
from metalocal.schema.definition import DEFINITION
from metalocal.schema.models import ModelSchema
from metalocal.schema.openapi import Problem
from metalocal.schema.validation import ObjectSchema

if TYPE_CHECKING:
    from collections.abc import Iterator

    from hooks.shared.manifests import Manifest

_NAMESPACED = {
    "v1": "ConfigMap Endpoints Event LimitRange PersistentVolumeClaim Pod PodTemplate"
    " ReplicationController ResourceQuota Secret Service ServiceAccount",
    "apps/v1": "ControllerRevision DaemonSet Deployment ReplicaSet StatefulSet",
    "autoscaling/v1": "HorizontalPodAutoscaler",
    "autoscaling/v2": "HorizontalPodAutoscaler",
    "batch/v1": "CronJob Job",
    "coordination.k8s.io/v1": "Lease",
    "discovery.k8s.io/v1": "EndpointSlice",
    "events.k8s.io/v1": "Event",
    "networking.k8s.io/v1": "Ingress NetworkPolicy",
    "policy/v1": "PodDisruptionBudget",
    "rbac.authorization.k8s.io/v1": "Role RoleBinding",
    "resource.k8s.io/v1": "ResourceClaim ResourceClaimTemplate",
    "storage.k8s.io/v1": "CSIStorageCapacity",
}
_CLUSTER_SCOPED = {
    "v1": "Namespace Node PersistentVolume",
    "admissionregistration.k8s.io/v1": "MutatingWebhookConfiguration ValidatingAdmissionPolicy"
    " ValidatingAdmissionPolicyBinding ValidatingWebhookConfiguration",
    "apiextensions.k8s.io/v1": "CustomResourceDefinition",
    "apiregistration.k8s.io/v1": "APIService",
    "certificates.k8s.io/v1": "CertificateSigningRequest",
    "flowcontrol.apiserver.k8s.io/v1": "FlowSchema PriorityLevelConfiguration",
    "networking.k8s.io/v1": "IPAddress IngressClass ServiceCIDR",
    "node.k8s.io/v1": "RuntimeClass",
    "rbac.authorization.k8s.io/v1": "ClusterRole ClusterRoleBinding",
    "resource.k8s.io/v1": "DeviceClass ResourceSlice",
    "scheduling.k8s.io/v1": "PriorityClass",
    "storage.k8s.io/v1": "CSIDriver CSINode StorageClass VolumeAttachment VolumeAttributesClass",
}
# Status is a subresource of these.
_WITH_STATUS = (
    "APIService CertificateSigningRequest CronJob CustomResourceDefinition DaemonSet "
    "Deployment FlowSchema HorizontalPodAutoscaler Ingress Job Namespace Node "
    "PersistentVolume PersistentVolumeClaim Pod PodDisruptionBudget "
    "PriorityLevelConfiguration ReplicaSet ReplicationController ResourceClaim ResourceQuota "
    "Service ServiceCIDR StatefulSet ValidatingAdmissionPolicy VolumeAttachment"
)
# For these, metadata.generation counts changes to the spec.
_WITH_GENERATION = (
    "CronJob CustomResourceDefinition DaemonSet Deployment FlowSchema Ingress Job "
    "MutatingWebhookConfiguration NetworkPolicy Pod PodDisruptionBudget "
    "PriorityLevelConfiguration ReplicaSet ReplicationController StatefulSet "
    "ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding "
    "ValidatingWebhookConfiguration"
)
_IMMUTABLE = {
    "Job": ("spec.template", "spec.selector", "spec.completions"),
    "RoleBinding": ("roleRef",),
    "ClusterRoleBinding": ("roleRef",),
}

_COUNT = {"format": "int32", "minimum": 0}
_JOB_SPEC = {
    "required": ["template"],
    "properties": {
        "parallelism": _COUNT | {"default": 1},
        "completions": _COUNT | {"default": 1},
        "backoffLimit": _COUNT | {"default": 6},
        "activeDeadlineSeconds": {"minimum": 1},
        "ttlSecondsAfterFinished": _COUNT,
        "completionMode": {"default": "NonIndexed"},
        "podReplacementPolicy": {"default": "TerminatingOrFailed"},
        "suspend": {"default": False},
        "maxFailedIndexes": _COUNT,
        "backoffLimitPerIndex": _COUNT,
    },
}
# Defaults and constraints, which the models of the `kubernetes` package do not have.
_ADDITIONS: dict[str, Manifest] = {
    "Secret": {"properties": {"type": {"default": "Opaque"}}},
    "Job": {"required": ["spec"], "properties": {"spec": _JOB_SPEC}},
}
_WITH_TEMPLATE = frozenset({"DaemonSet", "Deployment", "Job", "ReplicaSet", "StatefulSet"})


def _schema(api_version: str, name: str) -> ObjectSchema:
    if name == "CustomResourceDefinition":
        return DEFINITION
    return ModelSchema(api_version, name, _ADDITIONS.get(name, {}))


def plural(kind: str) -> str:
    """Return the default resource name of a kind: its lowercase plural."""
    name = kind.lower()
    if name.endswith("endpoints"):
        return name
    if name.endswith("y") and name[-2:-1] not in "aeiou":
        return f"{name[:-1]}ies"
    return f"{name}es" if name.endswith(("s", "x", "ch", "sh")) else f"{name}s"


def _resources(versions: dict[str, str], *, namespaced: bool) -> Iterator[Resource]:
    for api_version, names in versions.items():
        for name in names.split():
            yield Resource(
                ApiKind(api_version, name, plural(name), namespaced),
                _schema(api_version, name),
                has_status=name in _WITH_STATUS.split(),
                has_generation=name in _WITH_GENERATION.split(),
                needs_version=False,
                immutable=_IMMUTABLE.get(name, ()),
            )


BUILTIN = (
    *_resources(_NAMESPACED, namespaced=True),
    *_resources(_CLUSTER_SCOPED, namespaced=False),
)


def missing_images(obj: Manifest) -> list[Problem]:
    """Return a problem for each container without an image, in a Pod or a Pod template.

    Only objects with an owner are checked, because an object in the user's files may be a patch.
    """
    if not manifests.metadata(obj).get("ownerReferences"):
        return []
    pod, path = obj, "spec"
    if obj["kind"] in _WITH_TEMPLATE:
        pod = (obj.get("spec") or {}).get("template") or {}
        path = "spec.template.spec"
    elif obj["kind"] != "Pod":
        return []
    return [
        Problem(f"{path}.containers[{index}].image", "Required value")
        for index, each in enumerate((pod.get("spec") or {}).get("containers") or ())
        if not each.get("image")
    ]


def add_job_selector(obj: Manifest) -> None:
    """Add what the server derives from the UID of a new object: a Job's selector and labels."""
    if (obj["apiVersion"], obj["kind"]) != (JOB.api_version, JOB.kind):
        return
    spec = obj["spec"]
    uid = manifests.uid(obj)
    if spec.get("manualSelector"):
        return
    labels = job_labels(obj)
    metadata = spec["template"].setdefault("metadata", {})
    metadata["labels"] = (metadata.get("labels") or {}) | labels
    spec["selector"] = {"matchLabels": {"batch.kubernetes.io/controller-uid": uid}}


def job_labels(job: Manifest) -> dict[str, str]:
    """Return the labels that identify the Pods of a Job."""
    name = manifests.name(job)
    uid = manifests.uid(job)
    return {
        "batch.kubernetes.io/controller-uid": uid,
        "batch.kubernetes.io/job-name": name,
        "controller-uid": uid,
        "job-name": name,
    }
