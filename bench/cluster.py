"""Create and delete many Tenants on a real API server."""

import json
import subprocess
import time
from collections.abc import Sequence
from itertools import groupby

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from tests.support.cluster.installation import Installation
from tests.support.cluster.tenants import tenant

_TIMEOUT_SECONDS = 600
_READY = 'jsonpath={.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\\n"}'


def tenants(count: int, namespace: str = "team-a", **spec: str) -> list[Manifest]:
    """Return Tenants with unique names."""
    found = [tenant(deletionPolicy="Delete", **spec) for _ in range(count)]
    for each in found:
        each["metadata"]["namespace"] = namespace
    return found


def application(login_count: int, **spec: str) -> list[Manifest]:
    """Return a Tenant, followed by its logins."""
    (owner,) = tenants(1, **spec)
    name = manifests.name(owner)
    logins = [
        {
            "apiVersion": owner["apiVersion"],
            "kind": "PostgreSQLLogin",
            "metadata": {"name": f"{name}-{number}", "namespace": manifests.namespace(owner)},
            "spec": {"tenantRef": name, "access": "ReadWrite"},
        }
        for number in range(login_count)
    ]
    return [owner, *logins]


def create(cluster: Installation, objects: Sequence[Manifest]) -> None:
    """Create objects with one kubectl command."""
    cluster.administrator.kubectl("create", "--validate=false", "-f", "-", stdin=_as_list(objects))


def delete(cluster: Installation, objects: Sequence[Manifest]) -> None:
    """Delete objects with one kubectl command, and wait until they are finalized."""
    cluster.administrator.kubectl("delete", "-f", "-", stdin=_as_list(objects))


def _as_list(objects: Sequence[Manifest]) -> str:
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})


def create_ready(cluster: Installation, objects: Sequence[Manifest]) -> float:
    """Create objects of one namespace, and return the seconds until all have been Ready."""
    started = time.perf_counter()
    create(cluster, objects)
    await_ready(cluster, objects)
    return time.perf_counter() - started


def await_ready(cluster: Installation, objects: Sequence[Manifest]) -> None:
    """Wait until each of these objects of one namespace has been Ready."""
    for kind, of_kind in groupby(objects, key=lambda each: each["kind"]):
        _await_ready(cluster, kind, list(of_kind))


def _await_ready(cluster: Installation, kind: str, objects: Sequence[Manifest]) -> None:
    pending = {f"{manifests.name(each)} True\n" for each in objects}
    command = ["kubectl", "get", kind, "-n", manifests.namespace(objects[0]), "--watch"]
    environment = dict(cluster.administrator.environment)
    started = time.perf_counter()
    while time.perf_counter() - started < _TIMEOUT_SECONDS:  # the server can end a watch
        with subprocess.Popen(
            [*command, "--request-timeout=1m", "-o", _READY],
            env=environment,
            stdout=subprocess.PIPE,
            text=True,
        ) as watch:
            for line in watch.stdout or ():
                pending.discard(line)
                if not pending:
                    watch.kill()
                    return
    raise AssertionError(f"{len(pending)} of kind {kind} are not Ready")


def discard(cluster: Installation, resource: str, *selection: str) -> None:
    """Delete objects without finalizing them, which is faster. Metacontroller must be stopped."""
    admin = cluster.administrator
    listed = admin.get(resource, *selection)
    if listed["items"]:
        patch = ("--type=merge", "-p", '{"metadata": {"finalizers": null}}')
        admin.kubectl("patch", *patch, "-f", "-", stdin=json.dumps(listed))
        admin.kubectl("delete", "--wait=false", "-f", "-", stdin=json.dumps(listed))
