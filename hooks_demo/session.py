"""Apply the user's files, summarize the objects' status, and build psql commands for them."""

from __future__ import annotations

import base64
import shlex
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from hooks.account.reasons import TENANT_NOT_READY
from hooks.core.errors import EffectError
from hooks.initsql.status import STATE
from hooks.initsql.status import ready as init_sql_ready
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.druids import INGESTION
from hooks_demo.local import defaults
from hooks_demo.local.fixture import lookup
from hooks_demo.pods.postgres_clusters import POSTGRES_CLUSTER, as_stored
from hooks_demo.samples import INSTANCE, localized
from hooks_demo.sandbox import NAMESPACE, Sandbox
from hooks_demo.wrappers import write_script, write_service
from metalocal.cluster.interface import Cluster
from metalocal.cluster.kinds import SECRET, ApiError
from metalocal.files import Files
from metalocal.session import Session

GROUPS = ("database.ddupan.top", POSTGRES_CLUSTER.group, "druid.apache.org")
TENANT = "PostgreSQLTenant"
LOGIN = "PostgreSQLLogin"
_DISPLAY_ORDER = (TENANT, LOGIN, INSTANCE, POSTGRES_CLUSTER.kind)


@dataclass(frozen=True, slots=True)
class Line:
    """The displayed status of one object."""

    kind: str
    name: str
    phase: str
    ready: str
    reason: str
    message: str

    @classmethod
    def of(cls, manifest: Manifest) -> Line:
        """Read an object's status."""
        kind = str(manifest["kind"])
        ready = manifests.condition(manifest, "Ready")
        if kind == POSTGRES_CLUSTER.kind:
            state = manifests.annotations(manifest).get(STATE)
            ready = init_sql_ready(state) if state else {}
        reason = str(ready.get("reason") or "")
        namespace = manifests.namespace(manifest)
        return cls(
            kind=kind,
            name=f"{namespace}/{manifests.name(manifest)}".lstrip("/"),
            phase=_phase(manifest.get("status") or {}) or reason,
            ready=str(ready.get("status") or ""),
            reason=reason,
            message=str(ready.get("message") or ""),
        )


def is_retrying(objects: Sequence[Manifest]) -> bool:
    """Return whether an object reports a failure that its next sync may clear."""
    lines = [Line.of(each) for each in objects]
    healthy_tenants = {each.name for each in lines if each.kind == TENANT and each.ready != "False"}
    for manifest, line in zip(objects, lines, strict=True):
        if line.reason == EffectError.reason:
            return True
        if line.reason == TENANT_NOT_READY:  # a login keeps it until it gets its Tenant's lock
            tenant = f"{manifests.namespace(manifest)}/{manifest['spec']['tenantRef']}"
            if tenant in healthy_tenants:
                return True
    return False


def _is_invalid_instance(manifest: Manifest, cluster: Cluster) -> bool:
    """Return whether an Instance is invalid as written; the local address could hide that."""
    if manifest.get("kind") != INSTANCE:
        return False
    try:
        cluster.apply(manifest, dry=True)
    except ApiError:
        return True
    return False


def _default_instances(objects: list[Manifest], cluster: Cluster) -> list[Manifest]:
    """Return the Instances that the Tenants refer to, unless the objects include an Instance."""
    if any(each.get("kind") == INSTANCE for each in objects):
        return []
    named = {
        name: defaults.instance(each, ())
        for each in objects
        if each.get("kind") == TENANT
        and isinstance(name := lookup(each, "spec", "instanceRef"), str)
    }
    return [each for each in named.values() if not _is_invalid_instance(each, cluster)]


def _is_for_other_tools(manifest: Manifest) -> bool:
    """Return whether this is a Kustomization, or a Job that only a GitOps tool can create."""
    is_generated = manifests.metadata(manifest).get("generateName") and not manifests.name(manifest)
    return manifest.get("kind") == "Kustomization" or (
        manifest.get("kind") == "Job" and bool(is_generated)
    )


def _display_order(manifest: Manifest) -> tuple[int, str, str]:
    line = Line.of(manifest)
    return (*_DISPLAY_ORDER, line.kind).index(line.kind), line.kind, line.name


def _phase(status: Manifest) -> str:
    return str(status.get("phase") or status.get("state") or "")


@dataclass(slots=True)
class Demo:
    """The user's files, applied to a running environment."""

    sandbox: Sandbox
    session: Session
    _announced: set[str] = field(default_factory=set)

    @classmethod
    def of(
        cls, sandbox: Sandbox, files: Files, on_supply: Callable[[str], None] | None = None
    ) -> Demo:
        """Create the demo for these files, without applying them yet.

        With `on_supply`, files without an Instance get default ones, and it receives their names.
        """

        def adapt(objects: list[Manifest]) -> list[Manifest]:
            objects = [as_stored(each) for each in objects if not _is_for_other_tools(each)]
            if sandbox.pods is None:
                objects = [each for each in objects if each.get("kind") != POSTGRES_CLUSTER.kind]
            if on_supply:
                for instance in _default_instances(objects, sandbox.cluster):
                    on_supply(manifests.name(instance))
                    objects.append(instance)
            rejected = [each for each in objects if _is_invalid_instance(each, sandbox.cluster)]
            accepted = [each for each in objects if each not in rejected]
            adapted = [*localized(accepted, sandbox.local_server, NAMESPACE), *rejected]
            objects = [*adapted, *sandbox.druids.needed(adapted)]
            return sorted(objects, key=lambda each: each.get("kind") == INGESTION)

        return cls(sandbox, Session(sandbox.cluster, files, adapt))

    def observe(self) -> list[Manifest]:
        """Return the objects: Tenants and logins, then their servers, then the rest."""
        cluster = self.sandbox.cluster
        kinds = (kind for kind in cluster.kinds if kind.group in GROUPS)
        return sorted((each for kind in kinds for each in cluster.list(kind)), key=_display_order)

    def logins(self, objects: Iterable[Manifest]) -> Iterator[tuple[Line, str]]:
        """Yield a psql command for each of these that has become Ready since the last call."""
        commands = {
            TENANT: self._login,
            LOGIN: self._login,
            POSTGRES_CLUSTER.kind: self._member_login,
        }
        for found in objects:
            line, uid = Line.of(found), manifests.uid(found)
            if line.kind in commands and line.ready == "True" and uid not in self._announced:
                self._announced.add(uid)
                yield line, commands[line.kind](found)

    def _member_login(self, cluster: Manifest) -> str:
        """Return a psql command for the member of a PostgresCluster, over its socket."""
        if self.sandbox.pods is None:
            raise TypeError("a PostgresCluster has a member only where Pods run")
        namespace, name = manifests.namespace(cluster), manifests.name(cluster)
        server = self.sandbox.pods.clusters.member(namespace, name).server
        return self._psql(
            cluster,
            {
                "host": server.socket_directory,
                "port": server.port,
                "dbname": "postgres",
                "user": server.superuser.name,
            },
        )

    def _login(self, found: Manifest) -> str:
        """Return a psql command that reads the password from a copy of the Secret's pgpass."""
        name = found["status"]["credential"]["secretRef"]["name"]
        secret = self.sandbox.cluster.get(SECRET, manifests.namespace(found), name) or {}
        data = {key: base64.b64decode(text).decode() for key, text in secret["data"].items()}
        passfile = self.sandbox.directory / f"{manifests.uid(found)}.pgpass"
        passfile.touch(mode=0o600)
        passfile.write_text(data["pgpass"] + "\n")
        return self._psql(
            found,
            {
                "host": data["host"],
                "hostaddr": self.sandbox.postgres.hostaddr,
                "port": data["port"],
                "dbname": data["database"],
                "user": data["username"],
                "sslmode": data["sslmode"],
                "sslrootcert": self.sandbox.authority.ca_file,
                "passfile": passfile,
            },
        )

    def _psql(self, obj: Manifest, parameters: Mapping[str, object]) -> str:
        """Save the parameters as a libpq service, and return a short psql command that uses it."""
        services = self.sandbox.directory / "services"
        name = f"{manifests.namespace(obj)}/{manifests.name(obj)}"
        if obj["kind"] != TENANT:  # it may have the same name as a Tenant
            name = f"{obj['kind'].lower()}/{name}"
        write_service(services, name, parameters)
        psql = self.sandbox.directory / "psql"
        write_script(
            psql, [str(self.sandbox.postgres.programs / "psql")], {"PGSERVICEFILE": str(services)}
        )
        return shlex.join([str(psql), f"service={name}"])
