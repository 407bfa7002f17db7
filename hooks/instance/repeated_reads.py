"""Repeat a failed read from Kubernetes once.

Otherwise one throttled request would change an Instance's status twice, and each change syncs all
of its Tenants.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import cast

from hooks.clients import Services
from hooks.clients.kubernetes.api import Kubernetes
from hooks.core.errors import EffectError


def with_repeated_reads(services: Services) -> Services:
    """Return the services with a Kubernetes client that reports only a second failure."""
    return replace(services, kubernetes=cast("Kubernetes", _RepeatedReads(services.kubernetes)))


class _RepeatedReads:
    """The methods of a Kubernetes client that an Instance's hooks use."""

    def __init__(self, client: Kubernetes) -> None:
        self.get = _repeated(client.get)
        self.secret = _repeated(client.secret)
        self.list = _repeated(client.list)


def _repeated[**P, T](read: Callable[P, T]) -> Callable[P, T]:
    def read_twice(*args: P.args, **kwargs: P.kwargs) -> T:
        with suppress(EffectError):
            return read(*args, **kwargs)
        return read(*args, **kwargs)

    return read_twice
