"""Delete a login behind the controller's back, and observe what its Instance makes of that."""

import json
from contextlib import contextmanager

from hooks.shared import manifests
from hooks_demo.external_secrets import EXTERNAL_SECRET
from tests.support.accounts.adoption import adopt, run_cli
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.rotation import Account

_COPY_LOGINS = """
    DO $$ BEGIN FOR n IN 1..{count} LOOP
        EXECUTE format('CREATE ROLE %I LOGIN ADMIN {admin}', '{me}_n' || n);
    END LOOP; END $$;
    INSERT INTO tenant_registry.login
    SELECT new.* FROM tenant_registry.login l, unnest('{uids}'::uuid[]) WITH ORDINALITY u (id, n),
        jsonb_populate_record(l, jsonb_build_object(
            'uid', id, 'name', 'n' || n, 'role_name', '{me}_n' || n, 'secret_name', 'n' || n,
            'role_oid', ('{me}_n' || n)::regrole::oid,
            'rotation', jsonb_build_object('seen', id || ' ' || l.instance_uid))) new
    WHERE l.role_name = '{me}_reader'
"""
_DROP_COPIES = """
    DELETE FROM tenant_registry.login WHERE role_name ~ '^{me}_n';
    DO $$ BEGIN FOR n IN 1..{count} LOOP
        EXECUTE format('DROP ROLE %I', '{me}_n' || n);
    END LOOP; END $$
"""


@contextmanager
def copies_of_login(env, uids):
    """Register the logins n1, n2 and so on like the login `reader`, and yield their roles."""
    names = {"me": env.name, "admin": env.postgres.admin.name, "count": len(uids)}
    env.postgres.sql(_COPY_LOGINS.format(uids=f"{{{','.join(uids)}}}", **names))
    try:
        yield [f"{env.name}_n{number + 1}" for number in range(len(uids))]
    finally:
        env.postgres.sql(_DROP_COPIES.format(**names))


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
