"""A PostgresCluster that the real PGO and Patroni run, and what its administrator does with it."""

import json
from dataclasses import dataclass

import yaml

from hooks.initsql.instances import CLUSTER
from hooks.initsql.job import UID
from hooks.initsql.spec import RECORD
from hooks.initsql.status import STATE
from hooks.shared import manifests
from hooks.shared.config_maps import FROM
from hooks.shared.manifests import Manifest
from tests.e2e.node import volumes
from tests.e2e.node.postgres_cluster import NAMESPACE
from tests.support.builders import merged
from tests.support.cluster.administrator import Administrator
from tests.support.docs.pages import INIT_SQL, commands, fenced, section
from tests.support.server.process import until

PREFIX = "postgres-operator.crunchydata.com"
SECONDS = 300
"""How long to wait for the operator and Patroni."""


@dataclass(frozen=True)
class PgoCluster:
    """The cluster of docs/guides/init-sql.md, under any name."""

    admin: Administrator
    name: str
    namespace: str = NAMESPACE

    def create(self, title: str, sql: str, *, replicas: int, **spec: object) -> None:
        """Create the ConfigMap, and the first manifest in a section of the guide."""
        (self.admin.checkout / "init.sql").write_text(sql)
        create_config_map, *_ = commands("Run a script on a cluster", INIT_SQL)
        self.admin.run_shell(create_config_map.replace("hippo", self.name))
        example = fenced(section(INIT_SQL, title), "yaml")[0].text.replace("hippo", self.name)
        claim = volumes.ACCESS | {"resources": {"requests": volumes.SIZE}}
        spec |= {
            "imagePullPolicy": "Never",
            "postgresVersion": 17,
            "instances": [{"replicas": replicas, "dataVolumeClaimSpec": claim}],
        }
        created = [volumes.create(f"{self.name}-{number}") for number in range(replicas)]
        self.admin.apply(*created, merged(yaml.safe_load(example), {"spec": spec}))

    def kubectl(self, *args: str) -> str:
        """Run kubectl in the cluster's namespace."""
        return self.admin.kubectl("-n", self.namespace, *args)

    def get(self) -> Manifest:
        """Return the PostgresCluster."""
        return self.admin.get("postgrescluster", self.name, "-n", self.namespace)

    def patch(self, annotations: Manifest | None = None, **spec: object) -> None:
        """Change annotations and fields of the spec in one request."""
        patch = json.dumps({"metadata": {"annotations": annotations or {}}, "spec": spec})
        self.kubectl("patch", "postgrescluster", self.name, "--type=merge", "-p", patch)

    def edit_script(self, sql: str) -> None:
        """Replace the script in the ConfigMap."""
        patch = json.dumps({"data": {"init.sql": sql}})
        self.kubectl("patch", "configmap", f"{self.name}-init-sql", "-p", patch)

    def request(self, sql: str, **spec: object) -> None:
        """Follow the guide's steps to run a script again; the last one also changes the spec."""
        self.patch({FROM: None})
        until(lambda: not self.jobs() and RECORD not in manifests.annotations(self.get()))
        self.edit_script(sql)
        self.patch({FROM: f"{self.name}-init-sql/init.sql"}, **spec)

    def state(self) -> str:
        """Return the annotation init-sql-state."""
        return manifests.annotations(self.get()).get(STATE, "")

    def await_state(self, reason: str) -> None:
        """Wait until the state has a reason."""
        try:
            until(lambda: self.state().startswith(f"{reason}:"), seconds=SECONDS)
        except TimeoutError as error:
            error.add_note(f"{self.state()}\n{self.kubectl('get', 'pods,jobs,events')}")
            raise

    def jobs(self) -> list[Manifest]:
        """Return the init SQL Jobs."""
        return self._list("jobs", f"{UID}={manifests.uid(self.get())}")

    def pods(self) -> list[Manifest]:
        """Return the Pods of the instances."""
        return self._list("pods", f"{CLUSTER}={self.name}")

    def await_pod(self, role: str) -> str:
        """Wait for a ready Pod with the role label `master` or `replica`, and return its name."""
        names: list[str] = []

        def find() -> list[str]:
            pods = self._list("pods", f"{CLUSTER}={self.name},{PREFIX}/role={role}")
            names.extend(manifests.name(pod) for pod in pods if _is_ready(pod))
            return names

        until(find, seconds=SECONDS)
        return names[0]

    def switch_over(self) -> None:
        """Promote the replica, and wait until it is the primary."""
        replica = self.await_pod("replica")
        self.patch({f"{PREFIX}/trigger-switchover": "1"}, patroni={"switchover": {"enabled": True}})
        until(lambda: self.await_pod("master") == replica, seconds=SECONDS)

    def query(self, sql: str, *, role: str = "master") -> list[str]:
        """Return the rows of a query in the database that is named after the cluster."""
        psql = ("psql", "-XAtc", sql, self.name)
        return self.kubectl("exec", self.await_pod(role), "-c", "database", "--", *psql).split()

    def await_replication(self) -> None:
        """Wait until the replica has everything that is committed."""
        self.await_pod("replica")
        replayed = "SELECT replay_lsn >= pg_current_wal_flush_lsn() FROM pg_stat_replication"
        until(lambda: self.query(replayed) == ["t"])

    def _list(self, kind: str, selector: str) -> list[Manifest]:
        found: list[Manifest] = self.admin.get(kind, "-n", self.namespace, "-l", selector)["items"]
        return found


def _is_ready(pod: Manifest) -> bool:
    return manifests.condition(pod, "Ready").get("status") == "True" and not manifests.deleting(pod)
