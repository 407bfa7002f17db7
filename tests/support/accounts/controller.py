"""Tenant test environment: real PostgreSQL and OpenBao, fake API server and External Secrets.

The hooks are called directly, so that a test can inject faults into their clients. Responses are
applied as Metacontroller would: the status is replaced, and children are created or updated.
"""

import json
import time
import uuid
from collections.abc import Callable
from contextlib import nullcontext
from copy import deepcopy
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import NamedTuple, Self

import requests

from hooks.clients import Services
from hooks.clients.druid import DruidClusters
from hooks.clients.kubernetes import account
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.clients.postgres import PostgresServers
from hooks.commands.onboard import controller_policy, reader_policy
from hooks.core.contract import Request, Response, render
from hooks.core.deadline import Deadline
from hooks.core.events import Events
from hooks.core.options import PREFIX
from hooks.instance.hooks import InstanceHooks
from hooks.instance.spec import Config as InstanceConfig
from hooks.login.hooks import LoginHooks
from hooks.shared import manifests
from hooks.shared.manifests import LAST_APPLIED, Manifest
from hooks.tenant.hooks import TenantHooks
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.external_secrets.controller import KvStore, Projector
from hooks_demo.samples import LocalServer, localized
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from hooks_demo.servers.postgres import Credentials, PostgresServer
from hooks_demo.shipped import crds
from metalocal.cluster.kinds import SECRET, ApiKind
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from tests.support.builders import (
    CONFIG,
    INSTANCE_FINALIZER,
    TENANT_FINALIZER,
    instance,
    merged,
    tenant,
)
from tests.support.events import RecordedEvents
from tests.support.hook_calls import sync_or_finalize
from tests.support.kubernetes import DirectReads

GROUP = "database.ddupan.top/v1alpha1"
INSTANCES = ApiKind(GROUP, "PostgreSQLInstance", "postgresqlinstances", namespaced=False)
TENANTS = ApiKind(GROUP, "PostgreSQLTenant", "postgresqltenants", namespaced=True)
LOGINS = ApiKind(GROUP, "PostgreSQLLogin", "postgresqllogins", namespaced=True)
FINALIZERS = {
    kind.kind: f"metacontroller.io/compositecontroller-{kind.plural}.database.ddupan.top"
    for kind in (INSTANCES, TENANTS, LOGINS)
}
KINDS = {kind.kind: kind for kind in (INSTANCES, TENANTS, LOGINS)}
NAMESPACE = "team-a"
BASE = "postgresql"
SCHEMA = "tenant_registry"


class Effect(NamedTuple):
    """A write that the hooks reported."""

    action: object
    outcome: str


@dataclass(frozen=True)
class _ConnectedStore(KvStore):
    """Saves a TLS handshake for each read of the simulated External Secrets."""

    session: requests.Session

    def _connect(self):
        return nullcontext(self.session)


class Controller:
    """Calls the hooks of Instances, Tenants and logins, as Metacontroller does."""

    def __init__(  # noqa: PLR0913  the optional ones are the controller's settings
        self,
        postgres: PostgresServer,
        openbao: OpenBaoServer,
        authority: Authority,
        directory: Path,
        *,
        sweep_seconds: float = 600,
        schema: str = SCHEMA,
        base_path: str = BASE,
    ) -> None:
        self.postgres = postgres
        self.openbao = openbao
        self.directory = directory
        self.name = f"t{uuid.uuid4().hex[:10]}"
        self.now = datetime.now(UTC)  # noqa: TID251  where the test's clock starts
        self.effects: list[Effect] = []
        self.events = RecordedEvents()
        self.base_path = base_path
        self.config = replace(
            CONFIG, mount=MOUNT, base_path=base_path, consumer_address=openbao.address
        )
        self.cluster = MemoryCluster(
            crds(), clock=lambda: self.now, namespaces=("default", "database-hooks", NAMESPACE)
        )
        self.tenants = TenantHooks(self.config, self._record_effect)
        self.logins = LoginHooks(self.config, self._record_effect)
        self.instances = InstanceHooks(
            InstanceConfig("database-hooks", sweep_seconds, self.config.authorities),
            self._record_effect,
        )
        self.api = ApiServer(
            self.cluster,
            tls=authority.issue("kubernetes", dns=["localhost"], ips=["127.0.0.1"]).context(),
            ca_file=authority.ca_file,
            token="a-token",
        ).__enter__()
        kubeconfig = self.api.kubeconfig(directory / "kubeconfig")
        self._kubernetes = DirectReads(account.find(kubeconfig), self.api)
        self._new_servers = partial(PostgresServers, ca_file=authority.ca_file, schema=schema)
        self._servers = self._new_servers()
        self._store = OpenBao(
            address=openbao.address,
            mount=MOUNT,
            auth=TokenFile(
                _file(directory / "token", openbao.token(controller_policy(MOUNT, base_path)))
            ),
            ca_file=authority.ca_file,
        )
        self.reader = _file(directory / "reader", openbao.token(reader_policy(MOUNT, base_path)))
        self._reads = requests.Session()
        store = _ConnectedStore(openbao.address, MOUNT, self.reader, authority.ca_file, self._reads)
        self.projector = Projector(self.cluster, store, lambda: self.now)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._servers.idle.close()
        self._reads.close()
        self.api.close()

    def _record_effect(self, action: object, outcome: str) -> None:
        self.effects.append(Effect(action, outcome))

    def services(
        self, seconds: float = 20, *, clock: Callable[[], float] = time.monotonic
    ) -> Services:
        """Return the clients for one request."""
        deadline = Deadline(seconds, clock=clock)
        return Services(
            kubernetes=self._kubernetes.bind(deadline),
            postgres=self._servers.bind(deadline),
            credentials=self._store.bind(deadline),
            druid=DruidClusters().bind(deadline),
            deadline=deadline,
            now=self.now,
            events=Events(self.events),
        )

    def trust(self, ca_file: Path) -> None:
        """Verify the servers with another CA file."""
        self._servers.ca_file = ca_file

    def restart(self) -> None:
        """Discard the PostgreSQL client's idle sessions and caches, as a restart does."""
        self._servers.idle.close()
        self._servers = self._new_servers()

    def wait(self, seconds: float) -> None:
        """Advance the clock of the hooks and the simulators."""
        self.now += timedelta(seconds=seconds)

    # The Instance

    def make_instance(
        self, *, name: str = "shared", login: Credentials | None = None, **endpoint: object
    ) -> Manifest:
        """Create an Instance for the server and sync it; `login` is its admin role."""
        bare = instance(metadata={"name": name, "uid": None, "generation": None}, status=None)
        bare["metadata"]["finalizers"] = [INSTANCE_FINALIZER]
        server = self.postgres
        admin = login or self.postgres.admin
        local = LocalServer(server.host, server.hostaddr, server.port, admin.name, admin.password)
        for manifest in localized([bare], local, "database-hooks"):
            if manifest["kind"] == bare["kind"]:
                manifest["spec"]["endpoint"] |= endpoint
            self.cluster.apply(manifest)
        self._servers.idle.close()  # or Tenants would keep the previous admin role for a minute
        self.sync_instance(name)
        return self.get(INSTANCES, name)

    def sync_instance(self, name: str = "shared") -> Response:
        """Sync the Instance and write its status."""
        parent = self.get(INSTANCES, name)
        request = _request(parent, {}, INSTANCE_FINALIZER, finalizing=manifests.deleting(parent))
        response = sync_or_finalize(self.instances, request, self.services())
        self._write_status(parent, response)
        return response

    # Tenants

    def make_tenant(self, name: str = "", **spec: object) -> Manifest:
        """Create a Tenant, with the finalizer that Metacontroller adds before the first sync."""
        manifest = tenant(metadata={"name": name or self.name, "uid": None, "generation": None})
        manifest["spec"] |= spec
        manifest["metadata"]["finalizers"] = [TENANT_FINALIZER]
        return self.cluster.create(manifest)

    def make_login(self, name: str = "reader", **spec: object) -> Manifest:
        """Create a PostgreSQLLogin for the test's Tenant."""
        return self.cluster.create(
            {
                "apiVersion": GROUP,
                "kind": LOGINS.kind,
                "metadata": {
                    "name": name,
                    "namespace": NAMESPACE,
                    "finalizers": [FINALIZERS[LOGINS.kind]],
                },
                "spec": {"tenantRef": self.name, **spec},
            }
        )

    def edit(self, name: str = "", **spec: object) -> Manifest:
        """Edit a Tenant's spec; None removes a field."""
        parent = self.tenant(name)
        return self.cluster.replace(merged(parent, {"spec": spec}))

    def annotate(self, name: str = "", *, kind: ApiKind = TENANTS, **options: str | None) -> None:
        """Set annotations, such as rotate_every="30d"; None removes one."""
        found = self.get(kind, name or self.name, NAMESPACE if kind.namespaced else None)
        changes = {PREFIX + key.replace("_", "-"): value for key, value in options.items()}
        found["metadata"]["annotations"] = merged(dict(manifests.annotations(found)), changes)
        self.cluster.replace(found)

    def request_sync(self, value: str, kind: ApiKind = TENANTS, name: str = "") -> None:
        """Set the annotation that `kubectl hooks sync` sets."""
        found = self.get(kind, name or self.name, NAMESPACE if kind.namespaced else None)
        annotations = {"sync-requested-at": value}
        self.cluster.replace(merged(found, {"metadata": {"annotations": annotations}}))

    def tenant(self, name: str = "") -> Manifest:
        """Return a Tenant as it is now."""
        return self.get(TENANTS, name or self.name, NAMESPACE)

    def sync(
        self,
        name: str = "",
        *,
        wrap: Callable[[Services], Services] = lambda services: services,
        parent: Manifest | None = None,
        kind: ApiKind = TENANTS,
    ) -> Response:
        """Call sync or finalize as Metacontroller would, and apply the response."""
        parent = parent or self.get(kind, name or self.name, NAMESPACE)
        response = self.call(parent, wrap(self.services()))
        self._apply(parent, response)
        return response

    def call(self, parent: Manifest, services: Services | None = None) -> Response:
        """Call sync or finalize, without applying the response."""
        deleting = manifests.deleting(parent)
        finalizer = FINALIZERS[parent["kind"]]
        request = _request(parent, self._children(parent), finalizer, finalizing=deleting)
        hooks = self.logins if parent["kind"] == LOGINS.kind else self.tenants
        response = sync_or_finalize(hooks, request, services or self.services())
        render(response, kinds=hooks.children, finalizing=deleting)
        is_gone = response.finalized or "problem" in response.logged  # see `call_hook`
        assert is_gone or response.recheck > 0, "Metacontroller's own resync is hours away"
        return response

    def settle(self, name: str = "", *, calls: int = 12, kind: ApiKind = TENANTS) -> None:
        """Sync and project until the object is Ready, deleted or unchanging."""
        before: object = None
        unchanged = 0
        for _ in range(calls):
            if self.is_deleted(name, kind=kind):
                return
            self.sync(name, kind=kind)
            self.project()
            current = self.cluster.get(kind, NAMESPACE, name or self.name)
            state = (current, self.cluster.list(EXTERNAL_SECRET), self.cluster.list(SECRET))
            # Several syncs may change nothing, for example during a DROP on a busy machine.
            unchanged = unchanged + 1 if state == before else 0
            if current is not None and (
                _ready(current) == "True" or unchanged >= _max_unchanged_syncs(current)
            ):
                return
            before = state

    def is_deleted(self, name: str = "", *, kind: ApiKind = TENANTS) -> bool:
        """Return whether an object, by default the test's Tenant, does not exist."""
        return self.cluster.get(kind, NAMESPACE, name or self.name) is None

    def delete(self, name: str = "") -> None:
        """Request the deletion of a Tenant."""
        self.cluster.delete(TENANTS, NAMESPACE, name or self.name)

    def project(self) -> None:
        """Run the simulated External Secrets."""
        self.projector.reconcile_all()

    def get(self, kind: ApiKind, name: str, namespace: str | None = None) -> Manifest:
        """Return an object that must exist."""
        found = self.cluster.get(kind, namespace, name)
        assert found is not None, name
        return found

    def ready(self, name: str = "") -> Manifest:
        """Return the Ready condition of a Tenant."""
        return manifests.condition(self.tenant(name), "Ready")

    # Applying a response, as Metacontroller does

    def _children(self, parent: Manifest) -> dict[str, Manifest]:
        owned = [
            child
            for child in self.cluster.list(EXTERNAL_SECRET)
            if manifests.controller_uid(child) == manifests.uid(parent)
        ]
        return {f"{NAMESPACE}/{manifests.name(child)}": child for child in owned}

    def _apply(self, parent: Manifest, response: Response) -> None:
        if response.finalized:
            live = self.get(KINDS[parent["kind"]], manifests.name(parent), NAMESPACE)
            live["metadata"]["finalizers"] = []
            self.cluster.replace(live)
            return
        desired = {manifests.name(child): child for child in response.children}
        for child in self._children(parent).values():
            if manifests.name(child) not in desired:
                self.cluster.delete(EXTERNAL_SECRET, NAMESPACE, manifests.name(child))
        for child in desired.values():
            self._apply_child(parent, child)
        self._write_status(parent, response)

    def _apply_child(self, parent: Manifest, child: Manifest) -> None:
        manifest = deepcopy(child)
        manifest["metadata"].setdefault("annotations", {})[LAST_APPLIED] = json.dumps(child)
        manifest["metadata"]["ownerReferences"] = [
            {
                "apiVersion": parent["apiVersion"],
                "kind": parent["kind"],
                "name": manifests.name(parent),
                "uid": manifests.uid(parent),
                "controller": True,
                "blockOwnerDeletion": True,
            }
        ]
        live = self.cluster.get(EXTERNAL_SECRET, NAMESPACE, manifests.name(child))
        if live is None:
            self.cluster.create(manifest)
        elif manifests.controller_uid(live) == manifests.uid(parent):
            applied = json.loads(manifests.annotations(live).get(LAST_APPLIED, "{}"))
            updated = merged(merged(live, _removed(applied, child)), manifest)
            if updated != live:
                self.cluster.replace(updated)

    def _write_status(self, parent: Manifest, response: Response) -> None:
        live = self.cluster.get(
            KINDS[parent["kind"]],
            manifests.namespace(parent) or None,
            manifests.name(parent),
        )
        is_same = live is not None and manifests.uid(live) == manifests.uid(parent)
        if is_same and live.get("status") != response.status:
            self.cluster.replace_status(live | {"status": response.status})


def _removed(before: Manifest, after: Manifest) -> Manifest:
    """Return the merge patch that removes the fields that a hook no longer sends."""
    nested = (key for key in before.keys() & after.keys() if isinstance(before[key], dict))
    patches = {key: _removed(before[key], after[key]) for key in nested}
    return dict.fromkeys(before.keys() - after.keys()) | {k: v for k, v in patches.items() if v}


def _max_unchanged_syncs(tenant: Manifest) -> int:
    return 3 if manifests.deleting(tenant) or _ready(tenant) == "Unknown" else 1


def _ready(manifest: Manifest) -> str:
    return str(manifests.condition(manifest, "Ready").get("status"))


def _request(
    parent: Manifest, children: dict[str, Manifest], finalizer: str, *, finalizing: bool = False
) -> Request:
    return Request(
        parent=parent,
        children={"ExternalSecret.external-secrets.io/v1": children},
        related={},
        finalizing=finalizing,
        controller={"metadata": {"name": finalizer.partition("compositecontroller-")[2]}},
    )


def _file(path: Path, text: str) -> Path:
    path.write_text(text)
    return path
