"""Whoever runs an installation as the pages say gets what they say."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml

from hooks.core import manifests
from hooks.core.manifests import Manifest
from hooks.wiring import TokenFiles
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.world import crds
from metalocal.cluster.kinds import CONFIG_MAP, SECRET
from metalocal.cluster.memory import MemoryCluster
from tests.app.running import typed
from tests.builders import merged
from tests.docs.kubectl import Kubectl
from tests.docs.manual import Manual
from tests.docs.pages import (
    DRUID_REASONS,
    INGESTION,
    INIT_SQL,
    INSTANCE,
    ROOT,
    TENANT,
    blocks,
    commands,
)
from tests.docs.shell import Shell
from tests.tenant.world import INSTANCES, LOGINS, NAMESPACE, TENANTS, TenantWorld


@pytest.fixture
def world(
    postgres: PostgresServer, openbao: OpenBaoServer, authority: Authority, tmp_path: Path
) -> Iterator[TenantWorld]:
    with TenantWorld(postgres, openbao, authority, tmp_path) as made:
        made.make_instance()
        made.make_tenant()
        made.settle()
        yield made


@pytest.fixture
def manual(world: TenantWorld, tmp_path: Path) -> Manual:
    return Manual(world, tmp_path)


def test_the_lists_show_which_object_is_not_ready_and_why(
    world: TenantWorld, manual: Manual
) -> None:
    world.make_tenant("lost", instanceRef="shraed")
    world.settle("lost")
    lists, one, look = commands("Why is an object not Ready?")
    shown = {line.split()[0]: line for line in manual.follow(lists).splitlines()}
    assert shown.keys() == {"shared", "lost", world.name}
    assert "PostgreSQLInstance shraed does not exist" in shown["lost"]
    manual.follow(one, look)
    assert "is Ready" in manual.said[0]
    manual.follow(*commands("InstanceNotReady"))
    assert "PostgreSQLInstance shared is Ready" in manual.said[0]


def test_hooks_why_tells_what_holds_an_ingestion(world: TenantWorld, manual: Manual) -> None:
    made = yaml.safe_load(blocks(INGESTION, "yaml")[0].text)
    manual.places = {f"{made['metadata']['namespace']}/": f"{NAMESPACE}/"}
    world.cluster.create(merged(made, {"metadata": {"namespace": NAMESPACE}}))
    manual.follow(commands("What to type", DRUID_REASONS)[0])
    assert "-> RouterFound" in manual.said


def test_hooks_why_tells_a_user_what_holds_the_sql(world: TenantWorld, manual: Manual) -> None:
    made = yaml.safe_load(blocks(INIT_SQL, "yaml")[0].text)
    world.cluster.create(merged(made, {"metadata": {"namespace": NAMESPACE}}))
    _, command = commands("When it fails", INIT_SQL)[0].splitlines()
    *words, kind, target = command.split()
    name = target.partition("/")[2]
    _, shown = typed(kind, f"{NAMESPACE}/{name}", {"KUBECONFIG": str(manual.home / "kubeconfig")})
    assert (words, "-> SQLReadable" in shown) == (["hooks", "why"], True)


def test_the_events_say_why_nobody_calls(world: TenantWorld, manual: Manual) -> None:
    world.cluster.record_event(world.tenant(), "SyncError", "unsupported status code: 401")
    (look,) = commands("No status, or an old one")
    assert "unsupported status code: 401" in manual.follow(look)


def test_the_server_shows_both_names(world: TenantWorld, manual: Manual) -> None:
    server = world.postgres
    manual.places = {"192.0.2.10:5432": f"{server.hostaddr}:{server.port}"}
    shown = manual.follow(*commands("TLS"))
    assert (f"DNS:{server.host}" in shown, f"IP Address:{server.hostaddr}" in shown) == (True, True)


def test_another_password_of_the_admin_role_counts_at_once(
    world: TenantWorld, manual: Manual
) -> None:
    secret = world.get(INSTANCES, "shared")["spec"]["adminCredentialRef"]["name"]
    manual.places = {"shared-postgresql-admin": secret}
    (manual.home / "username").write_text(world.postgres.admin.name)
    (manual.home / "password").write_text("not the one that the server has")
    manual.follow(*commands("Rotate an admin password"))
    world.sync_instance()
    ready = manifests.condition(world.get(INSTANCES, "shared"), "Ready")
    assert (ready["reason"], "28P01" in ready["message"]) == ("AuthenticationFailed", True)


def test_an_instance_takes_tenants_of_the_namespaces_that_it_names(
    world: TenantWorld, manual: Manual
) -> None:
    some, none = commands("Restrict to namespaces", INSTANCE)
    reasons = []
    for name, block in (("second", some), ("third", none)):
        manual.follow(block)
        world.make_tenant(name)
        world.settle(name)
        reasons.append(world.ready(name)["reason"])
    world.settle()
    assert (reasons, world.ready()["reason"]) == (["Ready", "InvalidSpec"], "Ready")


def test_what_an_instance_waits_for_is_listed(world: TenantWorld, manual: Manual) -> None:
    world.make_tenant("elsewhere", instanceRef="other")
    world.make_login("reader")
    world.settle("reader", kind=LOGINS)
    (look,) = commands("Deletion", INSTANCE)
    shown = manual.follow(look).splitlines()
    assert [line.split()[0] for line in shown] == [world.name, "reader"]


def test_a_tenant_can_go_and_leave_its_secret(world: TenantWorld, manual: Manual) -> None:
    manual.follow(*commands("Deletion", TENANT))
    gone = world.cluster.get(TENANTS, NAMESPACE, world.name)
    left = [len(world.cluster.list(kind, NAMESPACE)) for kind in (EXTERNAL_SECRET, SECRET)]
    assert (gone, left) == (None, [1, 1])


def test_the_registry_is_dumped(world: TenantWorld, manual: Manual) -> None:
    server = world.postgres
    manual.places = {"postgresql.example.internal": server.host, "hooks_admin": server.admin.name}
    manual.follow(*commands("Backup and restore")[:1])
    assert f"\t{world.name}\t" in (manual.home / "tenant_registry.sql").read_text()


def cluster(*objects: Manifest) -> MemoryCluster:
    """Return an API that has these objects, and their namespaces."""
    names = {manifests.namespace(one) for one in objects}
    made = MemoryCluster(crds(), lambda: datetime(2026, 3, 1, tzinfo=UTC), namespaces=sorted(names))
    for one in objects:
        made.create(one)
    return made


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
    accepted, sent = TokenFiles(files.values()), [b"old"]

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
    code = int(Shell(tmp_path, kubectl).types(f"set +e\n{rotate}echo $?"))
    restarted("deployment/database-hooks")
    if failing:
        assert (code != 0, sent) == (True, [b"old"])
    else:
        assert (code, len(sent), set(accepted())) == (0, 2, {sent[-1]})


def test_argo_cd_is_told_of_every_kind(tmp_path: Path) -> None:
    meta = {"name": "argocd-cm", "namespace": "argocd"}
    api = cluster({"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"url": "a"}})
    (tmp_path / "metacontroller").symlink_to(ROOT / "metacontroller")
    (tell,) = commands("Argo CD")
    Shell(tmp_path, Kubectl(api, tmp_path)).types(tell)
    data = (api.get(CONFIG_MAP, "argocd", "argocd-cm") or {})["data"]
    told = {key.rpartition("_")[2] for key in data if key.startswith("resource.customizations")}
    assert (data["url"], told) == (
        "a",
        {"PostgreSQLInstance", "PostgreSQLTenant", "PostgreSQLLogin", "DruidIngestion"},
    )
