"""Processor time, peak memory and API requests of each command: `python -m bench.commands`.

The API server, kubectl, PostgreSQL and OpenBao are real. What would run in a Pod is a local
process, and counts towards the command. The controller is always that of this checkout.
"""

import argparse
import compileall
import statistics
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from bench.commands.cases import CASES, Case
from bench.commands.installation import Running, running
from bench.commands.measurement import Cost
from bench.commands.objects import Objects
from bench.processes import export
from bench.variants import installed
from hooks.shared.parsers import Parser
from hooks_demo.servers.certificates import Authority
from hooks_demo.shipped import ROOT

_PACKAGES = ("hooks", "hooks_demo", "metalocal")


def main() -> None:
    """Print a table for each number of objects."""
    arguments = _arguments()
    cases = [case for case in CASES if any(text in case.line for text in arguments.only)]
    with tempfile.TemporaryDirectory(prefix="bench-") as name:
        directory = Path(name)
        sources = {"this checkout": ROOT}
        if arguments.baseline:
            sources[arguments.baseline] = export(arguments.baseline, directory, ".")
        for source in sources.values():  # as in the image, and after an installation
            for package in _PACKAGES:
                compileall.compile_dir(source / package, quiet=1)
        with (
            installed(directory, Authority(directory / "authority")) as cluster,
            running(cluster) as started,
        ):
            objects = Objects(started)
            for count in sorted(set(arguments.objects)):
                objects.grow(count)
                print(f"\n| {count} objects: {' / '.join(sources)} | CPU seconds | MB | Requests |")
                print("|---|---|---|---|")
                for case in cases:
                    costs = _compare(started, objects, case, sources, arguments.rounds)
                    print(row(case, costs), flush=True)


def _arguments() -> argparse.Namespace:
    parser = Parser(prog="python -m bench.commands", description=__doc__)
    parser.add_argument("--baseline", metavar="COMMIT", help="a commit to compare with")
    parser.add_argument(
        "--objects", type=int, nargs="+", default=[10, 100], help="half Tenants, and half logins"
    )
    parser.add_argument("--rounds", type=int, default=1, help="the runs for each median")
    parser.add_argument(
        "--only", nargs="+", default=[""], metavar="TEXT", help="a part of the command lines"
    )
    arguments = parser.parse_args()
    if min(arguments.objects) < 1 or any(count % 2 for count in arguments.objects):
        parser.error("--objects takes positive even numbers")
    return arguments


def _compare(
    started: Running, objects: Objects, case: Case, sources: Mapping[str, Path], rounds: int
) -> list[list[Cost]]:
    """Run a command with each version alternately, and return the costs of each."""
    costs: dict[str, list[Cost]] = {name: [] for name in sources}
    for turn in range(rounds):
        for name in reversed(list(sources)) if turn % 2 else sources:
            objects.arrange(case)
            costs[name].append(started.run(case, objects.values(), sources[name]))
            objects.restore(case)
    return list(costs.values())


def row(case: Case, costs: Sequence[Sequence[Cost]]) -> str:
    """Render the medians of each version as a row of a Markdown table."""
    medians = [Cost(*map(statistics.median, zip(*runs, strict=True))) for runs in costs]
    seconds = " / ".join(f"{each.seconds:.1f}" for each in medians)
    megabytes = " / ".join(f"{each.megabytes:.0f}" for each in medians)
    requests = " / ".join(f"{each.requests:.0f}" for each in medians)
    return f"| `{case.line}` | {seconds} | {megabytes} | {requests} |"


if __name__ == "__main__":
    main()
