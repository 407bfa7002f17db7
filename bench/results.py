"""Timing series, their comparison, and the table of results.

Compared operations run alternately and the ratio of their medians is reported, so that a temporary
slowdown of the machine affects both sides.
"""

import statistics
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

MILLI = 1000.0


@dataclass(slots=True)
class Series:
    """The durations of repeated runs of one operation, in seconds."""

    seconds: list[float] = field(default_factory=list)

    def add(self, seconds: float) -> None:
        """Record one duration."""
        self.seconds.append(seconds)

    @property
    def median(self) -> float:
        """Return the median in seconds."""
        return statistics.median(self.seconds)

    def percentile(self, quantile: float) -> float:
        """Return the sample at a quantile between 0 and 1, without interpolation."""
        ordered = sorted(self.seconds)
        return ordered[min(len(ordered) - 1, int(len(ordered) * quantile))]

    def __str__(self) -> str:
        low, high = min(self.seconds), max(self.seconds)
        if low == high:
            return f"{_ms(high)} ms"
        return f"{_ms(self.median)} ms ({_ms(low)} to {_ms(high)}, n={len(self.seconds)})"


def _ms(seconds: float) -> str:
    return f"{seconds * MILLI:.{2 if seconds < 0.1 else 0}f}"  # noqa: PLR2004  100 ms


def timed(action: Callable[[], object]) -> float:
    """Return how many seconds a call takes."""
    started = time.perf_counter()
    action()
    return time.perf_counter() - started


def alternate(times: int, *actions: Callable[[], float]) -> list[Series]:
    """Run actions alternately, reversing the order every second round.

    Each action returns its own duration in seconds.
    """
    found = [Series() for _ in actions]
    for turn in range(times):
        order = list(zip(actions, found, strict=True))
        for action, series in order if turn % 2 == 0 else reversed(order):
            series.add(action())
    return found


@dataclass(frozen=True, slots=True)
class Result:
    """One row of the table.

    Attributes:
        met: whether the target is met; None for a row without a target.
    """

    what: str
    measured: str
    baseline: str = ""
    ratio: float | None = None
    target: str = ""
    met: bool | None = None


def compare(what: str, measured: Series, baseline: Series, max_ratio: float | None) -> Result:
    """Return a row that compares the medians of two series."""
    ratio = measured.median / baseline.median
    if max_ratio is None:
        return Result(what, str(measured), str(baseline), ratio)
    return Result(
        what, str(measured), str(baseline), ratio, f"<= {max_ratio:g}x", ratio <= max_ratio
    )


def percentiles(what: str, measured: Series, baseline: Series, below_ms: float) -> Result:
    """Return a row whose target is the 99th percentile."""
    shown = [
        f"p50 {_ms(series.percentile(0.5))}, p99 {_ms(series.percentile(0.99))} ms"
        f" (max {_ms(max(series.seconds))}, n={len(series.seconds)})"
        for series in (measured, baseline)
    ]
    ratio = measured.median / baseline.median
    met = measured.percentile(0.99) * MILLI < below_ms
    return Result(what, shown[0], shown[1], ratio, f"p99 < {below_ms:g} ms", met)


def table(results: Sequence[Result]) -> str:
    """Render the results as a Markdown table."""
    head = ("benchmark", "median (min to max)", "baseline", "ratio", "target", "met")
    lines = [head, tuple("---" for _ in head)]
    for result in results:
        ratio = "" if result.ratio is None else f"{result.ratio:.2f}"
        met = {None: "", True: "yes", False: "**no**"}[result.met]
        lines.append((result.what, result.measured, result.baseline, ratio, result.target, met))
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)
