"""Call the hooks of an earlier release, on the servers of a test environment."""

import json
import subprocess
import sys
from typing import NamedTuple

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.external_secrets import EXTERNAL_SECRET
from tests.support import history
from tests.support.accounts.controller import FINALIZERS, LOGINS, NAMESPACE
from tests.support.docs.manual import Manual


class LoginResponse(NamedTuple):
    """A release's response for a login, and the reason of its Ready condition."""

    reason: str
    body: Manifest


def hooks_of(env, commit, directory):
    """Return a function that calls a hook of a release, and returns its response."""
    history.export(commit, directory, "hooks", "crds")
    return hooks_in(env, directory)


def hooks_in(env, directory):
    """Return a function that calls a hook of the code in a directory, in a new process."""

    def call(hook, resource, parent, child, **request):
        children = {"ExternalSecret.external-secrets.io/v1": {"child": child} if child else {}}
        done = subprocess.run(
            [sys.executable, "-m", "hooks", hook, resource],
            input=json.dumps({"parent": parent, "children": children, **request}).encode(),
            env=Manual(env, env.directory).settings(),
            cwd=directory,
            capture_output=True,
            check=True,
        )
        return json.loads(done.stdout)

    return call


def login_release(env, commit, directory):
    """Create a Tenant with two tables, and return a function that calls a release for its login."""
    env.create_ready_tenant()
    env.as_owner("CREATE TABLE outbox (); CREATE TABLE pay ()")
    call = hooks_of(env, commit, directory)

    def sync():
        parent = env.get(LOGINS, "reader", NAMESPACE)
        child = env.cluster.get(EXTERNAL_SECRET, NAMESPACE, "reader-login")
        if manifests.deleting(parent):
            controller = {"metadata": {"name": FINALIZERS[LOGINS.kind].partition("controller-")[2]}}
            response = call(
                "finalize", "login", parent, child, finalizing=True, controller=controller
            )
        else:
            response = call("sync", "login", parent, child)
        env.cluster.replace_status(parent | {"status": response["status"]})
        if child and not response["children"]:
            env.remove(EXTERNAL_SECRET, child)
        return LoginResponse(manifests.condition(response, "Ready")["reason"], response)

    return sync
