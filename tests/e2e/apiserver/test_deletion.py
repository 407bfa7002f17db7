"""Deletion of Tenants, Instances and namespaces, in each kubectl cascade mode."""

import json

import pytest

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from tests.support.cluster.installation import set_up_team
from tests.support.cluster.operation import GROUP, Operation
from tests.support.cluster.tenants import (
    API,
    cluster_objects,
    create_ready_tenant,
    external_resources,
    tenant,
)
from tests.support.docs.pages import commands
from tests.support.server.process import until

RETAINED = {"database", "role", "credential", "unmanaged"}


@pytest.mark.parametrize("cascade", ["background", "foreground"])
@pytest.mark.parametrize(
    ("policy", "left"), [("Retain", RETAINED), ("Delete", set())], ids=["Retain", "Delete"]
)
def test_cascading_delete_removes_children_and_honors_policy(
    shared: Operation, cascade: str, policy: str, left: set[str]
) -> None:
    found = create_ready_tenant(shared, deletionPolicy=policy)
    assert cluster_objects(shared, found) == {"postgresqltenant", "externalsecret", "secret"}
    name = manifests.name(found)
    shared.administrator.kubectl(
        *("delete", "pgtenant", name, "-n", "team-a"), f"--cascade={cascade}", "--timeout=90s"
    )
    until(lambda: cluster_objects(shared, found) == set(), seconds=90)
    assert external_resources(shared, found) == left


def test_orphan_delete_keeps_children(shared: Operation) -> None:
    found = create_ready_tenant(shared)
    name = manifests.name(found)
    shared.administrator.kubectl(
        *("delete", "pgtenant", name, "-n", "team-a", "--cascade=orphan", "--timeout=60s")
    )
    assert cluster_objects(shared, found) == {"externalsecret", "secret"}
    assert external_resources(shared, found) == RETAINED


def test_instance_deletion_waits_for_tenants(shared: Operation) -> None:
    admin = shared.administrator
    instance = admin.get("pginstance", "shared")
    spare = {
        "apiVersion": API,
        "kind": "PostgreSQLInstance",
        "metadata": {"name": "spare"},
        "spec": instance["spec"],
    }
    admin.apply(spare)
    shared.await_ready("pginstance", "spare")
    found = create_ready_tenant(shared, instanceRef="spare")
    name = manifests.name(found)
    admin.kubectl("delete", "pginstance", "spare", "--wait=false")
    admin.kubectl("wait", "pginstance/spare", "--for=jsonpath={.status.phase}=Deleting")
    ready = manifests.condition(admin.get("pginstance", "spare"), "Ready")
    assert ready["reason"] == "Reconciling"
    assert ready["status"] == "Unknown"
    assert f"team-a/{name}" in ready["message"]
    admin.kubectl("delete", "pgtenant", name, "-n", "team-a", "--timeout=60s")
    admin.kubectl("wait", "pginstance/spare", "--for=delete", "--timeout=90s")


def test_accidentally_deleted_instance_can_be_restored(shared: Operation) -> None:
    admin = shared.administrator
    spare = manifests.name(tenant())
    instance = admin.get("pginstance", "shared")
    admin.apply({key: instance[key] for key in ("apiVersion", "kind", "spec")} | named(spare))
    shared.await_ready("pginstance", spare)
    found = create_ready_tenant(shared, instanceRef=spare)
    place = ("pgtenant", manifests.name(found), "team-a")
    admin.kubectl("delete", "pginstance", spare, "--wait=false")
    admin.kubectl("wait", f"pginstance/{spare}", "--for=jsonpath={.status.phase}=Deleting")
    shared.trigger_sync(*place)
    served = manifests.condition(shared.get(*place), "Ready")["status"]
    steps = commands("An Instance that was deleted by mistake")
    *recreate, approve = (step.replace("shared", spare) for step in steps)
    shared.follow(*recreate)
    message = manifests.condition(admin.get("pginstance", spare), "Ready")["message"]
    shared.follow(approve)
    ready = manifests.condition(shared.get(*place), "Ready")["status"]
    assert served == "True"
    assert f"adopt pginstance/{spare}" in message
    assert ready == "True"


def test_restored_instance_keeps_its_restrictions_and_can_be_applied(shared):
    admin = shared.administrator
    spare = manifests.name(tenant())
    instance = admin.get("pginstance", "shared")
    manifest = {key: instance[key] for key in ("apiVersion", "kind", "spec")} | named(spare)
    admin.apply(manifest)
    admin.kubectl("annotate", "pginstance", spare, f"{GROUP}/allowed-namespaces=team-a")
    create_ready_tenant(shared, instanceRef=spare)
    admin.kubectl("delete", "pginstance", spare, "--wait=false")

    steps = commands("An Instance that was deleted by mistake")
    shared.follow(*(step.replace("shared", spare) for step in steps))
    manifest["metadata"]["annotations"] = {f"{GROUP}/max-logins": "7"}
    # The first apply warns that it adds its annotation.
    applied = admin.run_shell(f"kubectl apply -f - 2>&1 <<'END'\n{json.dumps(manifest)}\nEND")
    outsider = tenant(instanceRef=spare)
    outsider["metadata"]["namespace"] = "team-b"
    admin.apply(outsider)
    refusal = admin.hooks("sync", f"pgtenant/{manifests.name(outsider)}", "-n", "team-b")

    assert applied.endswith(f"{spare} configured\n")
    assert "does not accept new Tenants from namespace team-b" in refusal.stdout


def named(name: str) -> Manifest:
    return {"metadata": {"name": name}}


def test_namespace_deletion_honors_deletion_policies(shared: Operation) -> None:
    admin = shared.administrator
    set_up_team(shared.installation, "leaving")
    kept = tenant()
    dropped = tenant(deletionPolicy="Delete")
    for wanted in (kept, dropped):
        wanted["metadata"]["namespace"] = "leaving"
    admin.apply(kept, dropped)
    found = [
        shared.await_ready("pgtenant", manifests.name(wanted), "leaving")
        for wanted in (kept, dropped)
    ]
    admin.kubectl("delete", "namespace", "leaving", "--timeout=120s")
    assert [external_resources(shared, one) for one in found] == [RETAINED, set()]
    # The namespace rejects the Events of the deletion, which is no problem to report.
    assert "create events in namespace leaving" not in shared.pod.lines()
