"""Team permissions through the built-in roles, and the Instance deletion admission policy."""

import yaml

from hooks.shared import manifests
from tests.support.cluster.operation import Operation
from tests.support.cluster.tenants import tenant
from tests.support.docs.pages import SHARED_SERVERS, blocks
from tests.support.server.process import until

ALLOWED = "database.ddupan.top/allowed-namespaces"


def test_view_lists_and_edit_creates_only_in_own_namespace(shared: Operation) -> None:
    admin = shared.administrator
    for role in ("view", "edit"):
        words = (role, "-n", "team-a", f"--clusterrole={role}", f"--user={role}")
        admin.kubectl("create", "rolebinding", *words)
    until(lambda: admin.can("create", "pgtenant", "-n", "team-a", "--as=edit"))
    may = {
        (user, verb, kind, namespace): admin.can(verb, kind, "-n", namespace, f"--as={user}")
        for user in ("view", "edit")
        for verb in ("list", "create")
        for kind, namespace in (
            ("pgtenant", "team-a"),
            ("pgtenant", "team-b"),
            ("druidin", "team-a"),
            ("pginstance", "team-a"),
        )
    }
    assert {permission for permission, allowed in may.items() if allowed} == {
        ("view", "list", "pgtenant", "team-a"),
        ("view", "list", "druidin", "team-a"),
        ("edit", "list", "pgtenant", "team-a"),
        ("edit", "list", "druidin", "team-a"),
        ("edit", "create", "pgtenant", "team-a"),
        ("edit", "create", "druidin", "team-a"),
    }


def test_admission_policy_blocks_deleting_open_instance(shared: Operation) -> None:
    admin = shared.administrator
    (policy,) = (b.text for b in blocks(SHARED_SERVERS, "yaml") if "AdmissionPolicy" in b.text)
    name = manifests.name(tenant())
    spare = {**shared.get("pginstance", "shared"), "metadata": {"name": name}}
    del spare["status"]
    admin.apply(spare, *yaml.safe_load_all(policy))
    attempt = f"kubectl delete pginstance {name} --dry-run=server 2>&1 || true"
    until(lambda: "takes new Tenants" in admin.run_shell(attempt))
    admin.kubectl("annotate", "pginstance", name, f"{ALLOWED}=")
    admin.kubectl("delete", "pginstance", name)
    admin.kubectl("delete", "-f", "-", stdin=policy)
