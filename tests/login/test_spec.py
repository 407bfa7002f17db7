"""The controller and the CRD accept the same values of spec.access and the lists of grants."""

import json
import random

import pytest

from hooks.clients.postgres.privileges.access import ColumnEntry, Entry, FunctionEntry
from hooks.login.grants import KUBECTL_APPLIED, MAX_ENTRIES, MAX_NAMES, Implicit, limit_to_record
from hooks.login.spec import parse
from hooks_demo.local import objects
from tests.support.accounts.privileges import columns, entry, functions
from tests.support.builders import CONFIG, NOW, login
from tests.support.manifests.generator import Generator
from tests.support.tables import rows

SCHEMA = Generator("PostgreSQLLogin", 0).schema


def custom(*grants):
    return {"access": "Custom", "grants": list(grants)}


def with_functions(*entries):
    return custom(entry("app")) | {"functionGrants": list(entries)}


def with_columns(*entries):
    return custom(entry("app")) | {"columnGrants": list(entries)}


FUNCTIONS, COLUMNS = "spec.functionGrants", "spec.columnGrants"
TOO_MANY = "n" * (MAX_NAMES + 1)


@rows(
    ("spec", "path"),
    {
        "Custom without grants": ({"access": "Custom"}, "spec.grants"),
        "grants with a level": ({"grants": [entry("app")]}, "spec.grants"),
        "no entry": (custom(), "spec.grants"),
        "too many entries": (custom(*[entry("app")] * (MAX_ENTRIES + 1)), "spec.grants"),
        "a string of tables": (custom({"schema": "app", "tables": ""}), "spec.grants.0.tables"),
        "a string": (custom({"schema": "app", "allTables": "false"}), "spec.grants.0.allTables"),
        "all and some": (custom(entry("app") | {"tables": ["t"]}), "spec.grants.0.allTables"),
        "too many tables": (custom(entry("app", *"t" * (MAX_NAMES + 1))), "spec.grants.0.tables"),
        "no schema": (custom({"tables": ["t"]}), "spec.grants.0.schema"),
        "the catalog": (custom(entry("app"), entry("pg_catalog")), "spec.grants.1.schema"),
        "the information schema": (custom(entry("information_schema")), "spec.grants.0.schema"),
        "a long name": (custom(entry("s" * 64)), "spec.grants.0.schema"),
        "an empty name": (custom(entry("app", "")), "spec.grants.0.tables.0"),
        "a nested Custom": (custom(entry("app", access="Custom")), "spec.grants.0.access"),
        "functions with a level": ({"functionGrants": []}, FUNCTIONS),
        "only functions": ({"access": "Custom", "functionGrants": []}, "spec.grants"),
        "no functions": (with_functions({"schema": "app"}), f"{FUNCTIONS}.0.functions"),
        "many functions": (with_functions(functions("a", *TOO_MANY)), f"{FUNCTIONS}.0.functions"),
        "many function entries": (with_functions(*[functions("a")] * (MAX_ENTRIES + 1)), FUNCTIONS),
        "a system function": (with_functions(functions("pg_catalog")), f"{FUNCTIONS}.0.schema"),
        "columns with a level": ({"access": "ReadWrite", "columnGrants": []}, COLUMNS),
        "no table": (with_columns({"schema": "a", "columns": []}), f"{COLUMNS}.0.table"),
        "no columns": (with_columns({"schema": "a", "table": "t"}), f"{COLUMNS}.0.columns"),
        "many columns": (with_columns(columns("a", "t", *TOO_MANY)), f"{COLUMNS}.0.columns"),
        "many column entries": (with_columns(*[columns("a", "t")] * (MAX_ENTRIES + 1)), COLUMNS),
        "a system column": (with_columns(columns("pg_catalog", "t")), f"{COLUMNS}.0.schema"),
    },
)
def test_invalid_grants_are_refused_by_both(spec, path):
    found = login(spec=spec)
    problems = parse(found, CONFIG)
    assert problems[0].startswith(f"{path}: ")
    assert SCHEMA.problems(found)


def test_misspelt_tables_does_not_grant_the_schema():
    found = login(spec=custom({"schema": "app", "table": ["t"]}))
    assert parse(found, CONFIG) == ["spec.grants.0.table: Extra inputs are not permitted"]


def test_name_that_postgresql_cannot_hold_is_refused():
    found = login(spec=with_columns(columns("app", "t", "a\0b")))
    problems = parse(found, CONFIG)
    assert problems[0].startswith(f"{COLUMNS}.0.columns.0: ")


def applied(*grants):
    return json.dumps({"spec": custom(*grants)})


def resolved(found):
    """Return the tables of the only entry, and what is implicit about it."""
    spec = parse(found, CONFIG)
    (only,) = spec.access.entries
    return only.tables, spec.implicit


def annotated(fields, annotation):
    notes = {} if annotation is None else {KUBECTL_APPLIED: annotation}
    return login(spec=custom({"schema": "app", **fields}), metadata={"annotations": notes})


NULL = {"schema": "app", "tables": None}
EMPTY = ((), Implicit(empty=("app",)))
WHOLE = (None, Implicit(whole=("app",), positions=(0,)))


@rows(
    ("fields", "annotation", "expected"),
    {
        "empty": ({"tables": []}, None, ((), Implicit())),
        "null": ({"tables": None}, None, EMPTY),
        "neither": ({}, None, WHOLE),
        "neither, as applied": ({}, applied({"schema": "app"}), WHOLE),
        "an applied null": ({}, applied(entry("app", "t"), NULL), EMPTY),
        "an applied null for all": ({}, applied({"schema": "app", "allTables": None}), EMPTY),
        "another schema's null": ({}, applied(NULL | {"schema": "App"}), WHOLE),
        "a stale null and names": ({"tables": ["t"]}, applied(NULL), (("t",), Implicit())),
        "a stale null and all": ({"allTables": True}, applied(NULL), (None, Implicit())),
        "null and a stale all": ({"tables": None}, applied(entry("app")), EMPTY),
        "not all": ({"allTables": False}, None, ((), Implicit())),
        "not all and null": ({"allTables": False, "tables": None}, None, ((), Implicit())),
        "not all and names": ({"allTables": False, "tables": ["t"]}, None, (("t",), Implicit())),
        "not all and a stale all": ({"allTables": False}, applied(entry("app")), ((), Implicit())),
        "all and empty": ({"allTables": True, "tables": []}, None, (None, Implicit())),
    },
)
def test_tables_of_an_entry_also_after_local_admission(fields, annotation, expected):
    found = annotated(fields, annotation)
    assert resolved(found) == resolved(objects.admit(objects.new_cluster(NOW), found)) == expected


@rows(
    ("recorded", "expected"),
    {
        "the whole schema": (entry("app", access="ReadWrite"), WHOLE),
        "a lower level": (entry("app"), EMPTY),
        "some tables": (entry("app", "t", access="ReadWrite"), EMPTY),
        "another schema": (entry("other", access="ReadWrite"), EMPTY),
    },
)
def test_omission_covers_its_schema_only_if_the_record_does(recorded, expected):
    spec = parse(annotated({"access": "ReadWrite"}, None), CONFIG)
    record = parse(login(spec=custom(recorded)), CONFIG).access
    access, implicit = limit_to_record(spec.access, spec.implicit, record)
    assert (access.entries[0].tables, implicit) == expected


def test_null_is_kept_by_an_update_in_the_simulated_api_server():
    cluster = objects.new_cluster(NOW, [annotated({}, None)])
    updated = cluster.apply(annotated({"tables": None}, None))
    assert resolved(updated) == EMPTY


def test_null_for_all_tables_is_refused_by_the_crd_and_covers_no_table():
    found = annotated({"allTables": None}, None)
    SCHEMA.prepare(found)
    assert SCHEMA.problems(found)
    assert resolved(found) == EMPTY


@pytest.mark.parametrize(
    "annotation",
    ["", "[" * 200_000, "9" * 5000, applied(NULL) + " " * 2**18],
    ids=["empty", "deep", "a long number", "too large"],
)
def test_annotation_that_kubectl_cannot_have_written_is_ignored(annotation):
    assert resolved(annotated({}, annotation)) == WHOLE


def test_no_annotation_gives_more_access_or_makes_the_spec_invalid():
    rng = random.Random(1)  # noqa: S311  reproducible

    def damaged(value):
        if rng.random() < 0.15:
            return rng.choice([None, 1, True, "app", "spec", [], {}, [value], {"schema": value}])
        if isinstance(value, dict):
            return {key: damaged(each) for key, each in value.items() if rng.random() < 0.9}
        return [damaged(each) for each in value] if isinstance(value, list) else value

    explicit = ({"tables": []}, {"tables": None}, {"tables": ["t"]})
    outcomes = set()
    for _ in range(500):
        text = json.dumps(damaged({"spec": custom(NULL, entry("app"), entry("app", "u"))}))
        text = text[: rng.choice([None, None, None, 30])]
        fields = rng.choice(explicit)
        assert resolved(annotated(fields, text)) == resolved(annotated(fields, None))
        outcomes.add(resolved(annotated({}, text)))
    assert outcomes == {EMPTY, WHOLE}


def test_names_are_taken_literally():
    rng = random.Random(1)  # noqa: S311  reproducible
    for _ in range(100):
        schema, *tables = (
            "".join(rng.choices("aB_*.%\"'\\ \né\U0001f418", k=rng.choice([1, 5, 63])))
            for _ in range(rng.randint(1, 3))
        )
        found = login(spec=custom(entry(schema, *tables)))
        expected = (Entry("ReadOnly", schema, tuple(tables) or None),)
        assert parse(found, CONFIG).access.entries == expected
        assert SCHEMA.problems(found) == []
        lists = {
            "functionGrants": [functions(schema, *tables)],
            "columnGrants": [columns(schema, schema, *tables)],
        }
        found = login(spec=custom(entry("app")) | lists)
        access = parse(found, CONFIG).access
        assert access.functions == (FunctionEntry(schema, tuple(tables)),)
        assert access.columns == (ColumnEntry(schema, schema, tuple(tables)),)
        assert SCHEMA.problems(found) == []
