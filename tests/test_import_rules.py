"""The import rules of pyproject.toml cover a package that they do not name."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.docs.pages import ROOT
from tests.support.tables import rows

pytestmark = pytest.mark.servers

FORBIDDEN = {
    "another resource": ("hooks.new.hooks", "hooks.tenant.spec"),
    "an outer layer": ("hooks.new.hooks", "hooks.wiring"),
    "an I/O library": ("hooks.new.hooks", "psycopg"),
    "by another resource": ("hooks.login.spec", "hooks.new.spec"),
    "by an inner layer": ("hooks.core.text", "hooks.new.spec"),
    "by the HTTP server": ("hooks.serving.app", "hooks.new.spec"),
    "by the plugin": ("hooks.plugin.why", "hooks.new.spec"),
}
ALLOWED = [
    ("hooks.new.hooks", "hooks.core.contract"),
    ("hooks.new.hooks", "hooks.clients"),
    ("hooks.controllers", "hooks.new.hooks"),
    ("hooks.commands.why.explained", "hooks.new.hooks"),
]


def lint(directory, imports):
    """Run the linter on a copy of the code that has the package `hooks.new` and these imports."""
    for package in ("hooks", "hooks_demo", "metalocal"):
        shutil.copytree(ROOT / package, directory / package, ignore=shutil.ignore_patterns("*.pyc"))
    (directory / "hooks/new").mkdir()
    for name in ("__init__.py", "spec.py"):
        (directory / "hooks/new" / name).touch()
    for importer, imported in imports:
        with (directory / f"{importer.replace('.', '/')}.py").open("a") as file:
            file.write(f"import {imported}\n")
    linter = Path(sys.executable).with_name("lint-imports")
    command = [linter, "--no-cache", "--config", ROOT / "pyproject.toml"]
    return subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def report(tmp_path_factory):
    return lint(tmp_path_factory.mktemp("code"), FORBIDDEN.values()).stdout


@rows(("importer", "imported"), FORBIDDEN)
def test_forbidden_import_is_reported(importer, imported, report):
    assert f"{importer} -> {imported} (l." in report


@pytest.mark.exhaustive
def test_new_resource_package_needs_no_entry(tmp_path):
    result = lint(tmp_path, ALLOWED)
    assert result.returncode == 0, result.stdout
