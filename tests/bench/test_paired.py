"""The ratio of paired samples, and its interval."""

import statistics
from math import sqrt
from random import Random

import pytest

from bench.paired import Ratio, ratio_of_means


def noisy(means, *, deviation, seed):
    generator = Random(seed)  # noqa: S311  not for security
    return [mean * generator.gauss(1, deviation) for mean in means]


def test_interval_agrees_with_the_normal_approximation():
    samples = noisy([1.0] * 100, deviation=0.2, seed=1)
    mean = statistics.fmean(samples)
    margin = 1.96 * statistics.pstdev(samples) / sqrt(len(samples))

    ratio = ratio_of_means(samples, [1.0] * 100)

    assert ratio.value == pytest.approx(mean)
    assert ratio.high - mean == pytest.approx(margin, rel=0.05)
    assert mean - ratio.low == pytest.approx(margin, rel=0.05)


def test_slowdown_of_both_samples_of_a_pair_cancels_out():
    assert ratio_of_means([2, 6, 20], [1, 3, 10]) == Ratio(2, 2, 2)


@pytest.mark.parametrize(("factor", "is_different"), [(1.0, False), (1.1, True)])
def test_thirty_pairs_resolve_a_tenth_on_a_machine_whose_speed_varies(factor, is_different):
    machine = noisy([2.0] * 30, deviation=0.3, seed=1)
    reference = noisy(machine, deviation=0.05, seed=2)
    measured = noisy([factor * each for each in machine], deviation=0.05, seed=3)

    ratio = ratio_of_means(measured, reference)

    assert ratio.low < factor < ratio.high
    assert (ratio.low > 1) is is_different


def test_same_samples_give_the_same_interval():
    samples = noisy([1.0] * 10, deviation=0.2, seed=1)
    assert ratio_of_means(samples, [1.0] * 10) == ratio_of_means(samples, [1.0] * 10)
