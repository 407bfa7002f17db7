"""The round trips that the hooks need for a Tenant without annotations."""

from __future__ import annotations

import sys
from collections import Counter
from types import FrameType

from urllib3.connection import HTTPConnection

from bench.results import Result
from bench.testbed import Testbed, until_ready
from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.core.contract import Response
from hooks.shared.manifests import Manifest

_COUNTED = {
    PostgresConnection.wait.__code__: "SQL",
    PostgresConnection.open.__code__: "connections",
    HTTPConnection.getresponse.__code__: "HTTP",
}

# The current counts, so that an additional round trip shows as a missed target.
_PROVISIONING = Counter(SQL=35, connections=1, HTTP=18)
_IDLE = Counter(SQL=5, connections=1, HTTP=5)


def measure(testbed: Testbed, number: int) -> list[Result]:
    """Count for a new Tenant, after another one has filled the caches and the session pool."""
    _count(testbed, testbed.create(number))
    tenant = testbed.create(number + 1)
    results = []
    for what, limit in (("provisioning", _PROVISIONING), ("idle sync", _IDLE)):
        found, target = _count(testbed, tenant), f"<= {_format(limit)}"
        results += [
            Result(f"round trips, {what}", _format(found), target=target, met=found <= limit)
        ]
    return results


def _count(testbed: Testbed, tenant: Manifest) -> Counter[str]:
    """Sync until the Tenant is Ready, at least once."""
    counts = Counter[str]()

    def count(frame: FrameType, event: str, _argument: object) -> None:
        if event == "call" and frame.f_code in _COUNTED:
            counts[_COUNTED[frame.f_code]] += 1

    def sync() -> Response:
        sys.setprofile(count)
        try:
            response = testbed.handle(testbed.call(tenant).body)
        finally:
            sys.setprofile(None)
        testbed.apply(tenant, response)
        testbed.sandbox.projector.reconcile_all()
        return response

    until_ready(5, sync)
    return counts


def _format(counts: Counter[str]) -> str:
    return ", ".join(f"{name} {counts[name]}" for name in _COUNTED.values())
