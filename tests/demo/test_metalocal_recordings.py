"""What metalocal records of a call to our hooks."""

import json
from itertools import product

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.ingestion.spec import masking
from hooks.initsql import spec as initsql
from metalocal.database_hooks import INGESTION_SPEC
from metalocal.masking import Masker
from metalocal.recording import Recording
from tests.support.builders import NOW
from tests.support.druid.credentials import (
    IRREGULAR_JSON,
    MARKER,
    NAMED_ARGUMENTS,
    NUMBER,
    POSITIONS,
    S3,
    in_double_quotes,
    statements,
    urls,
    with_credentials,
    with_parameter,
)
from tests.support.druid.environment import KAFKA
from tests.support.tables import rows

STREAM = with_credentials(json.loads(KAFKA))
SQL = {"a.sql": "SELECT 1", "b.sql": "SELECT 2"}


def an_object(kind, name, metadata=(), **fields):
    return {"kind": kind, "metadata": {"name": name, "namespace": "a", **dict(metadata)}, **fields}


def ingestion(**fields):
    return an_object("DruidIngestion", "load", spec={"ingestion": fields})


def recorded(path, parent, *config_maps):
    related = {"ConfigMap.v1": {each["metadata"]["name"]: each for each in config_maps}}
    request = {"parent" if "ingestion" in path else "object": parent, "related": related}
    return Recording.of(path, request, 200, b"{}", now=NOW)


@pytest.mark.parametrize(
    "fields",
    [
        {"nativeSpec": STREAM},
        {"spec": json.dumps(STREAM, indent=2)},
        {"spec": json.dumps(STREAM).replace("/", "\\/")[:-3]},
        {"spec": yaml.safe_dump(STREAM)},
        {"spec": f"FROM TABLE(EXTERN('{json.dumps(STREAM)}'))"},
    ],
    ids=["object", "JSON", "malformed JSON", "YAML", "SQL"],
)
def test_free_form_maps_of_an_ingestion_spec_are_masked(fields):
    recording = recorded("/ingestion/sync", ingestion(**fields))
    text = recording.text()
    assert MARKER not in text
    assert str(NUMBER) not in text
    assert "127.0.0.1:9092" in text
    assert recording.cleaned() == recording


@rows(
    "query",
    {
        "parameter": with_parameter(MARKER),
        "input source as a parameter": with_parameter(json.dumps(S3)),
        "double quotes": in_double_quotes(MARKER),
    },
)
@rows(
    ("field", "form"),
    {
        "object": ("nativeSpec", dict),
        "JSON": ("spec", json.dumps),
        "YAML": ("spec", yaml.safe_dump),
    },
)
def test_credential_of_a_query_is_masked(query, field, form):
    recording = recorded("/ingestion/sync", ingestion(**{field: form(query)}))
    assert MARKER not in recording.text()
    assert recording.cleaned() == recording


def test_parameters_of_another_kind_are_recorded():
    document = with_parameter("fast")
    assert Masker().masked(document) == document


@settings(max_examples=200, derandomize=True, deadline=None, database=None)
@given(statements | urls, st.sampled_from([str, lambda text: json.dumps({"query": text})]))
def test_credentials_in_statements_and_urls_are_masked(text, form):
    once = Masker(INGESTION_SPEC).masked(form(text))
    assert MARKER not in once
    assert str(NUMBER) not in once
    assert Masker(INGESTION_SPEC).masked(once) == once


@rows(("given", "expected"), POSITIONS | IRREGULAR_JSON)
def test_recording_masks_the_same_positions_as_the_status(given, expected):
    assert Masker(INGESTION_SPEC).masked(given) == expected


@rows(("given", "expected"), NAMED_ARGUMENTS)
def test_recording_masks_the_same_named_arguments(given, expected):
    assert Masker(INGESTION_SPEC).masked(given) == expected
    embedded = Masker(INGESTION_SPEC).masked(json.dumps({"query": given}))
    assert json.loads(embedded) == {"query": expected}


@rows(("given", "expected"), POSITIONS)
def test_recording_masks_the_same_positions_in_embedded_json(given, expected):
    assert Masker(INGESTION_SPEC).masked(json.dumps(given)) == json.dumps(expected)


@pytest.mark.parametrize(
    "opening", ["config:", "a: {}\n  - config: \t\r", "\tkafka.consumer-properties:"]
)
def test_free_form_map_in_yaml_is_masked(opening):
    text = f"{opening}\n      login: {MARKER}\n      group.id: a\n"
    assert Masker(INGESTION_SPEC).masked(text) == text.replace(MARKER, "***")


def test_masked_json_differs_from_the_status_only_in_placeholders():
    recording = recorded("/ingestion/sync", ingestion(spec=json.dumps(STREAM)))
    saved = json.loads(recording.request["parent"]["spec"]["ingestion"]["spec"])
    assert masking.masked(saved) == masking.masked(STREAM)


@pytest.mark.parametrize(
    ("field", "expected"), [("data", {"a.sql": "SELECT 1"}), ("binaryData", {"a.sql": ""})]
)
def test_only_the_referenced_key_of_an_ingestion_is_recorded(field, expected):
    parent = ingestion(specFrom={"configMapKeyRef": {"name": "sql", "key": "a.sql"}})
    sql = an_object("ConfigMap", "sql", {"annotations": {"copy": "SELECT 2"}}, **{field: SQL})
    related = recorded("/ingestion/sync", parent, sql).request["related"]
    assert related["ConfigMap.v1"]["sql"] == an_object("ConfigMap", "sql", **{field: expected})
    assert sql[field] == SQL


def test_only_the_key_that_init_sql_reads_is_recorded():
    fields = ({}, {"databaseInitSQL": {"name": "sql", "key": "a.sql"}})
    annotations = ({}, {initsql.FROM: "sql/b.sql"}, {initsql.FROM: "other/a.sql"})
    operators = (
        {},
        {"finalizers": ["postgres-operator.crunchydata.com/finalizer"]},
        {"managedFields": [{"manager": "postgrescluster-controller"}]},
    )
    for field, notes, label, operator in product(fields, annotations, initsql.SERVED, operators):
        metadata = {"annotations": notes, "labels": {initsql.LABEL: label}, **operator}
        cluster = an_object("PostgresCluster", "hippo", metadata, spec=field)
        source = initsql.parse(cluster).source
        recording = recorded("/initsql/sync", cluster, an_object("ConfigMap", "sql", data=SQL))
        expected = {source.key: SQL[source.key]} if source and source.name == "sql" else {}
        assert recording.request["related"]["ConfigMap.v1"]["sql"]["data"] == expected, cluster


def test_config_map_of_another_hook_is_recorded_in_full():
    sql = an_object("ConfigMap", "sql", data=SQL)
    recording = recorded("/backup/sync", an_object("PostgresCluster", "hippo"), sql)
    assert recording.request["related"]["ConfigMap.v1"]["sql"] == sql
