"""Tenant lifecycle over HTTP with the real app, PostgreSQL and OpenBao, driven by the runner."""

import base64
import io
import os
import shlex
import subprocess
import threading
from collections.abc import Iterator
from contextlib import suppress
from copy import deepcopy
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml
from rich.console import Console

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo import command as ui
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.sandbox import started
from hooks_demo.session import Demo
from metalocal.cluster.kinds import SECRET
from metalocal.files import Files
from tests.support.accounts.controller import INSTANCES, TENANTS
from tests.support.demo import TEAM, DemoEnvironment, shared, tenant
from tests.support.server.process import children_of
from tests.support.tables import rows

pytestmark = pytest.mark.servers


@pytest.fixture(scope="module")
def live(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DemoEnvironment]:
    directory: Path = tmp_path_factory.mktemp("demo")
    everything = {"log_statement": "all", "log_min_error_statement": "debug1"}
    with started(directory, live=False, postgres=everything) as sandbox:
        environment = DemoEnvironment(sandbox)
        environment.apply(shared())
        yield environment


def test_instance_becomes_ready_and_reports_server_version(live: DemoEnvironment) -> None:
    status = live.get(INSTANCES, None, "shared")["status"]
    [(version,)] = live.sandbox.postgres.sql("SHOW server_version")
    assert status["phase"] == "Ready"
    number, *_ = version.split()
    assert status["postgresqlVersion"] == number
    assert manifests.condition({"status": status}, "Ready")["status"] == "True"


def test_tenant_lifecycle_from_creation_to_deletion(live: DemoEnvironment) -> None:
    # Created, Ready, and an application logs in.
    live.apply(tenant("orders", deletionPolicy="Delete"))
    assert live.ready("orders") == ("True", "Ready")
    assert live.log_in("orders") == ("orders", "orders")
    assert set(live.secret("orders")) == {
        *("username", "password", "host", "port", "database", "sslmode"),
        *("uri", "jdbc-uri", "pgpass", "ca.crt"),
    }
    # An extension is added.
    live.apply(tenant("orders", deletionPolicy="Delete", extensions=["pg_trgm"]))
    assert live.ready("orders") == ("True", "Ready")
    installed = "SELECT count(*) FROM pg_extension WHERE extname = 'pg_trgm'"
    assert live.sandbox.postgres.sql(installed, database="orders") == [(1,)]
    # Removing it is reported and drops nothing; restoring it clears the error.
    live.apply(tenant("orders", deletionPolicy="Delete", extensions=[]))
    assert live.ready("orders") == ("False", "ImmutableField")
    assert live.sandbox.postgres.sql(installed, database="orders") == [(1,)]
    live.apply(tenant("orders", deletionPolicy="Delete", extensions=["pg_trgm"]))
    assert live.ready("orders") == ("True", "Ready")
    # Deletion with the Delete policy removes everything.
    live.sandbox.cluster.delete(TENANTS, TEAM, "orders")
    live.settle(seconds=5)
    assert live.sandbox.cluster.get(TENANTS, TEAM, "orders") is None
    assert live.catalog("orders") == {"databases": 0, "roles": 0, "rows": 0}
    assert live.kv("orders") == 0
    assert live.sandbox.cluster.list(EXTERNAL_SECRET) == []


def test_steady_state_resync_writes_nothing(live: DemoEnvironment) -> None:
    live.apply(tenant("resting", extensions=["hstore"]))
    live.settle()
    runner, cluster, sql = live.sandbox.runner, live.sandbox.memory, live.sandbox.postgres.sql
    rows = "SELECT * FROM tenant_registry.tenant ORDER BY uid"
    before = (runner.statistics.writes, cluster.resource_version, sql(rows), live.kv("resting"))
    responses = []
    for _ in range(2):
        runner.resync()
        runner.settle()
        responses.append((live.tenant("resting"), live.get(INSTANCES, None, "shared")))
    after = (runner.statistics.writes, cluster.resource_version, sql(rows), live.kv("resting"))
    assert after == before
    assert responses[0] == responses[1]


@pytest.mark.exhaustive
def test_tenant_with_invalid_spec_can_be_deleted(live: DemoEnvironment) -> None:
    live.apply(tenant("broken", deletionPolicy="Delete"))
    assert live.ready("broken") == ("True", "Ready")
    broken = deepcopy(live.tenant("broken"))
    broken["spec"]["extensions"] = ["-- no name --"]
    live.sandbox.memory.load(broken)
    live.settle()
    assert live.ready("broken") == ("False", "InvalidSpec")
    assert len(_children(live, "broken")) == 1
    live.sandbox.cluster.delete(TENANTS, TEAM, "broken")
    live.settle(seconds=5)
    assert live.sandbox.cluster.get(TENANTS, TEAM, "broken") is None
    assert live.catalog("broken") == {"databases": 0, "roles": 0, "rows": 0}


@pytest.mark.exhaustive
def test_instance_deletion_waits_for_tenants(live: DemoEnvironment) -> None:
    other = shared() | {"metadata": {"name": "other"}}
    live.apply(other, tenant("guest", instanceRef="other", deletionPolicy="Delete"))
    assert live.ready("guest") == ("True", "Ready")
    live.sandbox.cluster.delete(INSTANCES, None, "other")
    live.settle()
    status = live.get(INSTANCES, None, "other")["status"]
    assert status["phase"] == "Deleting"
    assert "team-a/guest" in manifests.condition({"status": status}, "Ready")["message"]
    assert live.ready("guest") == ("True", "Ready")
    live.sandbox.cluster.delete(TENANTS, TEAM, "guest")
    live.settle(seconds=10)
    assert live.sandbox.cluster.get(TENANTS, TEAM, "guest") is None
    assert live.catalog("guest") == {"databases": 0, "roles": 0, "rows": 0}
    assert live.sandbox.cluster.get(INSTANCES, None, "other") is None


def test_demo_once_reports_objects_that_cannot_become_ready(
    live: DemoEnvironment, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ui, "QUIET_SECONDS", 0.0)
    wanted = [tenant("lost", instanceRef="nowhere"), tenant("misnamed", loginRole="No-Role")]
    (tmp_path / "tenants.yaml").write_text(yaml.safe_dump_all(wanted))
    demo = Demo.of(live.sandbox, Files((tmp_path,)))
    output = io.StringIO()
    demo.session.apply()
    live.settle()
    live.outlast_grace(TENANTS, TEAM, "lost")
    view = ui.View(demo, Console(file=output, soft_wrap=True))
    code = view.watch(threading.Event(), once=True)
    assert code == 1
    assert "InstanceNotReady: PostgreSQLInstance nowhere does not exist" in output.getvalue()
    assert "spec.loginRole: Invalid value" in output.getvalue()


@pytest.mark.parametrize(("reason", "code"), [("DependencyUnavailable", 0), ("Conflict", 1)])
def test_demo_once_waits_for_an_unavailable_dependency(monkeypatch, reason, code):
    monkeypatch.setattr(ui, "QUIET_SECONDS", 0.0)
    failed = {"type": "Ready", "status": "False", "reason": reason}
    ready = {"type": "Ready", "status": "True", "reason": "Ready"}
    seen = ([shared() | {"status": {"conditions": [each]}}] for each in (failed, failed, ready))
    session = SimpleNamespace(
        files=SimpleNamespace(changed=lambda: False), complete=True, refused={}
    )
    demo = SimpleNamespace(
        session=session, observe=lambda: next(seen), logins=lambda _: [], awaiting_consent=[]
    )
    view = ui.View(demo, Console(file=io.StringIO()))
    exit_code = view.watch(threading.Event(), once=True)
    assert exit_code == code


@rows(
    ("objects", "expected"),
    {
        "one for each name": (
            [tenant(name, instanceRef=name[0]) for name in ("a", "a2", "b")],
            ["a", "b"],
        ),
        "misspelt name": ([shared(), tenant("a", instanceRef="shard")], []),
        "invalid name": ([tenant("a", instanceRef="No Name"), tenant("b", instanceRef=[])], []),
        "no spec": ([tenant("a") | {"spec": None}], []),
    },
)
def test_instances_are_supplied_only_to_files_without_one(live, objects, expected):
    supplied = []
    Demo.of(live.sandbox, Files(()), on_supply=supplied.append).session.fit(objects)
    assert supplied == expected


def test_pipe_gets_the_message_of_a_state_only_once_it_has_lasted(live, tmp_path, monkeypatch):
    (tmp_path / "tenant.yaml").write_text(yaml.safe_dump(tenant("waits", instanceRef="later")))
    demo = Demo.of(live.sandbox, Files((tmp_path,)))
    output = io.StringIO()
    demo.session.apply()
    live.settle()
    view = ui.View(demo, Console(file=output, soft_wrap=True))

    monkeypatch.setattr(ui, "LASTING_SECONDS", float("inf"))
    view.step(None, once=True)
    assert "team-a/waits: " in output.getvalue()
    assert "later does not exist" not in output.getvalue()

    monkeypatch.setattr(ui, "LASTING_SECONDS", 0.0)
    view.step(None, once=True)
    view.step(None, once=True)
    assert output.getvalue().count("later does not exist") == 1


@pytest.mark.exhaustive
def test_demo_once_logs_in_to_a_tenant_that_becomes_ready_after_an_observation(tmp_path) -> None:
    class ReconcilingView(ui.View):
        def step(self, *args, **options):
            changed = super().step(*args, **options)
            environment.settle()
            return changed

    file = tmp_path / "objects.yaml"
    output = io.StringIO()
    file.write_text(yaml.safe_dump_all([shared(), tenant("late")]))
    console = Console(file=output, soft_wrap=True, force_terminal=True, color_system=None)
    with started(tmp_path, live=False) as sandbox:
        environment = DemoEnvironment(sandbox)
        view = ReconcilingView(Demo.of(sandbox, Files((file,))), console)
        code = view.watch(threading.Event(), once=True)
        assert code == 0, output.getvalue()
    assert "logged in as late in database late" in output.getvalue()
    assert "psql" not in output.getvalue()


@pytest.mark.exhaustive
def test_printed_login_commands_match_current_objects(
    live: DemoEnvironment, tmp_path: Path
) -> None:
    """Including a recreated object, and two kinds with the same name."""
    demo = Demo.of(live.sandbox, Files((tmp_path,)))
    login = {**tenant("twin"), "kind": "PostgreSQLLogin", "spec": {"tenantRef": "twin"}}
    file = tmp_path / "twins.yaml"
    for _ in range(2):
        file.write_text(yaml.safe_dump_all([tenant("twin", deletionPolicy="Delete"), login]))
        demo.session.apply()
        live.settle(seconds=30)
        logins = demo.logins(demo.observe())
        commands = {line.kind: command for line, command in logins if "twin" in line.name}
        assert {kind: logged_in(command) for kind, command in commands.items()} == {
            "PostgreSQLTenant": "twin",
            "PostgreSQLLogin": "twin_twin",
        }
        file.write_text("")
        demo.session.apply()
        live.settle(seconds=30)


def logged_in(command: str) -> str:
    """Return the role that a printed command logs in as."""
    query = [*shlex.split(command), "-XAtwc", "SELECT current_user"]
    return subprocess.run(query, capture_output=True, text=True, check=False).stdout.strip()


def secrets_of(live: DemoEnvironment) -> dict[str, str]:
    """Return the secrets that must not leak, by description."""
    sandbox = live.sandbox
    found = {
        "admin password": sandbox.postgres.admin.password,
        "OpenBao root token": sandbox.openbao.root_token,
    }
    for name in ("hook-token", "openbao-token", "reader-token"):
        found[name] = (sandbox.directory / name).read_text()
    for secret in sandbox.cluster.list(SECRET):
        for key, text in secret.get("data", {}).items():
            if key == "password":
                found[f"password in {manifests.name(secret)}"] = base64.b64decode(text).decode()
    rows = sandbox.postgres.sql("SELECT rolname, rolpassword FROM pg_authid WHERE rolcanlogin")
    return found | {f"verifier of {name}": str(verifier) for name, verifier in rows}


def readable_texts(live: DemoEnvironment) -> dict[str, str]:
    """Return everything that a user could read: logs, arguments, environments and objects."""
    sandbox = live.sandbox
    found = {
        "app log": sandbox.app_log.read_text(),
        "PostgreSQL log": sandbox.postgres.log_text(),
        "OpenBao log": sandbox.openbao.log_text(),
        "OpenBao audit log": sandbox.openbao.audit_file.read_text(),
        "Events": repr(sandbox.cluster.events),
    }
    for kind in (TENANTS, INSTANCES, EXTERNAL_SECRET):
        found[kind.plural] = repr(sandbox.cluster.list(kind))
    for pid in children_of(os.getpid()):
        for what in ("cmdline", "environ"):
            with suppress(FileNotFoundError, ProcessLookupError):
                found[f"{what} of {pid}"] = Path(f"/proc/{pid}/{what}").read_text(errors="replace")
    return found


def test_passwords_tokens_and_verifiers_do_not_leak(live: DemoEnvironment) -> None:
    live.apply(tenant("discreet"))
    secret = secrets_of(live)
    output = readable_texts(live)
    assert "password in shared-discreet-postgresql" in secret
    assert [
        where for where in ("app log", "PostgreSQL log", "OpenBao audit log") if not output[where]
    ] == []
    assert len([where for where in output if where.startswith("cmdline")]) >= 3
    leaks = [
        (what, where) for what, word in secret.items() for where in output if word in output[where]
    ]
    assert leaks == []


def test_status_and_events_omit_admin_name_and_connection_strings(live: DemoEnvironment) -> None:
    seen = "".join(
        repr([found.get("status") for found in live.sandbox.cluster.list(kind)])
        for kind in (TENANTS, INSTANCES)
    ) + repr(live.sandbox.cluster.events)
    assert live.sandbox.postgres.admin.name not in seen
    assert "postgresql://" not in seen
    assert "host=" not in seen


def _children(live: DemoEnvironment, name: str) -> list[Manifest]:
    uid = manifests.uid(live.tenant(name))
    owned = live.sandbox.cluster.list(EXTERNAL_SECRET)
    return [child for child in owned if manifests.controller_uid(child) == uid]
