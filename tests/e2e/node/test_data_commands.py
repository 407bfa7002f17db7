"""`kubectl hooks psql`, `dump` and `restore` in real Pods, as a user who has only `edit`."""

import os
import pty
import shlex
import signal
import subprocess
from contextlib import contextmanager

import pytest
import yaml

from tests.e2e.node.paths import ADDRESS
from tests.support.docs.pages import commands
from tests.support.postgres.pooler_recipe import Pooler, prepare_server
from tests.support.server.process import until

TEAM = ("-n", "shop", "--as=developer")
ORDERS = ("pgtenant/orders", *TEAM)
PREFIX = "database.ddupan.top"


def tenant(name):
    """Return a Tenant and its login."""
    role = f"shop_{name}"
    own = {"instanceRef": "pooled", "database": role, "loginRole": role, "deletionPolicy": "Delete"}
    login = {"tenantRef": name, "loginRole": f"{name}_reader"}
    metadata = {"name": name, "namespace": "shop"}
    return [
        {"apiVersion": f"{PREFIX}/v1alpha1", "kind": kind, "metadata": dict(metadata), "spec": spec}
        for kind, spec in (("PostgreSQLTenant", own), ("PostgreSQLLogin", login))
    ]


@pytest.fixture(scope="module")
def pooler(node, postgres, authority):
    prepare_server(postgres)
    postgres.sql("ALTER ROLE pgbouncer SUPERUSER")  # in place of the setting CONNECT_KEEPERS
    certificate = authority.issue("pooler-node", dns=[postgres.host], ips=[ADDRESS])
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(postgres, "host", "127.0.0.1")
        patch.setattr(authority, "issue", lambda *_, **__: certificate)
        started = Pooler(postgres, authority, server_tls_sslmode="require")
    with started:
        node.expose(started.port)
        yield started


@pytest.fixture(scope="module")
def admin(hooks, postgres, pooler):
    """A restricted namespace with a quota, whose Secrets have the address of a pooler."""
    admin = hooks.administrator
    admin.run_shell(
        "kubectl create namespace shop",
        "kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted",
        "kubectl -n shop create quota all --hard=limits.cpu=2,limits.memory=2Gi,requests.cpu=1",
        "kubectl -n shop create rolebinding edit --clusterrole=edit --user=developer",
    )
    (instance,) = hooks.installation.sample("postgresqlinstance-minimal")
    endpoint = {f"{PREFIX}/client-endpoint": f"{postgres.host}:{pooler.port}"}
    admin.apply(instance | {"metadata": {"name": "pooled", "annotations": endpoint}})
    admin.apply(*tenant("orders"), *tenant("staging"))
    wait_until_ready(admin)
    yield admin
    admin.kubectl("delete", "pglogin,pgtenant", "--all", *TEAM)
    admin.kubectl("delete", "pginstance/pooled")


def wait_until_ready(admin):
    admin.kubectl(
        "wait", "pgtenant,pglogin", "--all", *TEAM, "--for=condition=Ready", "--timeout=3m"
    )


def pods(admin):
    return [each["status"]["phase"] for each in admin.get("pods", *TEAM)["items"]]


@pytest.fixture(autouse=True)
def _no_pod_is_left(admin):
    yield
    assert pods(admin) == []


def rotate(hooks, name):
    admin, due = hooks.administrator, "rotation || '{\"since\": 1}'"
    admin.kubectl("annotate", f"pgtenant/{name}", *TEAM, f"{PREFIX}/rotate-every=30d")
    admin.kubectl("hooks", "sync", f"pgtenant/{name}", *TEAM)
    update = f"UPDATE tenant_registry.tenant SET rotation = {due} WHERE role_name = %s"  # noqa: S608
    hooks.installation.postgres.sql(update, [f"shop_{name}"])
    admin.kubectl("hooks", "sync", f"pgtenant/{name}", *TEAM)
    until(lambda: hooks.secret("shop", f"pooled-{name}-postgresql")["username"].endswith("_a"))


def test_staging_is_refreshed_with_rotation_and_a_pooler(hooks, admin, pooler, postgres):
    (admin.checkout / "staging.yaml").write_text(yaml.safe_dump_all(tenant("staging")))
    script = "".join(commands("Dump before a migration") + commands("Refresh staging"))
    *prepare, restore = script.replace("-n team-a", " ".join(TEAM)).splitlines()
    rotate(hooks, "orders")
    fill = "CREATE TABLE t AS SELECT md5(n::text) FROM generate_series(1, 200000) n;"
    admin.kubectl("hooks", "psql", *ORDERS, stdin=fill)
    admin.run_shell("exec 2>&1", *prepare)
    rotate(hooks, "staging")

    admin.run_shell("exec 2>&1", restore)

    query = ("--", "-Atc", "SELECT count(*) FROM t", "-c", r"\echo :PORT")
    count, port = admin.kubectl("hooks", "psql", "pglogin/staging", *TEAM, *query).split()
    assert count == "200000"
    assert port == str(postgres.port)
    assert hooks.secret("shop", "staging-login")["port"] == str(pooler.port)


@contextmanager
def psql(admin, *words, **streams):
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)  # a job may ignore it
    command = ["kubectl", "hooks", "psql", *ORDERS, "--", *words]
    with subprocess.Popen(command, env=admin.environment, start_new_session=True, **streams) as ran:
        signal.signal(signal.SIGINT, previous)
        try:
            yield ran
        finally:
            ran.terminate()


@contextmanager
def long_query(admin):
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE}
    with psql(admin, "-Atc", "SELECT 1", "-c", "SELECT pg_sleep(900)", **streams) as process:
        assert process.stdout.readline() == b"1\n"
        yield process


def test_psql_is_interactive_on_a_terminal(admin):
    master, terminal = pty.openpty()
    with psql(admin, stdin=terminal, stdout=terminal, stderr=terminal) as process:
        os.close(terminal)
        shown = b""
        while b"shop_orders=>" not in shown:
            shown += os.read(master, 4096)
        os.write(master, b"\\q\n")
        code = process.wait()
    os.close(master)
    assert code == 0
    assert b"Starting a Pod" in shown


def test_interrupt_deletes_the_pod(admin):
    with long_query(admin) as process:
        os.killpg(process.pid, signal.SIGINT)
        code = process.wait()
    assert code == 130


def test_upload_ends_when_the_pod_is_evicted(admin):
    volume = "--overrides=spec: {volumes: [{name: work, emptyDir: {sizeLimit: 1Mi}}]}"
    endless = "while head -c 1M /dev/zero; do sleep 0.2; done"
    command = shlex.join(["kubectl", "hooks", "psql", *ORDERS, volume])
    printed = admin.run_shell(f"{endless} | {command} 2>&1 || true")
    assert "the Pod cannot run (Evicted" in printed


def test_pod_lives_as_long_as_the_plugin(admin):
    with long_query(admin) as process:
        name = admin.kubectl("get", "pods", *TEAM, "-o", "name").strip()
        # Outlast the Pod's first check of the heartbeat.
        admin.kubectl("exec", name, *TEAM, "--", "sleep", "95")
        assert pods(admin) == ["Running"]
        os.killpg(process.pid, signal.SIGKILL)
    until(lambda: pods(admin) == ["Succeeded"], seconds=300)
    admin.kubectl("delete", "pods", *TEAM, "-l", "app.kubernetes.io/name=database-hooks-client")


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ("containers: [{name: client, image: absent, imagePullPolicy: Never}]", "--image"),
        ("containers: [{name: client, resources: {limits: {cpu: 9}}}]", "exceeded quota"),
        ("nodeSelector: {absent: label}", "didn't match Pod's node affinity"),
        ("volumes: [{name: work, emptyDir: {medium: Memory, sizeLimit: 1Mi}}]", "larger volume"),
    ],
)
def test_failure_of_the_pod_is_explained(admin, spec, expected):
    options = (f"--overrides=spec: {{{spec}}}", "--timeout=30s")
    ended = admin.hooks("psql", *ORDERS, *options, stdin="\n" * 2**21)
    assert ended.returncode == 1
    assert expected in ended.stderr
