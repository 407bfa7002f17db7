"""Test environment for init SQL: a PostgresCluster with real servers, hooks, runner and Jobs."""

import json
import threading
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from werkzeug.serving import WSGIRequestHandler, make_server

from hooks.clients.kubernetes import connect
from hooks.core.events import Events
from hooks.initsql.hooks import InitSqlHooks
from hooks.initsql.job import Config
from hooks.initsql.status import STATE
from hooks.serving.app import create_app
from hooks.serving.telemetry import Metrics
from hooks.shared import manifests
from hooks_demo.pods.exec_service import ExecService
from hooks_demo.pods.jobs import Jobs
from hooks_demo.pods.postgres import MemberServer, PodContext, PostgresPod
from hooks_demo.pods.postgres import Role as MemberRole
from hooks_demo.pods.postgres_clusters import POSTGRES_CLUSTER
from hooks_demo.shipped import controllers, crds
from metalocal.cluster.kinds import CONFIG_MAP, JOB, ROLE, ROLE_BINDING, SERVICE_ACCOUNT
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from metalocal.metacontroller.queue import Time
from metalocal.metacontroller.runner import Runner
from metalocal.metacontroller.webhook import HookConnection
from metalocal.tests.helpers import NOW
from tests.support.events import RecordedEvents
from tests.support.results import Status
from tests.support.server import stubs

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import datetime
    from pathlib import Path

    from hooks.clients import Services
    from hooks.core.deadline import Deadline
    from hooks.shared.manifests import Manifest
    from hooks_demo.servers.certificates import Authority
    from metalocal.cluster.kinds import ApiKind

TEAM, HIPPO, SOURCE = "team-a", "hippo", "hippo-init-sql"
LABELS = {"database.ddupan.top/init-sql": "enabled"}
CONFIG = Config(
    image="registry.example.com/database-hooks:1",
    pull_policy="IfNotPresent",
    pull_secrets=(),
    deadline_seconds=120,
    cpu="100m",
    memory="256Mi",
)
OURS = (JOB, SERVICE_ACCOUNT, ROLE, ROLE_BINDING)


class _Quiet(WSGIRequestHandler):
    def log_request(self, *_: object) -> None:
        pass


@dataclass
class InitSqlEnvironment:
    """The components run only in `settle`, and time advances only when it is skipped."""

    authority: Authority
    directory: Path
    definitions: Sequence[Manifest] = field(default_factory=crds)

    def __post_init__(self) -> None:
        self.time = Time(lambda: 0.0)
        self.events = RecordedEvents()
        self.hooks = InitSqlHooks(CONFIG, lambda _action, _outcome: None)
        self.cluster = MemoryCluster(self.definitions, self.now, namespaces=("default", TEAM))
        certificate = self.authority.issue("kubernetes", ips=["127.0.0.1"])
        self.execs = ExecService(self.cluster)
        self.api = ApiServer(
            self.cluster,
            tls=certificate.context(),
            ca_file=self.authority.ca_file,
        )
        self.api.upgrade = self.execs.upgrade
        self.api.__enter__()
        self._kubernetes = connect(self.api.kubeconfig(self.directory / "kubeconfig"))
        files = self.directory / "jobs"
        files.mkdir()
        self.jobs = Jobs(self.cluster, self.api, files, self.now)
        self._app = self._serve()
        init_sql = [one for one in controllers() if "init-sql" in manifests.name(one)]
        url = f"http://127.0.0.1:{self._app.server_port}"
        self.runner = Runner(
            self.cluster, init_sql, connect=HookConnection(url, stubs.TOKEN), time=self.time
        )

    def close(self) -> None:
        self.jobs.stop()
        if self.runner.crash is None:
            self.runner.stop()
        self._app.shutdown()
        self._thread.join()
        self._app.server_close()
        self.api.close()
        self.execs.close()

    def now(self) -> datetime:
        return NOW + timedelta(seconds=int(self.time.now()))

    def member(
        self, server: MemberServer, instance: str = "instance1-abcd", role: MemberRole = "primary"
    ) -> PostgresPod:
        """Create the Pod of a server."""
        context = PodContext(self.cluster, self.execs, lambda: f"{self.now():%Y-%m-%dT%H:%M:%SZ}")
        return PostgresPod(context, server, owner=(TEAM, HIPPO), instance=instance, role=role)

    def request_sql(self, sql: str, *, annotations: Manifest | None = None) -> Manifest:
        """Create the ConfigMap and a cluster that requests it, in its spec or by annotation."""
        self.write(sql)
        spec = {"databaseInitSQL": {"name": SOURCE, "key": "init.sql"}}
        meta = {
            "name": HIPPO,
            "namespace": TEAM,
            "labels": LABELS,
            "annotations": annotations or {},
        }
        return self.cluster.create(
            {
                "apiVersion": POSTGRES_CLUSTER.api_version,
                "kind": "PostgresCluster",
                "metadata": meta,
                "spec": {} if annotations else spec,
            }
        )

    def write(self, sql: str, key: str = "init.sql") -> None:
        """Create or replace the ConfigMap."""
        meta = {"name": SOURCE, "namespace": TEAM}
        obj = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {key: sql}}
        if self.cluster.get(CONFIG_MAP, TEAM, SOURCE) is None:
            self.cluster.create(obj)
        else:
            self.cluster.replace(obj)

    def settle(self, *, within: float = 0.0) -> None:
        """Run Metacontroller and the Jobs until both are idle."""
        self.runner.settle(within=within)
        while self.jobs.settle():
            self.runner.settle()

    def change(self, **fields: Any) -> Manifest:
        return self.cluster.replace(self.hippo() | fields)

    def hippo(self) -> Manifest:
        found = self.cluster.get(POSTGRES_CLUSTER, TEAM, HIPPO)
        assert found is not None
        return found

    def record(self) -> str | None:
        """Return status.databaseInitSQL."""
        found: str | None = (self.hippo().get("status") or {}).get("databaseInitSQL")
        return found

    def state(self) -> Status:
        """Return the reason and message of the state annotation."""
        reason, _, message = manifests.annotations(self.hippo()).get(STATE, "").partition(": ")
        return Status(reason, message)

    def names_of(self, kind: ApiKind) -> list[str]:
        return [manifests.name(obj) for obj in self.cluster.list(kind, TEAM)]

    def visible(self) -> str:
        """Return all objects other than ConfigMaps, and the Jobs' logs, as one text."""
        objects = [obj for kind in self.cluster.kinds for obj in self.cluster.list(kind)]
        others = [obj for obj in objects if obj["kind"] != CONFIG_MAP.kind]
        return json.dumps(others) + self.jobs.logs()

    def services(self, deadline: Deadline) -> Services:
        """Return the clients for one request."""
        kubernetes = self._kubernetes.bind(deadline)
        events = Events(self.events)
        return replace(
            stubs.services(deadline), kubernetes=kubernetes, now=self.now(), events=events
        )

    def _serve(self) -> Any:
        app = create_app([self.hooks], self.services, tokens=stubs.tokens, metrics=Metrics())
        server = make_server("127.0.0.1", 0, app, threaded=True, request_handler=_Quiet)
        self._thread = threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True)
        self._thread.start()
        return server
