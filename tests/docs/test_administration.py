"""The documented administration commands have the documented effects."""

from base64 import b64decode
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml

from hooks.__main__ import main
from hooks.serving.tokens import TokenFiles
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.shipped import crds
from metalocal.cluster.kinds import CONFIG_MAP, SECRET
from metalocal.cluster.memory import MemoryCluster
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE, TENANTS
from tests.support.accounts.environment import TenantEnvironment
from tests.support.docs.examples import metadata_commands
from tests.support.docs.kubectl import Kubectl
from tests.support.docs.manual import Manual
from tests.support.docs.output import own_blocks
from tests.support.docs.pages import (
    DATABASES,
    DOCS,
    INGESTION,
    INIT_SQL,
    ROOT,
    SHARED_SERVERS,
    blocks,
    commands,
)
from tests.support.docs.shell import Shell
from tests.support.postgres.sqlstates import INVALID_PASSWORD
from tests.support.server.process import restored_logging
from tests.support.simulated_kubectl import SimulatedKubectl


@pytest.fixture
def env(
    postgres: PostgresServer, openbao: OpenBaoServer, authority: Authority, tmp_path: Path
) -> Iterator[TenantEnvironment]:
    with TenantEnvironment(postgres, openbao, authority, tmp_path) as environment:
        environment.make_instance()
        environment.make_tenant()
        environment.settle()
        yield environment


@pytest.fixture
def manual(env: TenantEnvironment, tmp_path: Path) -> Manual:
    return Manual(env, tmp_path)


def test_diagnostic_commands_show_unready_object_and_reason(
    env: TenantEnvironment, manual: Manual
) -> None:
    env.make_tenant("lost", instanceRef="shraed")
    env.settle("lost")
    lists, one = commands("Why is an object not Ready?")
    overview = SimulatedKubectl(env.cluster).plugin(lists.removeprefix("kubectl hooks "))
    failure, summary = overview.stdout
    assert "PostgreSQLInstance shraed does not exist" in failure
    assert summary == "2 of 3 objects are Ready."
    manual.follow(one, *commands("A sync"), *commands("Sync from a pipeline"))
    assert "is Ready" in manual.output[0]
    output = manual.follow(*commands("Without the plugin"))
    assert env.name in output


def test_hooks_why_shows_blocking_check_for_ingestion(
    env: TenantEnvironment, manual: Manual
) -> None:
    manifest = yaml.safe_load(own_blocks(INGESTION, "Load a batch with SQL")[0].text)
    env.cluster.load(manifest)
    manual.follow(commands("When it fails", INGESTION)[0])
    assert "-> RouterFound" in manual.output


def test_hooks_why_shows_blocking_check_for_init_sql(env, manual, monkeypatch, capsys):
    manifest = yaml.safe_load(blocks(INIT_SQL, "yaml")[0].text)
    env.cluster.load(manifest)
    program, *words = commands("When it fails", INIT_SQL)[0].split()
    monkeypatch.setenv("KUBECONFIG", str(manual.home / "kubeconfig"))
    with restored_logging():
        assert program == "hooks"
        code = main(words)
        assert code == 1
    assert "-> SQLReadable" in capsys.readouterr().out


def test_events_command_shows_sync_error(env: TenantEnvironment, manual: Manual) -> None:
    env.cluster.record_event(env.tenant(), "SyncError", "unsupported status code: 401")
    (inspect,) = commands("No status, or an old one")
    output = manual.follow(inspect)
    assert "unsupported status code: 401" in output


def test_tls_command_shows_certificate_dns_name_and_ip(
    env: TenantEnvironment, manual: Manual
) -> None:
    server = env.postgres
    manual.placeholders = {"192.0.2.10:5432": f"{server.hostaddr}:{server.port}"}
    shown = manual.follow(*commands("TLS"))
    assert f"DNS:{server.host}" in shown
    assert f"IP Address:{server.hostaddr}" in shown


def test_rotated_admin_password_takes_effect_on_next_sync(
    env: TenantEnvironment, manual: Manual
) -> None:
    secret = env.get(INSTANCES, "shared")["spec"]["adminCredentialRef"]["name"]
    manual.placeholders = {"shared-postgresql-admin": secret}
    (manual.home / "username").write_text(env.postgres.admin.name)
    (manual.home / "password").write_text("not the one that the server has")
    replace_secret, _ = commands("Rotate an admin password")
    manual.follow(replace_secret)
    env.sync_instance()
    ready = manifests.condition(env.get(INSTANCES, "shared"), "Ready")
    assert ready["reason"] == "AuthenticationFailed"
    assert INVALID_PASSWORD in ready["message"]


@pytest.mark.exhaustive
def test_namespace_restriction_applies_to_new_tenants_only(
    env: TenantEnvironment, manual: Manual
) -> None:
    (some,) = metadata_commands("Set limits", SHARED_SERVERS)
    none = "kubectl annotate pginstance shared --overwrite database.ddupan.top/allowed-namespaces="
    reasons = []
    for name, block in ((f"{env.name}b", some), (f"{env.name}c", none)):
        manual.follow(block)
        env.make_tenant(name)
        env.settle(name)
        reasons.append(env.ready(name)["reason"])
    env.settle()
    assert reasons == ["Ready", "InvalidSpec"]
    assert env.ready()["reason"] == "Ready"


@pytest.mark.exhaustive
def test_deletion_command_lists_instance_dependents(env: TenantEnvironment, manual: Manual) -> None:
    env.make_tenant("elsewhere", instanceRef="other")
    env.make_login("reader")
    env.settle("reader", kind=LOGINS)
    inspect, _ = commands("Delete an Instance")
    shown = manual.follow(inspect).splitlines()
    names = [line.split()[0] for line in shown]
    assert names == [env.name, "reader"]


def test_orphan_deletion_of_tenant_keeps_secret(env: TenantEnvironment, manual: Manual) -> None:
    manual.follow(*commands("Keep the Secret", DATABASES))
    gone = env.cluster.get(TENANTS, NAMESPACE, env.name)
    left = [len(env.cluster.list(kind, NAMESPACE)) for kind in (EXTERNAL_SECRET, SECRET)]
    assert gone is None
    assert left == [1, 1]


@pytest.mark.exhaustive
def test_rotation_commands_start_the_schedule(env: TenantEnvironment, manual: Manual) -> None:
    page = DOCS / "guides" / "rotation.md"
    title = "Rotate on a schedule"
    manual.follow(*metadata_commands(title, page), *commands(title, page))
    assert manifests.condition(env.tenant(), "CredentialRotated")["reason"] == "OnSchedule"


@pytest.mark.exhaustive
def test_backup_command_dumps_registry(env: TenantEnvironment, manual: Manual) -> None:
    server = env.postgres
    manual.placeholders = {
        "postgresql.example.internal": server.host,
        "hooks_admin": server.admin.name,
    }
    manual.follow(*commands("Backup and restore")[:1])
    (dump,) = manual.home.glob("tenant_registry-[0-9]*.sql")
    assert f"\t{env.name}\t" in dump.read_text()


def cluster(*objects: Manifest) -> MemoryCluster:
    """Return an in-memory cluster with these objects and their namespaces."""
    names = {manifests.namespace(one) for one in objects}
    api = MemoryCluster(crds(), lambda: datetime(2026, 3, 1, tzinfo=UTC), namespaces=sorted(names))
    for one in objects:
        api.create(one)
    return api


@pytest.mark.parametrize(
    "failing", [None, "get statefulset", "restart deployment", "restart statefulset"]
)
def test_no_request_is_rejected_during_a_token_rotation(
    tmp_path: Path, failing: str | None
) -> None:
    meta = {"name": "database-hooks-token", "namespace": "database-hooks"}
    old = {"apiVersion": "v1", "kind": "Secret", "metadata": meta}
    api = cluster(old | {"stringData": {"token": "old", "previous": "old"}})
    files = {key: tmp_path / key for key in ("token", "previous")}
    accepted = TokenFiles(files.values())
    sent = [b"old"]

    def restarted(what: str) -> None:
        held = (api.get(SECRET, "database-hooks", meta["name"]) or {})["data"]
        if what == "statefulset/metacontroller":
            sent.append(b64decode(held["token"]))
        else:
            for key, file in files.items():
                file.write_bytes(b64decode(held[key]))
        assert sent[-1] in accepted()

    def kubectl(words: Sequence[str], stdin: str) -> str:
        command = " ".join(words)
        if "get statefulset" in command:  # a selector without a match is not an error
            return "" if failing == "get statefulset" else "statefulset/metacontroller\n"
        if failing and failing in command:
            raise PermissionError(command)
        return Kubectl(api, tmp_path, restarted=restarted)(words, stdin)

    (rotate,) = commands("Rotate the hook token")
    # An interactive shell continues after an error.
    code = int(Shell(tmp_path, kubectl).run_shell(f"set +e\n{rotate}echo $?"))
    restarted("deployment/database-hooks")
    if failing:
        assert code != 0
        assert sent == [b"old"]
    else:
        assert code == 0
        assert len(sent) == 2
        assert set(accepted()) == {sent[-1]}


def test_argo_cd_command_adds_customization_for_every_kind(tmp_path: Path) -> None:
    meta = {"name": "argocd-cm", "namespace": "argocd"}
    api = cluster({"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"url": "a"}})
    (tmp_path / "metacontroller").symlink_to(ROOT / "metacontroller")
    configure, _ = commands("Argo CD")
    Shell(tmp_path, Kubectl(api, tmp_path)).run_shell(configure)
    data = (api.get(CONFIG_MAP, "argocd", "argocd-cm") or {})["data"]
    customized = {
        key.rpartition("_")[2] for key in data if key.startswith("resource.customizations")
    }
    assert data["url"] == "a"
    assert customized == {
        "PostgreSQLInstance",
        "PostgreSQLTenant",
        "PostgreSQLLogin",
        "DruidIngestion",
    }
