"""Provisioning on a real API server: `python -m bench.end_to_end`.

It measures a burst of new Tenants, a Tenant with its logins, and how long another team delays a
single Tenant. The variants that --baseline and --tuned add run alternately with this checkout.
Metacontroller and External Secrets are simulated unless their binaries are configured, as in the
end-to-end tests.
"""

import argparse
import shlex
import statistics
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from pathlib import Path
from secrets import token_hex

from bench import team_delays
from bench.cluster import create_ready, discard, tenants
from bench.processes import export
from bench.usage import Figures
from hooks.shared.parsers import Parser
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.shipped import ROOT
from tests.support.cluster import control_plane, pod, third_party
from tests.support.cluster.installation import NAMESPACE, Installation, install, prepared
from tests.support.server.process import until
from tests.support.tools.programs import path_from_env

STUCK_PER_TENANT = 3

Run = Mapping[str, Figures]
"""The figures of each case."""


@dataclass(frozen=True)
class Variant:
    """One column of the results: the controller's code, and further flags for Metacontroller."""

    name: str
    source: Path = ROOT
    flags: tuple[str, ...] = ()


def main() -> None:
    """Run the rounds, and print the medians."""
    arguments = _arguments()
    with tempfile.TemporaryDirectory(prefix="bench-") as name:
        directory = Path(name)
        variants = [Variant("this checkout")]
        if arguments.baseline:
            variants.insert(0, Variant(arguments.baseline, export(arguments.baseline, directory)))
        if arguments.tuned:
            variants.append(Variant("tuned", flags=tuple(shlex.split(arguments.tuned))))
        runs: dict[str, list[Run]] = {variant.name: [] for variant in variants}
        authority = Authority(directory / "authority")
        with installed(directory, authority) as cluster:
            for turn in range(arguments.rounds):
                for variant in reversed(variants) if turn % 2 else variants:
                    runs[variant.name].append(_run(cluster, authority, variant, arguments.tenants))
                    print(f"round {turn + 1} of {arguments.rounds}: {variant.name}", flush=True)
    print(tables(runs))


def _arguments() -> argparse.Namespace:
    parser = Parser(prog="python -m bench.end_to_end", description=__doc__)
    parser.add_argument("--tenants", type=int, default=100, help="the size of the burst")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--baseline", metavar="COMMIT", help="a commit to compare with")
    parser.add_argument("--tuned", metavar="FLAGS", help="Metacontroller flags to compare with")
    arguments = parser.parse_args()
    if arguments.tuned and not path_from_env("METACONTROLLER_BIN"):
        parser.error("--tuned needs the real Metacontroller: set METACONTROLLER_BIN")
    return arguments


@contextmanager
def installed(directory: Path, authority: Authority) -> Iterator[Installation]:
    """Start the servers and a control plane, and install the manifests and an Instance."""
    with (
        PostgresServer.start(directory / "postgres", authority) as postgres,
        OpenBaoServer.start(directory / "openbao", authority) as openbao,
        control_plane.started(directory / "control-plane", authority) as started,
    ):
        installation = prepared(directory, started, postgres, openbao)
        install(installation)
        installation.administrator.apply(*installation.sample("postgresqlinstance-minimal"))
        yield installation


def _run(cluster: Installation, authority: Authority, variant: Variant, count: int) -> Run:
    """Measure each case once. The controllers restart between the two that leave work queued."""
    stuck = count * STUCK_PER_TENANT
    with (
        PostgresServer.start(cluster.directory / token_hex(4), authority) as server,
        running_controllers(cluster, variant) as log,
    ):
        burst = team_delays.burst(cluster, log, server, count)
        alone = team_delays.alone(cluster, log)
        with_logins = team_delays.with_logins(cluster, log, 5)
        hung = team_delays.beside_hung_server(cluster, log, server, count)
    with running_controllers(cluster, variant) as log:
        behind = team_delays.behind_stuck_tenants(cluster, log, stuck)
    return {
        f"{count} new Tenants": burst,
        "Alone": alone,
        "A Tenant with five logins": with_logins,
        f"Behind {stuck} with an unavailable extension": behind,
        f"While the server of {count} others hangs": hung,
    }


@contextmanager
def running_controllers(cluster: Installation, variant: Variant) -> Iterator[Path]:
    """Run the three controllers, and yield the path of our log. Then remove what a case created."""
    admin, directory = cluster.administrator, cluster.directory / token_hex(4)
    directory.mkdir()
    deployment = admin.get("deployment", NAMESPACE, "-n", NAMESPACE)
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    # The tests shorten this interval, which would add requests that no installation makes.
    container["env"] = [each for each in container["env"] if each["name"] != "SWEEP_SECONDS"]
    with (
        pod.running(deployment, directory, cluster, variant.source) as running,
        third_party.external_secrets(cluster, directory),
    ):
        with _metacontroller(cluster, directory, variant.flags):
            create_ready(cluster, tenants(1))  # opens the connections, and starts the watches
            yield running.log
        discard(cluster, "pglogin", "-A")
        discard(cluster, "pgtenant", "-A")
        discard(
            cluster, "pginstance", f"--field-selector=metadata.name={team_delays.OTHER_INSTANCE}"
        )
        left = ("get", "externalsecrets,secrets", "-n", team_delays.OTHER_TEAM, "-o", "name")
        until(lambda: "postgresql" not in admin.kubectl(*left), seconds=600)


def _metacontroller(
    cluster: Installation, directory: Path, flags: Sequence[str]
) -> AbstractContextManager[None]:
    program = path_from_env("METACONTROLLER_BIN")
    if program is None:
        return third_party.metacontroller(cluster, directory)
    command = [str(program), *third_party.METACONTROLLER_FLAGS, *flags]  # the last value counts
    kubeconfig = cluster.control_plane.kubeconfig
    return third_party.process(command, kubeconfig, directory / "metacontroller.log")


def tables(runs: Mapping[str, Sequence[Run]]) -> str:
    """Render a Markdown table per case, with each variant's ratio to the first."""
    every = [run for each in runs.values() for run in each]
    lines = []
    for case in every[0]:
        rows = [[case, *runs], ["---"] * (len(runs) + 1)]
        for name in dict.fromkeys(name for run in every for name in run[case]):
            first, *others = ([run[case].get(name, 0) for run in each] for each in runs.values())
            rows.append([name, _cell(first), *(_cell(values, first) for values in others)])
        lines += ["", *(f"| {' | '.join(row)} |" for row in rows)]
    return "\n".join(lines)


def _cell(values: Sequence[float], reference: Sequence[float] = (0,)) -> str:
    median, base = statistics.median(values), statistics.median(reference)
    ratio = f", {median / base:.2f}x" if base else ""
    return f"{median:.1f} ({min(values):.1f} to {max(values):.1f}){ratio}"


if __name__ == "__main__":
    main()
