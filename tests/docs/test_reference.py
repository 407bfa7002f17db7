"""The generated reference is complete; `make check` verifies that it is up to date."""

import re

import pytest

from docgen.commands import Argument, Command, describe_program
from hooks.core.errors import Denied, EffectError
from hooks.core.instance_options import InstanceOptions
from hooks.ingestion import reasons as ingestion
from hooks.initsql import gates as init_sql
from hooks.login.spec import LoginOptions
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


@pytest.mark.parametrize(
    ("flags", "ending"),
    [
        ("ab", "It takes the [common flags](#common-flags-of-tool)."),
        ("a", "It takes the [common flags](#common-flags-of-tool), except `-b`."),
        ("abx", "It takes the same arguments as [`tool 0`](#tool-0)."),
        ("x", "| `-x` | flag |"),
        ("", "Summary."),
    ],
)
def test_command_refers_only_to_the_shared_flags_that_it_takes(flags, ending):
    commands = [
        Command(f"tool {index}", "summary", tuple(Argument(f"`-{each}`", "flag") for each in names))
        for index, names in enumerate(["abx", "aby", "abz", flags])
    ]
    page = "\n".join(describe_program("tool", commands))
    assert page.count("| `-a` |") == 1
    assert page.endswith(ending)
