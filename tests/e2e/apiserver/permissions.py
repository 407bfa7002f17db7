"""Lists the controller's granted and used RBAC permissions, and revokes one temporarily."""

import json
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from tests.support.cluster.installation import NAMESPACE
from tests.support.cluster.operation import Operation
from tests.support.server.process import until

USER = f"system:serviceaccount:{NAMESPACE}:{NAMESPACE}"
REASON = re.compile(r'RBAC: allowed by \w+ "\S+" of (?P<kind>\w+) "(?P<name>\S+)" to .*')


@dataclass(frozen=True)
class Permission:
    """One verb on one resource, and the role that grants it."""

    role: str
    verb: str
    resource: str

    def __str__(self) -> str:
        return f"{self.verb} {self.resource} by {self.role}"


@contextmanager
def revoked(operation: Operation, permission: Permission) -> Iterator[None]:
    """Revoke a permission for the duration of the block."""
    before = operation.administrator.get(permission.role, "-n", NAMESPACE)["rules"]
    _write_rules(operation, permission.role, [*_without(before, permission)])
    until(lambda: not _is_allowed(operation, permission))
    try:
        yield
    finally:
        _write_rules(operation, permission.role, before)
        until(lambda: _is_allowed(operation, permission))


def _without(rules: list[Manifest], permission: Permission) -> Iterator[Manifest]:
    for rule in rules:
        verbs = rule["verbs"]
        if permission.resource in _resources(rule):
            verbs = [verb for verb in verbs if verb != permission.verb]
        if verbs:
            yield {**rule, "verbs": verbs}


def _write_rules(operation: Operation, role: str, rules: list[Manifest]) -> None:
    patch = json.dumps({"rules": rules})
    operation.administrator.kubectl("patch", role, "-n", NAMESPACE, "--type=merge", "-p", patch)


def _is_allowed(operation: Operation, permission: Permission) -> bool:
    namespace = NAMESPACE if permission.role.startswith("role/") else "team-a"
    args = (permission.verb, permission.resource, "-n", namespace, f"--as={USER}")
    return operation.administrator.can(*args)


def given(operation: Operation) -> set[Permission]:
    """Return the permissions that the installed roles grant, excluding the user roles."""
    user_role = "rbac.authorization.k8s.io/aggregate-to-admin"
    selector = f"--selector=app.kubernetes.io/name={NAMESPACE},!{user_role}"
    roles = operation.administrator.get("clusterroles,roles", "-n", NAMESPACE, selector)["items"]
    return {
        Permission(f"{role['kind'].lower()}/{manifests.name(role)}", verb, resource)
        for role in roles
        for rule in role["rules"]
        for resource in _resources(rule)
        for verb in rule["verbs"]
    }


def _resources(rule: Manifest) -> list[str]:
    """Return the resources of a rule, with their group in kubectl's notation."""
    (group,) = rule["apiGroups"]
    return [f"{resource}.{group}".rstrip(".") for resource in rule["resources"]]


def refused(event: Manifest) -> bool:
    """Return whether the API server denied a request."""
    return bool(event["annotations"]["authorization.k8s.io/decision"] != "allow")


def permissions_used(event: Manifest) -> Iterator[Permission]:
    """Yield the permission that allowed a request, if RBAC reports a role for it."""
    reason = REASON.fullmatch(event["annotations"]["authorization.k8s.io/reason"])
    if reason and "objectRef" in event:
        target = event["objectRef"]
        resource = f"{target['resource']}.{target.get('apiGroup', '')}".rstrip(".")
        yield Permission(f"{reason['kind'].lower()}/{reason['name']}", event["verb"], resource)
