"""Find the other DruidIngestions that configure the same datasource.

Druid does not record who set retention rules or compaction, so the objects are read from the API
server. This happens only before a write and while there is drift, never in an idle sync.
"""

import re
from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Literal
from urllib.parse import urlsplit

from hooks.clients import Kubernetes
from hooks.clients.kubernetes.api import TooLong
from hooks.ingestion.connection import router
from hooks.ingestion.spec import configmap
from hooks.ingestion.spec.document import Unreadable, exact
from hooks.ingestion.spec.model import INGESTIONS, Spec
from hooks.ingestion.spec.parsing import connection, parse
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_SERVICE_HOST = re.compile(r"[^.]+\.[^.]+\.svc(?=[.:])")
"""Matches `router.druid.svc` in `router.druid.svc:8888`, also with a cluster domain."""

Unapplied = Literal["nowhere", "namespace", "cluster"]
"""Where to look for objects whose status does not record the datasource yet."""


@dataclass(frozen=True, slots=True)
class Peer:
    """Another DruidIngestion that sets rules or compaction for a datasource of the same name.

    Attributes:
        name: how a message refers to it; names from other namespaces are not disclosed.
        content: the rules or compaction config in its spec.
        applied: the digest of what it applied last.
        same_druid: False if its Router has another host name, which may or may not be an alias.
    """

    name: str
    content: object
    applied: str
    same_druid: bool


@dataclass(frozen=True, slots=True)
class Peers:
    """The peers of one DruidIngestion."""

    parent: Manifest
    router_url: str
    kubernetes: Kubernetes
    router_hosts: Container[str]

    def find(self, field: str, datasource: str, *, unapplied: Unapplied) -> Iterator[Peer]:
        """Yield the peers that set a field of spec.ingestion.

        Args:
            field: "rules" or "compaction".
            datasource: the datasource that they configure.
            unapplied: where to include objects that have not been reconciled yet.

        Raises:
            EffectError: a Kubernetes read failed.
        """
        namespace = manifests.namespace(self.parent)
        for other in self._candidates(datasource, unapplied=unapplied):
            content = _content(other, field)
            applied = manifests.status(other).get("applied") or {}
            if not content or (applied.get("datasource") or self._datasource(other)) != datasource:
                continue
            name = "a DruidIngestion in another namespace"
            if manifests.namespace(other) == namespace:
                name = f"DruidIngestion {manifests.name(other)}"
            hosts = {_host(self.router_url), _host(self._router_url(other))}
            # Two objects that reach one Druid by different names would overwrite each other's
            # policy forever, so a host that may be an alias, such as an Ingress, counts as a peer.
            # Only an equal host counts as the same Druid and can block an edit or a removal, or
            # any team could block another's by using its datasource's name on a Druid of its own.
            # Two different Services are different clusters, and an empty host means no Router.
            may_be_alias = all(hosts) and not all(one.endswith(".svc") for one in hosts)
            is_same_druid = len(hosts) == 1
            if is_same_druid or may_be_alias:
                yield Peer(name, content, applied.get(field, ""), same_druid=is_same_druid)

    def _candidates(self, datasource: str, *, unapplied: Unapplied) -> Iterator[Manifest]:
        yield from self._read_each({"status.applied.datasource": datasource})
        own = manifests.namespace(self.parent)
        if unapplied != "nowhere":
            yield from self._of_namespace(own)
        if unapplied == "cluster":
            namespaces = set(map(manifests.namespace, self.kubernetes.list(INGESTIONS)))
            for namespace in sorted(namespaces - {own}):
                yield from self._of_namespace(namespace)

    def _of_namespace(self, namespace: str) -> Iterable[Manifest]:
        try:
            listed = self.kubernetes.labelled(INGESTIONS, namespace, "")
        except TooLong:
            return self._read_each({"metadata.namespace": namespace})
        return filter(self._may_be_peer, listed.values())

    def _read_each(self, fields: Mapping[str, str]) -> Iterator[Manifest]:
        for listed in filter(self._may_be_peer, self.kubernetes.list(INGESTIONS, fields=fields)):
            name = manifests.name(listed)
            namespace = manifests.namespace(listed)
            if manifest := self.kubernetes.get(INGESTIONS, name, namespace):
                yield manifest

    def _may_be_peer(self, other: Manifest) -> bool:
        is_parent = manifests.uid(other) == manifests.uid(self.parent)
        return not is_parent and not manifests.deleting(other)

    def _datasource(self, other: Manifest) -> str:
        spec = parse(other, configmap.read(other, self.kubernetes))
        return spec.datasource if isinstance(spec, Spec) else ""

    def _router_url(self, other: Manifest) -> str:
        """Return the URL of another object's Router, or "" if it has none."""
        namespace = manifests.namespace(other)
        theirs = connection(other)
        if theirs is None:
            return ""
        ours = (manifests.namespace(self.parent), self.parent["spec"]["druidCluster"])
        if (namespace, theirs.druid_cluster) == ours:
            return self.router_url
        services = self.kubernetes.labelled(router.SERVICES, namespace, "component=router")
        related = {"Service.v1": services}
        address = router.find(related, self.kubernetes, namespace, theirs, self.router_hosts)
        return address.url if isinstance(address, router.Address) else ""


def _content(other: Manifest, field: str) -> object:
    """Return a field of spec.ingestion, or None if it is unset or invalid."""
    try:
        return exact({field: other["spec"]["ingestion"].get(field)})[field]
    except Unreadable:
        return None


def _host(url: str) -> str:
    """Return `name.namespace.svc` for a Service, and `host:port` for any other Router."""
    address = urlsplit(url).netloc
    service = _SERVICE_HOST.match(address)
    return service[0] if service else address
