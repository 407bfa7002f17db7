"""Proxies that measure how long the hooks wait for each client."""

import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from typing import cast

from hooks.clients import Admin, CredentialStore, Kubernetes, Postgres, Services

_NAMES = {"administer": "PostgreSQL logins", "log_in": "PostgreSQL logins"}
_DATABASE = "create_database"


class Profiler:
    """Accumulates the seconds spent in each dependency."""

    def __init__(self) -> None:
        self._totals: dict[str, float] = {}
        self._last: dict[str, float] = {}

    def services(self, services: Services) -> Services:
        """Wrap the services so that their calls are timed."""
        return replace(
            services,
            kubernetes=cast("Kubernetes", _Timed(services.kubernetes, self, "Kubernetes")),
            postgres=cast("Postgres", _TimedPostgres(services.postgres, self)),
            credentials=cast("CredentialStore", _Timed(services.credentials, self, "OpenBao")),
        )

    def last(self, method: str) -> float:
        """Return the seconds of the last call of a method."""
        return self._last[method]

    def total(self, name: str) -> float:
        """Return the seconds that all calls of one kind took."""
        return self._totals.get(name, 0.0)

    def totals(self) -> list[tuple[str, float]]:
        """Return the seconds per dependency, longest first."""
        return sorted(self._totals.items(), key=lambda item: -item[1])

    @contextmanager
    def timing(self, name: str, method: str) -> Iterator[None]:
        """Add the duration of the block to a dependency's total."""
        started = time.perf_counter()
        try:
            yield
        finally:
            seconds = self._last[method] = time.perf_counter() - started
            what = "CREATE DATABASE" if method == _DATABASE else name
            self._totals[what] = self._totals.get(what, 0.0) + seconds


class _Timed:
    """Times every method call of a client."""

    def __init__(self, client: object, profiler: Profiler, name: str) -> None:
        self._client = client
        self._profiler = profiler
        self._name = name

    def __getattr__(self, method: str) -> object:
        call = getattr(self._client, method)
        if not callable(call):  # a member of Admin
            return _Timed(call, self._profiler, self._name)

        def timed_call(*args: object, **kwargs: object) -> object:
            with self._profiler.timing(_NAMES.get(method, self._name), method):
                return call(*args, **kwargs)

        return timed_call


class _TimedPostgres(_Timed):
    """Also times the calls of the admin sessions that the PostgreSQL client opens."""

    def __init__(self, postgres: Postgres, profiler: Profiler) -> None:
        super().__init__(postgres, profiler, "SQL")
        self._postgres = postgres

    @contextmanager
    def administer(self, *args: object, **named: object) -> Iterator[Admin]:
        """Open the admin session."""
        administer = cast("Callable[..., AbstractContextManager[Admin]]", self._postgres.administer)
        session = administer(*args, **named)
        with self._profiler.timing("PostgreSQL logins", "administer"):
            admin = session.__enter__()
        try:
            yield cast("Admin", _Timed(admin, self._profiler, "SQL"))
        finally:
            session.__exit__(None, None, None)
