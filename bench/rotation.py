"""An idle sync between two rotations, compared with that of a Tenant without rotation."""

from functools import partial

from bench.client import Client
from bench.results import Result, alternate, compare
from bench.testbed import TENANTS, Testbed
from bench.write_counters import WriteCounters
from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

MAX_RATIO = 1.2

_END_INTERVAL = """
    UPDATE tenant_registry.tenant SET rotation = rotation || '{"since": 1}' WHERE name = %s
"""


def measure(testbed: Testbed, rotating: Manifest, plain: Manifest, times: int) -> list[Result]:
    """Rotate a Tenant twice, so that it has both slots, and sync it in turn with the other."""
    sandbox, name, edited = testbed.sandbox, manifests.name(rotating), testbed.live(rotating)
    edited["metadata"]["annotations"] = {f"{PREFIX}rotate-every": "30d"}
    sandbox.cluster.replace(edited)
    for _ in range(3):
        sandbox.postgres.sql(_END_INTERVAL, [name])
        for _ in range(3):
            sandbox.runner.sync(TENANTS, manifests.namespace(rotating), name)
            sandbox.projector.reconcile_all()
    assert sandbox.postgres.sql("SELECT 1 FROM pg_roles WHERE rolname = %s", [f"{name}_b"])
    client, before = Client(sandbox.connection), WriteCounters.of(testbed)
    calls = (partial(client.timed, testbed.call(each)) for each in (rotating, plain))
    with_rotation, without = alternate(times, *calls)
    client.close()
    written = WriteCounters.of(testbed).since(before)
    return [
        compare("idle sync: with rotation / without", with_rotation, without, MAX_RATIO),
        Result("writes anywhere between rotations", str(written), target="0", met=not written),
    ]
