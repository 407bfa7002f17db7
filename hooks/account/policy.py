"""The annotations of a PostgreSQLInstance: an administrator's policy for its accounts."""

from __future__ import annotations

import re
from dataclasses import dataclass

from hooks.core.names import DNS_SUBDOMAIN, MAX_NAME
from hooks.core.options import PREFIX, Options, option

ALLOWED_NAMESPACES = f"{PREFIX}allowed-namespaces"

_ANY_LENGTH = 256 * 1024
"""What Kubernetes allows for all annotations of an object."""


def _patterns(text: str) -> tuple[str, ...]:
    return tuple(map(str.strip, text.split(",")))


def _host_and_port(text: str) -> tuple[str, int]:
    host, _, port = text.lower().rpartition(":")
    is_port = re.fullmatch("[0-9]{1,5}", port) and 0 < int(port) < 2**16
    if not is_port or len(host) > MAX_NAME or not DNS_SUBDOMAIN.match(host):
        raise ValueError("use a DNS name and a port, such as pgbouncer.example.internal:6432")
    return host, int(port)


@dataclass(frozen=True, slots=True)
class InstanceOptions(Options):
    """The options of an Instance; see docs/annotations.md."""

    allowed_namespaces: tuple[str, ...] | None = option(_patterns, limit=_ANY_LENGTH)
    client_endpoint: tuple[str, int] | None = option(_host_and_port)
