"""Real differences are found; tests/e2e/druid/test_policies.py covers Druid's normalization."""

import random
from datetime import UTC, datetime, timedelta, timezone

import pytest

from hooks.ingestion.policies.equivalence import difference


@pytest.mark.parametrize(
    ("desired", "actual", "path"),
    [
        ({"period": "P1M"}, {"period": "P30D"}, "period"),
        ({"period": "P1M"}, {"period": "PT1M"}, "period"),
        ({}, {"includeFuture": False}, "includeFuture"),
        ({}, {"tieredReplicants": {"_default_tier": 0}}, "tieredReplicants._default_tier"),
        (
            {"tieredReplicants": {"a": 1}},
            {"tieredReplicants": {"a": 1, "b": 1}},
            "tieredReplicants",
        ),
    ],
)
def test_changed_rule_differs(desired: dict, actual: dict, path: str) -> None:
    assert difference("rules", [desired], [actual]) == f"rules[0].{path}"


def test_rule_count_and_order_are_compared() -> None:
    rules = [{"type": "loadForever"}, {"type": "dropForever"}]
    assert difference("rules", rules[:1], rules) == "rules"
    assert difference("rules", rules[::-1], rules) == "rules[0].type"


@pytest.mark.parametrize(
    ("key", "desired", "actual"),
    [
        ("queryGranularity", "hour", {"type": "none"}),
        ("segmentGranularity", {"type": "period", "period": "P1D"}, "MONTH"),
        ("ioConfig", {"dropExisting": True}, None),
        ("taskContext", {"priority": 1}, {"other": 1}),
        ("dimensions", ["a"], [{"type": "string", "name": "b"}]),
        ("maxSplitSize", "1GiB", 10**9),
    ],
)
def test_changed_compaction_differs(key: str, desired: object, actual: object) -> None:
    assert difference("compaction", {key: desired}, {key: actual}).startswith(f"compaction.{key}")


def test_intervals_are_compared_by_their_instants() -> None:
    rng = random.Random(1)  # noqa: S311  seeded test data
    for _ in range(300):
        start = datetime.fromtimestamp(rng.randrange(2**32), UTC)
        hours = rng.randrange(1, 9999)
        end = start + timedelta(hours=hours)
        local = start.astimezone(timezone(timedelta(hours=rng.randint(-11, 11)))).isoformat()
        actual = [{"interval": f"{start:%FT%T}.000Z/{end:%FT%T}.000Z"}]
        assert not difference("rules", [{"interval": f"{local}/PT{hours}H"}], actual)
        assert not difference("rules", [{"interval": f"PT{hours * 60}M/{end:%FT%T}"}], actual)
        assert difference("rules", [{"interval": f"{local}/PT{hours + 1}H"}], actual)


def test_any_text_equals_itself() -> None:
    rng = random.Random(2)  # noqa: S311  seeded test data
    pieces = ["P", "T", "/", "-", "0000", "9999", "999999999999", "1", ".", "Y", "M", "D", "Z", "²"]
    for _ in range(3000):
        text = "".join(rng.choices(pieces, k=rng.randrange(8)))
        rules = [{"interval": f"2020/{text}", "period": text}, {"interval": text}]
        assert not difference("rules", rules, rules)
