"""Logins on a server that is 20 ms away: `python -m bench.distant`.

It counts the round trips of each request of one login, and then times five logins of one Tenant on
a real API server. Metacontroller and External Secrets are simulated there unless their binaries are
configured, as in the end-to-end tests.
"""

import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from bench.cluster import application, create_ready
from bench.link import Link
from bench.logins import apply_login
from bench.results import Result, Series, table
from bench.team_delays import OTHER_INSTANCE, create_instance
from bench.testbed import INSTANCE, INSTANCES, Testbed, is_ready, start_testbed
from bench.usage import await_quiet
from bench.variants import Variant, installed, running_controllers
from hooks.shared.manifests import Manifest
from hooks.shared.parsers import Parser
from hooks_demo.samples import LocalServer
from hooks_demo.servers.certificates import Authority

ROUND_TRIP_SECONDS = 0.02
LOGINS = 5

# The current counts, so that an additional round trip shows as a missed target.
_ROUND_TRIPS = {"first sync": 43, "resync": 14, "change of access": 59}


def main() -> None:
    """Run the measurements."""
    parser = Parser(prog="python -m bench.distant", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="bench-") as name:
        directory = Path(name)
        results = _count_round_trips(directory / "testbed")
        results.append(_time_logins(directory, arguments.rounds))
    print(table(results))


def _count_round_trips(directory: Path) -> list[Result]:
    """Count for a login, after another one has filled the caches and the session pool."""
    with (
        start_testbed(directory) as testbed,
        Link(testbed.sandbox.postgres.port, ROUND_TRIP_SECONDS) as link,
    ):
        cluster = testbed.sandbox.cluster
        instance = cluster.get(INSTANCES, None, INSTANCE) or {}
        instance["spec"]["endpoint"]["port"] = link.port
        cluster.replace(instance)
        testbed.sandbox.runner.settle()
        (tenant,) = testbed.populate([0])
        list(_lifecycle(testbed, link, tenant, "first"))
        return list(_lifecycle(testbed, link, tenant, "second"))


def _lifecycle(testbed: Testbed, link: Link, tenant: Manifest, name: str) -> Iterator[Result]:
    sandbox = testbed.sandbox
    login = apply_login(testbed, tenant, name, access="ReadWrite")

    def sync(what: str) -> Result:
        round_trips = link.round_trips
        connections = link.connections
        sandbox.runner.sync(*login)
        round_trips = link.round_trips - round_trips
        connections = link.connections - connections
        sandbox.projector.reconcile_all()
        return Result(
            f"round trips of a login, {what}",
            f"{round_trips}, new connections {connections}",
            target=f"<= {_ROUND_TRIPS[what]}",
            met=round_trips <= _ROUND_TRIPS[what],
        )

    yield sync("first sync")
    yield sync("resync")
    manifest = sandbox.cluster.get(*login) or {}
    assert is_ready(manifest), manifest
    manifest["spec"]["access"] = "ReadOnly"
    sandbox.cluster.replace(manifest)
    yield sync("change of access")


def _time_logins(directory: Path, rounds: int) -> Result:
    """Time logins that are created together, for a Tenant that is Ready."""
    durations = Series()
    with (
        installed(directory, Authority(directory / "authority")) as cluster,
        Link(cluster.postgres.port, ROUND_TRIP_SECONDS) as link,
        running_controllers(cluster, Variant("this checkout")) as log,
    ):
        create_instance(cluster, replace(LocalServer.of(cluster.postgres), port=link.port))
        for _ in range(rounds):
            tenant, *logins = application(LOGINS, instanceRef=OTHER_INSTANCE)
            create_ready(cluster, [tenant])
            await_quiet(log)
            durations.add(create_ready(cluster, logins))
    return Result(f"{LOGINS} logins of one Tenant, until all are Ready", str(durations))


if __name__ == "__main__":
    main()
