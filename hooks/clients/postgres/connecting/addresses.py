"""Resolve a server's addresses and connect to the primary.

Managed services point a name to another address at failover. libpq would use the first address that
accepts the connection, which may be a standby's.
"""

import socket
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import replace

from hooks.clients.postgres.connecting.connection import CONNECT_FLOOR_SECONDS, PostgresConnection
from hooks.clients.postgres.errors import SYSTEM
from hooks.clients.postgres.values import Endpoint
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, Unavailable

Open = Callable[[Endpoint, float], PostgresConnection]
"""Opens a session at an address, with a timeout in seconds."""


def connect(endpoint: Endpoint, deadline: Deadline, opened: Open) -> PostgresConnection:
    """Connect to the address that accepts writes, or to a standby if there is none.

    Raises:
        EffectError: all addresses failed, or only a standby accepted and another one refused.
    """
    spare = deadline.left() - deadline.timeout(SYSTEM, floor=CONNECT_FLOOR_SECONDS)
    addresses = resolve(endpoint)
    if len(addresses) == 1:
        return opened(addresses[0], deadline.left() - spare)
    standbys: list[Endpoint] = []
    failures: list[EffectError] = []
    for tried, address in enumerate(addresses):
        try:
            session = opened(address, (deadline.left() - spare) / (len(addresses) - tried))
        except EffectError as error:
            failures.append(error)
            continue
        if not session.standby:
            return session
        session.close()
        standbys.append(address)
    refusals = [error for error in failures if not isinstance(error, Unavailable)]
    if refusals or not standbys:
        raise (refusals or failures)[0]
    return opened(standbys[0], deadline.left() - spare)


def has_standby(endpoint: Endpoint, primary: str, deadline: Deadline, opened: Open) -> bool:
    """Return whether a standby accepts the login at an address other than the primary's."""
    try:
        spare = deadline.left() - deadline.timeout(SYSTEM, floor=CONNECT_FLOOR_SECONDS)
        others = [each for each in resolve(endpoint) if each.hostaddr != primary]
    except EffectError:
        return False
    for tried, address in enumerate(others if endpoint.follows_host else ()):
        seconds = (deadline.left() - spare) / (len(others) - tried)
        with suppress(EffectError), closing(opened(address, seconds)) as session:
            if session.standby:
                return True
    return False


def resolve(endpoint: Endpoint) -> list[Endpoint]:
    """Return one endpoint for each current address."""
    if not endpoint.follows_host:
        return [endpoint]
    try:
        records = socket.getaddrinfo(endpoint.host, endpoint.port, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError) as error:
        raise Unavailable(
            SYSTEM,
            "spec.endpoint.host has no address",
            fix="correct it, or see whether the cluster's DNS works",
        ) from error
    addresses = dict.fromkeys(str(address[0]) for *_, address in records)
    return [replace(endpoint, hostaddr=address) for address in addresses]
