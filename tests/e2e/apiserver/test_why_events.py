"""`kubectl hooks why` shows the cause of a child that the API server rejects."""

import json

import pytest

from hooks.shared import manifests
from tests.e2e.apiserver.init_sql_controllers import HOOKS, running_init_sql
from tests.e2e.apiserver.init_sql_objects import TEAM
from tests.support.cluster import admission
from tests.support.cluster import control_plane as control_planes
from tests.support.cluster.administrator import administrator
from tests.support.cluster.tenants import create_ready_tenant, tenant
from tests.support.docs.pages import commands
from tests.support.server.process import until
from tests.support.tools.programs import path_from_env

HERE = ("-n", "team-a")
EXTERNAL_SECRETS = ("external-secrets.io", "externalsecrets")
MESSAGE = "a cost centre is required"
NO_SECRETS = {
    "apiVersion": "v1",
    "kind": "ResourceQuota",
    "metadata": {"name": "team-defaults", "namespace": "team-a"},
    "spec": {"hard": {"count/secrets": "0"}},
}


@pytest.fixture(scope="module")
def admin(shared):
    admission.add_viewer(shared.administrator, "team-a", *EXTERNAL_SECRETS)
    return shared.administrator


@pytest.fixture(scope="module")
def working(shared, admin):
    """A Ready Tenant, whose ExternalSecret shows when an obstacle takes effect."""
    name = manifests.name(create_ready_tenant(shared))
    yield name
    admin.kubectl("delete", "pgtenant", name, *HERE)


@pytest.fixture
def new(admin):
    wanted = tenant(deletionPolicy="Delete")
    yield wanted
    admin.kubectl("delete", "pgtenant", manifests.name(wanted), *HERE)


def await_cause(admin, cause, *target):
    """Return the diagnosis once it has the cause; a viewer must then get it too."""

    def diagnosis():
        return json.loads(admin.hooks("why", *target, "-o", "json").stdout)

    until(lambda: cause in str(diagnosis()["events"]), seconds=120)
    of_viewer = admin.hooks("why", *target, "--as=viewer")
    assert of_viewer.returncode == 1
    assert cause in " ".join(of_viewer.stdout.replace("  | ", "").split())
    assert "not checked" not in of_viewer.stdout
    return diagnosis()


@pytest.mark.skipif(
    not path_from_env("EXTERNAL_SECRETS_BIN"), reason="the simulator reports no rejected Secret"
)
def test_full_quota_is_shown_and_an_annotation_ends_the_wait(shared, admin, new):
    name = manifests.name(new)
    with admission.applied(admin, NO_SECRETS):
        admission.await_refusal(admin, "exceeded quota", "create secret generic a", *HERE)
        admin.apply(new)
        found = await_cause(admin, "exceeded quota: team-defaults", f"pgtenant/{name}", *HERE)
    (retry,) = commands("The Secret is not updated after a repair")
    admin.run_shell(retry.replace("orders", name))
    shared.await_ready("pgtenant", name, "team-a")
    assert found["next"][0] == f"kubectl -n team-a describe externalsecret shared-{name}-postgresql"
    assert "seven minutes" in found["retry"]


def test_dead_webhook_is_shown(admin, working, new):
    name = manifests.name(new)
    child = admin.get("externalsecret", f"shared-{working}-postgresql", *HERE)
    probe = admin.checkout / "probe.json"
    probe.write_text(json.dumps(child | {"metadata": {"name": "probe", "namespace": "team-a"}}))
    with admission.applied(admin, admission.dead_webhook(*EXTERNAL_SECRETS)):
        admission.await_refusal(admin, "failed calling webhook", f"create -f {probe}")
        admin.apply(new)
        found = await_cause(admin, "failed calling webhook", f"pgtenant/{name}", *HERE)
    assert found["next"][0] == f"kubectl -n team-a describe pgtenant {name}"


def test_rejected_update_after_rotate_now_is_shown(admin, working):
    policy = admission.denying_policy(*EXTERNAL_SECRETS, "UPDATE", MESSAGE)
    edit = f"annotate externalsecret shared-{working}-postgresql a=b"
    with admission.applied(admin, *policy):
        admission.await_refusal(admin, MESSAGE, edit, *HERE)
        admin.kubectl("annotate", "pgtenant", working, "database.ddupan.top/rotate-now=1", *HERE)
        found = await_cause(admin, MESSAGE, f"pgtenant/{working}", *HERE)
    assert found["next"][0] == f"kubectl -n team-a describe pgtenant {working}"


def let_simulator_record_events(admin):
    """It reads and replaces an Event, which the real Metacontroller patches."""
    rule = ("--verb=get,update", "--resource=events")
    account = f"--serviceaccount={HOOKS}:metacontroller"
    admin.kubectl("create", "role", "events", *rule, "-n", TEAM)
    admin.kubectl("create", "rolebinding", "events", "--role=events", account, "-n", TEAM)


def test_rejected_init_sql_job_is_shown(authority, tmp_path):
    with (
        control_planes.started(tmp_path / "control-plane", authority) as control_plane,
        running_init_sql(control_plane, tmp_path, managed=True) as env,
    ):
        admin = administrator(tmp_path / "shell", control_plane, None)
        let_simulator_record_events(admin)
        admission.add_viewer(admin, TEAM, "postgres-operator.crunchydata.com", "postgresclusters")
        admin.apply(*admission.denying_policy("batch", "jobs", "CREATE", MESSAGE))
        admission.await_refusal(admin, MESSAGE, f"create job a --image=a -n {TEAM}")
        env.start_cluster("hippo", "SELECT 1")
        found = await_cause(admin, MESSAGE, "postgrescluster/hippo", "-n", TEAM)
    assert found["message"] == "creating a Job that runs the SQL"
    assert found["next"][0] == f"kubectl -n {TEAM} describe postgrescluster hippo"
