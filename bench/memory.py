"""The controller's memory over thousands of mixed requests, and with very large requests.

Two controllers receive the same requests alternately: one with the Dockerfile's malloc settings and
one without. The baseline is a process that only imports the libraries.
"""

import itertools
import json
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from bench.client import Call, Client, Workers, workers
from bench.processes import libraries_mb, peak_mb, rss_mb
from bench.results import Result, Series, alternate, timed
from bench.testbed import INSTANCE, Testbed, encode
from hooks.serving.asgi import BYTES_PER_SECOND
from hooks.shared.manifests import Manifest
from metalocal.metacontroller.runner import WORKERS

MALLOC_SETTINGS = {"MALLOC_ARENA_MAX": "2", "MALLOC_TRIM_THRESHOLD_": "131072"}
MAX_MB = 120.0
SAMPLE_AT = (1_000, 5_000)
"""The request counts at which memory is sampled, in addition to the total."""
MAX_GROWTH_MB = 5.0
STEP = 250
LARGE_BYTES = 10_000_000
LARGE_SECONDS = 1.0


@dataclass
class _App:
    """A controller process and its workload."""

    name: str
    pid: int
    calls: Iterator[Call]
    pool: Workers
    samples_mb: list[float] = field(default_factory=list)

    def send(self, count: int) -> None:
        self.pool.run(itertools.islice(self.calls, count))


def measure(
    tuned: tuple[Testbed, Sequence[Manifest]], plain: tuple[Testbed, Sequence[Manifest]], total: int
) -> list[Result]:
    """Send `total` requests to each controller."""
    with (
        workers(tuned[0].sandbox.connection, WORKERS) as one,
        workers(plain[0].sandbox.connection, WORKERS) as other,
    ):
        apps = [
            _app("as in the Dockerfile", *tuned, one),
            _app("without MALLOC_*", *plain, other),
        ]
        for sent in range(STEP, total + 1, STEP):
            for app in apps:
                app.send(STEP)
                if sent in (*SAMPLE_AT, total):
                    app.samples_mb.append(rss_mb(app.pid))
    baseline = f"{libraries_mb():.0f} MB (libraries alone)"
    return [_result(app, total, baseline) for app in apps]


def _result(app: _App, total: int, baseline: str) -> Result:
    marks = "/".join(str(mark) for mark in (*SAMPLE_AT, total) if mark <= total)
    shown = "/".join(f"{megabytes:.1f}" for megabytes in app.samples_mb)
    flat = len(app.samples_mb) < 2 or app.samples_mb[-1] - app.samples_mb[-2] <= MAX_GROWTH_MB  # noqa: PLR2004  a pair
    return Result(
        f"controller RSS after {marks} requests, {app.name}",
        f"{shown} MB",
        baseline,
        target=f"< {MAX_MB:g} MB, flat",
        met=app.samples_mb[-1] < MAX_MB and flat,
    )


def _app(name: str, testbed: Testbed, tenants: Sequence[Manifest], pool: Workers) -> _App:
    return _App(name, testbed.sandbox.app.pid, _mixed(testbed, tenants), pool)


def _mixed(testbed: Testbed, tenants: Sequence[Manifest]) -> Iterator[Call]:
    """Yield an endless mix: per twenty calls, 2 idle syncs, 13 customize calls and 5 others."""
    for tenant in itertools.cycle(tenants):
        sync, customize = testbed.call(tenant), testbed.call(tenant, "customize")
        yield from [sync] * 2
        yield from [customize] * 13
        yield _invalid(sync)
        yield Call("/tenant/sync", b'{"parent": [')
        # The Tenant is not being deleted, so it is released at once and keeps its children.
        yield testbed.call(tenant, "finalize")
        yield Call("/metrics")
        yield Call("/nowhere", b"{}")


def _invalid(sync: Call) -> Call:
    document = json.loads(sync.body)
    document["parent"]["spec"]["database"] = "Not An Identifier"
    return Call(sync.path, encode(document))


def large(testbed: Testbed, tenant: Manifest, times: int) -> list[Result]:
    """Compare a 10 MB sync request, padded with related objects, with the unpadded request."""
    small = testbed.call(tenant)
    call = Call(small.path, _padded(small.body))
    pid = testbed.sandbox.app.pid
    before = rss_mb(pid)
    client = Client(testbed.sandbox.connection)
    client.timed(small)
    found = alternate(
        times,
        lambda: _timed_within_rate_limit(client, call),
        lambda: client.timed(small),
        lambda: timed(lambda: json.loads(call.body)),
    )
    client.close()
    sizes = f"{before:.0f} MB before, {rss_mb(pid):.0f} after, {peak_mb(pid):.0f} at peak"
    return [
        _large_request_result(len(call.body), found),
        Result("controller RSS with these requests", sizes),
    ]


def _timed_within_rate_limit(client: Client, call: Call) -> float:
    """Wait until the rate limit on request bytes admits the call, then time it."""
    time.sleep(len(call.body) / BYTES_PER_SECOND)  # noqa: TID251  paces the load
    return client.timed(call)


def _large_request_result(size: int, found: Sequence[Series]) -> Result:
    measured, small, loads = found
    return Result(
        f"idle sync of {size / 1e6:.1f} MB over HTTP",
        str(measured),
        f"{small} small; json.loads {loads.median * 1000:.0f} ms",
        measured.median / (small.median + loads.median),
        f"< {LARGE_SECONDS:g} s",
        max(measured.seconds) < LARGE_SECONDS,
    )


def _padded(body: bytes) -> bytes:
    document = json.loads(body)
    (group,) = document["related"].values()
    instance = json.dumps(group[INSTANCE])
    for number in range((LARGE_BYTES - len(body)) // (len(instance) + 20)):
        group[f"other-{number:06}"] = json.loads(instance)
    return encode(document)
