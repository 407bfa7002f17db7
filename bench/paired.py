"""The ratio of two series whose samples were taken in pairs, and how certain it is."""

import random
import statistics
from collections.abc import Sequence
from dataclasses import dataclass

_RESAMPLES = 10_000
_PARTS = 40
"""A 95% interval leaves out one of this many parts at each end."""


@dataclass(frozen=True, slots=True)
class Ratio:
    """A ratio with its 95% confidence interval."""

    value: float
    low: float
    high: float

    def __str__(self) -> str:
        return f"{self.value:.2f}x ({self.low:.2f} to {self.high:.2f})"


def ratio_of_means(measured: Sequence[float], reference: Sequence[float]) -> Ratio:
    """Return the ratio with its bootstrap interval. The reference's samples must be positive.

    Pairs are resampled as a whole, so a slowdown of the machine that affects both of their samples
    cancels out. The same samples always give the same interval.
    """
    pairs = list(zip(measured, reference, strict=True))
    generator = random.Random(0)  # noqa: S311  not for security
    ratios = [_ratio(generator.choices(pairs, k=len(pairs))) for _ in range(_RESAMPLES)]
    low, *_, high = statistics.quantiles(ratios, n=_PARTS, method="inclusive")
    return Ratio(_ratio(pairs), low, high)


def _ratio(pairs: Sequence[tuple[float, float]]) -> float:
    measured, reference = zip(*pairs, strict=True)
    return float(sum(measured) / sum(reference))
