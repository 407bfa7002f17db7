"""`kubectl hooks check` on an installation that runs, and its option `--provision`.

Metacontroller and External Secrets are simulated, unless their binaries are configured. The tests
share the installation, and each repairs what it breaks.
"""

import base64
import json
import os
import re
import signal
import subprocess
from contextlib import contextmanager
from dataclasses import dataclass
from typing import NamedTuple

import pytest
from psycopg import sql

from hooks.plugin.check.provision import Trial
from hooks.plugin.kubectl import Kubectl
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import HBA
from metalocal.cluster.kinds import warning_event
from metalocal.processes import free_port
from tests.e2e.chart.checking import (
    DEPENDENCIES,
    NARROW_METACONTROLLER,
    TOKENS,
    WITHOUT_TOKENS,
    advised_rules,
    await_pods,
    check,
    deploy,
    findings,
    grant,
    install,
    named,
    supply_platform,
)
from tests.e2e.chart.operating import operating, own_servers
from tests.support.cluster import third_party
from tests.support.cluster.installation import ADMIN_SECRET, NAMESPACE, Installation
from tests.support.cluster.third_party import Stoppable
from tests.support.docs.pages import INSTALL, commands
from tests.support.server.process import until
from tests.support.tools.programs import path_from_env

PROVISION = ("--provision", "pginstance/shared", "-n", "team-a")
STAGES = [
    *("Created", "Synced", "Planned", "CredentialCreated", "RoleCreated", "DatabaseCreated"),
    *("ExternalSecretCreated", "CredentialProjected", "LoginWorks", "Ready", "Deleted"),
]
BINARIES = {
    "metacontroller": (path_from_env("METACONTROLLER_BIN"), third_party.METACONTROLLER_FLAGS),
    "external-secrets": (path_from_env("EXTERNAL_SECRETS_BIN"), third_party.EXTERNAL_SECRETS_FLAGS),
}
needs_binaries = pytest.mark.skipif(
    not all(binary for binary, _ in BINARIES.values()), reason="the simulators cannot show it"
)
pytestmark = pytest.mark.timeout(600)


class Failure(NamedTuple):
    """A failed stage of provisioning."""

    stage: str
    printed: str


@dataclass
class Running:
    installation: Installation
    processes: dict[str, Stoppable]

    @property
    def admin(self):
        return self.installation.administrator

    def follow(self, fix):
        """Run the commands of a fix. A process is restarted with the Pods that it stands in for."""
        for line in (each for each in fix if each.startswith("run ")):
            restarted = re.search("rollout restart deployment/(.*)", line)
            if restarted:
                self.processes[restarted[1]].stop()
            self.admin.run_shell(line.removeprefix("run "))
            if restarted:
                self.processes[restarted[1]].start()
                await_pods(self.admin, restarted[1], line.split()[3])

    def provision(self, *options):
        """Return the stages by name."""
        checks, _ = check(self.admin, *PROVISION, *options)
        return {each["subject"]: each for each in checks.values() if each["name"] == "Provision"}

    def assert_works(self):
        checks, _ = check(self.admin, *PROVISION)
        assert findings(checks) == []
        assert list(checks)[-1] == "Provision Deleted"

    def leftovers(self):
        """Return what Kubernetes, PostgreSQL and the vault have of any Tenant."""
        kinds = "pgtenant,externalsecrets,secrets"
        objects = self.admin.kubectl("get", kinds, "-n", "team-a", "-o", "name").split()
        rows = self.installation.postgres.sql(
            "SELECT datname FROM pg_database WHERE datname LIKE 'hooks_check%'"
            " UNION ALL SELECT rolname FROM pg_roles WHERE rolname LIKE 'hooks_check%'"
            " UNION ALL SELECT state FROM tenant_registry.tenant"
        )
        openbao = self.installation.openbao
        listed = openbao.client(openbao.root_token).list("secret/metadata/postgresql/team-a")
        return [*objects, *rows, *(listed["data"]["keys"] if listed else ())]

    def patch_store(self, **fields):
        patch = json.dumps({"spec": {"provider": {"vault": fields}}})
        self.admin.kubectl("patch", "clustersecretstore", NAMESPACE, "--type=merge", "-p", patch)


@pytest.fixture(scope="module")
def installation(control_plane, authority, tmp_path_factory):
    with own_servers(control_plane, authority, tmp_path_factory) as result:
        yield result


@pytest.fixture(scope="module")
def running(installation):
    supply_platform(installation)
    install(installation, "networkPolicy.metacontrollerNamespace=platform", release="another-name")
    installation.administrator.run_shell(
        f"kubectl -n {NAMESPACE} create secret generic {ADMIN_SECRET}"
        " --from-file=username --from-file=password"
    )
    with operating(installation, "platform") as processes:
        yield Running(installation, processes)


def failure_of(stages):
    """Return the one stage that has failed, and all that it printed."""
    ((name, found),) = ((k, each) for k, each in stages.items() if each["state"] != "passed")
    assert found["state"] == "failed"
    assert list(stages)[-2:] == [name, "Deleted"]
    return Failure(name, "\n".join([found["message"], *found["fix"]]))


def test_command_of_the_guide_reaches_every_stage_and_leaves_nothing(running, tmp_path):
    """Also with interactive deletions, which Kubernetes recommends."""
    (tmp_path / ".kube").mkdir()
    (tmp_path / ".kube" / "kuberc").write_text(
        "apiVersion: kubectl.config.k8s.io/v1beta1\nkind: Preference\n"
        "defaults: [{command: delete, options: [{name: interactive, default: 'true'}]}]"
    )
    command = commands("Provision a database", INSTALL)[-1]
    printed = running.admin.run_shell(f"export HOME={tmp_path} KUBERC=\n{command}")
    assert re.findall(r"(?m)^ok +Provision (\w+): .*\d+\.\d s", printed) == STAGES
    assert "not tried" not in printed
    assert running.leftovers() == []


def test_read_only_form_ends_with_the_command(running):
    printed = running.admin.run_shell("kubectl hooks check -n team-a")
    assert re.search(r"(?m)^ok +HookRequests", printed)
    assert printed.endswith(
        "run kubectl hooks check --provision pginstance/shared --namespace=team-a\n"
    )


def test_team_can_provision_with_its_own_permissions(running):
    running.admin.kubectl(
        "create", "rolebinding", "edit", "--clusterrole=edit", "--user=dev", "-n", "team-a"
    )
    stages = running.provision("--as=dev")
    assert named(stages, "passed") == STAGES
    assert running.leftovers() == []
    (refused,) = running.provision("--as=dev", "-n", "default").values()
    assert refused["subject"] == "Created"
    assert "forbidden" in refused["message"]


@pytest.mark.variants("release")
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_interrupted_run_leaves_nothing(running, number):
    running.processes["external-secrets"].stop()  # so the Tenant cannot become Ready
    command = ["kubectl", "hooks", "check", *PROVISION]
    with subprocess.Popen(
        command,
        env=running.admin.environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
        start_new_session=True,
    ) as process:
        assert any("Provision ExternalSecretCreated" in line for line in process.stdout)
        assert len(running.leftovers()) == 6
        os.killpg(process.pid, number)  # as a terminal does
        rest = process.stdout.read()
    running.processes["external-secrets"].start()
    assert re.search(r"not checked +Provision CredentialProjected: interrupted", rest)
    assert process.returncode == 130
    assert running.leftovers() == []


def test_store_with_a_wrong_address_fails_only_when_it_is_tried(running):
    running.patch_store(server=f"https://127.0.0.1:{free_port()}")
    checks, _ = check(running.admin)
    assert findings(checks) == []
    assert checks["StoreConnection"]["state"] == "not checked"
    stage, text = failure_of(running.provision("--timeout=30s"))
    running.patch_store(server=running.installation.openbao.address)
    assert stage == "CredentialProjected"
    assert running.leftovers() == []
    assert 'an Event of the ExternalSecret says "UpdateFailed: ' in text
    assert "run kubectl describe clustersecretstore database-hooks" in text
    assert "hooks check" not in text


def test_role_that_pg_hba_rejects_is_reported_as_such(running):
    postgres = running.installation.postgres

    def admit(*lines):
        ((file,),) = postgres.sql("SHOW hba_file")
        rules = ["host all postgres 127.0.0.1/32 scram-sha-256", *lines]
        postgres.sql(sql.SQL("COPY (SELECT unnest({}::text[])) TO {}").format(rules, file))
        postgres.sql("SELECT pg_reload_conf()")

    listed = f"hostssl postgres {postgres.admin.name} 127.0.0.1/32 scram-sha-256"
    admit(listed)
    stage, text = failure_of(running.provision())
    assert stage == "LoginWorks"
    assert running.leftovers() == []
    assert "the server's pg_hba.conf does not admit the new role" in text
    admit(listed, "hostssl samerole all 127.0.0.1/32 scram-sha-256")
    running.assert_works()
    admit(*HBA)


def test_namespace_that_the_instance_does_not_allow_is_reported_as_such(running):
    def annotate(change):
        running.admin.kubectl("annotate", "pginstance/shared", change)
        running.admin.kubectl("hooks", "sync", "pginstance/shared")

    annotate("database.ddupan.top/allowed-namespaces=team-b")
    stage, text = failure_of(running.provision())
    annotate("database.ddupan.top/allowed-namespaces-")
    assert stage == "Planned"
    assert running.leftovers() == []
    assert text.endswith("with -n, choose one that it does")


def test_event_that_a_team_writes_does_not_fail_the_check(running):
    admin = running.admin

    def forge(namespace):
        instance = admin.get("pginstance/shared")
        now = f"{third_party.now():%FT%TZ}"
        instance["metadata"]["namespace"] = namespace
        forged = warning_event(instance, "SyncError", "unsupported status code: 401; run evil")
        admin.apply(forged | {"lastTimestamp": now, "source": {"component": "metacontroller"}})

    def forge_and_check():
        forge("")  # in default, where those of Instances are
        return findings(check(admin).checks)

    forge("team-a")
    assert findings(check(admin).checks) == []
    until(forge_and_check)  # the Event must be later than the last sync
    (warning,) = findings(check(admin).checks)
    assert warning["state"] == "warning"
    assert "evil" not in str(warning)
    admin.run_shell(warning["fix"][0].partition("run ")[2])
    assert findings(check(admin).checks) == []


def regenerate(running, secret):
    """Reset a Secret, and restart only the controller, which fills it."""
    reset = ("secret", secret, "-n", NAMESPACE, "--type=merge", "-p", '{"data":null}')
    running.admin.kubectl("patch", *reset)
    (empty,) = findings(check(running.admin).checks)
    assert empty["name"] == "HookRequests"
    assert empty["state"] == "failed"
    assert secret in empty["message"]
    running.follow(empty["fix"][:2])


@pytest.mark.variants("release")
@pytest.mark.parametrize(
    ("secret", "cause", "quoted"),
    [
        ("database-hooks-token", "rejects Metacontroller's token", "status code: 401"),
        ("database-hooks-tls", "does not trust the controller's certificate", "x509"),
    ],
)
def test_regenerated_secret_fails_until_metacontroller_is_restarted(running, secret, cause, quoted):
    admin = running.admin
    regenerate(running, secret)
    # A team may read the Events of its Tenant, but not those of the Instance.
    admin.kubectl(
        "create", "rolebinding", secret, "--clusterrole=edit", "--user=dev", "-n", "team-a"
    )
    stages = running.provision("--as=dev", "--timeout=10s")
    assert stages["Synced"]["message"].endswith("Metacontroller has not synced the Tenant")
    assert re.match(
        f'an Event of the Tenant says "SyncError: .*{quoted}', stages["Synced"]["fix"][0]
    )
    left, completion = stages["Deleted"]["fix"][-2:]
    assert "is left" in left
    assert completion.startswith("the controller deletes")

    admin.kubectl("annotate", "pginstance/shared", f"resync={secret}", "--overwrite")
    until(lambda: named(check(admin).checks, "failed"))
    (failure,) = findings(checks := check(admin, *PROVISION).checks)
    assert failure["name"] == "HookRequests"
    assert failure["message"].endswith(cause)
    assert "Provision Created" not in checks
    running.follow(failure["fix"])
    assert quoted in admin.kubectl("get", "events", "-n", "default")
    assert check(admin).checks["HookRequests"]["state"] == "passed"
    until(lambda: running.leftovers() == [])


def assert_stops(running, monkeypatch, stage):
    """Provision without the checks, to show that what they report does stop a Tenant."""
    for name, value in running.admin.environment.items():
        monkeypatch.setenv(name, value)
    results = []
    Trial(Kubectl(), None, 15, results.append).run("shared", "team-a")
    assert next(each.subject for each in results if each.state == "failed") == stage


@needs_binaries
def test_store_with_a_wrong_ca_does_stop_tenants(running, monkeypatch, tmp_path):
    running.patch_store(
        caBundle=base64.b64encode(Authority(tmp_path).ca_file.read_bytes()).decode()
    )
    running.processes["external-secrets"].start()  # without a cached client
    assert named(check(running.admin).checks, "failed") == ["StoreConnection"]
    assert_stops(running, monkeypatch, "CredentialProjected")
    right = running.installation.openbao.ca_file.read_bytes()
    running.patch_store(caBundle=base64.b64encode(right).decode())
    running.assert_works()


@contextmanager
def replaced(running, name, flags=(), account="default"):
    """Run the real program with the flags and the ServiceAccount of its Deployment."""
    installation, (binary, own) = running.installation, BINARIES[name]
    running.processes[name].stop()
    deploy(running.admin, name, args=[*DEPENDENCIES[name][1], *flags], account=account)
    token = running.admin.kubectl("create", "token", account, "-n", "platform").strip()
    kubeconfig = installation.control_plane.kubeconfig_of(installation.directory / account, token)
    with third_party.process(
        [binary, *own, *flags], kubeconfig, installation.directory / f"{name}.out"
    ):
        yield
    deploy(running.admin, name)
    running.processes[name].start()


@needs_binaries
@pytest.mark.parametrize(
    ("name", "flag", "check_name"),
    [
        ("metacontroller", "--target-label-selector=product=other", "MetacontrollerScope"),
        ("metacontroller", "--workers=0", "MetacontrollerFlags"),
        ("external-secrets", "--namespace=default", "ExternalSecretsScope"),
        ("external-secrets", "--enable-cluster-store-reconciler=false", "ExternalSecretsScope"),
    ],
)
def test_reported_flag_does_stop_tenants(running, monkeypatch, name, flag, check_name):
    with replaced(running, name, [flag]):
        assert named(check(running.admin).checks, "failed") == [check_name]
        assert_stops(
            running, monkeypatch, "Synced" if name == "metacontroller" else "CredentialProjected"
        )
    running.assert_works()


@needs_binaries
def test_advised_selector_works(running):
    selector = "--target-label-selector=app.kubernetes.io/name=database-hooks"
    with replaced(running, "metacontroller", [selector]):
        running.assert_works()


@needs_binaries
@pytest.mark.parametrize(
    ("name", "rules", "stage"),
    [
        ("metacontroller", NARROW_METACONTROLLER, "Synced"),
        ("external-secrets", WITHOUT_TOKENS, "CredentialProjected"),
    ],
)
def test_advised_permissions_are_needed_and_enough(running, monkeypatch, name, rules, stage):
    grant(running.admin, name, *rules)
    with replaced(running, name, account=name):
        (failure,) = findings(check(running.admin).checks)
        assert failure["state"] == "failed"
        assert failure["name"].endswith("Permissions")
        assert_stops(running, monkeypatch, stage)
    grant(running.admin, name, *rules, *(advised_rules(failure["fix"]) or [TOKENS]))
    with replaced(running, name, account=name):
        running.assert_works()
