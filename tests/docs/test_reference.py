"""The generated reference is complete; `make check` verifies that it is up to date."""

import re

import pytest

from hooks.core.errors import Denied, EffectError
from hooks.core.instance_options import InstanceOptions
from hooks.ingestion import reasons as ingestion
from hooks.initsql import gates as init_sql
from hooks.login.spec import LoginOptions
from hooks.tenant.options import TenantOptions
from tests.support.docs.pages import DOCS, headings, section
from tests.support.docs.reasons import constants, reasons_in_code, reasons_of_errors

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
    assert len(examples) == len(OPTIONS[kind].declared())
    assert OPTIONS[kind].of({"metadata": {"annotations": examples}}).problems == ()
