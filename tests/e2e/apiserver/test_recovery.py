"""The recovery procedures, followed from their pages through the plugin."""

import re
import uuid
from contextlib import contextmanager
from functools import partial

import pytest
import yaml

from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials
from tests.e2e.apiserver import ingestions
from tests.e2e.apiserver.secret_history import secret_history
from tests.support.accounts.controller import GROUP, LOGINS, NAMESPACE, TENANTS
from tests.support.accounts.drill import Drill, adopt_all, as_in_git, as_velero_restores, steps_of
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.vault_backup import VaultBackup
from tests.support.cluster.installation import ADMIN_SECRET, set_up_team
from tests.support.docs.manual import Manual
from tests.support.docs.pages import commands
from tests.support.docs.procedure import follow_steps, steps
from tests.support.server.process import until

STEPS = ["retained,instance", "retained"] * 2
PARENTS = "pginstance,pgtenant,pglogin"
ESO = "external-secrets"
INVALID = ["x-invalid", "x-misnamed", "x-mistyped", "x-waiting"]


class Clusters:
    """`blue` is simulated and has provisioned everything; `green` has a real API server."""

    def __init__(self, blue, green):
        self.blue = blue
        self.green = green
        self.instance = f"i{blue.name}"
        blue.make_instance(name=self.instance)
        self.drill = Drill(blue, self.instance)
        self.admin = green.administrator
        self.selector = f"-l drill={blue.name}"
        self._is_stopped, self._last_approval = False, ""
        self.in_blue = Manual(blue, blue.directory, {"shared": self.instance}).follow

    def in_green(self, block):
        """Run a block for this test's objects."""
        block = block.replace("shared", self.instance).replace("--all", self.selector)
        if f"scale deployment {ESO}" in block:
            self._scale_external_secrets(block)
            return ""
        if "--apply" in block:
            self._last_approval = block
        before, plugin, arguments = block.partition("kubectl hooks adopt")
        if not plugin:
            return self.green.follow(block)
        self.green.follow(before)
        result = self.admin.hooks("adopt", *arguments.split())
        expected = (
            r"Waiting for|Replacing|hooks: pg\w+ team-a/(x-|\S+ another cluster may be using)"
        )
        errors = [each for each in result.stderr.splitlines() if not re.match(expected, each)]
        if self._is_stopped and "--apply" in block:
            assert result.returncode == 1, result
            assert len(errors) == 1, result
            assert "--replicas=1" in errors[0], result
        else:
            assert result.returncode == 0, result
            assert errors == [], result
        return result.stdout

    def _scale_external_secrets(self, command):
        """Make the process of External Secrets follow its Deployment."""
        self.green.follow(command)
        self._is_stopped = not self.admin.get("deployment", ESO, "-n", ESO)["spec"]["replicas"]
        process = self.green.external_secrets
        (process.stop if self._is_stopped else process.start)()

    def move_to_green(self):
        instance, *others = self.drill.manifests()
        instance["spec"]["adminCredentialRef"] = {"name": ADMIN_SECRET}
        for each in others:
            each["metadata"]["labels"] = {"drill": self.blue.name}
        self.admin.apply(instance, *others)
        printed = adopt_all(self.in_green)
        assert steps_of(printed) == STEPS
        self.drill.assert_secrets(partial(self.green.secret, NAMESPACE))

    @contextmanager
    def invalid_objects(self):
        """Yield the manifests of objects that cannot be provisioned, and delete them afterwards."""
        tenant = self.drill.databases[0]
        typo = {f"{PREFIX}rotate-every": "soon"}
        invalid = [
            {"apiVersion": GROUP, "kind": kind.kind, "spec": spec}
            | {"metadata": {"name": name, "namespace": NAMESPACE, "annotations": annotations}}
            for kind, name, annotations, spec in (
                (TENANTS, "x-invalid", {}, {"instanceRef": self.instance}),
                (LOGINS, "x-waiting", {}, {"tenantRef": "x-invalid"}),
                (LOGINS, "x-misnamed", {}, {"tenantRef": tenant, "loginRole": "pg_reader"}),
                (LOGINS, "x-mistyped", typo, {"tenantRef": tenant}),
            )
        ]
        try:
            yield invalid
        finally:
            stdin = yaml.safe_dump_all(invalid)
            self.admin.kubectl("delete", "--ignore-not-found", "-f", "-", stdin=stdin)

    def delete_in_green(self):
        self.in_green(commands("Move to a new cluster")[-1])
        self.admin.kubectl("delete", "pginstance", self.instance)
        until(lambda: not self.objects("externalsecret,secret"))

    def objects(self, kinds):
        found = self.admin.get(kinds, "-n", NAMESPACE)["items"]
        return [each for each in found if self.blue.name in manifests.name(each)]

    def change_passwords(self):
        """Replace every password, and give the new ones to the clients."""
        request = f"{PREFIX}rotate-now={uuid.uuid4().hex}"
        self.in_green(f"kubectl -n team-a annotate pgtenant,pglogin --all {request} --overwrite")
        parents = {manifests.name(each): each for each in self.objects("pgtenant,pglogin")}
        targets = (f"{each['kind']}/{name}" for name, each in parents.items())
        # It exits with 1, because the drill has revoked a privilege of each login.
        self.admin.hooks("sync", "-n", NAMESPACE, *targets)
        names = sum(zip(self.drill.databases, self.drill.logins, strict=True), ())
        for index, name in enumerate(names):
            database, previous, rows = self.drill.clients[index]
            current = self._credentials(parents[name])
            assert current != previous
            self.drill.clients[index] = database, current, rows

    def _credentials(self, parent):
        held = self.green.secret(NAMESPACE, parent["status"]["credential"]["secretRef"]["name"])
        return Credentials(held["username"], held["password"])

    def lose(self, *others, vault=None):
        """Remove the objects, without letting the controller finalize them, and restore a vault."""
        self.green.follow("kubectl hooks pause")
        lost = yaml.safe_dump_all(map(as_in_git, [*self.objects(PARENTS), *others]))
        self.admin.kubectl("delete", "-f", "-", "--wait=false", stdin=lost)
        patch = ("--type=merge", "-p", '{"metadata":{"finalizers":null}}')
        self.admin.kubectl("patch", "-f", "-", *patch, stdin=lost)
        until(lambda: not self.objects("externalsecret,secret"))
        if vault:
            vault.restore()
        self.green.follow("kubectl hooks resume")

    def recover(self, title, conditions, actions):
        """Follow a procedure, and return its output. No Secret or role changes meanwhile."""
        with self.drill.undisturbed(), secret_history(self.admin, NAMESPACE) as history:
            printed = follow_steps(title, self.in_green, conditions, actions)
            conditional = [step for step in steps(title) if step.condition in conditions]
            if conditional and "Repeat the adoption" in conditional[-1].text:
                printed.append(self.in_green(self._last_approval))
        own = [values for name, values in history.items() if self.blue.name in name]
        assert sorted(own, key=str) == sorted(([c] for _, c, _ in self.drill.clients), key=str)
        states = [manifests.condition(each, "Ready") for each in self.objects(PARENTS)]
        assert [each["status"] for each in states] == ["True"] * 5
        return printed


def listed_steps(printed):
    """Return the steps in the table of the dry run."""
    dry_run = next(each for each in printed if "not done" in each)
    return re.findall(r"^pg(?:tenant|login) +team-a/(?!x-)\S+ +\S+ +\S+ +(\S+)", dry_run, re.M)


def skipped(printed):
    """Return the objects that the last adoption has skipped."""
    return sorted(re.findall(r"^pg\w+ team-a/(\S+): skipped, because", printed[-1], re.M))


@contextmanager
def two_clusters(operation, authority, directory):
    installed = operation.installation
    with TenantEnvironment(installed.postgres, installed.openbao, authority, directory) as blue:
        clusters = Clusters(blue, operation)
        with clusters.drill.undisturbed():
            clusters.move_to_green()
        yield clusters


@pytest.fixture(scope="module")
def clusters(operation, authority, tmp_path_factory):
    """Objects in the real cluster, which each test damages and recovers."""
    admin = operation.administrator
    directory = tmp_path_factory.mktemp("recovery")
    admin.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": ESO}})
    admin.kubectl("create", "deployment", ESO, "-n", ESO, "--image=none")
    with operation.rollouts(), two_clusters(operation, authority, directory) as clusters:
        yield clusters
        operation.follow("kubectl hooks resume")  # in case a test has failed
        operation.external_secrets.start()
        admin.kubectl("delete", "deployment", ESO, "-n", ESO)
        clusters.delete_in_green()


def test_lost_cluster_is_rebuilt_and_runs_no_batch_again(clusters):
    green, admin, namespace = clusters.green, clusters.admin, "rebuilt"
    with ingestions.druid(green, namespace, seconds=0) as druid:
        batch = ingestions.sql_from_config_map(namespace)
        place = "druidin", manifests.name(batch), namespace
        admin.apply(batch)
        task = green.await_ready(*place)["status"]["taskId"]
        (save_task_ids,) = commands("Save the task IDs")
        green.follow(save_task_ids.replace(" -A ", f" -n {namespace} "))
        in_git = [*map(as_in_git, clusters.objects(PARENTS)), batch]
        clusters.lose(batch)

        with clusters.invalid_objects() as invalid:
            printed = clusters.recover(
                "The cluster is lost",
                ("Druid", "Druid or init SQL"),
                {"Apply your manifests": lambda: admin.apply(*in_git, *invalid)},
            )

        assert listed_steps(printed) == STEPS
        assert skipped(printed) == INVALID
        recovered = green.await_ready(*place)
        assert recovered["status"]["taskId"] == task
        assert len(druid.submissions) == 1
        admin.kubectl("delete", "druidin", "--all", "-n", namespace)


@pytest.mark.parametrize(
    ("kinds", "is_vault_older", "conditions"),
    [
        ("secret", True, ()),
        ("secret,externalsecret", False, ()),
        ("secret,externalsecret", True, ("Older OpenBao with ExternalSecrets",)),
    ],
    ids=["older-vault", "external-secrets", "both"],
)
def test_restore_with_velero_keeps_the_secrets(clusters, kinds, is_vault_older, conditions):
    def restore():
        clusters.admin.kubectl("create", "-f", "-", stdin=yaml.safe_dump_all(backup))
        if "externalsecret" in kinds and not conditions:  # deleting these now deletes the Secrets
            until(lambda: all(map(manifests.controller_uid, clusters.objects("secret"))))

    vault = VaultBackup(clusters.green.installation.openbao) if is_vault_older else None
    if vault:
        clusters.change_passwords()
    backup = [as_velero_restores(each) for each in clusters.objects(f"{kinds},{PARENTS}")]
    clusters.lose(vault=vault)

    printed = clusters.recover("Restore with Velero", conditions, {"Restore the objects": restore})

    suffix = ",refill" if is_vault_older else ""
    assert listed_steps(printed) == [each + suffix for each in STEPS]
    assert all(map(manifests.controller_uid, clusters.objects("secret,externalsecret")))


@pytest.mark.parametrize("is_refresh_pending", [False, True])
def test_restored_vault_is_refilled_from_the_secrets(clusters, is_refresh_pending):
    def restore():
        if is_refresh_pending:
            for each in map(manifests.name, clusters.objects("externalsecret")):
                clusters.in_green(f"kubectl -n team-a label externalsecret {each} pending=true")
        vault.restore()

    vault = VaultBackup(clusters.green.installation.openbao)
    clusters.change_passwords()
    conditions = ["Raft snapshot"]
    if is_refresh_pending:
        conditions.append("Pending refresh")

    with clusters.invalid_objects() as invalid:
        clusters.admin.apply(*invalid)
        printed = clusters.recover(
            "OpenBao is lost or restored", conditions, {"Restore OpenBao": restore}
        )

    checked = re.findall(rf"^team-a +\S*{clusters.blue.name}\S* +(.*)", "".join(printed), re.M)
    assert [each.split() for each in checked] == [["OnChange", "True"]] * 4
    assert listed_steps(printed) == ["refill"] * 4
    assert skipped(printed) == INVALID


def test_new_cluster_takes_over_and_old_objects_drop_nothing(clusters):
    blue = clusters.blue
    with clusters.drill.undisturbed():
        blue.settle()
        reason, message = blue.status()
        assert reason == "Conflict"
        _, _, needed = message.partition(" --apply ")
        assert needed == "retained,instance"
        assert "is now registered for another Tenant of this name" in message
        clusters.in_blue(commands("Move to a new cluster")[-1])
        assert blue.cluster.list(TENANTS) + blue.cluster.list(LOGINS) == []
        for name in clusters.drill.databases:
            clusters.green.follow(f"kubectl hooks sync -n team-a pgtenant/{name}")


def test_old_cluster_takes_the_databases_back(operation, authority, tmp_path):
    with two_clusters(operation, authority, tmp_path) as clusters, clusters.drill.undisturbed():
        printed = adopt_all(clusters.in_blue)
        assert steps_of(printed) == STEPS
        clusters.delete_in_green()


class Team:
    """A namespace with a `Retain` Tenant, a `Delete` Tenant, and a login of the first."""

    def __init__(self, operation):
        self.operation = operation
        self.name = f"t{uuid.uuid4().hex[:10]}"
        kept = f"{self.name}kept"
        dropped = f"{self.name}dropped"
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
        login = Credentials(held["username"], held["password"])
        server = self.operation.installation
        return server.postgres.sql(statement, database=held["database"], login=login)

    def delete(self, kinds):
        """Delete the namespace, and return a backup of its objects of these kinds."""
        admin = self.operation.administrator
        backup = [
            as_velero_restores(each)
            for each in admin.get(kinds, "-n", self.name)["items"]
            if manifests.name(each) not in ("default", "kube-root-ca.crt")
        ]
        admin.kubectl("delete", "namespace", self.name, "--timeout=170s")
        return backup


def test_deleted_namespace_is_restored(shared):
    def restore():
        kubectl("create", "-f", "-", stdin=yaml.safe_dump_all(backup))
        conflict = '--for=jsonpath={.status.conditions[?(@.type=="Ready")].reason}=Conflict'
        kubectl("wait", "pgtenant", "--all", "-n", team.name, conflict, "--timeout=60s")
        assert team.sql(owner, "TABLE orders") == [(1,)]

    team = Team(shared)
    kubectl = shared.administrator.kubectl
    owner, dropped, reader = team.secrets
    team.sql(owner, "CREATE TABLE orders AS SELECT 1")
    backup = team.delete("secret,configmap,serviceaccount,secretstore,pgtenant,pglogin")
    kubectl("create", "namespace", team.name)

    with secret_history(shared.administrator, team.name) as history:
        dry_run, _ = follow_steps(
            "Restore the namespace from a backup",
            lambda block: shared.follow(block.replace("team-a", team.name)),
            actions={"Restore the namespace with": restore},
        )

    needed = [line.split(": ")[1] for line in dry_run.splitlines()]
    assert needed == ["lost", "retained", "lost"]
    assert [team.sql(each, "TABLE orders") for each in (owner, reader)] == [[(1,)]] * 2
    assert team.sql(dropped, "SELECT current_database()") == [(f"{team.name}dropped",)]
    assert [list(map(bool, history[each])) for each in team.secrets] == [
        [True],
        [True, True],
        [True, True],
    ]
    kubectl("delete", "pglogin,pgtenant", "--all", "-n", team.name)
