"""Attacks by a user who can create ConfigMaps and PostgresClusters in one namespace."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from hooks.initsql.status import STATE
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.pods.postgres import MemberServer
from hooks_demo.pods.postgres_clusters import POSTGRES_CLUSTER
from metalocal.cluster.kinds import CONFIG_MAP, ApiError
from tests.support.demo import DemoEnvironment
from tests.support.results import Status
from tests.support.server.forged_requests import post
from tests.support.server.process import workers

pytestmark = [pytest.mark.servers, pytest.mark.exhaustive]

TEAM, OTHERS = "strangers", "victims"


class Attacker:
    """A user who owns a PostgresCluster and edits its ConfigMap."""

    def __init__(self, shared_env: DemoEnvironment, namespace: str, name: str) -> None:
        self.shared_env, self.namespace, self.name = shared_env, namespace, name

    def run(self, sql: str) -> None:
        """Run the SQL as a new request."""
        self._apply_cluster({})
        meta = {"name": self.name, "namespace": self.namespace}
        held = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta}
        with suppress(ApiError):
            self.shared_env.sandbox.cluster.delete(CONFIG_MAP, self.namespace, self.name)
        self.shared_env.sandbox.cluster.create(held | {"data": {"init.sql": sql}})
        self._apply_cluster({"databaseInitSQL": {"name": self.name, "key": "init.sql"}})

    def _apply_cluster(self, spec: Manifest) -> None:
        labels = {"database.ddupan.top/init-sql": "enabled"}
        meta = {"name": self.name, "namespace": self.namespace, "labels": labels}
        cluster = {"apiVersion": POSTGRES_CLUSTER.api_version, "kind": POSTGRES_CLUSTER.kind}
        self.shared_env.sandbox.cluster.apply(cluster | {"metadata": meta, "spec": spec})
        self.shared_env.pods.clusters.settle()
        self.shared_env.settle()
        while self.shared_env.pods.jobs.settle():
            self.shared_env.settle()

    def state(self) -> Status:
        found = self.shared_env.get(POSTGRES_CLUSTER, self.namespace, self.name)
        reason, _, message = manifests.annotations(found)[STATE].partition(": ")
        return Status(reason, message)

    @property
    def server(self) -> MemberServer:
        return self.shared_env.pods.clusters.member(self.namespace, self.name).server


@pytest.fixture(scope="module")
def attacker(shared_env: DemoEnvironment) -> Iterator[Attacker]:
    for namespace in (TEAM, OTHERS):
        meta = {"name": namespace}
        shared_env.sandbox.cluster.apply(
            {"apiVersion": "v1", "kind": "Namespace", "metadata": meta}
        )
    found = Attacker(shared_env, TEAM, "hippo")
    yield found
    shared_env.sandbox.cluster.delete(POSTGRES_CLUSTER, TEAM, "hippo")
    shared_env.pods.clusters.settle()


def memory(pid: int, line: str) -> int:
    """Return a memory field of /proc/PID/status, in MiB."""
    status = Path(f"/proc/{pid}/status").read_text()
    return int(status.partition(f"{line}:")[2].split()[0]) // 1024


def test_long_sql_literal_uses_bounded_memory(
    shared_env: DemoEnvironment, attacker: Attacker
) -> None:
    (worker,) = workers(shared_env.sandbox.app.pid)
    attacker.run("SELECT 1;")
    Path(f"/proc/{worker}/clear_refs").write_text("5")  # the peak is counted from here
    before = memory(worker, "VmRSS")

    attacker.run(f"SELECT length('{'x' * 1_000_000}');")
    assert attacker.state().reason == "Applied"

    assert memory(worker, "VmHWM") - before < 30


def test_failed_sql_is_reported_despite_on_error_stop_off(attacker: Attacker) -> None:
    attacker.run(
        "\\set ON_ERROR_STOP off\n\\! printf noise >&2\nCREATE TABLE t (n nothing);\nSELECT 1;"
    )
    reason, message = attacker.state()
    assert reason == "SQLFailed"
    assert "line 3 failed: undefined_object" in message


def test_same_name_cluster_in_another_namespace_is_unaffected(
    shared_env: DemoEnvironment, attacker: Attacker
) -> None:
    victim = Attacker(shared_env, OTHERS, "hippo")
    victim.run("CREATE TABLE orders ();")
    assert victim.state().reason == "Applied"

    attacker.run("DROP TABLE IF EXISTS orders; CREATE TABLE t ();")

    assert victim.server.sql("SELECT to_regclass('orders'), to_regclass('t')") == [("orders", None)]
    assert victim.state().reason == "Applied"


@pytest.mark.usefixtures("attacker")
def test_forged_request_does_not_reveal_config_map_existence(shared_env: DemoEnvironment) -> None:
    """Without HTTPS, the hook token can be read from the network."""
    sandbox = shared_env.sandbox
    meta = {"name": "inner", "namespace": OTHERS}
    held = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"k": "v"}}
    sandbox.cluster.apply(held)

    def request_sql(name: str) -> Manifest:
        about = {"name": "forged", "namespace": OTHERS, "uid": "1", "generation": 1}
        parent = {
            "apiVersion": POSTGRES_CLUSTER.api_version,
            "kind": POSTGRES_CLUSTER.kind,
            "metadata": about,
            "spec": {"databaseInitSQL": {"name": name, "key": "init.sql"}},
        }
        body = {"controller": {}, "object": parent, "attachments": {}, "related": {}}
        response = post(shared_env, "initsql/sync", body | {"finalizing": False})
        assert response.status_code == 200
        found: Manifest = response.json()
        return found

    for_existing = request_sql("inner")
    for_missing = request_sql("missing")
    assert for_existing == for_missing
