"""The demo environment with helpers to create Tenants and to call the hooks without HTTP.

PostgreSQL, OpenBao and the controller are real; the Kubernetes API and External Secrets are
simulated. The API simulator runs in this process, so its time is included on both sides of every
comparison.
"""

import copy
import json
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

from bench.client import Call
from hooks.account.spec import Config
from hooks.clients import Services
from hooks.clients.druid import DruidClusters
from hooks.clients.kubernetes import connect
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.clients.postgres import PostgresServers
from hooks.core import contract
from hooks.core.contract import Request, Response
from hooks.core.deadline import Deadline
from hooks.shared import manifests
from hooks.shared.manifests import LAST_APPLIED, Manifest
from hooks.tenant.hooks import TenantHooks
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.samples import localized
from hooks_demo.sandbox import BASE_PATH, NAMESPACE, STORE, Choices, Sandbox, started
from hooks_demo.servers.openbao import MOUNT
from hooks_demo.shipped import controllers
from metalocal.cluster.interface import Change
from metalocal.cluster.kinds import ApiKind
from metalocal.metacontroller.writes import controller_reference

API_VERSION = "database.ddupan.top/v1alpha1"
INSTANCES = ApiKind(API_VERSION, "PostgreSQLInstance", "postgresqlinstances", namespaced=False)
TENANTS = ApiKind(API_VERSION, "PostgreSQLTenant", "postgresqltenants", namespaced=True)
INSTANCE = "shared"
CONTROLLER = "postgresqltenants.database.ddupan.top"
FINALIZER = f"metacontroller.io/compositecontroller-{CONTROLLER}"
PER_NAMESPACE = 20
READY_SECONDS = 600.0


class Testbed:
    """A demo environment with one Ready Instance."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.config = Config(
            controller_namespace=NAMESPACE,
            mount=MOUNT,
            base_path=BASE_PATH,
            consumer_address=sandbox.openbao.address,
            store_name=STORE,
            store_kind="SecretStore",
            refresh_seconds=3600,
            authorities=sandbox.authority.ca_file.read_text,
        )
        self.hooks = TenantHooks(self.config, lambda _action, _outcome: None)
        self.token_file = sandbox.directory / "openbao-token"
        self._kubernetes = connect(sandbox.kubeconfig)
        self._postgres = PostgresServers(ca_file=sandbox.authority.ca_file)
        self._credentials = OpenBao(
            address=sandbox.openbao.address,
            mount=MOUNT,
            auth=TokenFile(self.token_file),
            ca_file=sandbox.authority.ca_file,
        )
        self._controller = next(
            manifest for manifest in controllers() if manifests.name(manifest) == CONTROLLER
        )
        for manifest in localized([_instance()], sandbox.local_server, NAMESPACE):
            sandbox.cluster.apply(manifest)
        sandbox.runner.settle()

    def services(self) -> Services:
        """Return the clients for one request, configured as in the controller."""
        deadline = Deadline(20)
        return Services(
            kubernetes=self._kubernetes.bind(deadline),
            postgres=self._postgres.bind(deadline),
            credentials=self._credentials.bind(deadline),
            druid=DruidClusters().bind(deadline),
            deadline=deadline,
            now=datetime.now(UTC),  # noqa: TID251  the clock of the hooks under measurement
        )

    def create(self, number: int) -> Manifest:
        """Create a Tenant that has Metacontroller's finalizer but has not been synced."""
        namespace = f"team-{number // PER_NAMESPACE}"
        self.sandbox.cluster.apply(
            {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}
        )
        return self.sandbox.cluster.create(
            {
                "apiVersion": API_VERSION,
                "kind": TENANTS.kind,
                "metadata": {
                    "name": f"tenant{number}",
                    "namespace": namespace,
                    "finalizers": [FINALIZER],
                },
                "spec": {"instanceRef": INSTANCE, "deletionPolicy": "Delete"},
            }
        )

    @contextmanager
    def reconciling(self) -> Iterator[None]:
        """Run the simulated Metacontroller and External Secrets in the background."""
        parts = (self.sandbox.runner, self.sandbox.projector)
        for part in parts:
            part.start()
        try:
            yield
        finally:
            for part in parts:
                part.stop()

    def populate(self, numbers: Sequence[int]) -> list[Manifest]:
        """Provision Tenants, running the simulated controllers only for that time."""
        with self.reconciling():
            return self.provision(numbers)

    def provision(self, numbers: Sequence[int]) -> list[Manifest]:
        """Create Tenants and wait until they are Ready. Requires `reconciling`."""
        ready: set[str] = set()
        progress = threading.Event()

        def on_change(_change: Change, obj: Manifest, /) -> None:
            if is_ready(obj):
                ready.add(manifests.uid(obj))
                progress.set()

        unsubscribe = self.sandbox.cluster.subscribe(on_change)
        wanted = {manifests.uid(self.create(number)) for number in numbers}
        while not wanted <= ready:
            assert progress.wait(READY_SECONDS), f"{len(wanted - ready)} Tenants are not Ready"
            progress.clear()
        unsubscribe()
        found = self.sandbox.cluster.list(TENANTS)
        return [tenant for tenant in found if manifests.uid(tenant) in wanted]

    def live(self, tenant: Manifest) -> Manifest:
        """Return the current version of a Tenant."""
        namespace, name = manifests.namespace(tenant), manifests.name(tenant)
        return self.sandbox.cluster.get(TENANTS, namespace, name) or {}

    def hook_request(self, tenant: Manifest, *, finalizing: bool = False) -> Manifest:
        """Return the request that Metacontroller would send for a Tenant now."""
        cluster, namespace = self.sandbox.cluster, manifests.namespace(tenant)
        children = {
            f"{namespace}/{manifests.name(child)}": child
            for child in cluster.list(EXTERNAL_SECRET, namespace)
            if manifests.controller_uid(child) == manifests.uid(tenant)
        }
        return {
            "controller": self._controller,
            "parent": self.live(tenant),
            "children": {f"{EXTERNAL_SECRET.kind}.{EXTERNAL_SECRET.api_version}": children},
            "related": {
                f"{INSTANCES.kind}.{INSTANCES.api_version}": {
                    INSTANCE: cluster.get(INSTANCES, None, INSTANCE)
                }
            },
            "finalizing": finalizing,
        }

    def call(self, tenant: Manifest, hook: str = "sync") -> Call:
        """Return the HTTP request for a hook and the current version of a Tenant."""
        document = self.hook_request(tenant, finalizing=hook == "finalize")
        return Call(f"/tenant/{hook}", encode(document))

    def handle(self, body: bytes) -> Response:
        """Parse and handle a sync request in this process."""
        request = contract.parse(body)
        return self.sync(request, self.services())

    def sync(self, request: Request, services: Services) -> Response:
        """Run the sync hook, then validate and serialize its response."""
        response = self.hooks.sync(request, services)
        contract.render(response, kinds=self.hooks.children, finalizing=False)
        return response

    def apply(self, tenant: Manifest, response: Response) -> None:
        """Write children and status as Metacontroller does."""
        parent, cluster = self.live(tenant), self.sandbox.cluster
        for child in response.children:
            name = manifests.name(child)
            if cluster.get(EXTERNAL_SECRET, manifests.namespace(parent), name) is None:
                cluster.create(_with_owner(child, parent))
        cluster.replace_status(parent | {"status": response.status})


@contextmanager
def start_testbed(directory: Path, **settings: str) -> Iterator[Testbed]:
    """Start an environment whose simulated controllers run only on demand."""
    directory.mkdir()
    # Autovacuum's writes would be counted as the controller's.
    postgres = {"autovacuum": "off"}
    with started(directory, Choices(), live=False, postgres=postgres, **settings) as sandbox:
        yield Testbed(sandbox)


def encode(document: Manifest) -> bytes:
    """Serialize to compact JSON, as Go does."""
    return json.dumps(document, separators=(",", ":"), ensure_ascii=False).encode()


def is_ready(tenant: Manifest) -> bool:
    """Return whether a Tenant is Ready."""
    return manifests.condition(tenant, "Ready").get("status") == "True"


def until_ready(calls: int, step: Callable[[], Response]) -> int:
    """Repeat a step until its response is Ready; return the number of calls."""
    for count in range(1, calls + 1):
        if is_ready({"status": step().status}):
            return count
    raise AssertionError(f"not Ready after {calls} calls")


def _instance() -> Manifest:
    return {
        "apiVersion": API_VERSION,
        "kind": INSTANCES.kind,
        "metadata": {"name": INSTANCE},
        "spec": {
            "endpoint": {"host": "replaced", "hostaddr": "192.0.2.1", "sslMode": "verify-full"},
            "adminCredentialRef": {"name": "shared-admin"},
        },
    }


def _with_owner(child: Manifest, parent: Manifest) -> Manifest:
    owned = copy.deepcopy(child)
    owned["metadata"].setdefault("annotations", {})[LAST_APPLIED] = json.dumps(child)
    owned["metadata"]["ownerReferences"] = [controller_reference(parent)]
    return owned
