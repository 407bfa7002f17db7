"""Pods and workloads that reference the Secret of a Tenant or login."""

from hooks.commands import kinds

SECRET = "shared-orders-postgresql"


def variables(*keys, secret=SECRET):
    """Return the entries of `env` for these keys."""
    return [
        {"name": key.upper(), "valueFrom": {"secretKeyRef": {"name": secret, "key": key}}}
        for key in keys
    ]


def container(name="app", **fields):
    return {"name": name, "image": "registry.example.internal/app:1", **fields}


def taking(*keys, secret=SECRET):
    """Return the spec of a Pod that takes these keys as variables."""
    return {"containers": [container(env=variables(*keys, secret=secret))]}


def workload(type_, name, spec, namespace="team-a"):
    """Return a Pod with this spec, or a workload that has it in its template."""
    kind = kinds.spelled(type_, kinds.WORKLOADS)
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
        "metadata": {"name": name, "namespace": namespace},
        "spec": spec,
    }
