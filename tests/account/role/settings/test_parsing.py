"""The annotation is read as people write it, and each mistake is reported with its fix."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.account.options.setting_values import ALLOWED, parse_settings


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("", {}),
        ("\ufeffJIT: Off\r\ntimezone: UTC\r\n", {"jit": ("off",), "TimeZone": ("UTC",)}),
        (
            "{jit: true, random_page_cost: 1.1}",
            {"jit": ("on",), "random_page_cost": ("1.1",)},
        ),
        ('search_path: $user, App,"A, ""b"""', {"search_path": ("$user", "app", 'A, "b"')}),
        (
            """search_path: ['"$user"', Sales Data]""",
            {"search_path": ("$user", "Sales Data")},
        ),
        ('search_path: "$user", public', {"search_path": ("$user", "public")}),
        (
            '\ufeffSearch_Path: "Sales Data" ,"it\'s",App  # a "comment"\r\njit: off\r\n',
            {"search_path": ("Sales Data", "it's", "app"), "jit": ("off",)},
        ),
        ('jit: off\nsearch_path: "a ""b""", c', {"jit": ("off",), "search_path": ('a "b"', "c")}),
        ('search_path: "App, public"', {"search_path": ("app", "public")}),
        ('search_path: "codeScan"', {"search_path": ("codescan",)}),
        ("work_mem: 064 mb", {"work_mem": ("64MB",)}),
        ("lock_timeout: 5m", {"lock_timeout": ("5min",)}),
        ("lock_timeout: 1500", {"lock_timeout": ("1500ms",)}),
        ("lock_timeout: 0s", {"lock_timeout": ("0",)}),
        ("datestyle: iso,dmy", {"DateStyle": ("ISO, DMY",)}),
    ],
)
def test_values_are_normalized(text, expected):
    assert parse_settings(text) == expected


@pytest.mark.parametrize(
    ("text", "fix"),
    [
        ("work_mem=64MB", "write one 'name: value' per line"),
        ("[" * 4000, "write one 'name: value' per line"),
        ("jit: on\n---\njit: off", "write one 'name: value' per line"),
        ("jit: on\nwork_mem 1MB\nlock_timeout: 0", "write one .*. The mistake is in line 2$"),
        ('search_path: "a", b\njit: on\nTimeZone: "UTC', "write one .* in line 3$"),
        ("jit: on\nsearch_path: 'a', 'b'", "write one .* in line 2$"),
        ('search_path: "$user", public;', "write one .* in line 1$"),
        ("jit: on\nwork_mem: \x01", "write one .* in line 2$"),
        ('search_path: "Sales Data"', r'set search_path to .* as a list: \["Sales Data"\]'),
        ('{jit: on,\nsearch_path: "a", b\n}', "remove b, or quote the value before it"),
        ("search_path: *app", "write out each value: aliases of YAML anchors .* not supported"),
        ("role: postgres", "remove role. The allowed parameters are search_path, TimeZone"),
        ("local_preload_libraries: x", "remove local_preload_libraries. The allowed"),
        ("app.tenant: a", "remove app.tenant: .* The other parameters need a superuser"),
        ("hnsw.ef_search: 100", "remove hnsw.ef_search: .* The owner can set most parameters"),
        ("'a\"; b': c", "remove entry 1. The allowed"),
        ("search-path: app", "rename search-path to search_path"),
        ("{search_path: app, public}", "remove public, or quote the value before it"),
        ("{jit: on, JIT: off}", "list jit only once"),
        ("jit: [on]", "set jit to one of on, off"),
        ("statement_timeout: 30", "set statement_timeout to 0, or a time from 100ms"),
        ("statement_timeout: 25d", "set statement_timeout to 0, or a time from 100ms"),
        ("work_mem: 64Mi", "set work_mem to a size"),
        ("timezone: +02:00", "set TimeZone to the name of a time zone"),
        ("search_path:", "set search_path to schema names"),
        ("search_path: null", "set search_path to schema names"),
        ("search_path: app public", "set search_path to schema names"),
        (f"search_path: [&a a{', *a' * 64}]", "set search_path to between 1 and 64 schema names"),
        ("search_path: []", "set search_path to between 1 and 64 schema names"),
        (f"search_path: {'ä' * 32}", "set search_path to between 1 and 64 schema names"),
        ("search_path: ['app, public']", "set search_path to a list with one schema in each"),
    ],
    ids=lambda text: text[:30],
)
def test_mistake_is_reported_with_its_fix(text, fix):
    with pytest.raises(ValueError, match="^" + fix):
        parse_settings(text)


@settings(max_examples=300)
@given(st.lists(st.sampled_from([*ALLOWED, *"{}[]:,&*!'\"\\-? \n", ": ", "\\U"]) | st.text()))
def test_any_text_gives_allowed_parameters_or_a_fix(parts):
    try:
        found = parse_settings("".join(parts))
    except ValueError as error:
        found = {}
        assert str(error).startswith(("write", "remove", "rename", "list", "set"))  # noqa: PT017
    assert found.keys() <= set(ALLOWED)


NAMES = st.text("aZ $,:#'\"{", min_size=1, max_size=8).filter(lambda name: name == name.strip())


@settings(max_examples=200, derandomize=True)
@given(st.lists(NAMES, min_size=2, max_size=4))
def test_path_of_quoted_names_is_read_as_in_sql(names):
    written = ", ".join('"' + name.replace('"', '""') + '"' for name in names)
    assert parse_settings(f"jit: off\nsearch_path: {written}\n")["search_path"] == tuple(names)
