"""The warnings about time zones agree with what PostgreSQL does."""

import re

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from psycopg import connect
from psycopg.conninfo import make_conninfo

from hooks.account.options.model import AccountOptions
from hooks.account.options.setting_values import parse_settings
from hooks.account.options.setting_warnings import case_warnings, setting_warnings
from hooks.core.options import PREFIX
from tests.support.tables import rows


def warnings(**values):
    return list(setting_warnings({name: (value,) for name, value in values.items()}))


@pytest.fixture(scope="module")
def offsets(postgres):
    """A function that returns the offsets in hours that a zone has in January and in July."""
    query = """
        SELECT extract(timezone FROM day::timestamptz) / 3600
        FROM unnest(ARRAY['2026-01-15', '2026-07-15']) day
    """
    with connect(make_conninfo(**postgres.parameters(postgres.admin)), autocommit=True) as session:

        def read(zone):
            session.execute("SELECT set_config('TimeZone', %s, false)", [zone])
            return [hours for (hours,) in session.execute(query)]

        yield read


@settings(derandomize=True, deadline=None)
@given(
    st.sampled_from(["GMT", "utc", "Etc/GMT", "UT", "CET", "Asia/Shanghai"]),
    st.integers(-14, 14).filter(bool) | st.integers(100, 167),
    st.sampled_from(["{}{:+}", "{}{:+03}", "{}{:+}DST"]),
)
def test_warning_has_the_offset_that_the_server_gives(offsets, name, hours, form):
    zone = form.format(name, hours)
    (warning,) = warnings(TimeZone=zone)
    in_january, _ = offsets(zone)
    assert f"the offset {int(in_january):+03}," in warning


def test_advised_names_have_their_offset_all_year_and_no_warning(offsets):
    for hours in range(1, 15):
        (warning,) = warnings(TimeZone=f"UTC{hours}")
        advised = re.findall(r"(\S+) for ([-+]\d\d)", warning)
        _, first_offset = advised[0]
        assert first_offset == f"{hours:+03}"
        for name, offset in advised:
            assert offsets(name) == [int(offset)] * 2
            assert warnings(TimeZone=name) == []


def test_only_the_inverted_names_of_the_server_have_a_warning(postgres):
    names = [name for (name,) in postgres.sql("SELECT name FROM pg_timezone_names")]
    inverted = [name for name in names if re.search(r"Etc/GMT[-+][1-9]", name)]
    assert inverted
    assert [name for name in names if warnings(TimeZone=name)] == inverted


@pytest.mark.parametrize(
    ("style", "count"),
    [("ISO", 0), ("DMY", 0), ("ISO, DMY", 0), ("German", 1), ("YMD, Postgres", 1)],
)
def test_date_style_has_a_warning_unless_its_format_is_iso(style, count):
    assert len(warnings(DateStyle=style)) == count


@rows(
    ("text", "listed", "meant"),
    {
        "YAML's quotes": ('search_path: "codeScan"', [], [("codeScan",)]),
        "and a listed schema": ('search_path: "codeScan"', ["codeScan"], [("codeScan",)]),
        "in a flow mapping": ('{search_path: "codeScan"}', [], [("codeScan",)]),
        "JSON's quotes": ('{"search_path": "codeScan"}', [], []),
        "no quotes": ("search_path: codeScan", [], []),
        "lowercase": ('search_path: "codescan"', [], []),
        "a quoted path": ('search_path: "App, public"', [], []),
        "a listed schema": ("search_path: Sales, public", ["Sales"], [("Sales", "public")]),
        "a listed schema in JSON": ('{"search_path": "Sales"}', ["Sales"], [("Sales",)]),
        "a listed schema in lowercase": ("search_path: [Sales]", ["sales"], [("sales",)]),
        "both are listed": ("search_path: Sales, public", ["Sales", "sales"], []),
        "both are listed, in quotes": ('search_path: "Sales"', ["Sales", "sales"], []),
        "both are in the path": ('search_path: "Sales", sales', ["Sales"], []),
        "the case is kept": ("search_path: [Sales, public]", ["Sales"], []),
        "no path": ("jit: off", ["Sales"], []),
    },
)
def test_lost_case_has_a_warning_whose_advice_keeps_it(text, listed, meant):
    options = AccountOptions.of({"metadata": {"annotations": {f"{PREFIX}role-settings": text}}})
    found = list(case_warnings(options.role_settings, listed, options.folded_schema))
    advised = [parse_settings(re.search(r"search_path: \[.*\]", each)[0]) for each in found]
    assert [each["search_path"] for each in advised] == meant
    for message, (name, *_) in zip(found, meant, strict=True):
        assert repr(name) in message
        assert repr(options.role_settings["search_path"][0]) in message


@pytest.mark.parametrize(("name", "count"), [("public;", 1), ("public", 0)])
def test_copied_semicolon_has_a_warning(name, count):
    assert len(warnings(search_path=name)) == count
