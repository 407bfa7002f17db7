"""Parsing and validation of the DruidIngestion spec."""

import json
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from hooks.ingestion.spec.document import digest
from hooks.ingestion.spec.model import TYPES, Auth, Invalid, Spec
from hooks.ingestion.spec.parsing import parse
from hooks.shared.manifests import Manifest
from tests.support.druid.builders import parent, spec
from tests.support.druid.environment import BATCH, HADOOP, KAFKA, KINESIS, SQL, edited, text_of
from tests.support.tables import rows


def problem(*args: str, **changes: Any) -> Invalid:
    parsed = parse(parent(*args, **changes))
    assert isinstance(parsed, Invalid)
    return parsed


def test_druid_operator_object_is_valid() -> None:
    parsed = spec(suspend=False, auth={"type": "", "secretRef": {}})
    assert parsed.connection.auth == Auth()
    assert parsed.suspend is False
    assert parsed.max_retries == 0
    assert parsed.restore_drift is False


@rows(
    ("changes", "reason", "words"),
    {
        "an empty cluster": ({"druidCluster": ""}, "InvalidSpec", "spec.druidCluster"),
        "type": ({"ingestion": {"type": "Batch"}}, "UnsupportedType", "'Batch' is not one of"),
        "too many retries": (
            {"retryPolicy": {"maxRetries": 11}},
            "InvalidSpec",
            "spec.retryPolicy.maxRetries",
        ),
        "a list": ({"ingestion": {"spec": "[]"}}, "InvalidSpec", "spec.ingestion.spec: line 1"),
        "unpaired UTF-16 surrogate in an object": (
            {"ingestion": {"nativeSpec": {"a": "\ud800"}}},
            "InvalidSpec",
            "spec.ingestion.nativeSpec: a string contains an unpaired UTF-16 surrogate",
        ),
        "infinity in an object": (
            {"ingestion": {"nativeSpec": {"a": float("inf")}}},
            "InvalidSpec",
            "Infinity is not a valid JSON number",
        ),
        "no type inside": ({"ingestion": {"spec": "{}"}}, "InvalidSpec", "type is missing"),
        "an id that is a number": (
            {"ingestion": {"spec": edited(BATCH, "id", value=5)}},
            "InvalidSpec",
            "the id is not a string",
        ),
        "a query id that is a number": (
            {"ingestion": {"spec": edited(SQL, "context", "sqlQueryId", value=5), "type": "sql"}},
            "InvalidSpec",
            "the id is not a string",
        ),
        "a stream as a batch": (
            {"ingestion": {"spec": KAFKA}},
            "InvalidSpec",
            "does not match spec.ingestion.type 'native-batch'. Use 'supervisor'",
        ),
        "a batch as a stream": (
            {"ingestion": {"spec": BATCH, "type": "kafka"}},
            "InvalidSpec",
            "type 'index_parallel' does not match",
        ),
        "no SQL": (
            {"ingestion": {"spec": '{"query": 5}', "type": "sql"}},
            "InvalidSpec",
            "query is missing",
        ),
        "an EXPLAIN": (
            {"ingestion": {"spec": '{"query": "-- why\\n explain PLAN FOR x"}', "type": "sql"}},
            "InvalidSpec",
            "query is an EXPLAIN",
        ),
        "context": (
            {"ingestion": {"spec": edited(BATCH, "context", value=[1])}},
            "InvalidSpec",
            "context is not an object",
        ),
        "a stream without a datasource": (
            {
                "ingestion": {
                    "spec": edited(KAFKA, "spec", "dataSchema", value=None),
                    "type": "kafka",
                }
            },
            "InvalidSpec",
            "dataSchema.dataSource is missing",
        ),
        "suspended": (
            {"ingestion": {"spec": edited(KAFKA, "suspended", value="yes"), "type": "kafka"}},
            "InvalidSpec",
            "suspended is not true or false",
        ),
        "id": (
            {"ingestion": {"spec": edited(BATCH, "id", value="a/b")}},
            "InvalidSpec",
            "invalid id: it contains '/'",
        ),
        "datasource": (
            {
                "ingestion": {
                    "spec": edited(BATCH, "spec", "dataSchema", "dataSource", value="docks 🚲")
                }
            },
            "InvalidSpec",
            "outside the Basic Multilingual Plane",
        ),
    },
)
def test_invalid_spec_reports_reason_and_cause(
    changes: dict[str, Any], reason: str, words: str
) -> None:
    found = problem(**changes)
    assert found.reason == reason
    assert words in found.message


@pytest.mark.parametrize(
    ("type_", "other", "text"),
    [
        ("native-batch", "NativeBatchIndexParallel", BATCH),
        ("index-hadoop", "HadoopIndexHadoop", HADOOP),
        ("sql", "QueryControllerSQL", SQL),
        ("kafka", "Kafka", KAFKA),
        ("kinesis", "Kinesis", KINESIS),
    ],
)
def test_type_aliases_are_normalized(type_: str, other: str, text: str) -> None:
    assert spec(type_, text).type == type_
    assert spec(other, text).type == type_


@pytest.mark.parametrize("where", ["spec", "nativeSpec"])
def test_error_names_source_field(where: str) -> None:
    document = edited(BATCH, "id", value="a/b")
    given: object = document if where == "spec" else json.loads(document)
    found = problem(text="", ingestion={where: given})
    assert found.message.startswith(f"spec.ingestion.{where}: invalid id")


@pytest.mark.parametrize("text", [HADOOP, BATCH])
def test_native_batch_accepts_any_task_type(text: str) -> None:
    assert spec("native-batch", text).endpoint == "task"


def test_missing_spec_error_lists_fields_to_set() -> None:
    expected = "spec.ingestion: one of nativeSpec, spec or specFrom is required"
    assert problem(text="").message == expected


def test_duplicate_key_produces_warning() -> None:
    found = spec("native-batch", BATCH.replace("{", '{"type": "index", ', 1))
    assert found.warnings == (
        "spec.ingestion.spec: duplicate key 'type'; Druid uses the last value",
    )
    assert found.hash == spec().hash


STATEMENT = "REPLACE INTO docks OVERWRITE ALL SELECT * FROM staging PARTITIONED BY ALL"


@pytest.mark.parametrize(
    "before",
    ["", "-- nightly\n", "/* it's\n nightly */ ", "SET maxNumTasks = 3; SET a = ';';\n", "\ufeff"],
)
def test_plain_sql_is_wrapped_as_query(before: str) -> None:
    found = spec("sql", before + STATEMENT)
    assert found.document == {"query": (before + STATEMENT).removeprefix("\ufeff")}
    assert json.loads(found.text) == found.document


@pytest.mark.parametrize("statement", ["SELEC 1", "(SELECT 1)", "update docks set x = 1"])
def test_sql_syntax_is_not_validated_locally(statement: str) -> None:
    assert spec("sql", statement).document == {"query": statement}


def test_yaml_is_detected_for_sql_type() -> None:
    found = problem(text="query: |\n  SELECT 1", ingestion={"type": "sql"})
    assert "looks like YAML" in found.message


SCHEDULE = {
    "type": "scheduled_batch",
    "schedulerConfig": {"type": "unix", "schedule": "0 3 * * *"},
    "spec": {"query": STATEMENT},
}


@pytest.mark.parametrize(
    ("document", "id_", "datasource"),
    [
        (json.loads(KAFKA), "checkout_clicks", "checkout_clicks"),
        ({**json.loads(KAFKA), "type": "rabbit"}, "checkout_clicks", "checkout_clicks"),
        ({"type": "autocompact", "spec": {"dataSource": "docks"}}, "autocompact__docks", "docks"),
        ({**SCHEDULE, "id": "mine"}, "mine", ""),
        ({**SCHEDULE, "dataSource": "docks"}, f"load_{digest('uid-1')[:32]}", "docks"),
    ],
)
def test_supervisor_id_and_datasource_are_derived_for_every_type(
    document: Manifest, id_: str, datasource: str
) -> None:
    found = spec("supervisor", json.dumps(document))
    assert found.endpoint == "supervisor"
    assert found.supervisor_id == id_
    assert found.datasource == datasource


def test_native_spec_overrides_spec_and_has_same_hash() -> None:
    written = spec()
    native = spec(text="{", ingestion={"nativeSpec": json.loads(BATCH)})
    assert native.hash == written.hash


@pytest.mark.parametrize("number", [12, 13], ids=["order of members", "form of numbers"])
def test_key_order_and_number_format_do_not_change_hash(number: int) -> None:
    assert spec("native-batch", text_of(number)).hash == spec("native-batch", text_of(1)).hash


def test_suspended_field_sets_suspend_without_changing_hash() -> None:
    plain = spec("kafka", KAFKA)
    own = spec("kafka", edited(KAFKA, "suspended", value=True))
    assert plain.suspend is False
    assert own.suspend is True
    assert plain.hash == own.hash


@pytest.mark.parametrize(
    ("type_", "text", "datasource", "explicit_id"),
    [
        ("native-batch", text_of(7), "relevés été 東京", ""),
        ("native-batch", text_of(9), "meter_totals", "nightly-meter-load_2026-05-05"),
        ("kafka", text_of(8), "checkout_clicks", "checkout_clicks.eu-backfill"),
        pytest.param(
            "kafka",
            edited(json.dumps(json.loads(KAFKA) | json.loads(KAFKA)["spec"]), "spec", value=None),
            "checkout_clicks",
            "",
            id="flat",
        ),
        ("sql", SQL, "", ""),
        ("sql", edited(SQL, "context", "sqlQueryId", value="mine"), "", "query-mine"),
    ],
)
def test_datasource_and_explicit_id_are_extracted(
    type_: str, text: str, datasource: str, explicit_id: str
) -> None:
    found = spec(type_, text)
    assert found.datasource == datasource
    assert found.explicit_id == explicit_id


@pytest.mark.parametrize(
    ("args", "changes", "words"),
    [
        (
            ("sql", SQL),
            {"ingestion": {"rules": [{"type": "loadForever"}]}},
            "compaction and rules are not applied: the ingestion spec has no dataSource field",
        ),
        (
            ("native-batch", text_of(9)),
            {"retryPolicy": {"maxRetries": 1}},
            "retryPolicy is not applied: Druid runs a task with an explicit id only once",
        ),
        (
            ("kafka", KAFKA),
            {"retryPolicy": {"maxRetries": 1}},
            "retryPolicy is not applied: a supervisor restarts its own tasks",
        ),
    ],
)
def test_ineffective_field_produces_warning(
    args: tuple[str, str], changes: dict[str, Any], words: str
) -> None:
    assert spec(*args, **changes).warnings == (words,)


@pytest.mark.parametrize("number", range(1, 10))
def test_realistic_specs_have_no_warnings(number: int) -> None:
    types = {3: "kafka", 4: "kinesis", 5: "index-hadoop", 6: "sql", 8: "kafka"}
    assert spec(types.get(number, "native-batch"), text_of(number)).warnings == ()


VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner),
    max_leaves=8,
)


@settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(VALUES, st.sampled_from(sorted(TYPES)))
def test_parse_does_not_raise_on_arbitrary_values(value: object, type_: str) -> None:
    document = {"type": "index_parallel", "context": value, "spec": value, "id": value}
    for given_spec in (
        {"druidCluster": "tiny", "ingestion": {"type": type_, "nativeSpec": document}},
        {"druidCluster": "tiny", "ingestion": value},
        {"druidCluster": value},
        value,
    ):
        found = parse({"metadata": {"name": "x", "uid": "1"}, "spec": given_spec})
        assert isinstance(found, Spec | Invalid)
