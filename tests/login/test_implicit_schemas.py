"""An entry with neither tables nor allTables opens no schema that it has not opened before."""

import json

import pytest

from hooks.login.grants import KUBECTL_APPLIED
from hooks.shared import manifests
from hooks_demo.servers.openbao import MOUNT
from tests.support.accounts.adoption import adopt
from tests.support.accounts.controller import LOGINS
from tests.support.accounts.privileges import allowed, empty_entry, entry, set_access
from tests.support.builders import merged
from tests.support.tables import rows

pytestmark = pytest.mark.exhaustive

OMITTED = {"access": "Custom", "grants": [{"schema": "public"}]}
NULL = {"access": "Custom", "grants": [{"schema": "public", "tables": None}]}


@rows(
    "manifest",
    {
        "in the spec": {"spec": NULL},
        "in kubectl's annotation": {
            "metadata": {"annotations": {KUBECTL_APPLIED: json.dumps({"spec": NULL})}}
        },
    },
)
def test_new_login_with_a_null_gets_no_role(env, manifest):
    env.cluster.load(merged(env.make_login(**OMITTED), manifest))
    env.settle_login()
    assert env.status_of("reader").reason == "InvalidSpec"
    assert env.login_resources() == set()


@pytest.mark.parametrize("has_leftover_path", [False, True])
def test_new_login_gets_no_role_until_the_entry_is_explicit(env, has_leftover_path):
    if has_leftover_path:
        env.create_ready_login()
        leftover = env.services().credentials.read(f"{env.path}/reader").owner
        env.delete_login()
        env.kv.update_metadata(f"{env.path}/reader", custom_metadata=leftover, mount_point=MOUNT)
    env.make_login(**OMITTED)
    env.settle_login()
    refused = env.status_of("reader")
    assert refused.reason == "InvalidSpec"
    assert "schema 'public' has neither tables nor allTables" in refused.message
    assert env.login_resources() <= {"credential"}

    set_access(env, [entry("public")])
    assert env.status_of("reader").reason == "Ready"


def test_entry_stays_closed_and_warns_after_a_client_has_dropped_its_null(env):
    env.as_owner("CREATE TABLE pay ()")
    env.create_ready_login(access="Custom", grants=[empty_entry("public")])
    applied = {"annotations": {KUBECTL_APPLIED: json.dumps({"spec": NULL})}}
    env.cluster.load(merged(env.login_manifest(), {"metadata": applied, "spec": OMITTED}))
    env.settle_login()
    warning = manifests.condition(env.login_manifest(), "Warning")["message"]

    rewritten = {"annotations": {KUBECTL_APPLIED: json.dumps({"spec": OMITTED})}}
    env.cluster.replace(merged(env.login_manifest(), {"metadata": rewritten}))
    env.settle_login()
    assert allowed(env, "TABLE pay") == []
    assert env.status_of("reader").reason == "Ready"
    assert manifests.condition(env.login_manifest(), "Warning")["message"] == warning

    set_access(env, [entry("public")])
    assert allowed(env, "TABLE pay") == ["TABLE pay"]


def test_closed_entry_needs_no_connection_of_the_owner(env):
    env.create_ready_login(access="Custom", grants=[empty_entry("public")])
    env.cluster.load(merged(env.login_manifest(), {"spec": OMITTED}))
    env.settle_login()
    env.as_superuser(f"ALTER ROLE {env.name} CONNECTION LIMIT 0")
    env.restart()
    env.sync_login()
    assert env.status_of("reader").reason == "Ready"


def test_stored_login_is_synced_restored_adopted_and_deleted(env):
    env.as_owner("CREATE TABLE pay ()")
    env.create_ready_login(access="Custom", grants=[entry("public")])
    env.cluster.load(merged(env.login_manifest(), {"spec": OMITTED}))
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"

    env.remove(LOGINS, env.login_manifest())
    env.make_login(**OMITTED)
    env.settle_login()
    assert env.status_of("reader").reason == "Conflict"
    adopt(env, "--apply", "retained")
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    assert allowed(env, "TABLE pay") == ["TABLE pay"]

    env.delete_login()
    assert env.login_resources() == set()


def test_stored_login_is_created_again_on_a_server_that_was_restored_without_it(env):
    role = env.create_ready_login(access="Custom", grants=[entry("public")])["status"]["loginRole"]
    env.cluster.load(merged(env.login_manifest(), {"spec": OMITTED}))
    env.as_superuser(f"DROP OWNED BY {role}; DROP ROLE {role}", database=env.name)
    env.query_column("DELETE FROM tenant_registry.login WHERE role_name = %s", role)
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
