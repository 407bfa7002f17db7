"""databaseInitSQL with real Jobs from the project's image, real RBAC and real pods/exec."""

import json
import subprocess
from contextlib import contextmanager
from typing import Any

import pytest
import yaml

from hooks.initsql.status import STATE
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from tests.e2e.node import postgres_cluster
from tests.e2e.node.deployment import Deployed
from tests.e2e.node.postgres_cluster import NAMESPACE, query, request_init_sql, start
from tests.support.cluster.administrator import Administrator
from tests.support.docs.output import assert_shown, own_blocks
from tests.support.docs.pages import DOCS, INIT_SQL, commands
from tests.support.postgres.sqlstates import UNDEFINED_TABLE
from tests.support.server.process import until

_UID = "database.ddupan.top/init-sql-uid"

_RUN = "\\set FETCH_COUNT 1\nCREATE TABLE run AS SELECT now() AS at;\n"
_FAIL = "SELECT 1;\nSELECT 'a secret' FROM missing;\n"
_END_THE_SERVER_ONCE = r"""
CREATE TABLE IF NOT EXISTS run AS SELECT now() AS at;
\! test -e /tmp/ended || { touch /tmp/ended; kill -QUIT 1; }
SELECT pg_sleep(1);
"""
_WAIT_FOR_A_LOCK = r"""
\set ON_ERROR_STOP off
CREATE TABLE run AS SELECT now() AS at;
\c shop
DELETE FROM orders;
\c postgres
DROP TABLE run;
"""
_STOP = "Stop a running script"


@pytest.fixture(scope="module")
def admin(hooks: Deployed) -> Administrator:
    postgres_cluster.make_namespace(hooks.administrator)
    return hooks.administrator


def test_sql_runs_once_and_only_job_remains(admin: Administrator) -> None:
    start(admin, "hippo")
    request_init_sql(admin, "hippo", _RUN)
    _becomes_applied(admin, "hippo")
    assert query(admin, "hippo", "SELECT count(*) FROM run") == ["1"]
    [job] = _created(admin, "hippo", "jobs,serviceaccounts,roles,rolebindings")
    name = f"job/{manifests.name(job)}"
    admin.kubectl("wait", name, "-n", NAMESPACE, "--for=condition=Complete", "--timeout=60s")


def test_failure_reports_line_and_sqlstate_until_sql_is_fixed(admin: Administrator) -> None:
    start(admin, "lion")
    request_init_sql(admin, "lion", _FAIL)
    until(lambda: _state(admin, "lion").startswith("SQLFailed"), seconds=60)
    message = "the statement that ends on line 2 failed: undefined_table (SQLSTATE 42P01)"
    assert _state(admin, "lion").startswith(f"SQLFailed: {message}. A possible cause is ")
    until(
        lambda: _termination_message(admin, "lion") == ("failed", UNDEFINED_TABLE)
    )  # it is retried
    assert "a secret" not in _everything(admin, "lion")
    request_init_sql(admin, "lion", _RUN)
    _becomes_applied(admin, "lion")
    assert query(admin, "lion", "SELECT count(*) FROM run") == ["1"]


def test_sql_is_retried_after_server_crash(admin: Administrator) -> None:
    start(admin, "zebra")
    request_init_sql(admin, "zebra", _END_THE_SERVER_ONCE)
    _becomes_applied(admin, "zebra")
    assert query(admin, "zebra", "SELECT count(*) FROM run") == ["1"]
    [job] = _created(admin, "zebra", "jobs")
    assert manifests.name(job).endswith("-2")


def test_job_reports_a_taint_and_tolerates_what_the_primary_does(admin):
    start(admin, "okapi")
    toleration = {"key": "databases", "operator": "Exists"}
    patch = json.dumps([{"op": "add", "path": "/spec/tolerations/-", "value": toleration}])
    admin.kubectl("patch", "pod/okapi-00-0", "-n", NAMESPACE, "--type=json", "-p", patch)
    with _tainted(admin, "databases"):
        with _tainted(admin, "maintenance"):
            request_init_sql(admin, "okapi", _RUN)
            until(lambda: _state(admin, "okapi").startswith("JobPending"), seconds=60)
            _, _, command = _state(admin, "okapi").partition("run kubectl ")
            until(lambda: "untolerated taint" in admin.kubectl(*command.split()))
        _becomes_applied(admin, "okapi")
    assert query(admin, "okapi", "SELECT count(*) FROM run") == ["1"]


def test_documented_limit_range_satisfies_a_quota_on_cpu_limits(admin):
    page = DOCS / "operate" / "troubleshooting-init-sql.md"
    _, limit_range = own_blocks(page, "The Job gets no Pod")
    start(admin, "tapir")
    admin.kubectl("create", "quota", "cpu", "-n", NAMESPACE, "--hard=limits.cpu=4")
    try:
        admin.kubectl("wait", "quota/cpu", "-n", NAMESPACE, "--for=jsonpath={.status.used}")
        request_init_sql(admin, "tapir", _RUN)
        describe = ("describe", "job", "-n", NAMESPACE)
        until(lambda: "must specify limits.cpu" in admin.kubectl(*describe))
        admin.apply(yaml.safe_load(limit_range.text))
        _becomes_applied(admin, "tapir")
    finally:
        admin.kubectl("delete", "quota,limitrange", "--all", "-n", NAMESPACE)
    assert query(admin, "tapir", "SELECT count(*) FROM run") == ["1"]


@pytest.mark.parametrize(
    ("name", "is_job_gone"), [("gnu", False), ("yak", True)], ids=["at-once", "after-the-job"]
)
def test_documented_steps_stop_a_reconnected_script_that_waits_for_a_lock(admin, name, is_job_gone):
    withdraw, end_sessions = (block.replace("hippo", name) for block in commands(_STOP, INIT_SQL))
    start(admin, name)
    query(admin, name, "CREATE DATABASE shop")
    query(admin, name, "CREATE TABLE orders AS SELECT 1 AS id", database="shop")
    with _locked_orders(admin, name):
        request_init_sql(admin, name, _WAIT_FOR_A_LOCK)
        until(lambda: _waiting_for_a_lock(admin, name) == ["shop"])
        admin.run_shell(withdraw)
        if is_job_gone:
            until(lambda: _created(admin, name, "jobs,pods") == [])
        ended = admin.run_shell(end_sessions)
        until(lambda: _waiting_for_a_lock(admin, name) == [])
        verified = admin.run_shell(end_sessions)
    until(lambda: _created(admin, name, "jobs,pods,roles") == [])
    until(lambda: not _is_script_running(admin, name))

    assert_shown(INIT_SQL, _STOP, ended)
    assert "(0 rows)" in verified
    assert query(admin, name, "SELECT count(*) FROM orders", database="shop") == ["1"]
    assert query(admin, name, "SELECT count(*) FROM run") == ["1"]


@contextmanager
def _locked_orders(admin, name):
    """Hold a lock as an application would, and fail if its session is ended."""
    container = ("-n", NAMESPACE, f"{name}-00-0", "-c", "database")
    session = ["kubectl", "exec", "-i", *container, "--", "psql", "-Xq", "shop"]
    held = "SELECT granted FROM pg_locks WHERE relation = 'orders'::regclass"
    with subprocess.Popen(
        session, env=admin.environment, stdin=subprocess.PIPE, text=True
    ) as application:
        print("BEGIN; LOCK orders;", file=application.stdin, flush=True)
        until(lambda: query(admin, name, held, database="shop") == ["t"])
        yield
        print("COMMIT;", file=application.stdin, flush=True)
    assert application.returncode == 0


def _waiting_for_a_lock(admin, name):
    """Return the database of each session that waits for a lock."""
    return query(admin, name, "SELECT datname FROM pg_stat_activity WHERE wait_event_type = 'Lock'")


def _is_script_running(admin, name):
    container = ("exec", "-n", NAMESPACE, f"{name}-00-0", "-c", "database", "--")
    programs = admin.kubectl(*container, "sh", "-c", "cat /proc/[0-9]*/comm 2>/dev/null || true")
    return "psql" in programs.split()


@contextmanager
def _tainted(admin, key):
    admin.kubectl("taint", "nodes", "--all", f"{key}:NoSchedule")
    try:
        yield
    finally:
        admin.kubectl("taint", "nodes", "--all", f"{key}-")


def _cluster(name: str) -> tuple[str, ...]:
    return (f"postgrescluster/{name}", "-n", NAMESPACE)


def _state(admin: Administrator, name: str) -> str:
    return manifests.annotations(admin.get(*_cluster(name))).get(STATE, "")


def _becomes_applied(admin: Administrator, name: str) -> None:
    recorded = f"jsonpath={{.status.databaseInitSQL}}={name}-init-sql"
    admin.kubectl("wait", *_cluster(name), f"--for={recorded}", "--timeout=90s")


def _created(admin: Administrator, name: str, kinds: str) -> list[Manifest]:
    """Return the objects of these kinds that were created for a cluster."""
    uid = manifests.uid(admin.get(*_cluster(name)))
    found: list[Manifest] = admin.get(kinds, "-n", NAMESPACE, "-l", f"{_UID}={uid}")["items"]
    return found


def _termination_message(admin: Administrator, name: str) -> tuple[Any, ...]:
    """Return the termination message of the Job's Pod; empty while no Pod has ended."""
    for pod in _created(admin, name, "pods"):
        for container in pod["status"].get("containerStatuses", ()):
            if terminated := container["state"].get("terminated"):
                words = json.loads(terminated["message"])
                return words["result"], words["sqlstate"]
    return ()


def _everything(admin: Administrator, name: str) -> str:
    """Return everything that a user without access to the ConfigMap can read."""
    kinds = "jobs,pods,events,postgresclusters"
    [pod] = _created(admin, name, "pods")
    logs = admin.kubectl("logs", "-n", NAMESPACE, manifests.name(pod))
    return logs + admin.kubectl("get", kinds, "-n", NAMESPACE, "-o", "json")
