"""Select the proxy for an API server from the environment, by the rules of kubectl.

Python's rules differ from Go's: it prefers the lowercase variables, and reads NO_PROXY differently.
"""

import os
import re
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from urllib.parse import urlsplit

_DEFAULT_PORTS = {"http": "80", "https": "443"}
_HOST_AND_PORT = re.compile(r"\[(.*)\]:([^:]*)|([^:]*):([^:]*)")
"""Matches `[::1]:6443` and `example.com:6443`, but not `::1`."""
_LEADING_ZEROS = re.compile(r"(?<![^./])0+(?=\d)")
"""The zeros whose removal turns `010.0.0.0/08` into `10.0.0.0/8`."""


def from_environment(server: str) -> str:
    """Return the URL of the proxy for a server's URL; empty for a direct connection."""
    try:
        url = urlsplit(server)
        port = str(url.port or _DEFAULT_PORTS[url.scheme])
    except ValueError, KeyError:
        return ""  # the client reports the invalid URL
    proxy = _variable(f"{url.scheme}_proxy")
    host = _ascii(url.hostname or "")
    address = _address(host)
    is_local = host == "localhost" or (address is not None and address.is_loopback)
    if not proxy or is_local:
        return ""
    for rule in _variable("no_proxy").lower().split(","):
        if _matches(rule.strip(), host, port):
            return ""
    return proxy if "://" in proxy else f"http://{proxy}"


def _variable(name: str) -> str:
    return os.environ.get(name.upper()) or os.environ.get(name, "")  # noqa: TID251  kubectl's variables


def _matches(rule: str, host: str, port: str) -> bool:
    """Return whether an entry of NO_PROXY applies: `*`, a CIDR, or a host with an optional port."""
    if rule == "*":
        return True
    address = _address(host)
    if re.fullmatch(r".+/\d+", rule):
        with suppress(ValueError):  # unlike Go itself, client-go accepts 010.0.0.0/8
            network = ip_network(_LEADING_ZEROS.sub("", rule), strict=False)
            return address is not None and address in network
    if parts := _HOST_AND_PORT.fullmatch(rule):
        rule, only_port = (part for part in parts.groups() if part is not None)
        if only_port not in ("", port):
            return False
    if address or _address(rule):
        return address == _address(rule)
    domain = _ascii(rule)
    if domain.startswith((".", "*.")):  # only subdomains
        return host.endswith(domain.removeprefix("*"))
    return bool(domain) and f".{host}".endswith(f".{domain}")


def _address(host: str) -> IPv4Address | IPv6Address | None:
    try:
        address = ip_address(host)
    except ValueError:
        return None
    return (address.ipv4_mapped or address) if isinstance(address, IPv6Address) else address


def _ascii(name: str) -> str:
    """Return a domain name in Punycode."""
    with suppress(UnicodeError):
        return ".".join(label.encode("idna").decode() for label in name.split("."))
    return name
