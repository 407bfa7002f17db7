"""An idle sync between two rotations, compared with that of a Tenant without rotation."""

from __future__ import annotations

from functools import partial

from bench.client import Client
from bench.figures import Figure, compared, in_turn
from bench.stage import TENANTS, Stage
from bench.traces import Traces
from hooks.core import manifests
from hooks.core.manifests import Manifest
from hooks.core.options import PREFIX

MAX_RATIO = 1.2

_END_INTERVAL = """
    UPDATE tenant_registry.tenant SET rotation = rotation || '{"since": 1}' WHERE name = %s
"""


def measure(stage: Stage, rotating: Manifest, plain: Manifest, times: int) -> list[Figure]:
    """Rotate a Tenant twice, so that it has both slots, and sync it in turn with the other."""
    world, name, edited = stage.world, manifests.name(rotating), stage.live(rotating)
    edited["metadata"]["annotations"] = {f"{PREFIX}rotate-every": "30d"}
    world.cluster.replace(edited)
    for _ in range(3):
        world.postgres.sql(_END_INTERVAL, [name])
        for _ in range(3):
            world.runner.sync(TENANTS, manifests.namespace(rotating), name)
            world.projector.reconcile_all()
    assert world.postgres.sql("SELECT 1 FROM pg_roles WHERE rolname = %s", [f"{name}_b"])
    client, before = Client(world.connection), Traces.of(stage)
    calls = (partial(client.timed, stage.call(each)) for each in (rotating, plain))
    with_rotation, without = in_turn(times, *calls)
    client.close()
    written = Traces.of(stage).since(before)
    return [
        compared("idle sync: with rotation / without", with_rotation, without, MAX_RATIO),
        Figure("writes anywhere between rotations", str(written), target="0", met=not written),
    ]
