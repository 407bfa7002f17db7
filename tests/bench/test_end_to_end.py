"""Counting and presenting the results of the end-to-end benchmark."""

from bench.end_to_end import tables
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


def test_table_has_the_median_of_each_variant_and_its_ratio_to_the_first():
    runs = {
        "old": [{"Alone": {"seconds": each, "reads": 2}} for each in (4, 9, 2)],
        "new": [{"Alone": {"seconds": each}} for each in (1, 2, 8)],
    }

    assert tables(runs).splitlines()[1:] == [
        "| Alone | old | new |",
        "| --- | --- | --- |",
        "| seconds | 4.0 (2.0 to 9.0) | 2.0 (1.0 to 8.0), 0.50x |",
        "| reads | 2.0 (2.0 to 2.0) | 0.0 (0.0 to 0.0), 0.00x |",
    ]
