"""Pods and workloads that reference the Secret of a Tenant or login."""

from hooks.commands import kinds
from hooks.shared.manifests import Manifest

SECRET = "shared-orders-postgresql"


def variables(*keys: str, secret: str = SECRET) -> list[Manifest]:
    """Return the entries of `env` for these keys."""
    return [
        {"name": key.upper(), "valueFrom": {"secretKeyRef": {"name": secret, "key": key}}}
        for key in keys
    ]


def container(name: str = "app", **fields: object) -> Manifest:
    return {"name": name, "image": "registry.example.internal/app:1", **fields}


def taking(*keys: str, secret: str = SECRET) -> Manifest:
    """Return the spec of a Pod that takes these keys as variables."""
    return {"containers": [container(env=variables(*keys, secret=secret))]}


def workload(type_: str, name: str, spec: Manifest) -> Manifest:
    """Return a Pod with this spec, or a workload that has it in its template."""
    (kind,) = (each for each in kinds.WORKLOADS if each.is_spelled(type_))
    labels = {"app": name}
    if kind.group == "apps":
        template = {"metadata": {"labels": labels}, "spec": spec}
        spec = {"selector": {"matchLabels": labels}, "template": template}
    elif kind.group == "batch":
        spec = {"template": {"spec": spec | {"restartPolicy": "Never"}}}
    if kind.name == "CronJob":
        spec = {"schedule": "@daily", "suspend": True, "jobTemplate": {"spec": spec}}
    return {
        "apiVersion": f"{kind.group}/v1".removeprefix("/"),
        "kind": kind.name,
        "metadata": {"name": name, "namespace": "team-a"},
        "spec": spec,
    }
