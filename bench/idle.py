"""The duration and writes of an idle Tenant sync, and the duration of the customize hook."""

from bench.baseline import Baseline
from bench.client import Call, Client
from bench.profiler import Profiler
from bench.results import Result, alternate, compare, percentiles, timed
from bench.testbed import TENANTS, Testbed
from bench.write_counters import WriteCounters
from hooks.core import contract
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

MAX_RATIO = 2.0
SYNC_MS = 100.0
CUSTOMIZE_MS = 5.0
WARM_UP = 5
APPLIED = 10


def measure(testbed: Testbed, tenant: Manifest, times: int) -> list[Result]:
    """Sync one Tenant repeatedly, in process and over HTTP, and compare with the baseline."""
    baseline, call = Baseline(testbed), testbed.call(tenant)
    client = Client(testbed.sandbox.connection)
    actions = (
        lambda: timed(lambda: testbed.handle(call.body)),
        lambda: timed(lambda: baseline.idle(tenant)),
        lambda: client.timed(call),
    )
    alternate(WARM_UP, *actions)
    before = WriteCounters.of(testbed)
    direct, remote, over_http = alternate(times, *actions)
    for _ in range(APPLIED):
        _sync_and_apply(testbed, tenant)
    written = WriteCounters.of(testbed).since(before)
    client.close()
    _print_breakdown(testbed, call)
    calls = f"{2 * times + APPLIED} idle syncs, {APPLIED} of them by the runner"
    return [
        compare("idle sync: hook / its remote calls", direct, remote, MAX_RATIO),
        percentiles("idle sync over HTTP", over_http, remote, SYNC_MS),
        Result(f"writes anywhere in {calls}", str(written), target="0", met=written == 0),
    ]


def _sync_and_apply(testbed: Testbed, tenant: Manifest) -> None:
    """Sync through the simulated Metacontroller, which writes any difference."""
    namespace, name = manifests.namespace(tenant), manifests.name(tenant)
    testbed.sandbox.runner.sync(TENANTS, namespace, name)


def _print_breakdown(testbed: Testbed, call: Call) -> None:
    profiler, request = Profiler(), contract.parse(call.body)
    whole = sum(
        timed(lambda: testbed.sync(request, profiler.services(testbed.services())))
        for _ in range(20)
    )
    parts = [*profiler.totals(), ("own", whole - sum(total for _, total in profiler.totals()))]
    shown = ", ".join(f"{name} {total / 20 * 1000:.1f}" for name, total in parts)
    print(f"  milliseconds of an idle sync, by dependency: {shown}")


def customize(testbed: Testbed, tenant: Manifest, times: int) -> list[Result]:
    """Compare the customize hook with /healthz, the cheapest route."""
    call, health = testbed.call(tenant, "customize"), Call("/healthz")
    client = Client(testbed.sandbox.connection)
    actions = (lambda: client.timed(call), lambda: client.timed(health))
    alternate(WARM_UP, *actions)
    measured, floor = alternate(times, *actions)
    client.close()
    return [percentiles("customize over HTTP (baseline: /healthz)", measured, floor, CUSTOMIZE_MS)]
