"""docs/guides/init-sql.md with the real PGO, Patroni and Metacontroller.

The tests run in this order. The scripts are not idempotent, so that each run leaves a row.
"""

# ruff: noqa: S608  the SQL is composed of constants

import json
from datetime import datetime, timedelta

import pytest
from prometheus_client.parser import text_string_to_metric_families

from hooks.initsql.status import DEFERRED
from hooks.shared import manifests
from tests.e2e.node import pgo
from tests.e2e.node.deployment import PODS
from tests.e2e.node.node import Node
from tests.e2e.node.pgo_cluster import SECONDS, PgoCluster
from tests.e2e.node.postgres_cluster import make_namespace
from tests.support.cluster.administrator import administrator
from tests.support.docs.pages import INIT_SQL, fenced, section
from tests.support.server.process import until

pytestmark = pytest.mark.skipif(not pgo.is_supplied(), reason=f"needs {', '.join(pgo.VARIABLES)}")

WITH_PGO = "With Crunchy PGO"
APPLIED = "Applied: the SQL was applied"
USERS = [{"name": "shop", "databases": ["hippo", "shop"]}]
RESYNC_PERIOD = timedelta(seconds=60)
AWAIT_RELEASE = """DO $$BEGIN
  WHILE NOT EXISTS (SELECT FROM run WHERE step = 'release') LOOP PERFORM pg_sleep(0.2); END LOOP;
END$$;
"""


def record(step, database="hippo"):
    """Return SQL that records in which Pod it runs, and for which client."""
    return rf"""\c {database}
\getenv pod HOSTNAME
CREATE TABLE IF NOT EXISTS run (id serial, step text, pod text, client text);
INSERT INTO run (step, pod, client) VALUES ('{step}', :'pod', current_setting('application_name'));
"""


def runs(cluster, step, role="master"):
    return cluster.query(f"SELECT pod FROM run WHERE step = '{step}' ORDER BY id", role=role)


def last_sync(admin):
    """Return the time of the latest sync that a replica has logged."""
    lines = admin.kubectl("logs", *PODS, "-c", "hooks", "--tail=-1").splitlines()
    entries = [each for each in map(json.loads, lines) if each.get("hook") == "sync"]
    return max(datetime.fromisoformat(each["time"]) for each in entries)


def writes(admin):
    """Return the number of requests to write a PostgresCluster, even without a change."""
    families = text_string_to_metric_families(admin.kubectl("get", "--raw", "/metrics"))
    [requests] = (each for each in families if each.name == "apiserver_request")
    return sum(
        each.value
        for each in requests.samples
        if each.labels["resource"] == "postgresclusters"
        and each.labels["verb"] not in {"GET", "LIST", "WATCH"}
    )


@pytest.fixture(scope="module")
def admin(archives, tmp_path_factory):
    directory = tmp_path_factory.mktemp("pgo")
    with Node.start([*archives, *pgo.build_images(tmp_path_factory.mktemp("images"))]) as node:
        admin = administrator(directory, node.control_plane, None, "helm", has_node=True)
        pgo.install(node, admin)
        make_namespace(admin)
        yield admin


@pytest.fixture(scope="module")
def hippo(admin):
    cluster = PgoCluster(admin, "hippo")
    sql = record("new") + "GRANT SELECT ON run TO shop;"
    cluster.create(WITH_PGO, sql, replicas=2, users=USERS)
    cluster.await_state("Applied")
    cluster.await_replication()
    return cluster


def test_script_of_new_cluster_runs_once_and_reaches_replica(hippo):
    granted = "SELECT has_table_privilege('shop', 'run', 'SELECT')"
    assert runs(hippo, "new", "replica") == [hippo.await_pod("master")]
    assert hippo.query(granted, role="replica") == ["t"]


def test_neither_controller_writes_to_idle_cluster(admin, hippo):
    until(lambda: hippo.get()["status"]["instances"][0].get("readyReplicas") == 2)
    before = hippo.get()
    written = writes(admin)
    start = last_sync(admin)

    until(lambda: last_sync(admin) > start + RESYNC_PERIOD, seconds=SECONDS)

    assert hippo.get() == before
    assert writes(admin) == written


def test_script_waits_for_user_that_is_added_with_it(admin, hippo):
    sql = record("user") + "GRANT SELECT ON run TO reports;"
    with pgo.stopped(admin):
        hippo.request(sql, users=[*USERS, {"name": "reports"}])
        hippo.await_state("Reconciling")
        waiting = hippo.state()
    hippo.await_state("Applied")

    assert waiting == "Reconciling: the operator has not reconciled the latest spec yet"
    assert len(runs(hippo, "user")) == 1


def test_failing_script_is_reported_and_runs_once_corrected(hippo):
    hippo.request("SELECT 1;\nSELECT FROM missing;\n" + record("corrected"))
    hippo.await_state("SQLFailed")
    failure = hippo.state()
    hippo.edit_script(record("corrected"))
    hippo.await_state("Applied")

    assert "ends on line 2 failed: undefined_table (SQLSTATE 42P01)" in failure
    assert len(runs(hippo, "corrected")) == 1


def test_script_acts_as_user_with_set_role_but_cannot_connect_as_it(hippo):
    [example] = fenced(section(INIT_SQL, WITH_PGO), "sql")
    hippo.request("\\c shop shop\nSELECT 1;")
    hippo.await_state("SQLFailed")
    failure = hippo.state()
    hippo.edit_script(example.text)
    hippo.await_state("Applied")

    owned = "SELECT classid::regclass FROM pg_shdepend WHERE refobjid = 'shop'::regrole"
    assert failure.startswith(r"SQLFailed: \connect on line 1 failed")
    assert hippo.query(f"{owned} AND deptype = 'o'") == ["pg_namespace"]


def test_script_completes_on_new_primary_after_pod_is_deleted(hippo):
    old = hippo.await_pod("master")
    new = hippo.await_pod("replica")
    hippo.request(record("start") + AWAIT_RELEASE + record("end"))
    until(lambda: runs(hippo, "start", "replica"))

    hippo.kubectl("delete", "pod", old)
    until(lambda: runs(hippo, "start") == [old, new], seconds=SECONDS)
    unfinished = hippo.state()
    hippo.query("INSERT INTO run (step) VALUES ('release')")
    hippo.await_state("Applied")

    assert unfinished.startswith("OutcomeUnknown")
    assert runs(hippo, "end") == [new]


def restart(cluster):
    old = set(map(manifests.uid, cluster.pods()))
    cluster.patch(metadata={"annotations": {"restarted": "1"}})
    until(lambda: old.isdisjoint(map(manifests.uid, cluster.pods())), seconds=SECONDS)


def shut_down_and_start(cluster):
    cluster.patch(shutdown=True)
    until(lambda: not cluster.pods(), seconds=SECONDS)
    cluster.patch(shutdown=False)


@pytest.mark.parametrize("operation", [PgoCluster.switch_over, restart, shut_down_and_start])
def test_applied_script_does_not_run_again(hippo, operation):
    hippo.await_replication()
    rows = hippo.query("TABLE run")
    [job] = hippo.jobs()

    operation(hippo)
    hippo.await_replication()

    assert hippo.state() == APPLIED
    assert list(map(manifests.uid, hippo.jobs())) == [manifests.uid(job)]
    assert hippo.query("TABLE run") == rows


def test_only_operator_has_written_status(hippo):
    managers = 'jsonpath={.metadata.managedFields[?(@.subresource=="status")].manager}'
    found = hippo.kubectl("get", "postgrescluster/hippo", "-o", managers)
    assert found == "postgrescluster-controller"


@pytest.fixture(scope="module")
def rhino(admin):
    """A cluster with the label and spec.databaseInitSQL, whose script starts with an error."""
    cluster = PgoCluster(admin, "rhino")
    cluster.create("Run init SQL", "SELECT FROM missing;\n" + record("field", "rhino"), replicas=1)
    until(lambda: "databaseInitSQL" in cluster.get().get("status", {}), seconds=SECONDS)
    return cluster


def test_spec_field_is_left_to_operator_which_ignores_errors(rhino):
    assert rhino.state() == DEFERRED
    assert rhino.jobs() == []
    assert set(rhino.query("SELECT client FROM run")) == {"psql"}


def test_script_in_both_spec_field_and_annotation_is_not_run_again(rhino):
    rhino.request(record("field", "rhino"))
    rhino.await_state("InvalidSpec")

    assert rhino.state().endswith("remove the annotation")
    assert set(rhino.query("SELECT client FROM run")) == {"psql"}
    assert rhino.get()["status"]["databaseInitSQL"] == "rhino-init-sql"
