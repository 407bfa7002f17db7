"""Send every PostgreSQL and Druid connection of the hooks to a local server.

Addresses are replaced where they enter a client, not in the fixture. That covers every field or
annotation that an address can come from, and responses still show the fixture's own addresses.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, cast

from hooks.clients import Endpoint, Services
from hooks.clients.druid.values import Router
from hooks_demo.servers.postgres import PostgresServer


def redirect(services: Services, postgres: PostgresServer | None, druid_url: str) -> Services:
    """Return services whose PostgreSQL and Druid clients can reach only these servers."""

    def local_endpoint(given: Endpoint) -> Endpoint:
        if postgres is None:
            raise RuntimeError("the hook needs PostgreSQL, which was not started")
        return Endpoint(
            host=postgres.host,
            hostaddr=postgres.hostaddr,
            port=postgres.port,
            database=given.database,
            ssl_mode=given.ssl_mode,
        )

    return replace(
        services,
        postgres=cast("Any", _Redirected(services.postgres, Endpoint, local_endpoint)),
        druid=cast("Any", _Redirected(services.druid, Router, lambda _: Router(druid_url))),
    )


_NEVER_CONNECTING = frozenset({"keeping_owner"})
"""The methods that need no address, because they connect to nothing."""


class _Redirected:
    """A client whose methods receive a local address in place of the one they are called with."""

    def __init__(self, client: object, address: type, localize: Callable[[Any], object]) -> None:
        self._client = client
        self._address = address
        self._localize = localize

    def __getattr__(self, name: str) -> Callable[..., object]:
        if name in _NEVER_CONNECTING:
            return cast("Callable[..., object]", getattr(self._client, name))

        def swap(value: object) -> object:
            return self._localize(value) if isinstance(value, self._address) else value

        def method(*args: object, **kwargs: object) -> object:
            # Fail closed: the method may take its address in a form that is not replaced here.
            if not any(isinstance(each, self._address) for each in (*args, *kwargs.values())):
                raise TypeError(f"cannot redirect {name}(): it takes no {self._address.__name__}")
            keywords = {key: swap(value) for key, value in kwargs.items()}
            return getattr(self._client, name)(*map(swap, args), **keywords)

        return method
