"""The `make demo` command, tested through its CLI."""

import io
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from rich.console import Console

from hooks.__main__ import main
from hooks_demo.screen import Screen, table
from hooks_demo.session import Line
from hooks_demo.shipped import ROOT
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import blocks
from tests.support.server.process import children_of, until
from tests.support.variables import wrong_variables

pytestmark = pytest.mark.servers

SAMPLES = ROOT / "samples"


class Demo:
    """A running demo, and the lines that it has printed so far."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process
        self.lines: list[str] = []
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        assert self.process.stdout is not None
        self.lines.extend(iter(self.process.stdout.readline, ""))

    def until(self, text: str, *, after: int = 0) -> None:
        until(lambda: any(text in line for line in self.lines[after:]))


@pytest.fixture
def files(tmp_path: Path) -> Path:
    """Editable copies of some samples: one Instance and two Tenants."""
    for path in SAMPLES.glob("postgresql*.yaml"):
        shutil.copy(path, tmp_path)
    return tmp_path


@pytest.fixture
def demo(files: Path) -> Iterator[Demo]:
    command = [sys.executable, "-m", "hooks", "demo", "--run-init-sql", str(files)]
    with subprocess.Popen(
        command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        yield Demo(process)
        process.kill()


@pytest.mark.exhaustive
def test_once_makes_samples_ready_and_verifies_credentials(
    capsys: pytest.CaptureFixture[str],
) -> None:
    code = main(["demo", "--once", str(SAMPLES)])
    output = capsys.readouterr().out
    assert code == 0, output
    assert "PostgresCluster team-a/hippo: Applied" in output
    assert "logged in as orders in database orders" in output
    assert "logged in as monthly_reports_owner in database monthly_reports" in output
    assert "logged in as orders_reader in database orders" in output
    assert "everything is Ready" in output
    assert f"{tempfile.gettempdir()}/database-hooks-" not in output  # it has been deleted


@pytest.mark.exhaustive
@pytest.mark.usefixtures("version")
def test_variables_of_the_user_do_not_change_the_result(files):
    assignments = [f"{name}={value}" for name, value in wrong_variables().items()]
    command = ["env", *assignments, sys.executable, "-m", "hooks", "demo", "--once", files]
    output = subprocess.check_output(command, cwd=ROOT, text=True)
    assert "everything is Ready" in output


def test_tenant_of_the_readme_gets_an_instance(monkeypatch, capsys):
    (block,) = blocks(ROOT / "README.md", "yaml")
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(block.text.encode())))
    code = main(["demo", "--once", "-"])
    output = capsys.readouterr().out
    assert code == 0, output
    assert "The files have no PostgreSQLInstance, so the demo supplies 'shared'." in output
    assert_shown(ROOT / "docs/reference/demo.md", "When a single run ends", output)


PUBLISHED = """
apiVersion: postgres-operator.crunchydata.com/v1
kind: PostgresCluster
metadata:
  name: hippo
  labels: {database.ddupan.top/init-sql: enabled}
  annotations: {postgres-operator.crunchydata.com/autoCreateUserSchema: "true"}
spec:
  users: [{name: shop, databases: [app]}]
  databaseInitSQL: {name: sql, key: init.sql}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: sql}
data:
  init.sql: |
    \\c app
    GRANT CREATE ON SCHEMA public TO shop;
    SET ROLE shop;
    CREATE TABLE shop.orders ();
---
{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps}}
---
{apiVersion: batch/v1, kind: Job, metadata: {generateName: migrate-}}
"""


@pytest.mark.exhaustive
def test_v1_cluster_with_users_becomes_ready_beside_objects_of_gitops_tools(tmp_path, capsys):
    (tmp_path / "cluster.yaml").write_text(PUBLISHED)
    code = main(["demo", "--once", "--run-init-sql", str(tmp_path)])
    assert code == 0, capsys.readouterr().out


@pytest.mark.exhaustive
def test_running_demo_prints_the_masked_error_of_each_edit_of_a_script(files, demo):
    file = files / "cluster.yaml"
    statement = "CREATE TABLE shop.orders ()"
    file.write_text(PUBLISHED.replace(statement, "ALTER ROLE shop PASSWORD 'not-closed"))
    demo.until("PostgresCluster default/hippo: SQLFailed")
    file.write_text(PUBLISHED.replace(statement, "ALTER ROLE shop SET PASSWORD 'tiger'"))
    demo.until("PostgresCluster default/hippo: ERROR:  syntax error at or near \"'***'\"")
    file.write_text(PUBLISHED.replace(statement, r"\c absent"))
    demo.until('PostgresCluster default/hippo: FATAL:  database "absent" does not exist')
    assert "".join(demo.lines).count("ERROR:") == 1  # the unterminated script has none of its own


@pytest.mark.exhaustive
def test_unknown_field_is_rejected(files, capsys):
    full = files / "postgresqltenant-full.yaml"
    full.write_text(full.read_text().replace("extensions:", "extension:"))
    code = main(["demo", "--once", str(files)])
    assert code == 1
    refused = "PostgreSQLTenant team-b/monthly-reports was rejected: strict decoding error:"
    assert f'{refused} unknown field "spec.extension"\n' in capsys.readouterr().out


@pytest.mark.exhaustive
def test_invalid_hostaddr_is_rejected(files, capsys):
    wrong = files / "postgresqlinstance-minimal.yaml"
    wrong.write_text(wrong.read_text().replace("192.0.2.10", "db.example"))
    code = main(["demo", "--once", str(wrong)])
    assert code == 1
    refused = (
        'PostgreSQLInstance shared was rejected: PostgreSQLInstance.database.ddupan.top "shared"'
    )
    expected = f'{refused} is invalid: spec.endpoint.hostaddr: Invalid value: "db.example"'
    assert expected in capsys.readouterr().out


def test_ready_object_takes_one_row_in_narrow_terminal():
    message = "everything that was to be said of it " * 5
    names = [f"team-a/monthly-reports-{number}" for number in range(9)]
    lines = [Line("PostgreSQLTenant", name, "Ready", "True", "Ready", message) for name in names]
    console = Console(width=80, file=io.StringIO())
    console.print(table(lines))
    assert len(console.file.getvalue().splitlines()) == 1 + len(lines)


@pytest.mark.parametrize("width", [40, 80])
def test_commands_stay_on_a_small_screen_and_work_when_pasted(width):
    lines = [Line("PostgreSQLTenant", f"a/t{n}", "Ready", "True", "Ready", "") for n in range(30)]
    lines.append(Line("PostgreSQLTenant", "a/broken", "Pending", "False", "Conflict", "why " * 300))
    service = f"service={'long-name-' * 12}"
    console = Console(width=width, height=24, soft_wrap=True, file=io.StringIO())
    console.print(Screen(lines, "echo why", [f"echo {service}"] * 9))
    shown = console.file.getvalue()
    assert len(shown.splitlines()) <= 24
    assert max(map(len, shown.splitlines())) <= width
    assert "a/broken: why" in shown
    pasted = subprocess.check_output(["/bin/sh", "-ec", shown[shown.index("#") :]], text=True)
    assert pasted.split() == ["why", service]


def test_missing_path_is_reported(capsys: pytest.CaptureFixture[str]) -> None:
    code = main(["demo", "nowhere"])
    assert code == 2
    assert capsys.readouterr().out == "nowhere: no such file or directory\n"


@pytest.mark.exhaustive
def test_demo_prints_working_commands_applies_edits_and_stops_on_sigint(
    files: Path, demo: Demo
) -> None:
    demo.until("log in to team-a/orders with:")
    demo.until("log in to team-b/monthly-reports with:")
    command = next(line for line in demo.lines if "service=team-a/orders" in line)
    query = "SELECT current_user, current_database()"
    output = subprocess.check_output([*shlex.split(command), "-XAtwc", query], text=True)
    assert output == "orders|orders\n"

    why = next(line for line in demo.lines if " why KIND" in line).partition(": ")[2]
    arguments = why.replace("KIND NAMESPACE/NAME", "pgtenant team-a/orders").split()
    explanation = subprocess.check_output(arguments, text=True)
    assert "team-a/orders" in explanation

    before = len(demo.lines)
    full = files / "postgresqltenant-full.yaml"
    full.write_text(full.read_text().replace("[pg_trgm, hstore]", "[pg_trgm]"))
    demo.until("ImmutableField", after=before)
    (files / "postgresqltenant-minimal.yaml").unlink()
    demo.until("PostgreSQLTenant team-a/orders: deleted", after=before)

    started = children_of(demo.process.pid)
    assert len(started) >= 3
    demo.process.send_signal(signal.SIGINT)
    code = demo.process.wait(60)
    assert code == 0
    until(lambda: not any(Path(f"/proc/{pid}").exists() for pid in started))
