"""Obstacles that a cluster's administrator can put in the way of a child object."""

import json
from contextlib import contextmanager

from tests.support.server.process import until

_GROUP = "admissionregistration.k8s.io/v1"


@contextmanager
def applied(admin, *objects):
    """Apply objects for the duration of a block."""
    admin.apply(*objects)
    try:
        yield
    finally:
        for each in objects:
            admin.kubectl("delete", "--filename=-", stdin=json.dumps(each))


def _rule(group, resource, operation):
    return {
        "apiGroups": [group],
        "apiVersions": ["*"],
        "resources": [resource],
        "operations": [operation],
    }


def denying_policy(group, resource, operation, message):
    """Return a ValidatingAdmissionPolicy that denies every such request, and its binding."""
    named = {"apiVersion": _GROUP, "metadata": {"name": "deny"}}
    policy = {
        "matchConstraints": {"resourceRules": [_rule(group, resource, operation)]},
        "validations": [{"expression": "false", "message": message}],
    }
    binding = {"policyName": "deny", "validationActions": ["Deny"]}
    return (
        named | {"kind": "ValidatingAdmissionPolicy", "spec": policy},
        named | {"kind": "ValidatingAdmissionPolicyBinding", "spec": binding},
    )


def dead_webhook(group, resource):
    """Return a webhook for new objects whose Service does not exist."""
    webhook = {
        "name": "dead.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"service": {"namespace": "default", "name": "uninstalled"}},
        "rules": [_rule(group, resource, "CREATE")],
    }
    named = {"apiVersion": _GROUP, "metadata": {"name": "dead"}}
    return named | {"kind": "ValidatingWebhookConfiguration", "webhooks": [webhook]}


def await_refusal(admin, text, *args):
    """Wait until the API server enforces an obstacle, with a dry run of a kubectl command."""
    script = f"kubectl {' '.join(args)} --dry-run=server 2>&1 || true"
    until(lambda: text in admin.run_shell(script))


def add_viewer(admin, namespace, group, resource, name="viewer"):
    """Give a user the ClusterRole view, and read access to one more resource."""
    here = ("-n", namespace)
    user = (f"--user={name}",)
    rule = ("--verb=get,list", f"--resource={resource}.{group}")
    admin.kubectl("create", "role", name, *rule, *here)
    admin.kubectl("create", "rolebinding", name, f"--role={name}", *user, *here)
    admin.kubectl("create", "rolebinding", f"{name}-view", "--clusterrole=view", *user, *here)
    until(lambda: admin.can("list", "events", *here, f"--as={name}"))
