"""The generated reference is complete; `make check` verifies that it is up to date."""

import re

import pytest

from docgen.commands import IN_POD, Argument, Command, describe_program
from hooks import __main__ as hooks_cli
from hooks.core.errors import Denied, EffectError
from hooks.core.instance_options import InstanceOptions
from hooks.ingestion import reasons as ingestion
from hooks.initsql import gates as init_sql
from hooks.login.spec import LoginOptions
from hooks.plugin import __main__ as plugin_cli
from hooks.tenant.options import TenantOptions
from tests.support.docs.pages import DOCS, headings, section
from tests.support.docs.reasons import constants, reasons_in_code, reasons_of_errors
from tests.support.manifests.files import properties, schema

REFERENCE = DOCS / "reference"
REASONS = {
    "reasons.md": reasons_in_code(),
    "druid-reasons.md": constants(ingestion)
    | reasons_of_errors(of_druid=True)
    | {EffectError.reason, Denied.reason},
    "init-sql-reasons.md": {each for each in constants(init_sql) if each[0].isupper()},
}
OPTIONS = {
    "PostgreSQLInstance": InstanceOptions,
    "PostgreSQLTenant": TenantOptions,
    "PostgreSQLLogin": LoginOptions,
}


@pytest.mark.parametrize("page", REASONS)
def test_every_reason_has_a_docstring(page):
    assert REASONS[page] - set(headings(REFERENCE / page)) == set()


@pytest.mark.parametrize("kind", OPTIONS)
def test_annotation_examples_are_valid(kind):
    entries = section(REFERENCE / "annotations.md", kind)
    examples = dict(re.findall(r"^- \*\*`(.+?)`.* Example: `(.+)`$", entries, re.M))
    assert examples
    assert [name for name in OPTIONS[kind].declared() if f"{name}`" not in entries] == []
    assert len(examples) == entries.count("\n- ")
    assert OPTIONS[kind].of({"metadata": {"annotations": examples}}).problems == ()


@pytest.mark.parametrize("kind", ["PostgreSQLTenant", "PostgreSQLLogin", "DruidIngestion"])
def test_api_has_the_descriptions_of_list_items(kind):
    fields = properties(schema(kind)["properties"]["spec"])
    items = [each.schema["description"] for each in fields if each.path.endswith("[]")]
    shown = section(REFERENCE / "api.md", f"{kind} spec")
    assert items
    assert [each for each in items if " ".join(each.split()) not in shown] == []


def api_fields(title):
    """Return the fields that a section of the API defines, and those that it links to."""
    shown = section(REFERENCE / "api.md", title)
    found = re.findall(r"^- \*\*`(.+?)`", shown, re.M)
    for linked, names in re.findall(r"^As in the \[(.+?)\]\S+ (.+)$", shown, re.M):
        defined = re.findall(r"^- \*\*`(.+?)`", section(REFERENCE / "api.md", linked), re.M)
        found += [each for each in defined if f"`{re.split(r'[.[]', each)[0]}`" in names]
    return found


@pytest.mark.parametrize("part", ["spec", "status"])
@pytest.mark.parametrize("kind", [*OPTIONS, "DruidIngestion", "PostgresCluster"])
def test_api_has_each_field_once_or_leaves_it_to_kubectl_explain(kind, part):
    title = f"{kind} {part}"
    explained = re.findall(
        r"explain druidingestion\.status\.(\w+)", section(REFERENCE / "api.md", title)
    )
    omitted = tuple(name + mark for name in (*explained, "conditions") for mark in (".", "["))
    paths = (each.path for each in properties(schema(kind)["properties"][part]))
    expected = [path for path in paths if not path.endswith("[]") and not path.startswith(omitted)]
    assert sorted(api_fields(title)) == sorted(expected)


def flags_in_help(program, command, capsys):
    with pytest.raises(SystemExit):
        program.main([command, "--help"])
    return set(re.findall(r"^  (?:-\w.*, )?(--[\w-]+)", capsys.readouterr().out, re.M))


@pytest.mark.parametrize("name", IN_POD)
def test_command_without_a_table_has_only_flags_of_the_plugin(name, capsys):
    in_pod = flags_in_help(hooks_cli, name, capsys)
    of_plugin = flags_in_help(plugin_cli, name, capsys)
    assert in_pod - {"--help"}
    assert in_pod <= of_plugin


def describe_tool(*flags_of_commands):
    commands = [
        Command(f"tool {index}", "summary", tuple(Argument(f"`-{each}`", "flag") for each in names))
        for index, names in enumerate(flags_of_commands)
    ]
    return "\n".join(describe_program("tool", commands))


@pytest.mark.parametrize(
    ("flag", "row"),
    [
        ("a", "| `-a` | flag | All |"),
        ("b", "| `-b` | flag | All except `3` |"),
        ("c", "| `-c` | flag | `0`, `2` |"),
        ("x", "| `-x` | flag |"),
    ],
)
def test_flag_has_one_row_that_names_the_commands_that_share_it(flag, row):
    page = describe_tool("abc", "abx", "abcy", "az")
    assert [line for line in page.splitlines() if f"`-{flag}`" in line] == [row]


@pytest.mark.parametrize(
    ("names", "ending"),
    [
        ("a", "Summary.\nIt takes [common flags](#common-flags-of-tool)."),
        ("az", "| `-z` | flag |\nIt takes [common flags](#common-flags-of-tool)."),
        ("abx", "It takes the same arguments as [`tool 0`](#tool-0)."),
        ("z", "| `-z` | flag |"),
        ("", "Summary."),
    ],
)
def test_command_refers_to_shared_flags_only_if_it_takes_some(names, ending):
    page = describe_tool("abx", "aby", names)
    assert page.endswith(ending)
