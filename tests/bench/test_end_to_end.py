"""Counting and presenting the results of the end-to-end benchmark."""

from bench.end_to_end import table, take_turns
from bench.usage import requests_by_client


def test_requests_are_counted_by_client_without_watches_and_discovery():
    def event(agent, verb, resource=None):
        named = {"objectRef": {"resource": resource}} if resource else {}
        return {"userAgent": agent, "verb": verb, **named}

    audited = [
        event("database-hooks", "get", "secrets"),
        event("database-hooks", "create", "events"),
        event("metacontroller/v0.0.0 (linux/amd64)", "update", "postgresqltenants"),
        event("metacontroller/v0.0.0 (linux/amd64)", "watch", "postgresqltenants"),
        event("external-secrets/v0.0.0 (linux/amd64)", "get"),
        event("kubectl/v1.34.3", "create", "postgresqltenants"),
    ]

    assert requests_by_client(audited) == {
        "requests per Tenant: Metacontroller": 1,
        "requests per Tenant: controller": 2,
        "requests per Tenant: controller, create events": 1,
        "requests per Tenant: controller, get secrets": 1,
        "requests per Tenant: other clients": 1,
    }


def test_variants_take_turns_for_each_sample():
    clock = iter(range(6))

    def measure(sample):
        return {sample: next(clock)}

    samples = take_turns("time", {"old": measure, "new": measure}, 3)

    assert samples == {
        "old": [{"time": 0}, {"time": 3}, {"time": 4}],
        "new": [{"time": 1}, {"time": 2}, {"time": 5}],
    }


def test_table_has_the_mean_of_each_variant_and_its_ratio_to_the_first():
    samples = {
        "old": [{"seconds": 2, "reads": 2}, {"seconds": 6, "reads": 2, "retries": 1}],
        "new": [{"seconds": 1, "retries": 1}, {"seconds": 9, "retries": 1}],
    }

    assert table("Alone", samples).splitlines() == [
        "| Alone | old | new |",
        "| --- | --- | --- |",
        "| seconds | 4.00 (2.00 to 6.00) | 5.00 (1.00 to 9.00), 1.25x (0.50 to 1.50) |",
        "| reads | 2.00 (2.00 to 2.00) | 0.00 (0.00 to 0.00), 0.00x (0.00 to 0.00) |",
        "| retries | 0.50 (0.00 to 1.00) | 1.00 (1.00 to 1.00) |",
    ]
