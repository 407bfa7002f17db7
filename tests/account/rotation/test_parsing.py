"""Durations, slot names and role settings."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.clients.postgres.roles.slots import parse_setting
from hooks.clients.postgres.values import slot_names
from hooks.core import durations
from hooks.core.text import quote

seeded = settings(derandomize=True, max_examples=100, deadline=None)


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("30d", 2592000), ("1h30m", 5400), ("", None), ("30", None), ("1M", None), ("-1d", None)],
)
def test_duration_requires_lowercase_units(text, seconds):
    assert durations.parse(text) == seconds


@seeded
@given(st.integers(0, 10**9))
def test_formatted_duration_round_trips(seconds):
    assert durations.parse(durations.describe(seconds)) == seconds


@seeded
@given(st.lists(st.text(), min_size=1))
def test_list_setting_is_split_into_elements(names):
    entry = f"search_path={', '.join(map(quote, names))}"
    assert parse_setting(entry) == ("search_path", tuple(names))


def test_long_role_names_have_distinct_slots_that_fit():
    names = {*slot_names("x" * 61), *slot_names("x" * 62), *slot_names("x" * 63)}
    assert [len(name) for name in names] == [63] * 6
    assert "x" * 52 + "_21210f96_a" in names  # existing roles have this name
