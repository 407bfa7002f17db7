"""Statistics and formatting of benchmark results."""

import pytest

from bench.results import Result, Series, alternate, compare, percentiles, table


def test_action_order_reverses_every_second_round() -> None:
    order: list[str] = []

    def action(name: str, seconds: float) -> float:
        order.append(name)
        return seconds

    found = alternate(3, lambda: action("a", 1.0), lambda: action("b", 2.0))

    assert order == ["a", "b", "b", "a", "a", "b"]
    assert found == [Series([1.0, 1.0, 1.0]), Series([2.0, 2.0, 2.0])]


@pytest.mark.parametrize(
    ("share", "expected"),
    [
        pytest.param(0.5, 51.0, id="middle"),
        pytest.param(0.99, 100.0, id="slowest-hundredth"),
        pytest.param(1.0, 100.0, id="slowest"),
    ],
)
def test_percentile_is_a_measured_sample(share: float, expected: float) -> None:
    assert Series([float(100 - n) for n in range(100)]).percentile(share) == expected


@pytest.mark.parametrize(
    ("most", "verdict"),
    [
        pytest.param(2.0, ("<= 2x", True), id="met"),
        pytest.param(1.25, ("<= 1.25x", False), id="missed"),
        pytest.param(None, ("", None), id="no-target"),
    ],
)
def test_comparison_is_ratio_of_medians(
    most: float | None, verdict: tuple[str, bool | None]
) -> None:
    result = compare("sync", Series([0.25, 0.75, 1.5]), Series([0.5]), most)

    assert result == Result("sync", "750 ms (250 to 1500, n=3)", "500 ms", 1.5, *verdict)


def test_latency_target_is_checked_against_p99() -> None:
    measured = Series([0.001] * 98 + [0.006] * 2)

    result = percentiles("customize", measured, Series([0.001]), 5.0)

    assert result.target == "p99 < 5 ms"
    assert result.met is False


def test_results_render_as_markdown_table() -> None:
    results = [Result("a", "1", "2", 0.5, "<= 1x", met=True), Result("b", "3", met=False)]

    assert table(results).splitlines() == [
        "| benchmark | median (min to max) | baseline | ratio | target | met |",
        "| --- | --- | --- | --- | --- | --- |",
        "| a | 1 | 2 | 0.50 | <= 1x | yes |",
        "| b | 3 |  |  |  | **no** |",
    ]
