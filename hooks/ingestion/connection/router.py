"""Find the Service of a Druid cluster's Router, and its address.

The Service must be in the object's namespace, have druid-operator's labels and select Pods, unless
an administrator allowed its host. A user therefore cannot direct requests to an arbitrary host.
"""

from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass

from hooks.clients import Kubernetes, Resource
from hooks.core.contract import Objects
from hooks.ingestion.reasons import ROUTER_NOT_ALLOWED, ROUTER_NOT_FOUND, Fault
from hooks.ingestion.spec.model import DruidConnection
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

SERVICES = Resource("", "v1", "services")

_TLS_PORTS = frozenset({9088, 8281, 443})
_TLS_NAMES = ("https", "tls")
_PLAIN_NAMES = ("http", "router")
_PLAIN_PORTS = (8088, 8888)
"""druid-operator always uses the first; the second is Druid's default."""


def labels(cluster: str) -> dict[str, str]:
    """Return the labels of a cluster's Router Services."""
    return {"druid_cr": cluster, "component": "router"}


@dataclass(frozen=True, slots=True)
class Address:
    """The address of a Router.

    Attributes:
        url: scheme, host and port.
        outside: the Service does not select Pods, and an administrator has allowed its host.
        is_absolute: the host was written with a trailing dot. `url` omits it, because URLs are
            compared with each other, and their digests are stored.
    """

    url: str
    outside: bool = False
    is_absolute: bool = False


def find(
    related: Objects,
    kubernetes: Kubernetes,
    namespace: str,
    connection: DruidConnection,
    hosts: Container[str],
) -> Address | Fault:
    """Find the Router's address.

    Args:
        related: the request's related objects. They may be forged, so only their names are used.
        kubernetes: reads the Service.
        namespace: the object's namespace, which is the only one searched.
        connection: selects the cluster, and HTTP or HTTPS.
        hosts: the allowed hosts outside the cluster.

    Raises:
        EffectError: a Kubernetes read failed.
    """
    services = related.get("Service.v1", {}).values()
    routers = [
        service for service in services if _is_router_service(service, namespace, connection)
    ]
    fault = None
    for candidate in sorted(routers, key=lambda one: (_is_headless(one), manifests.name(one))):
        service = kubernetes.get(SERVICES, manifests.name(candidate), namespace)
        if service is not None and _is_router_service(service, namespace, connection):
            address = _address(service, hosts, tls=connection.tls is not None)
            if isinstance(address, Address):
                return address
            fault = fault or address
    if fault:
        return fault
    wanted = ",".join(f"{key}={value}" for key, value in labels(connection.druid_cluster).items())
    return Fault(
        ROUTER_NOT_FOUND,
        f"no Service in namespace {namespace} has the labels {wanted}: add them to the"
        " Router's Service, or correct spec.druidCluster",
    )


def _is_router_service(service: Manifest, namespace: str, connection: DruidConnection) -> bool:
    actual: Mapping[str, str] = manifests.metadata(service).get("labels") or {}
    wanted = labels(connection.druid_cluster).items()
    return manifests.namespace(service) == namespace and wanted <= actual.items()


def _is_headless(service: Manifest) -> bool:
    return (service.get("spec") or {}).get("clusterIP") == "None"


def _address(service: Manifest, hosts: Container[str], *, tls: bool) -> Address | Fault:
    name = manifests.name(service)
    spec = service.get("spec") or {}
    ports = [port for port in spec.get("ports") or () if port.get("protocol", "TCP") == "TCP"]
    port = _port(ports, tls=tls)
    if port is None:
        return Fault(
            ROUTER_NOT_FOUND,
            f"Service {name} has {len(ports) or 'no'} ports, and none is named https, http or"
            " router: give the Router's port one of these names",
        )
    external = spec.get("type") == "ExternalName"
    written = f"{name}.{manifests.namespace(service)}.svc"
    if external:
        written = str(spec.get("externalName")).lower()
    host = written.rstrip(".")
    # Without a selector, a user can point the Service's endpoints anywhere.
    outside = external or not spec.get("selector")
    where = f"{host}:{port['port']}"
    if outside and host not in hosts and where not in hosts:
        return Fault(
            ROUTER_NOT_ALLOWED,
            f"Service {name} has no selector and points to {where}. If the Router runs in this"
            " namespace, add a selector for its Pods. Otherwise, ask an administrator to add that"
            " host to DRUID_ROUTER_HOSTS",
        )
    scheme = "https" if tls or _is_tls_port(port) else "http"
    return Address(f"{scheme}://{where}", outside, is_absolute=host != written)


def _port(ports: Sequence[Manifest], *, tls: bool) -> Manifest | None:
    """Choose a port, preferring a TLS port if `tls` is set and a plain one otherwise."""
    encrypted = [port for port in ports if _is_tls_port(port)]
    plain = [port for port in ports if not _is_tls_port(port)]
    named = _well_known_port(plain)
    if named is None and len(plain) == 1:
        named = plain[0]
    choices = (_first(encrypted), named) if tls else (named, _first(encrypted))
    return next((port for port in choices if port is not None), None)


def _is_tls_port(port: Manifest) -> bool:
    name = str(port.get("name") or "")
    return port.get("port") in _TLS_PORTS or name.startswith(_TLS_NAMES)


def _well_known_port(ports: Iterable[Manifest]) -> Manifest | None:
    known = {port.get(key): port for key in ("port", "name") for port in ports}
    return next((known[one] for one in (*_PLAIN_NAMES, *_PLAIN_PORTS) if one in known), None)


def _first(ports: Sequence[Manifest]) -> Manifest | None:
    return ports[0] if ports else None
