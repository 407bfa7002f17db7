"""`kubectl hooks psql`, `dump` and `restore` in real Pods, as a user who has only `edit`."""

import os
import pty
import shlex
import signal
import sys
import threading
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from hooks.plugin.data.pod_spec import CHECK_SECONDS
from tests.e2e.node import images
from tests.e2e.node.paths import ADDRESS, API_PORT, ROOT
from tests.support.cluster.plugin import started
from tests.support.docs.pages import commands
from tests.support.postgres.pooler_recipe import Pooler, prepare_server
from tests.support.postgres.relay import Relay
from tests.support.postgres_versions import PINNED
from tests.support.server.process import until
from tests.support.workspace import exported, read_until

TEAM = ("-n", "shop", "--as=developer")
ORDERS = ("pgtenant/orders", *TEAM)
SLOW_DELETE = "DELETE FROM kept WHERE pg_sleep(900) IS NOT NULL"
EXPORT = r"\copy kept TO 'old.csv'"
EXPORTED = {"old.csv": "1\n"}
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
    admin.kubectl("hooks", "psql", *ORDERS, stdin="CREATE TABLE kept AS SELECT 1")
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
    blocks = commands("Dump before a migration") + commands("Refresh staging")
    *prepare, refresh = (block.replace("-n team-a", " ".join(TEAM)) for block in blocks)
    rotate(hooks, "orders")
    fill = "CREATE TABLE t AS SELECT md5(n::text) FROM generate_series(1, 200000) n;"
    admin.kubectl("hooks", "psql", *ORDERS, stdin=fill)
    admin.run_shell("exec 2>&1", *prepare)
    rotate(hooks, "staging")

    admin.run_shell("exec 2>&1", refresh)

    query = ("--", "-Atc", "SELECT count(*) FROM t", "-c", r"\echo :PORT")
    count, port = admin.kubectl("hooks", "psql", "pglogin/staging", *TEAM, *query).split()
    assert count == "200000"
    assert port == str(postgres.port)
    assert hooks.secret("shop", "staging-login")["port"] == str(pooler.port)


def test_dump_replaces_its_pod_for_a_newer_server(node, admin):
    """The plugin gets a default image that is older than the node's server."""
    node.tag(images.POSTGRES, "docker.io/library/postgres:15")
    plugin = (
        "import sys, hooks.plugin.arguments; hooks.plugin.arguments.IMAGE_VERSION = 15;"
        " from hooks.plugin.__main__ import main; sys.exit(main())"
    )
    dump = [sys.executable, "-c", plugin, "dump", *ORDERS, "-f", "newer.dump"]

    printed = admin.run_shell(f"PYTHONPATH={ROOT} {shlex.join(dump)} 2>&1")

    assert f"the Pod gets the image docker.io/library/postgres:{PINNED}" in printed
    assert (admin.checkout / "newer.dump").read_bytes().startswith(b"PGDMP")
    assert pods(admin) == []


@contextmanager
def long_query(admin):
    words = "-Atc", "SELECT 1", "-c", "SELECT pg_sleep(900)"
    with started(admin, "psql", *ORDERS, "--", *words) as process:
        assert process.stdout.readline() == "1\n"
        yield process


@pytest.fixture
def terminal():
    """The user's end of a terminal, and the streams of a program on it."""
    master, slave = pty.openpty()
    yield master, dict.fromkeys(("stdin", "stdout", "stderr"), slave)
    os.close(slave)
    os.close(master)


def backends(postgres):
    """Return what each of the plugin's sessions waits for."""
    query = "SELECT wait_event FROM pg_stat_activity WHERE application_name ~ '^kubectl-hooks'"
    return [event for (event,) in postgres.sql(query)]


def test_interactive_psql_outlasts_ctrl_c_and_exports(admin, postgres, terminal):
    master, streams = terminal
    with started(admin, "psql", *ORDERS, **streams) as process:
        shown = read_until(master, "shop_orders=>")
        os.write(master, f"{SLOW_DELETE};\n".encode())
        until(lambda: backends(postgres) == ["PgSleep"])
        os.write(master, b"\x03")
        read_until(master, "(?s)canceling statement.*=>")
        os.write(master, f"{EXPORT}\n\\q\n".encode())
        shown += read_until(master, "files in .*\n")
        code = process.wait()
    assert code == 0
    assert "Starting a Pod" in shown
    assert exported(shown) == EXPORTED


def test_export_from_a_pipe_arrives(admin):
    ended = admin.hooks("psql", *ORDERS, stdin=f"{EXPORT}\n\\copy kept TO '../lost.csv'")
    assert exported(ended.stderr) == EXPORTED
    assert "../lost.csv: Permission denied" in ended.stderr


@pytest.mark.parametrize("is_interactive", [False, True])
def test_signal_cancels_the_statement_and_those_after_it(admin, postgres, terminal, is_interactive):
    master, streams = terminal
    words = () if is_interactive else ("-c", EXPORT, "-c", SLOW_DELETE, "-c", "DELETE FROM kept")
    with started(admin, "psql", *ORDERS, "--", *words, **streams) as process:
        if is_interactive:
            read_until(master, "shop_orders=>")
            os.write(master, f"{EXPORT}\n{SLOW_DELETE}; TRUNCATE kept;\n".encode())
        until(lambda: backends(postgres) == ["PgSleep"])
        os.killpg(process.pid, signal.SIGTERM if is_interactive else signal.SIGINT)
        shown = read_until(master, "hooks: .*\n")
        code = process.wait()
    assert code == 130
    assert backends(postgres) == []
    assert postgres.sql("TABLE kept", database="shop_orders") == [(1,)]
    assert "No statement is running" in shown
    assert exported(shown) == EXPORTED


def test_files_that_cannot_be_saved_are_fetched_as_advised(admin):
    command = shlex.join(["kubectl", "hooks", "psql", *ORDERS, "--", "-c", EXPORT])
    printed = admin.run_shell(f"ulimit -f 0; {command} 2>&1 || true")  # as on a full disk
    admin.run_shell(printed.partition("delete it:\n")[2])
    assert [each.read_text() for each in admin.checkout.glob("hooks-client-*/*")] == ["1\n"]


@pytest.fixture
def vpn(admin, tmp_path):
    """A relay in front of the API server, and the option that makes the plugin use it."""
    config = yaml.safe_load(Path(admin.environment["KUBECONFIG"]).read_text())
    with Relay(API_PORT, ADDRESS) as relay:
        server = {"server": f"https://127.0.0.1:{relay.port}", "tls-server-name": ADDRESS}
        config["clusters"][0]["cluster"] |= server
        (tmp_path / "config").write_text(yaml.safe_dump(config))
        yield relay, f"--kubeconfig={tmp_path / 'config'}"


def cut(relay, *, is_noticed):
    relay.go_silent()
    if is_noticed:
        relay.close_open_connections()
    threading.Event().wait(30)
    relay.silence_open_connections()


def test_dump_and_restore_complete_across_a_cut(admin, postgres, vpn):
    relay, option = vpn
    admin.apply(tenant("large")[0], tenant("copy")[0])
    wait_until_ready(admin)
    fill = """CREATE TABLE t AS SELECT md5(n::text) FROM generate_series(1, 2000000) n;
        CREATE MATERIALIZED VIEW slow AS SELECT pg_sleep(5)::text"""
    admin.kubectl("hooks", "psql", "pgtenant/large", *TEAM, stdin=fill)
    options = (*TEAM, option, "-f", "large.dump")

    with started(admin, "dump", "pgtenant/large", *options) as dump:
        until(lambda: postgres.sql("SELECT pid FROM pg_stat_progress_copy"))
        cut(relay, is_noticed=True)
        (partial,) = admin.checkout.glob(".hooks-dump-*")
        while not partial.stat().st_size:  # the download is too quick for a slower poll
            threading.Event().wait(0.001)
        cut(relay, is_noticed=False)
        assert partial.exists()
        _, errors = dump.communicate()
    assert dump.returncode == 0, errors

    with started(admin, "restore", "pgtenant/copy", *options) as restore:
        until(lambda: backends(postgres) == ["PgSleep"])
        cut(relay, is_noticed=True)
        _, errors = restore.communicate()
    assert restore.returncode == 0, errors
    assert postgres.sql("SELECT count(*) FROM t", database="shop_copy") == [(2000000,)]


def test_psql_fails_when_its_output_is_cut(admin, postgres, vpn):
    relay, option = vpn
    words = "-c", "COPY (SELECT generate_series(1, 1e12)) TO STDOUT"
    with started(admin, "psql", *ORDERS, option, "--", *words) as process:
        process.stdout.readline()
        relay.close_open_connections()
        _, errors = process.communicate()
    assert process.returncode == 1
    assert "output was lost" in errors
    assert backends(postgres) == []


def test_user_who_may_not_create_pods_is_told_only_that(admin):
    admin.kubectl("-n", "shop", "create", "rolebinding", "view", "--clusterrole=view", "--user=v")
    ended = admin.hooks("psql", "pgtenant/orders", "-n", "shop", "--as=v")
    assert "cannot create the Pod" in ended.stderr
    assert "may be left" not in ended.stderr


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
        admin.kubectl("exec", name, *TEAM, "--", "sleep", str(CHECK_SECONDS + 5))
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
