"""Delete a login behind the controller's back, and observe what its Instance makes of that."""

import json

from hooks.shared import manifests
from hooks_demo.external_secrets import EXTERNAL_SECRET
from tests.support.accounts.adoption import adopt, run_cli
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.rotation import Account


def delete_without_finalizer(env, name="reader"):
    """Delete a login as Metacontroller lets it go, which takes its Secret along."""
    env.remove(LOGINS, env.login_manifest(name))
    if child := env.cluster.get(EXTERNAL_SECRET, NAMESPACE, f"{name}-login"):
        env.remove(EXTERNAL_SECRET, child)


def detach(env, name="reader"):
    """Delete a login and keep its Secret, as examples/detach-secrets.sh does."""
    env.orphan_secret(f"{name}-login")
    env.remove(LOGINS, env.login_manifest(name))


def reapply(env, steps="retained", name="reader"):
    """Create the login again, adopt its role, and return its account."""
    env.make_login(name)
    code, output = adopt(env, "--apply", steps)
    assert code == 0, output
    env.settle_login(name)
    return Account(env, name)


def instance_condition(env, type_):
    return manifests.condition(env.get(INSTANCES, "shared"), type_)


def open_roles(env, name="reader"):
    """Return the login's roles that have LOGIN, without the Tenant's name."""
    query = "SELECT substr(rolname, %s) FROM pg_roles WHERE rolname ~ %s AND rolcanlogin ORDER BY 1"
    return env.query_column(query, len(env.name) + 2, f"^{env.name}_{name}")


def listed_as_closed(env):
    """Return the names of the Tenant's logins that `hooks list` shows as closed."""
    listed = json.loads(run_cli(env, "list", "shared", "-o", "json").output)["closedLogins"]
    return [each["name"] for each in listed if each["database"] == env.name]
