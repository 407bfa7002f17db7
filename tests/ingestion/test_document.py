"""Ingestion spec documents: parsing, error positions, equality, IDs and secret masking."""

import json
import tracemalloc
from contextlib import suppress
from decimal import Decimal

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from hooks.ingestion.runs import task_id
from hooks.ingestion.spec import document
from hooks.ingestion.spec.document import MAX_BYTES, Unreadable, canonical, id_problem
from hooks.ingestion.spec.masking import hide, masked
from hooks.ingestion.spec.model import Owner
from hooks.ingestion.spec.parsing import parse
from hooks.shared.masking import MASK
from tests.support.druid.builders import parent
from tests.support.druid.environment import text_of
from tests.support.tables import rows


def problem(text: str) -> str:
    with pytest.raises(Unreadable) as caught:
        document.read(text)
    return str(caught.value)


@rows(
    ("text", "expected"),
    {
        "NaN": ('{"a":\n NaN}', "NaN is not a valid JSON number"),
        "infinity": ('{"a": -Infinity}', "-Infinity is not a valid JSON number"),
        "escaped unpaired UTF-16 surrogate": (
            '{"a": "\\ud800"}',
            "a string contains an unpaired UTF-16 surrogate",
        ),
        "unpaired UTF-16 surrogate": (
            '{"a": "\ud800"}',
            "line 1, column 8: unpaired UTF-16 surrogate",
        ),
        "nested too deeply": ("[" * 201 + "]" * 201, "nested deeper than 200 levels"),
        "too large": (
            "{}" + " " * MAX_BYTES,
            f"{MAX_BYTES + 2} bytes exceed the limit of {MAX_BYTES}",
        ),
        "a placeholder of Helm": (
            '{"a": {{ .Values.rows }}}',
            (
                "line 1, column 8: the placeholder {{ .Values.rows }} is unresolved."
                " Replace it with a value"
            ),
        ),
        "a documentation placeholder": (
            '{"a":\n <task_id>}',
            "line 2, column 2: the placeholder <task_id> is unresolved. Replace it with a value",
        ),
        "a placeholder of a shell": (
            "${SPEC}",
            "line 1, column 1: the placeholder ${SPEC} is unresolved. Replace it with a value",
        ),
        "empty": (" \n", "line 1, column 1: the ingestion spec is empty"),
        "a list": ("[]", "line 1, column 1: expected a JSON object ({...})"),
        "null": ("null", "line 1, column 1: expected a JSON object ({...})"),
        "a very long number": (
            '{"a": ' + "9" * 5000 + "}",
            "a number is longer than 1000 characters",
        ),
        "a comment": (text_of(10), "line 2, column 3: JSON does not allow comments. Remove them"),
        "YAML": (
            text_of(11),
            (
                "line 1, column 1: expected JSON, but this looks like YAML. Convert it, or move"
                " it to spec.ingestion.nativeSpec as an object"
            ),
        ),
        "trailing comma in a list": (
            '{"a": [1,\n]}',
            "line 1, column 9: JSON does not allow trailing commas",
        ),
        "trailing comma in an object": (
            '{"a": 1,}',
            "line 1, column 8: JSON does not allow trailing commas",
        ),
        "a missing value": ('{"a": }', "line 1, column 7: Expecting value"),
        "an unquoted word": ('{"a": tru}', "line 1, column 7: Expecting value"),
        "cut off": ('{"a": "x', "line 1, column 7: Unterminated string starting at"),
    },
)
def test_parse_error_reports_cause_and_position(text: str, expected: str) -> None:
    assert problem(text) == expected


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ('{"a": 1,\n "b": {"x": 1, "x": 2}}', ["x"]),
        ('{"a\\u0062": 1, "ab": 2}', ["ab"]),
        ('{"a": 1}', []),
    ],
)
def test_last_duplicate_key_wins(text: str, names: list[str]) -> None:
    twice: list[str] = []
    assert document.read(text, twice) == json.loads(text)
    assert twice == names


def test_byte_order_mark_is_ignored() -> None:
    assert document.read('\ufeff{"a": 1}') == {"a": 1}


@settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.text())
def test_arbitrary_text_is_parsed_or_rejected(text: str) -> None:
    with suppress(Unreadable):
        assert isinstance(document.read(text), dict)


TEXT = st.text('ab"\\\n/é東🚲', max_size=5)
JSON = st.recursive(
    st.none()
    | st.booleans()
    | st.integers()
    | st.decimals(allow_nan=False, allow_infinity=False)
    | TEXT,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(TEXT, inner, max_size=3),
    max_leaves=8,
)


@settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.dictionaries(TEXT, JSON, max_size=3))
def test_document_round_trips(value: dict) -> None:
    assert canonical(document.read(document.write(value))) == canonical(value)


def test_numbers_and_key_order_are_preserved() -> None:
    text = '{"z":9007199254740993,"a":0.1000000000000000055511151231257827,"b":1E+400,"c":-0.10}'
    assert document.write(document.read(text)) == text


def test_manifest_values_are_converted_exactly() -> None:
    value = {"a": 0.1, "b": 9007199254740993, "c": [True, None, "é"]}
    assert document.exact(value) == {
        "a": Decimal("0.1"),
        "b": 9007199254740993,
        "c": [True, None, "é"],
    }


@pytest.mark.parametrize(
    ("one", "other", "same"),
    [
        ('{"a": 1, "b": 2}', '{"b": 2, "a": 1}', True),
        ('{"a": 25000}', '{"a": 2.5e4}', True),
        ('{"a": 1}', '{"a": 1.0}', True),
        ('{"a": 0}', '{"a": -0.0}', True),
        ('{"a": 1e999999999}', '{"a": 10e999999998}', True),
        ('{"a": 1}', '{"a": true}', False),
        ('{"a": 0}', '{"a": false}', False),
        ('{"a": 0}', '{"a": null}', False),
        ('{"a": "1"}', '{"a": 1}', False),
        ('{"a": []}', '{"a": {}}', False),
        ('{"a": [1, 2]}', '{"a": [2, 1]}', False),
        ('{"a": null}', "{}", False),
        ('{"a": 9007199254740993}', '{"a": 9007199254740992}', False),
        ('{"a": 0.1}', '{"a": 0.10000000000000001}', False),
        ('{"a": 1e400}', '{"a": 2e400}', False),
        ('{"a": 10}', '{"a": 1}', False),
    ],
)
def test_equality_is_by_json_value(one: str, other: str, same: bool) -> None:  # noqa: FBT001
    assert (canonical(document.read(one)) == canonical(document.read(other))) is same


def test_task_id_is_valid_and_unique_per_object_and_run() -> None:
    ids = {
        task_id(Owner(uid, "load"), number, type_)
        for uid in ("uid-1", "uid-2")
        for number in (1, 2)
        for type_ in ("native-batch", "sql")
    }
    assert len(ids) == 8
    assert [id_problem(id_) for id_ in ids] == [""] * 8
    assert id_problem(task_id(Owner("uid", "x" * 253), 1, "sql")) == ""


@pytest.mark.parametrize(
    ("id_", "expected"),
    [
        ("relevés été 東京", ""),
        ("x" * 255, ""),
        ("", "it is empty"),
        (".a", "it begins with '.'"),
        ("a/b", "it contains '/'"),
        ("a\tb", "it contains whitespace other than a space"),
        ("a\u00a0b", "it contains whitespace other than a space"),
        ("a\x01b", "it contains control characters"),
        ("🚲", "it contains characters outside the Basic Multilingual Plane, such as emoji"),
        ("x" * 256, "it is longer than 255 characters"),
    ],
)
def test_id_validation_matches_druid_rules(id_: str, expected: str) -> None:
    assert id_problem(id_) == expected


SECRETS = {
    "sasl.jaas.config": 'Login required password="jaas-secret";',
    "accessKeyId": {"type": "default", "password": "AKIAPLAIN"},
    "secretAccessKey": {"type": "environment", "variable": "AWS_SECRET"},
    "topic": "clicks",
}


def test_values_of_secret_like_keys_are_masked() -> None:
    assert masked(SECRETS) == {
        "sasl.jaas.config": MASK,
        "accessKeyId": {"type": "default", "password": MASK},
        "secretAccessKey": {"type": "environment", "variable": "AWS_SECRET"},
        "topic": "clicks",
    }
    assert hide("clicks: AKIAPLAIN is no default key", SECRETS) == "clicks: *** is no default key"


def test_whole_message_is_masked_above_secret_limit() -> None:
    assert hide("pass200 x", {f"password{n}": f"pass{n}" for n in range(201)}) == MASK


@pytest.mark.parametrize(
    ("type_", "head", "filler"),
    [
        ("sql", "SET a = ", "b"),
        ("sql", "SET a = ", "''"),
        ("sql", "SET a = ", "/* "),
        ("native-batch", "", "\n"),
    ],
    ids=["unterminated SET", "quotes in SET", "comments in SET", "blank lines and a typo"],
)
def test_large_spec_needs_memory_in_proportion(type_, head, filler):
    text = head + filler * (300_000 // len(filler)) + "{typo"
    manifest = parent(type_, text)
    tracemalloc.start()
    try:
        parse(manifest)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 10 * len(text)
