"""Events on a real API server, as kubectl shows them."""

import json
import subprocess
import sys

from hooks.shared import manifests
from hooks_demo.shipped import ROOT
from tests.e2e.apiserver.permissions import Permission, revoked
from tests.support.cluster.tenants import API, create_ready_tenant, run_adopt, tenant
from tests.support.server.process import run_why, until


def reasons(operation, found):
    """Return the reasons of the controller's Events of an object, sorted."""
    selector = f"involvedObject.uid={manifests.uid(found)},source=database-hooks"
    events = operation.administrator.get("events", "-A", "--field-selector", selector)["items"]
    return sorted(event["reason"] for event in events)


def test_only_the_server_and_an_applied_adoption_write_events(shared):
    found = create_ready_tenant(shared, deletionPolicy="Delete")
    name = manifests.name(found)
    admin = shared.administrator
    until(lambda: reasons(shared, found))
    described = admin.kubectl("describe", "pgtenant", name, "-n", "team-a")
    shown = f"database-hooks Created database '{name}', owned by role '{name}'"
    assert shown in " ".join(described.split())

    role = found["status"]["loginRole"]
    syncs = shared.syncs(found)
    shared.installation.postgres.sql(f"ALTER ROLE {role} NOLOGIN")
    explained = run_why("pgtenant", f"team-a/{name}", shared.pod.environment)
    assert "NOLOGIN" in explained.output
    replayed = subprocess.run(
        [sys.executable, "-m", "hooks", "sync", "tenant"],
        input=json.dumps({"parent": found}),
        env=dict(shared.pod.environment),
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=True,
    )
    assert "NOLOGIN" in replayed.stdout
    shared.installation.postgres.sql(f"ALTER ROLE {role} LOGIN")

    openbao = shared.installation.openbao
    path = found["status"]["credential"]["openBaoURL"].partition("/data/")[2]
    openbao.client(openbao.root_token).secrets.kv.v2.delete_metadata_and_all_versions(path)
    dry_run = run_adopt(shared, found)
    assert dry_run.code == 0
    assert "Adopted" not in reasons(shared, found)
    adoption = run_adopt(shared, found, "--apply", "refill")
    assert adoption.code == 0
    recorded = reasons(shared, found)
    if shared.syncs(found) > syncs:  # the controller itself may have seen one of the two faults
        recorded = [reason for reason in recorded if reason != "NotReady"]
    assert recorded == ["Adopted", "DatabaseCreated"]

    admin.kubectl("delete", "pgtenant", name, "-n", "team-a")
    until(lambda: {"DatabaseDropped", "RoleDropped"} < set(reasons(shared, found)))


def test_warning_of_an_instance_is_in_namespace_default(shared):
    admin = shared.administrator
    name = manifests.name(tenant())
    spec = shared.get("pginstance", "shared")["spec"]
    wanted = {"apiVersion": API, "kind": "PostgreSQLInstance", "metadata": {"name": name}}
    admin.apply(wanted | {"spec": spec})
    found = shared.await_ready("pginstance", name)
    admin.apply(wanted | {"spec": spec | {"adminCredentialRef": {"name": "absent"}}})
    admin.kubectl("wait", f"pginstance/{name}", "--for=condition=Ready=False", "--timeout=120s")
    until(lambda: reasons(shared, found))
    reason = manifests.condition(shared.get("pginstance", name), "Ready")["reason"]
    selector = f"involvedObject.name={name},source=database-hooks"
    (event,) = admin.get("events", "-n", "default", "--field-selector", selector)["items"]
    assert event["type"] == "Warning"
    assert event["message"] == f"Ready became False with the reason {reason}"
    assert event["message"] in admin.kubectl("describe", "pginstance", name)
    admin.kubectl("delete", "pginstance", name)


def test_missing_permission_is_only_logged(shared):
    admin = shared.administrator
    wanted = tenant(deletionPolicy="Delete")
    name = manifests.name(wanted)
    with revoked(shared, Permission("clusterrole/database-hooks-events", "create", "events")):
        admin.apply(wanted)
        found = shared.await_ready("pgtenant", name, "team-a")
        until(lambda: "no RBAC permission to create events" in shared.pod.lines())
    assert reasons(shared, found) == []
    admin.kubectl("delete", "pgtenant", name, "-n", "team-a")
