"""`hooks why` diagnoses common Tenant and Instance errors and suggests the next command."""

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from hooks.__main__ import main
from hooks.account.instance import APPLY_SECONDS
from hooks.clients import Services
from hooks.clients.postgres import PostgresServers
from hooks.commands import why
from hooks.commands.why import INGESTION, TENANT
from hooks.shared.manifests import Manifest
from hooks.tenant.gates import PROVISIONING_GATES
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import Credentials
from metalocal.processes import free_port
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment, set_policy
from tests.support.builders import merged
from tests.support.docs.manual import Manual
from tests.support.server.process import restored_logging, run_why

HOME = "database-hooks"


def explained(env: TenantEnvironment, found: Manifest, services: Services | None = None) -> str:
    """Return the output of `hooks why` on one line."""
    hooks = env.tenants if found["kind"] == TENANT.name else env.instances
    seen = hooks.explain(found, services or env.services())
    return " ".join(why.text(hooks.kind, found, seen, HOME).split())


def typo(env: TenantEnvironment) -> str:
    env.make_tenant("typo", instanceRef="shraed")
    env.settle("typo")
    return explained(env, env.tenant("typo"))


def missing_extension(env: TenantEnvironment) -> str:
    env.make_tenant("missing", extensions=["postgiss"])
    env.settle("missing")
    return explained(env, env.tenant("missing"))


def removed_extension(env: TenantEnvironment) -> str:
    env.create_ready_tenant(extensions=["citext"])
    env.edit(extensions=[])
    env.settle()
    return explained(env, env.tenant())


def renamed(env: TenantEnvironment) -> str:
    env.create_ready_tenant()
    env.as_superuser("ALTER DATABASE {me} RENAME TO {aside}")
    env.settle()
    return explained(env, env.tenant())


def taken(env: TenantEnvironment) -> str:
    env.create_ready_tenant()
    env.make_tenant(f"{env.name}b", database=env.name)
    env.settle(f"{env.name}b")
    return explained(env, env.tenant(f"{env.name}b"))


def missing_store(env: TenantEnvironment) -> str:
    """Create a Tenant whose Secret is never projected."""
    env.make_tenant()
    for _ in range(2):
        env.sync()
        env.wait(61)
    return explained(env, env.tenant())


def store_without_permissions(env: TenantEnvironment) -> str:
    token = env.reader.read_text()
    env.reader.write_text("no-token")
    env.make_tenant()
    env.settle()
    env.wait(61)
    env.settle()
    explanation = explained(env, env.tenant())
    env.reader.write_text(token)
    return explanation


def wrong_password(env: TenantEnvironment) -> str:
    login = Credentials(env.postgres.admin.name, "not-the-password")
    explanation = explained(env, env.make_instance(login=login))
    env.make_instance()
    return explanation


def wrong_ca(env: TenantEnvironment) -> str:
    services = env.services()
    other = Authority(env.reader.parent / "other")
    servers = PostgresServers(ca_file=other.ca_file)
    strangers = replace(services, postgres=servers.bind(services.deadline))
    return explained(env, env.get(INSTANCES, "shared"), strangers)


def instance_deleted_first(env: TenantEnvironment) -> str:
    env.make_instance(name="going")
    env.cluster.delete(INSTANCES, None, "going")
    env.make_tenant("late", instanceRef="going")
    env.settle("late")
    return explained(env, env.tenant("late"))


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize(
    ("mistake", "gate", "expected", "command"),
    [
        (
            typo,
            "InstanceReady",
            "PostgreSQLInstance shraed does not exist: create it, or correct spec.instanceRef",
            "kubectl get pginstance -o wide # for an administrator",
        ),
        (
            missing_extension,
            "ExtensionsAvailable",
            "postgiss cannot be installed on this server: remove it, or have its package installed",
            "kubectl -n team-a edit pgtenant missing",
        ),
        (
            removed_extension,
            "Registered",
            "spec.extensions: citext is installed and cannot be removed",
            "kubectl -n team-a edit pgtenant NAME",
        ),
        (
            renamed,
            "DatabaseReady",
            'run ALTER DATABASE "aside_NAME" RENAME TO "NAME"',
            "kubectl hooks adopt pgtenant/NAME -n team-a",
        ),
        (
            taken,
            "Registered",
            "database 'NAME' is registered for Tenant NAME. Choose another name for spec.database",
            "kubectl -n team-a edit pgtenant NAMEb",
        ),
        (
            missing_store,
            "CredentialProjected",
            "has no status: check that External Secrets runs and that SecretStore openbao exists",
            "kubectl -n team-a describe externalsecret shared-NAME-postgresql",
        ),
        (
            store_without_permissions,
            "CredentialProjected",
            "SecretStore openbao exists and is Ready, and may read postgresql/team-a/NAME",
            "kubectl -n team-a describe externalsecret shared-NAME-postgresql",
        ),
        (
            wrong_password,
            "LoggedIn",
            (
                "the server rejected the credentials of spec.adminCredentialRef. PostgreSQL: cannot"
                " log in: the username or password"
            ),
            "kubectl -n database-hooks create secret generic shared-admin",
        ),
        (
            wrong_ca,
            "ServerAuthenticated",
            "the server's certificate is not signed by the configured CA. Check POSTGRES_CA_FILE",
            "openssl s_client -starttls postgres -connect",
        ),
        (
            instance_deleted_first,
            "Registered",
            "PostgreSQLInstance going is being deleted, so nothing is created or repaired",
            "kubectl get pginstance -o wide # for an administrator",
        ),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_why_shows_failed_gate_cause_and_next_command(
    env: TenantEnvironment,
    mistake: Callable[[TenantEnvironment], str],
    gate: str,
    expected: str,
    command: str,
) -> None:
    shown = mistake(env).replace(env.name, "NAME")
    assert f"-> {gate} Needed: " in shown
    assert expected in shown
    assert f"Next: {command}" in shown


@pytest.mark.parametrize("mode", ["verify-full", "require", "disable"])
def test_stopped_server_is_suspected_first(env, mode):
    port = free_port()
    endpoint = {"port": port, "sslMode": mode}
    shown = explained(env, merged(env.get(INSTANCES, "shared"), {"spec": {"endpoint": endpoint}}))
    assert "no connection. Check that the server is running." in shown
    assert f"Next: pg_isready -h {env.postgres.hostaddr} -p {port} " in shown


def test_missing_admin_secret_is_created_instead_of_patched(env):
    absent = {"spec": {"adminCredentialRef": {"name": "absent"}}}
    shown = explained(env, merged(env.get(INSTANCES, "shared"), absent))
    _, _, commands = shown.partition("Next: ")
    assert commands.startswith("kubectl -n database-hooks create secret generic absent ")
    assert "patch" not in commands


def test_tenant_without_a_status_needs_check_before_sync(env):
    shown = explained(env, env.make_tenant())
    assert "Next: kubectl hooks check # for an administrator kubectl hooks sync" in shown


def test_hyphenated_name_suggests_database_and_login_role(env: TenantEnvironment) -> None:
    env.make_tenant("monthly-reports")
    env.settle("monthly-reports")
    shown = explained(env, env.tenant("monthly-reports"))
    assert "Set spec.database and spec.loginRole to monthly_reports" in shown
    assert "Next: kubectl -n team-a edit pgtenant monthly-reports" in shown


@pytest.mark.exhaustive
def test_ready_objects_show_an_action_that_needs_a_sync(env):
    env.create_ready_tenant()
    set_policy(env, connection_limit="7")
    for found, target in (
        (env.tenant(), f"pgtenant/{env.name} -n team-a"),
        (env.get(INSTANCES, "shared"), "pginstance/shared"),
    ):
        shown = explained(env, found)
        assert "A sync is needed, which starts with: setting the connection limit of" in shown
        assert " is Ready" in shown
        assert f"Next: kubectl hooks sync {target}" in shown
    env.sync_instance()
    assert "Next:" not in explained(env, env.tenant())


@pytest.mark.exhaustive
def test_due_rotation_needs_a_sync(env):
    env.create_ready_tenant()
    env.annotate(rotate_every="30d")
    env.settle()
    assert "Next:" not in explained(env, env.tenant())
    env.wait(31 * 86400)
    assert "A sync is needed, which starts with: " in explained(env, env.tenant())


@pytest.mark.exhaustive
def test_why_reports_a_pause_instead_of_suggesting_a_sync(env):
    env.make_tenant()
    settings = Manual(env, env.directory).settings() | {"PAUSED": "true"}
    code, shown = run_why("pgtenant", f"team-a/{env.name}", settings)
    assert code == 1
    assert "Paused: the controller is paused" in shown
    assert "hooks sync" not in shown


def test_why_is_read_only(env: TenantEnvironment) -> None:
    env.make_tenant("fresh")
    effects_before = list(env.effects)
    tenant_before = env.tenant("fresh")
    shown = explained(env, env.tenant("fresh"))
    assert "-> Registered" in shown
    assert env.effects == effects_before
    assert env.tenant("fresh") == tenant_before


def test_why_in_pod_shows_all_gates_passed_for_ready_tenant(env: TenantEnvironment) -> None:
    env.make_tenant()
    env.settle()
    manual = Manual(env, env.reader.parent)
    manual.follow("kubectl hooks why pgtenant/orders -n team-a")
    first, _, *gates, _, _connections, _link = manual.output
    assert first.startswith(f"PostgreSQLTenant team-a/{env.name} is Ready since 2")
    assert gates == [f"ok {gate.name}" for gate in PROVISIONING_GATES]


def test_why_outside_pod_uses_conditions_and_suggests_the_plugin(
    env: TenantEnvironment,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    env.make_tenant("far", instanceRef="nowhere")
    env.settle("far")
    env.wait(APPLY_SECONDS)
    env.settle("far")
    monkeypatch.setenv("KUBECONFIG", f"{tmp_path / 'config'}:{env.reader.with_name('kubeconfig')}")
    with restored_logging():
        code = main(["why", "pgtenant", "team-a/far"])
        assert code == 1
        first, _, *lines = capsys.readouterr().out.splitlines()
        assert first.startswith("PostgreSQLTenant team-a/far is not Ready since 2")
        assert lines == [
            "   InstanceNotReady: PostgreSQLInstance nowhere does not exist: create it, or",
            "   correct spec.instanceRef",
            "",
            "Next:",
            "  kubectl get pginstance -o wide  # for an administrator",
            "  docs/reference/reasons.md#instancenotready",
            "",
            "To see the result of each check, an administrator can run:",
            "  kubectl hooks why pgtenant/far -n team-a",
        ]
        for typed in ("tenant far -n team-a", "PostgreSQLTenants/far --namespace=team-a"):
            code = main(["why", *typed.split()])
            assert code == 1
            assert capsys.readouterr().out.splitlines()[0] == first
        config = yaml.safe_load(env.reader.with_name("kubeconfig").read_text())
        config["contexts"][0]["context"]["namespace"] = "team-a"
        (tmp_path / "config").write_text(yaml.safe_dump(config))
        code = main(
            ["why", "pgtenant", "far", "-o", "json", f"--context={config['current-context']}"]
        )
        assert code == 1
        expected = json.loads(capsys.readouterr().out)
        assert expected["name"] == "far"
        assert expected["reason"] == "InstanceNotReady"
        assert expected["next"] == [line.strip() for line in lines[4:6]]
        code = main(["why", "pgtenant", "far", "-n", "team-a", "--context=nowhere"])
        assert code == 2
        assert "the kubeconfig has no usable context nowhere" in capsys.readouterr().err
        code = main(["why", "pginstance", "shared"])
        assert code == 0
        code = main(["why", "pginstance", "shraed"])
        assert code == 2
    expected = "hooks: there is no PostgreSQLInstance shraed: kubectl get pginstance\n"
    assert capsys.readouterr().err == expected


def test_why_outside_pod_suspects_the_controller_without_a_current_status(env, monkeypatch, capsys):
    def suspects():
        with restored_logging():
            main(["why", f"pgtenant/{env.name}", "-n", "team-a"])
        return "the controller may be paused or stopped" in " ".join(
            capsys.readouterr().out.split()
        )

    monkeypatch.setenv("KUBECONFIG", str(env.reader.with_name("kubeconfig")))
    env.make_tenant()
    assert suspects()
    env.settle()
    assert not suspects()
    env.edit(extensions=["citext"])
    assert suspects()


def test_why_outside_pod_diagnoses_ingestion_from_status() -> None:
    types = {"Accepted": "True", "Submitted": "False", "Ready": "False"}
    conditions = [
        {"type": type_, "status": status, "reason": "NoLeader", "message": "Druid has none"}
        for type_, status in types.items()
    ]
    meta = {"name": "clicks", "namespace": "team-a", "generation": 1}
    found = {"metadata": meta, "status": {"observedGeneration": 1, "conditions": conditions}}
    shown = why.text(INGESTION, found, INGESTION.by_status(found), HOME)
    assert "ok Accepted\n-> Submitted\n   Needed: Druid has accepted the ingestion spec.\n" in shown
    assert "\n   NoLeader: Druid has none\n" in shown
    assert "docs/reference/druid-reasons.md#noleader" in shown
