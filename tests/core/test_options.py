"""Annotations are parsed into options, and mistakes are reported with their fix."""

from dataclasses import dataclass

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.core.options import MAX_UNKNOWN, PREFIX, Options, option


def count(text):
    if not text.isdecimal():
        raise ValueError("use a number")
    return int(text)


@dataclass(frozen=True, slots=True)
class Example(Options):
    max_items: int | None = option(count, limit=8)


def parsed(annotations):
    return Example.of({"metadata": {"annotations": annotations}})


def test_value_is_stripped_before_parsing():
    assert parsed({f"{PREFIX}max-items": " 3\r\n"}) == Example(max_items=3)


def test_annotations_of_other_tools_are_ignored():
    assert parsed({"example.com/max-items": "x", "look": "1"}) == Example()


@pytest.mark.parametrize(
    ("text", "fix"), [("many", "use a number"), ("1" * 9, "shorten it to 8 characters")]
)
def test_invalid_value_is_reported_with_fix(text, fix):
    problem = f"annotation {PREFIX}max-items is invalid. {fix.capitalize()}"
    assert parsed({f"{PREFIX}max-items": text}) == Example((problem,), frozenset({"max_items"}))


@pytest.mark.parametrize(
    "key", [f"{PREFIX}max-item", f"{PREFIX}maxItems", "databases.ddupan.top/max-items"]
)
def test_misspelled_name_does_not_unset_option(key):
    problem = f"annotation {key} is unknown. Rename it to {PREFIX}max-items"
    assert parsed({key: "3"}) == Example((problem,), frozenset({"max_items"}))


def test_name_without_prefix_is_noted_and_sets_nothing():
    note = "annotation max-items has no effect: "
    assert parsed({"max-items": "3"}) == Example(notes=(f"{note}rename it to {PREFIX}max-items",))
    both = parsed({"max-items": "3", f"{PREFIX}max-items": "4"})
    assert both == Example(notes=(f"{note}remove it",), max_items=4)


@settings(derandomize=True, max_examples=50, deadline=None)
@given(st.dictionaries(st.text(max_size=12).map(PREFIX.__add__), st.text(), max_size=20))
def test_unknown_annotations_never_affect_a_valid_one(others):
    annotations = others | {f"{PREFIX}max-items": "3"}
    options = parsed(annotations)
    assert options.max_items == 3
    assert options.invalid == frozenset()
    assert len(options.problems) == min(len(annotations) - 1, MAX_UNKNOWN)
