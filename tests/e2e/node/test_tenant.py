"""A Tenant reconciled by controller Pods, including restarts under load."""

import json
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

import psycopg
import pytest

from hooks.shared import manifests
from metalocal.metacontroller.config import find_kind
from metalocal.metacontroller.state import SyncError, TooManyRequests
from tests.e2e.node.deployment import DEPLOYMENT, PODS, Deployed, await_rollout
from tests.e2e.node.images import PAUSE
from tests.support.cluster.admission import applied
from tests.support.cluster.installation import NAMESPACE
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import commands, page_with_heading
from tests.support.server.process import until
from tests.support.workloads import taking, workload

_KIND = {"apiVersion": "database.ddupan.top/v1alpha1", "resource": "postgresqltenants"}
_TENANT = ("pgtenant", "orders", "-n", "team-a")
_CALLERS = 4
_RESTART = "Find the Pods to restart"


@pytest.fixture(scope="module", autouse=True)
def _orders(hooks: Deployed) -> Iterator[None]:
    """A Ready Instance and Tenant, which are deleted afterwards with all that they own."""
    admin, sample = hooks.administrator, hooks.installation.sample
    admin.apply(*sample("postgresqlinstance-minimal"))
    hooks.await_ready("pginstance", "shared")
    [tenant] = sample("postgresqltenant-minimal")
    tenant["spec"]["deletionPolicy"] = "Delete"
    admin.apply(tenant)
    hooks.await_ready(*_TENANT)
    yield
    admin.kubectl("delete", *_TENANT, "--timeout=60s")
    admin.kubectl("delete", "pginstance", "shared", "--timeout=60s")
    databases = hooks.installation.postgres.sql("SELECT datname FROM pg_database")
    assert ("orders",) not in databases


def test_application_connects_with_secret_uri(hooks: Deployed) -> None:
    secret = hooks.secret("team-a", "shared-orders-postgresql")
    server = hooks.installation.postgres
    with psycopg.connect(
        secret["uri"], hostaddr=server.hostaddr, sslrootcert=str(server.ca_file)
    ) as connection:
        [found] = connection.execute("SELECT current_user, current_database()").fetchall()
    assert found == ("orders", "orders")


def test_plugin_runs_commands_through_kubectl_exec(hooks: Deployed) -> None:
    admin = hooks.administrator
    rows = [line.split()[:3] for line in admin.kubectl("hooks", "list").splitlines()]
    assert ["orders", "orders", "team-a/orders"] in rows
    refused = admin.hooks("adopt", "team-a/orders", "--password-stdin", stdin="two\nlines\n")
    assert refused.returncode == 2
    assert "must be one line" in refused.stderr


def test_why_counts_the_pod_that_was_not_restarted_after_rotate_now(hooks: Deployed) -> None:
    admin = hooks.administrator
    spec = taking("uri") | {"terminationGracePeriodSeconds": 1}
    spec["containers"][0]["image"] = PAUSE
    rollouts = "kubectl -n team-a rollout status deployment/web deployment/worker --timeout=110s"
    why, restart = commands(_RESTART)
    with applied(admin, workload("deploy", "web", spec), workload("deploy", "worker", spec)):
        admin.run_shell(rollouts)
        started = time.monotonic()
        until(lambda: time.monotonic() > started + 1)  # a start time has whole seconds
        admin.run_shell(commands("Revoke a password")[0])
        admin.kubectl("hooks", "sync", *_TENANT)
        admin.run_shell(restart.replace("worker", "web"), rollouts)
        with_one_restarted = admin.run_shell(why)
        admin.run_shell(restart, rollouts)
        with_both_restarted = admin.run_shell(why)
    assert_shown(page_with_heading(_RESTART), _RESTART, with_one_restarted)
    assert with_both_restarted.endswith("  deployment/worker, 1 Pod: uri as variables\n")


def test_why_quotes_the_kubelet_for_a_missing_key(hooks: Deployed) -> None:
    admin = hooks.administrator
    spec = taking("DB_PASSWORD")
    spec["containers"][0]["image"] = PAUSE
    pods = ("pods", "-n", "team-a", "-l", "app=api")
    with applied(admin, workload("deploy", "api", spec)):
        until(lambda: "CreateContainerConfigError" in json.dumps(admin.get(*pods)), seconds=120)
        (pod,) = admin.get(*pods)["items"]
        printed = admin.kubectl("hooks", "why", "deploy/api", "-n", "team-a")
    assert " ".join(printed.split()).startswith(
        f"Pods: 0 of 1 ready pod/{manifests.name(pod)}: container app is waiting"
        " (CreateContainerConfigError)"
        " | couldn't find key DB_PASSWORD in Secret team-a/shared-orders-postgresql"
    )


def test_status_is_ready_for_current_generation(hooks: Deployed) -> None:
    tenant = hooks.administrator.get(*_TENANT)
    ready = manifests.condition(tenant, "Ready")
    assert tenant["status"]["phase"] == "Ready"
    assert ready["status"] == "True"
    assert ready["observedGeneration"] == tenant["metadata"]["generation"]


def test_rolling_restart_under_load_drops_no_request(hooks: Deployed) -> None:
    admin = hooks.administrator
    with _under_load(hooks) as outcomes:
        admin.kubectl("rollout", "restart", DEPLOYMENT, "-n", NAMESPACE)
        await_rollout(admin)
    assert set(outcomes) == {"synced"}


def test_edit_during_outage_is_applied_by_new_replicas(hooks: Deployed) -> None:
    admin = hooks.administrator
    admin.kubectl("delete", "pods", *PODS, "--now")
    change = json.dumps({"spec": {"extensions": ["pg_trgm"]}})
    admin.kubectl("patch", *_TENANT, "--type=merge", f"--patch={change}")
    await_rollout(admin)
    generation = admin.get(*_TENANT)["metadata"]["generation"]
    observed = "jsonpath={.status.conditions[0].observedGeneration}"
    admin.kubectl("wait", *_TENANT, f"--for={observed}={generation}", "--timeout=60s")
    hooks.await_ready(*_TENANT)
    found = hooks.installation.postgres.sql("SELECT extname FROM pg_extension", database="orders")
    assert ("pg_trgm",) in found


@contextmanager
def _under_load(hooks: Deployed) -> Iterator[list[str]]:
    """Sync the Tenant repeatedly from several threads; yield the result of each sync."""
    outcomes: list[str] = []
    over = threading.Event()
    arguments = (hooks, over, outcomes)
    threads = [threading.Thread(target=_sync, args=arguments) for _ in range(_CALLERS)]
    for thread in threads:
        thread.start()
    try:
        yield outcomes
    finally:
        over.set()
        for thread in threads:
            thread.join()


def _sync(hooks: Deployed, over: threading.Event, outcomes: list[str]) -> None:
    runner = hooks.runner()
    kind = find_kind(hooks.cluster.kinds, _KIND)
    while not over.is_set():
        try:
            runner.sync(kind, "team-a", "orders")
            outcomes.append("synced")
        except (SyncError, TooManyRequests) as error:
            outcomes.append(str(error))
