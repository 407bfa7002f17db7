"""How long a new Tenant takes while another team's objects keep the controller busy."""

from __future__ import annotations

import time

from bench.cluster import create, create_ready, tenants
from tests.support.cluster.installation import Installation
from tests.support.postgres.relay import Relay

ON_HUNG_SERVER, INVALID = 20, 300
_SETTLE_SECONDS = 2


def measure(cluster: Installation) -> dict[str, float]:
    """Return the seconds until one Tenant is Ready, in each situation."""
    time.sleep(_SETTLE_SECONDS)  # noqa: TID251  no event marks the end
    return {
        "seconds for a new Tenant: alone": create_ready(cluster, tenants(1)),
        f"- while the server of {ON_HUNG_SERVER} others hangs": _beside_hung_server(cluster),
        f"- behind {INVALID} invalid Tenants": _behind_invalid_tenants(cluster),
    }


def _beside_hung_server(cluster: Installation) -> float:
    admin = cluster.administrator
    with Relay(cluster.postgres.port) as relay:
        (instance,) = cluster.sample("postgresqlinstance-minimal")
        name = instance["metadata"]["name"] = f"hung-{relay.port}"
        instance["spec"]["endpoint"]["port"] = relay.port
        admin.apply(instance)
        others = tenants(ON_HUNG_SERVER, "team-b", instanceRef=name)
        for each in others:  # they can be deleted while the server is down
            each["spec"]["deletionPolicy"] = "Retain"
        create_ready(cluster, others)
        relay.go_silent()
        admin.kubectl("annotate", "pgtenant", "-n", "team-b", "--all", "sync-requested-at=now")
        seconds = create_ready(cluster, tenants(1))
    admin.kubectl("delete", "pgtenant", "-n", "team-b", "--all")
    admin.kubectl("delete", "pginstance", name, "--wait=false")
    return seconds


def _behind_invalid_tenants(cluster: Installation) -> float:
    invalid = tenants(INVALID, "team-b")
    for each in invalid:
        each["metadata"]["name"] += "-app"  # not a valid default name for a database
    create(cluster, invalid)
    return create_ready(cluster, tenants(1))
