"""Provisioning on a real API server: `python -m bench.end_to_end`.

It measures a burst of new Tenants, a Tenant with its logins, and how long another team delays a
single Tenant. The variants that --baseline and --tuned add run beside this checkout, and take turns
with it for each sample. Metacontroller and External Secrets are simulated unless their binaries are
configured, as in the end-to-end tests.
"""

import argparse
import shlex
import statistics
import tempfile
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from bench import team_delays
from bench.paired import ratio_of_means
from bench.processes import export
from bench.team_delays import LOGINS, STUCK_PER_TENANT, Sample
from bench.usage import Figures
from bench.variants import Measure, Variant, side_by_side
from hooks.shared.parsers import Parser
from tests.support.tools.programs import path_from_env

_MIN_SAMPLES = 2


@dataclass(frozen=True)
class Case:
    """One table of the results, and how many samples of each variant it takes by default."""

    title: str
    sample: Sample
    count: int


def main() -> None:
    """Measure each case, and print its table."""
    arguments = _arguments()
    with tempfile.TemporaryDirectory(prefix="bench-") as name:
        variants = [Variant("this checkout")]
        if arguments.baseline:
            variants.insert(0, Variant(arguments.baseline, export(arguments.baseline, Path(name))))
        if arguments.tuned:
            variants.append(Variant("tuned", flags=tuple(shlex.split(arguments.tuned))))
        print(f"installing {', '.join(each.name for each in variants)}", flush=True)
        with side_by_side(variants, arguments.tenants) as measures:
            print("Cells have the mean (range), and its ratio to the first column (95% interval).")
            for case in _cases(arguments.tenants):
                if any(text in case.title for text in arguments.only):
                    _report(case, measures, arguments.samples or case.count)


def _cases(tenants: int) -> list[Case]:
    """Return the cases. Those whose times vary most, or that cost least, get more samples."""
    stuck = tenants * STUCK_PER_TENANT
    return [
        Case(f"{tenants} new Tenants", team_delays.burst, 10),
        Case("Alone", team_delays.alone, 20),
        Case(f"A Tenant with {LOGINS} logins", team_delays.with_logins, 30),
        Case(f"Behind {stuck} with an unavailable extension", team_delays.behind_stuck_tenants, 8),
        Case(f"While the server of {tenants} others hangs", team_delays.beside_hung_server, 32),
    ]


def _report(case: Case, measures: Mapping[str, Measure], count: int) -> None:
    started = time.monotonic()
    samples = take_turns(case.sample, measures, count)
    seconds = time.monotonic() - started
    print(f"\n{table(case.title, samples)}")
    print(f"\n{count} samples of each variant took {seconds:.0f} s.", flush=True)


def take_turns(
    sample: Sample, measures: Mapping[str, Measure], count: int
) -> dict[str, list[Figures]]:
    """Take one sample of each variant at a time, and reverse their order after each turn."""
    samples: dict[str, list[Figures]] = {name: [] for name in measures}
    order = list(measures)
    for _ in range(count):
        for name in order:
            samples[name].append(measures[name](sample))
        order.reverse()
    return samples


def _arguments() -> argparse.Namespace:
    parser = Parser(prog="python -m bench.end_to_end", description=__doc__)
    parser.add_argument("--tenants", type=int, default=20, help="the size of the burst")
    parser.add_argument("--samples", type=int, help="of each variant (default: 8 to 32, by case)")
    parser.add_argument(
        "--only", nargs="+", default=[""], metavar="TEXT", help="a part of the cases' titles"
    )
    parser.add_argument("--baseline", metavar="COMMIT", help="a commit to compare with")
    parser.add_argument("--tuned", metavar="FLAGS", help="Metacontroller flags to compare with")
    arguments = parser.parse_args()
    if arguments.tenants < 1:
        parser.error("--tenants takes a positive number")
    if arguments.samples is not None and arguments.samples < _MIN_SAMPLES:
        parser.error(f"an interval needs at least {_MIN_SAMPLES} samples")
    if arguments.tuned and not path_from_env("METACONTROLLER_BIN"):
        parser.error("--tuned needs the real Metacontroller: set METACONTROLLER_BIN")
    return arguments


def table(title: str, samples: Mapping[str, Sequence[Figures]]) -> str:
    """Render a case as a Markdown table, with each variant's ratio to the first."""
    names = dict.fromkeys(name for each in samples.values() for figures in each for name in figures)
    rows = [[title, *samples], ["---"] * (len(samples) + 1)]
    for name in names:
        first, *others = ([figures.get(name, 0) for figures in each] for each in samples.values())
        rows.append([name, _summary(first), *(_comparison(values, first) for values in others)])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def _summary(values: Sequence[float]) -> str:
    return f"{statistics.fmean(values):.2f} ({min(values):.2f} to {max(values):.2f})"


def _comparison(values: Sequence[float], reference: Sequence[float]) -> str:
    if min(reference) <= 0:  # such as the count of a rare request
        return _summary(values)
    return f"{_summary(values)}, {ratio_of_means(values, reference)}"


if __name__ == "__main__":
    main()
