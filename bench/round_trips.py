"""The round trips that the hooks need for a Tenant without annotations."""

import re
import sys
from collections import Counter
from tempfile import TemporaryFile
from types import FrameType
from typing import IO

from psycopg import pq
from urllib3.connection import HTTPConnection

from bench.results import Result
from bench.testbed import Testbed, until_ready
from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.core.contract import Response
from hooks.shared.manifests import Manifest

_COUNTED = {
    PostgresConnection.open.__code__: "connections",
    HTTPConnection.getresponse.__code__: "HTTP",
}
_SENDER = re.compile(rb"^([FB])\t\d+\t", re.MULTILINE)
"""A message of the frontend or the backend in libpq's trace."""

# The current counts, so that an additional round trip shows as a missed target.
_PROVISIONING = Counter(SQL=34, connections=1, HTTP=21)
_IDLE = Counter(SQL=4, connections=1, HTTP=5)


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
        elif frame.f_code is PostgresConnection.wait.__code__:
            _trace_during_call(frame.f_locals["self"].pgconn, event, trace)

    def sync() -> Response:
        sys.setprofile(count)
        try:
            response = testbed.handle(testbed.call(tenant).body)
        finally:
            sys.setprofile(None)
        testbed.apply(tenant, response)
        testbed.sandbox.projector.reconcile_all()
        return response

    with TemporaryFile() as trace:
        until_ready(5, sync)
        trace.seek(0)
        senders = b"".join(_SENDER.findall(trace.read()))
    counts["SQL"] = senders.count(b"FB")
    return counts


def _trace_during_call(pgconn: pq.abc.PGconn, event: str, trace: IO[bytes]) -> None:
    """Trace the protocol, because psycopg may also prepare or deallocate within one statement."""
    if event == "call":
        pgconn.trace(trace.fileno())
        pgconn.set_trace_flags(pq.Trace.SUPPRESS_TIMESTAMPS)
    elif event == "return":
        pgconn.untrace()


def _format(counts: Counter[str]) -> str:
    return ", ".join(f"{name} {counts[name]}" for name in ("SQL", *_COUNTED.values()))
