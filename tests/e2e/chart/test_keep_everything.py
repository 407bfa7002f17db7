"""Uninstalling as the manual describes keeps every database, login and Secret working.

No advice lets a deleted login keep its access.
Metacontroller and External Secrets are simulated, unless their binaries are configured.
"""

import base64
import json
from contextlib import contextmanager
from dataclasses import dataclass

import psycopg
import pytest

from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials
from tests.e2e.chart import checking
from tests.e2e.chart.operating import operating, own_servers, redirect_controllers
from tests.support.cluster import control_plane, plugin
from tests.support.cluster.installation import (
    ADMIN_SECRET,
    NAMESPACE,
    Installation,
    install,
    write_overlay,
)
from tests.support.cluster.operation import GROUP
from tests.support.cluster.tenants import login, tenant
from tests.support.cluster.third_party import Stoppable
from tests.support.docs.access import disabling
from tests.support.docs.advice import psql
from tests.support.docs.output import assert_shown, matches, own_blocks
from tests.support.docs.pages import UNINSTALL, commands, sql_blocks
from tests.support.docs.procedure import follow_steps, steps
from tests.support.server.process import until
from tests.support.tools.programs import path_from_env

KEEP = "Keep everything working"
RESTORE = "Restore the controllers"
NO_CLEANUP = "Objects were deleted without a cleanup"
REGISTRY = "Remove the registry and the admin role"
OWNER = "shared-orders-postgresql"
READER = "reader-login"
ACCOUNTS = ("-n", "team-a", "pgtenant/orders", "pglogin/reader")
AFTER_THE_FINALIZER_RETURNS = """
kubectl() {
  case "$*" in "delete --raw "*/postgresqltenants/*)
    command kubectl -n team-a annotate pgtenant/orders resync=1
    command kubectl -n team-a wait pgtenant/orders --for=jsonpath='{.metadata.finalizers[0]}'
  esac
  command kubectl "$@"
}
"""
"""Delays a sourced script's deletion of the Tenant until Metacontroller has synced it again."""


@dataclass(frozen=True)
class Cluster:
    """A running installation, with the Ready Instance `shared`."""

    installation: Installation
    controller: Stoppable
    metacontroller: Stoppable

    @property
    def admin(self):
        return self.installation.administrator

    def reload_simulator(self):
        """Unlike Metacontroller, its simulator reads the CompositeControllers only at startup."""
        if path_from_env("METACONTROLLER_BIN") is None:
            self.metacontroller.start()

    def reconnect_controllers(self):
        redirect_controllers(self.installation)
        self.reload_simulator()

    def secret(self, name):
        return self.admin.get("secret", name, "-n", "team-a")

    def credentials(self, secret):
        data = self.secret(secret)["data"]
        username = base64.b64decode(data["username"]).decode()
        return Credentials(username, base64.b64decode(data["password"]).decode())

    def connect(self, credentials):
        parameters = self.installation.postgres.parameters(credentials, database="orders")
        return psycopg.connect(**parameters, autocommit=True)

    def run_sql(self, block):
        """Run a block of the manual as a superuser, and return its rows."""
        postgres = self.installation.postgres
        return psql(postgres, block.replace("hooks_admin", postgres.admin.name))


@pytest.fixture
def tool():
    return "Kustomize"


@pytest.fixture
def cluster(tool, authority, tmp_path_factory):
    with (
        control_plane.started(tmp_path_factory.mktemp("control-plane"), authority) as started,
        own_servers(started, authority, tmp_path_factory) as installation,
    ):
        checking.supply_platform(installation)
        plugin.use_local_processes(installation.directory, installation.postgres.ca_file)
        if tool == "Helm":
            checking.install(installation)
            installation.administrator.run_shell(
                f"kubectl -n {NAMESPACE} create secret generic {ADMIN_SECRET}"
                " --from-file=username --from-file=password"
            )
        else:
            write_overlay(installation, cluster_store=True)
            install(installation)
        with operating(installation, "platform") as processes:
            yield Cluster(installation, processes[NAMESPACE], processes["metacontroller"])


def create_accounts(cluster):
    """Create the Tenant `orders`, with the policy Delete, and its login `reader`."""
    orders = tenant(deletionPolicy="Delete")
    orders["metadata"]["name"] = "orders"
    reader = login(orders)
    reader["metadata"]["name"] = "reader"
    cluster.admin.apply(orders, reader)
    cluster.admin.kubectl("wait", *ACCOUNTS, "--for=condition=Ready", "--timeout=120s")


@contextmanager
def rotated_once(cluster):
    """Rotate both accounts, and yield the sessions that keep their original roles in use."""
    annotate = ("annotate", *ACCOUNTS, "--overwrite")
    with (
        cluster.connect(cluster.credentials(OWNER)) as owner,
        cluster.connect(cluster.credentials(READER)) as reader,
    ):
        cluster.admin.kubectl(*annotate, f"{GROUP}/rotate-every=5s")
        until(lambda: cluster.credentials(OWNER).name == "orders_a")
        until(lambda: cluster.credentials(READER).name == "orders_reader_a")
        cluster.admin.kubectl(*annotate, f"{GROUP}/rotate-every=30d")
        cluster.admin.kubectl("wait", *ACCOUNTS, "--for=condition=Ready", "--timeout=120s")
        yield owner, reader


def keep_everything(cluster):
    """Follow the procedure, until its last step prints what the manual shows."""
    actions = {"log in with each Secret": cluster.reload_simulator}
    follow_steps(KEEP, cluster.admin.run_shell, actions=actions)
    await_only_secrets(cluster)


def installation_commands(tool):
    return next(step.commands for step in steps(RESTORE) if step.condition == tool)


def await_only_secrets(cluster):
    shown = own_blocks(UNINSTALL, KEEP)[-1].text
    until(lambda: matches(shown, cluster.admin.run_shell(*steps(KEEP)[-1].commands)))


def assert_applications_work(cluster):
    """The Secrets have no owner, and the login can only read a table that the Tenant creates."""
    for name in (OWNER, READER):
        assert "ownerReferences" not in manifests.metadata(cluster.secret(name))
    with cluster.connect(cluster.credentials(OWNER)) as owner:
        owner.execute("CREATE TABLE invoices AS SELECT 7 AS id")
    with cluster.connect(cluster.credentials(READER)) as reader:
        assert reader.execute("SELECT id FROM invoices").fetchall() == [(7,)]
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            reader.execute("DELETE FROM invoices")


@pytest.mark.parametrize("tool", ["Helm", "Kustomize"])
def test_rotated_tenant_and_login_outlive_the_installation(cluster, tool):
    create_accounts(cluster)
    previous = cluster.credentials(OWNER)
    instances, controllers, drop, schemas = sql_blocks(REGISTRY)

    with rotated_once(cluster) as sessions:
        keep_everything(cluster)
        stop = {"Deleting the CRDs": cluster.controller.stop}  # there is no kubelet to do that
        uids, *_ = follow_steps("Remove the controller", cluster.admin.run_shell, [tool], stop)
        ((registered, _, _),) = cluster.run_sql(instances)
        until(lambda: cluster.run_sql(controllers) == [])
        cluster.run_sql(drop)
        other_registries = cluster.run_sql(schemas)
        cluster.run_sql(disabling("hooks_admin") + "".join(sql_blocks("Remove an admin role")))
        connected = [session.execute("SELECT current_user").fetchone() for session in sessions]
    cluster.run_sql(*sql_blocks("Retire the previous password"))

    assert registered in uids.split()
    assert other_registries == []
    assert cluster.run_sql("SELECT rolname FROM pg_roles WHERE rolname = 'hooks_admin'") == []
    assert connected == [("orders",), ("orders_reader",)]
    assert GROUP not in cluster.admin.kubectl("get", "crds,compositecontrollers", "-o", "name")
    assert_applications_work(cluster)
    with pytest.raises(psycopg.OperationalError, match="password authentication failed"):
        cluster.connect(previous)


def test_returning_finalizer_stops_the_script_which_can_be_repeated(cluster):
    """The Tenants' CompositeController exists, as if GitOps had recreated it."""
    create_accounts(cluster)
    cluster.admin.kubectl("delete", "compositecontroller", f"postgresqllogins.{GROUP}")
    cluster.reload_simulator()
    _, delete_controllers, check_logins, script, *_ = commands(KEEP)

    with pytest.raises(AssertionError, match=r"Conflict.*ResourceVersion in the precondition"):
        cluster.admin.run_shell(AFTER_THE_FINALIZER_RETURNS, f". {script}")
    refused = cluster.admin.get("pgtenant/orders", "-n", "team-a")
    cluster.admin.run_shell(delete_controllers)
    cluster.reload_simulator()
    cluster.admin.run_shell(check_logins, script)
    await_only_secrets(cluster)
    cluster.admin.run_shell(delete_controllers, check_logins, script)  # when nothing is left

    assert not manifests.deleting(refused)
    assert_applications_work(cluster)


@pytest.mark.parametrize(
    ("tool", "kind", "name", "secret"),
    [("Kustomize", "pgtenant", "orders", OWNER), ("Helm", "pglogin", "reader", READER)],
)
def test_revoked_password_fails_the_check_until_the_controllers_are_restored(
    cluster, tool, kind, name, secret
):
    create_accounts(cluster)
    revoked = cluster.credentials(secret)
    _, delete_controllers, check_logins, *_ = commands(KEEP)
    cluster.admin.run_shell(delete_controllers)
    cluster.reload_simulator()
    # What remains of a revocation whose response Metacontroller has not applied.
    cluster.admin.kubectl("annotate", kind, name, "-n", "team-a", f"{GROUP}/rotate-now=leak")
    cluster.run_sql(f"ALTER ROLE {revoked.name} PASSWORD 'not-in-the-secret'")
    cluster.admin.kubectl("wait", *ACCOUNTS, "--for=condition=Ready", "--timeout=0")

    with pytest.raises(AssertionError, match="password authentication failed") as failure:
        cluster.admin.run_shell(check_logins)
    reconnect = {"Sync the objects": cluster.reconnect_controllers}
    follow_steps(RESTORE, cluster.admin.run_shell, [tool], reconnect)
    cluster.admin.run_shell(*installation_commands(tool))  # as a later upgrade does
    logins = cluster.admin.run_shell(check_logins)
    keep_everything(cluster)

    assert f"{kind} team-a/{name}\\n'," in str(failure.value)  # the last line of the output
    assert_shown(UNINSTALL, KEEP, logins)
    assert_applications_work(cluster)
    with pytest.raises(psycopg.OperationalError, match="password authentication failed"):
        cluster.connect(revoked)


def is_refused(cluster, credentials):
    try:
        cluster.connect(credentials).close()
    except psycopg.OperationalError as error:
        return "password authentication failed" in str(error) or "not permitted" in str(error)
    return False


@pytest.mark.skipif(
    path_from_env("METACONTROLLER_BIN") is None, reason="the simulator always sends the token"
)
@pytest.mark.parametrize("tool", ["Helm"])
def test_advice_for_a_missing_token_completes_a_waiting_deletion(cluster):
    create_accounts(cluster)
    admin, password = cluster.admin, cluster.credentials(READER)
    pruned = {"webhook": {"authorization": None}}
    patch = {"spec": {"hooks": dict.fromkeys(("sync", "finalize", "customize"), pruned)}}
    controller = "compositecontroller", f"postgresqllogins.{GROUP}"
    admin.kubectl("patch", *controller, "--type=merge", "-p", json.dumps(patch))
    cluster.metacontroller.start()  # so that no worker still has the token
    admin.kubectl("delete", "pglogin/reader", "-n", "team-a", "--wait=false")
    until(lambda: "status code: 401" in admin.kubectl("get", "events", "-n", "team-a"))
    cluster.connect(password).close()

    failure = checking.check(admin).checks["HookRequests"]
    admin.run_shell(*checking.advised_commands(failure["fix"]))
    admin.kubectl("wait", "pglogin/reader", "-n", "team-a", "--for=delete", "--timeout=120s")

    assert is_refused(cluster, password)


@pytest.mark.parametrize("tool", ["Helm"])
def test_login_that_is_deleted_while_the_controllers_are_missing_loses_its_access(cluster, tool):
    """Its deletion waits before Metacontroller 4.17.6. Since then, the Instance closes it."""
    create_accounts(cluster)
    admin, password = cluster.admin, cluster.credentials(READER)
    admin.kubectl("delete", "compositecontroller", "--all")
    cluster.metacontroller.stop()
    admin.kubectl("delete", *ACCOUNTS, "--wait=false")
    is_waiting = bool(admin.get("pglogin", "-n", "team-a")["items"])
    cluster.connect(password).close()

    admin.run_shell(*installation_commands(tool))
    redirect_controllers(cluster.installation)
    cluster.metacontroller.start()
    until(lambda: admin.get("pgtenant,pglogin", "-n", "team-a")["items"] == [], seconds=120)
    until(lambda: is_refused(cluster, password), seconds=120)
    listed = admin.run_shell(*commands(NO_CLEANUP))

    assert ("team-a/orders" not in listed) == is_waiting
    assert ("DELETED AND CLOSED LOGIN" not in listed) == is_waiting
    assert "TO DISABLE IT" not in listed


def test_login_keeps_working_if_its_secret_is_deleted_after_the_script(cluster):
    create_accounts(cluster)
    password = cluster.credentials(READER)

    keep_everything(cluster)
    cluster.admin.kubectl("delete", "secret", READER, "-n", "team-a")
    cluster.admin.kubectl("hooks", "sync", "pginstance/shared")

    assert not is_refused(cluster, password)


def test_queries_find_a_controller_without_tenants_and_a_second_registry(cluster):
    postgres = cluster.installation.postgres
    _, controllers, drop, schemas = sql_blocks(REGISTRY)
    postgres.sql("CREATE SCHEMA staging_registry", login=postgres.admin)

    sessions = cluster.run_sql(controllers)
    cluster.controller.stop()
    cluster.run_sql(drop)

    assert sessions == [(postgres.admin.name, "postgres", postgres.hostaddr)]
    assert cluster.run_sql(schemas) == [("postgres",)]
