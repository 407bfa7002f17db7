"""Run all benchmarks and print a table: `python -m bench`.

The exit code is 0 even if a target is missed.
"""

import argparse
import gc
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from bench import (
    adoption,
    attack,
    druid_specs,
    idle,
    inventory,
    logins,
    many_tenants,
    memory,
    provisioning,
    rotation,
    round_trips,
)
from bench.processes import export
from bench.results import Result, table
from bench.testbed import start_testbed
from hooks.shared.parsers import Parser

FEW_TENANTS = 10
MEMORY_TENANTS = 3


@dataclass(frozen=True, slots=True)
class Scale:
    """The number of repetitions or objects in each benchmark."""

    provisioned: int = 24
    idle: int = 200
    tenants: int = 300
    requests: int = 10_000
    customized: int = 3_000
    large: int = 3
    attacked: int = 40
    tables: int = 10_000
    databases: int = 1_000
    adopted: int = 100
    logins: int = 500


QUICK = Scale(
    provisioned=3,
    idle=30,
    tenants=24,
    requests=250,
    customized=500,
    large=2,
    attacked=10,
    tables=500,
    databases=30,
    adopted=5,
    logins=10,
)


def main() -> None:
    """Run the measurements."""
    arguments = _arguments()
    scale = QUICK if arguments.quick else Scale()
    scale = replace(scale, tenants=arguments.tenants) if arguments.tenants else scale
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="bench-") as directory:
        if arguments.logins_against:
            results = _logins_against(arguments.logins_against, Path(directory), scale)
        else:
            results = [] if arguments.only_logins else _measure(Path(directory), scale)
            with _step(f"{scale.logins} logins"), start_testbed(Path(directory, "logins")) as bed:
                results += logins.measure_named(bed, scale.logins)
    print(f"\nIn {time.monotonic() - started:.0f} s:\n\n{table(results)}")


def _arguments() -> argparse.Namespace:
    parser = Parser(prog="python -m bench", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="finish within a minute")
    parser.add_argument("--tenants", type=int, help="Ready Tenants in the large environment")
    parser.add_argument(
        "--only-logins", action="store_true", help="only measure many logins with named tables"
    )
    parser.add_argument(
        "--logins-against", metavar="COMMIT", help="only compare a login's resync with a commit's"
    )
    return parser.parse_args()


def _logins_against(commit: str, directory: Path, scale: Scale) -> list[Result]:
    with ExitStack() as stack, _step(f"logins with {scale.tables} tables, here and in {commit}"):
        code = str(export(commit, directory))
        baseline = stack.enter_context(start_testbed(directory / "before", PYTHONPATH=code))
        current = stack.enter_context(start_testbed(directory / "now"))
        return logins.measure_against(baseline, current, scale.idle // 30, scale.tables)


def _measure(directory: Path, scale: Scale) -> list[Result]:
    results: list[Result] = []
    with ExitStack() as stack:
        with _step("start two environments"):
            few = stack.enter_context(start_testbed(directory / "few", **memory.MALLOC_SETTINGS))
            many = stack.enter_context(start_testbed(directory / "many", **memory.MALLOC_SETTINGS))
        with _step("provisioning"):
            results += provisioning.measure(many, scale.provisioned)
        with _step(f"{FEW_TENANTS} and {scale.tenants} Ready Tenants"):
            few_tenants = few.populate(range(FEW_TENANTS))
            existing = scale.provisioned + 1  # created by the provisioning benchmark
            all_tenants = many.populate(range(existing, max(scale.tenants, existing + FEW_TENANTS)))
            gc.freeze()  # keep garbage collection of the simulators' objects out of the timings
        with _step("idle"):
            results += idle.measure(few, few_tenants[0], scale.idle)
        with _step("customize"):
            results += idle.customize(few, few_tenants[0], scale.customized)
        with _step("many Tenants"):
            results += many_tenants.measure((few, few_tenants), (many, all_tenants))
        with _step("memory"), start_testbed(directory / "plain") as plain:
            targets = (
                (few, few_tenants[:MEMORY_TENANTS]),
                (plain, plain.populate(range(MEMORY_TENANTS))),
            )
            results += memory.measure(*targets, scale.requests)
        with _step("a large request"):
            results += memory.large(few, few_tenants[0], scale.large)
        with _step("under attack"):
            results += attack.measure(few, range(1000, 1000 + scale.attacked))
        with _step("between rotations"):
            results += rotation.measure(few, few_tenants[-2], few_tenants[0], scale.idle)
        with _step("an idle login"):
            results += logins.measure(few, few_tenants[-1], scale.idle, scale.tables)
        with _step("round trips"):
            results += round_trips.measure(few, 2000)
        with _step("hooks list"):
            results += inventory.measure(many, scale.databases)
    with _step("a new login"), start_testbed(directory / "wide") as wide:
        results += logins.measure_creation(wide, scale.tables)
    with _step("hooks adopt"), start_testbed(directory / "rebuilt") as rebuilt:
        results += adoption.measure(rebuilt, scale.adopted)
    return results + druid_specs.measure()


@contextmanager
def _step(what: str) -> Iterator[None]:
    """Print the name of a step and its duration."""
    print(f"{what} ...", flush=True)
    started = time.monotonic()
    yield
    print(f"  {time.monotonic() - started:.1f} s", flush=True)


if __name__ == "__main__":
    main()
