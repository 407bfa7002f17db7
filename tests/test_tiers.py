"""Which tests pytest selects."""

import re
import subprocess

import pytest

from tests.support.missing import require
from tests.support.server.process import ROOT
from tests.support.tables import rows
from tests.support.tiers import read_list

SUITE = """
import pytest

def test_quick(): pass

@pytest.mark.exhaustive
@pytest.mark.variants("release", keep="new")
@pytest.mark.parametrize("case", ["old", "new"])
def test_slow(case): pass
"""


@rows(
    ("arguments", "expected"),
    {
        "nothing": ([], ["quick"]),
        "directory": (["tests"], ["quick"]),
        "other marker": (["-m", "not servers"], ["quick"]),
        "file": (["tests/test_a.py"], ["quick", "slow[old]", "slow[new]"]),
        "test": (["tests/test_a.py::test_slow[old]"], ["slow[old]"]),
        "end-to-end file": (["tests/e2e/test_b.py"], ["cluster"]),
        "end-to-end directory": (["tests/e2e"], []),
        "end-to-end tier": (["-m", "e2e"], ["cluster"]),
        "tier": (["-m", "exhaustive"], ["slow[old]", "slow[new]"]),
        "CI": (["-m", "exhaustive", "--skip-release"], ["slow[new]"]),
        "listed function": (["tests/test_a.py", "--only=function.txt"], ["slow[old]", "slow[new]"]),
        "listed file": (["-m", "not release", "--only=file.txt"], ["quick", "slow[new]"]),
        "listed directory": (["-m", "not release", "--only=directory.txt"], ["cluster"]),
    },
)
def test_selection(pytester: pytest.Pytester, arguments, expected):
    pytester.makeini("[pytest]\nmarkers =\n e2e\n exhaustive\n release\n variants")
    cluster = "import pytest\n@pytest.mark.e2e\ndef test_cluster(): pass"
    pytester.makepyfile(**{"tests/test_a": SUITE, "tests/e2e/test_b": cluster})
    pytester.maketxtfile(
        function="# A heading\n\ntests/test_a.py::test_slow\ntests/test_a.py::test_q",
        file="tests/test_a.py",
        directory="tests/e2e",
    )
    options = ("--disable-plugin-autoload", "--assert=plain", "-p", "tests.support.tiers")
    recorded = pytester.inline_run("--collect-only", *options, *arguments)
    items = recorded.getcall("pytest_collection_finish").session.items
    assert [each.name.removeprefix("test_") for each in items] == expected


@pytest.mark.parametrize("path", sorted(ROOT.glob(".ci/tests/*")), ids=lambda path: path.stem)
def test_list_of_ci_names_existing_tests(path):
    """Otherwise, a renamed test would leave CI unnoticed."""

    def exists(entry):
        name, _, function = entry.partition("::")
        file = ROOT / name
        return file.exists() and (not function or f"def {function}(" in file.read_text())

    assert [each for each in read_list(path) if not exists(each)] == []


@pytest.mark.parametrize(
    "suite", ["apiserver", "chart", "druid", "manual", "node", "package", "postgres"]
)
def test_named_tests_replace_those_of_a_long_suite(suite):
    require("make")
    command = ["make", "--dry-run", f"e2e-{suite}", "TESTS=tests/chosen", "PYTEST_OPTIONS="]
    printed = subprocess.check_output(command, cwd=ROOT, text=True)
    assert re.findall(r"(?<=\s)tests/\S+", printed) == ["tests/chosen"]
