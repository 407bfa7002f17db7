"""Rebuild, restore and blue/green by the recovery page. The previous cluster is a simulated one."""

import uuid

import pytest
import yaml

from hooks.core import manifests
from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.controller import GROUP, LOGINS, NAMESPACE, TENANTS
from tests.support.accounts.drill import Drill, adopt_all, as_velero_restores, steps_of
from tests.support.accounts.environment import TenantEnvironment
from tests.support.cluster.installation import ADMIN_SECRET, set_up_team
from tests.support.docs.manual import Manual
from tests.support.docs.pages import commands
from tests.support.server.process import until

STEPS = ["retained,instance", "retained"] * 2


class Clusters:
    """`blue` is simulated and has provisioned everything; `green` has a real API server."""

    def __init__(self, blue, green):
        self.blue, self.green, self.instance = blue, green, f"i{blue.name}"
        blue.make_instance(name=self.instance)
        self.drill = Drill(blue, self.instance)
        self.kubectl, self.selector = green.administrator.kubectl, f"-l drill={blue.name}"
        self.in_blue = Manual(blue, blue.directory, {"shared": self.instance}).follow

    def in_green(self, block):
        """Run a block for this test's objects."""
        block = block.replace("shared", self.instance).replace("--all", self.selector)
        return self.green.follow(block)

    def apply_from_git(self):
        instance, *others = self.drill.manifests()
        instance["spec"]["adminCredentialRef"] = {"name": ADMIN_SECRET}
        for each in others:
            each["metadata"]["labels"] = {"drill": self.blue.name}
        self.green.administrator.apply(instance, *others)

    def adopt_in_green(self):
        assert steps_of(adopt_all(self.in_green, run_printed=True)) == STEPS
        self.drill.assert_secrets(lambda name: self.green.secret(NAMESPACE, name))

    def go_back(self):
        assert steps_of(adopt_all(self.in_blue)) == STEPS
        self.in_green(*commands("Blue/green and back"))
        self.kubectl("delete", "pginstance", self.instance)
        until(lambda: not self.objects("externalsecret,secret"))

    def objects(self, kinds):
        found = self.green.administrator.get(kinds, "-n", NAMESPACE)["items"]
        return [each for each in found if self.blue.name in manifests.name(each)]


@pytest.fixture
def clusters(operation, authority, tmp_path):
    installed = operation.installation
    with TenantEnvironment(installed.postgres, installed.openbao, authority, tmp_path) as blue:
        clusters = Clusters(blue, operation)
        with clusters.drill.undisturbed():
            yield clusters


def test_new_cluster_takes_over_and_old_objects_drop_nothing(clusters):
    blue = clusters.blue
    clusters.apply_from_git()
    clusters.adopt_in_green()
    reason, message = blue.settled_status()
    assert (reason, message.partition(" --apply ")[2]) == ("Conflict", "retained,instance")
    assert "is now registered for another Tenant of this name" in message
    clusters.in_blue(*commands("Blue/green and back"))
    assert blue.cluster.list(TENANTS) + blue.cluster.list(LOGINS) == []
    for name in clusters.drill.databases:
        clusters.green.trigger_sync("pgtenant", name, NAMESPACE)
        clusters.green.await_ready("pgtenant", name, NAMESPACE)


def test_old_cluster_takes_the_databases_back(clusters):
    clusters.apply_from_git()
    clusters.adopt_in_green()
    clusters.go_back()


@pytest.mark.parametrize("kinds", ["secret,externalsecret", "secret"])
def test_restored_secrets_are_taken_over_without_being_removed(clusters, kinds):
    def secret_uids():
        return {manifests.uid(each) for each in clusters.objects("secret")}

    clusters.apply_from_git()
    clusters.adopt_in_green()
    instance = clusters.green.get("pginstance", clusters.instance)
    backup = [*clusters.objects(kinds), instance, *clusters.objects("pgtenant,pglogin")]
    clusters.go_back()
    clusters.kubectl("create", "-f", "-", stdin=yaml.safe_dump_all(map(as_velero_restores, backup)))
    if "externalsecret" in kinds:  # deleting these would now delete the Secrets
        until(lambda: all(map(manifests.controller_uid, clusters.objects("secret"))))
    before = secret_uids()
    clusters.adopt_in_green()
    assert (len(before), secret_uids()) == (4, before)


class Team:
    """A namespace with a `Retain` Tenant, a `Delete` Tenant, and a login of the first."""

    def __init__(self, operation):
        self.operation, self.name = operation, f"t{uuid.uuid4().hex[:10]}"
        kept, dropped = f"{self.name}kept", f"{self.name}dropped"
        self.secrets = f"shared-{kept}-postgresql", f"shared-{dropped}-postgresql", "reader-login"
        set_up_team(operation.installation, self.name)
        self._create(TENANTS, kept, instanceRef="shared", deletionPolicy="Retain")
        self._create(TENANTS, dropped, instanceRef="shared", deletionPolicy="Delete")
        self._create(LOGINS, "reader", tenantRef=kept)

    def _create(self, kind, name, **spec):
        head = {"apiVersion": GROUP, "kind": kind.kind}
        metadata = {"name": name, "namespace": self.name}
        self.operation.administrator.apply(head | {"metadata": metadata, "spec": spec})
        self.operation.await_ready(kind.plural, name, self.name)

    def sql(self, secret, statement):
        held = self.operation.secret(self.name, secret)
        login, server = Credentials(held["username"], held["password"]), self.operation.installation
        return server.postgres.sql(statement, database=held["database"], login=login)

    def secret_uids(self):
        return [manifests.uid(self.operation.get("secret", one, self.name)) for one in self.secrets]

    def passwords(self):
        return [self.operation.secret(self.name, each)["password"] for each in self.secrets]

    def delete_and_restore(self):
        admin = self.operation.administrator
        kinds = "secret,configmap,serviceaccount,secretstore,externalsecret,pgtenant,pglogin"
        backup = [
            as_velero_restores(each)
            for each in admin.get(kinds, "-n", self.name)["items"]
            if manifests.name(each) not in ("default", "kube-root-ca.crt")
        ]
        admin.kubectl("delete", "namespace", self.name, "--timeout=170s")
        admin.kubectl("create", "namespace", self.name)
        admin.kubectl("create", "-f", "-", stdin=yaml.safe_dump_all(backup))


def test_deleted_namespace_is_restored(shared):
    team, kubectl = Team(shared), shared.administrator.kubectl
    owner, dropped, reader = team.secrets
    team.sql(owner, "CREATE TABLE orders AS SELECT 1")
    team.delete_and_restore()
    uids, passwords = team.secret_uids(), team.passwords()
    conflict = '--for=jsonpath={.status.conditions[?(@.type=="Ready")].reason}=Conflict'
    kubectl("wait", "pgtenant", "--all", "-n", team.name, conflict, "--timeout=60s")
    assert team.sql(owner, "TABLE orders") == [(1,)]

    dry_run, *steps = (
        each.replace("team-a", team.name)
        for each in commands("Restore the namespace from a backup")
    )
    listed = [line.split(": ")[1] for line in shared.follow(dry_run).splitlines()]
    assert listed == ["lost", "retained", "lost"]
    for step in steps:
        shared.follow(step)

    assert [team.sql(each, "TABLE orders") for each in (owner, reader)] == [[(1,)]] * 2
    assert team.sql(dropped, "SELECT current_database()") == [(f"{team.name}dropped",)]
    assert team.secret_uids() == uids
    assert [each in passwords for each in team.passwords()] == [True, False, False]
    kubectl("delete", "pglogin,pgtenant", "--all", "-n", team.name)
