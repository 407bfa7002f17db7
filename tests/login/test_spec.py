"""The controller and the CRD accept the same values of spec.access and spec.grants."""

from __future__ import annotations

import random

from hooks.clients.postgres.privileges.access import Entry
from hooks.login.grants import MAX_ENTRIES, MAX_TABLES
from hooks.login.spec import parse
from tests.support.accounts.privileges import entry
from tests.support.builders import CONFIG, login
from tests.support.manifests.generator import Generator
from tests.support.tables import rows

SCHEMA = Generator("PostgreSQLLogin", 0).schema


def custom(*grants):
    return {"access": "Custom", "grants": list(grants)}


@rows(
    ("spec", "path"),
    {
        "Custom without grants": ({"access": "Custom"}, "spec.grants"),
        "grants with a level": ({"grants": [entry("app")]}, "spec.grants"),
        "no entry": (custom(), "spec.grants"),
        "too many entries": (custom(*[entry("app")] * (MAX_ENTRIES + 1)), "spec.grants"),
        "no table": (custom({"schema": "app", "tables": []}), "spec.grants.0.tables"),
        "too many tables": (custom(entry("app", *"t" * (MAX_TABLES + 1))), "spec.grants.0.tables"),
        "no schema": (custom({"tables": ["t"]}), "spec.grants.0.schema"),
        "the catalog": (custom(entry("app"), entry("pg_catalog")), "spec.grants.1.schema"),
        "the information schema": (custom(entry("information_schema")), "spec.grants.0.schema"),
        "a long name": (custom(entry("s" * 64)), "spec.grants.0.schema"),
        "an empty name": (custom(entry("app", "")), "spec.grants.0.tables.0"),
        "a nested Custom": (custom(entry("app", access="Custom")), "spec.grants.0.access"),
    },
)
def test_invalid_grants_are_refused_by_both(spec, path):
    found = login(spec=spec)
    assert parse(found, CONFIG)[0].partition(": ")[0] == path
    assert SCHEMA.problems(found)


def test_misspelt_tables_does_not_grant_the_schema():
    found = login(spec=custom({"schema": "app", "table": ["t"]}))
    assert parse(found, CONFIG) == ["spec.grants.0.table: Extra inputs are not permitted"]


def test_names_are_taken_literally():
    rng = random.Random(1)  # noqa: S311  reproducible
    for _ in range(100):
        schema, *tables = (
            "".join(rng.choices("aB_*.%\"'\\ \né\U0001f418", k=rng.choice([1, 5, 63])))
            for _ in range(rng.randint(1, 3))
        )
        found = login(spec=custom(entry(schema, *tables)))
        expected = tuple(Entry("ReadOnly", schema, table) for table in tables or [None])
        assert (parse(found, CONFIG).access.entries, SCHEMA.problems(found)) == (expected, [])
