"""`make demo` as a person runs it."""

from __future__ import annotations

import io
import shlex
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest
from rich.console import Console

from hooks.__main__ import main
from hooks_demo.screen import Screen, table
from hooks_demo.session import Line
from hooks_demo.shipped import ROOT
from tests.app.running import until

SAMPLES = ROOT / "samples"


class Demo:
    """A demo that stays up, and the lines that it has printed so far."""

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
    """Copies of some samples, to edit: a server and two databases."""
    for path in SAMPLES.glob("postgresql*.yaml"):
        shutil.copy(path, tmp_path)
    return tmp_path


@pytest.fixture
def demo(files: Path) -> Iterator[Demo]:
    command = [sys.executable, "-m", "hooks", "demo", str(files)]
    with subprocess.Popen(
        command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        yield Demo(process)
        process.kill()


def children_of(pid: int) -> list[int]:
    """Return all processes below one, by asking the kernel."""
    found = []
    # A process may end while it is asked.
    with suppress(FileNotFoundError, ProcessLookupError):
        for task in Path(f"/proc/{pid}/task").iterdir():
            for child in (task / "children").read_text().split():
                found += [int(child), *children_of(int(child))]
    return found


def test_once_every_sample_becomes_ready_and_every_tenant_logs_in(
    capsys: pytest.CaptureFixture[str],
) -> None:
    code = main(["demo", "--once", str(SAMPLES)])
    told = capsys.readouterr().out
    assert code == 0, told
    assert "PostgresCluster team-a/hippo: Applied" in told
    assert "logged in as orders in database orders" in told
    assert "logged in as monthly_reports_owner in database monthly_reports" in told
    assert "logged in as orders_reader in database orders" in told
    assert "everything is Ready" in told


PUBLISHED = """
apiVersion: postgres-operator.crunchydata.com/v1
kind: PostgresCluster
metadata: {name: hippo, labels: {database.ddupan.top/init-sql: enabled}}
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
---
{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps}}
---
{apiVersion: batch/v1, kind: Job, metadata: {generateName: migrate-}}
"""


def test_v1_cluster_with_users_becomes_ready_beside_objects_of_gitops_tools(tmp_path, capsys):
    (tmp_path / "cluster.yaml").write_text(PUBLISHED)
    assert main(["demo", "--once", str(tmp_path)]) == 0, capsys.readouterr().out


def test_a_misspelt_field_is_refused(files, capsys):
    full = files / "postgresqltenant-full.yaml"
    full.write_text(full.read_text().replace("extensions:", "extension:"))
    assert main(["demo", "--once", str(files)]) == 1
    refused = "PostgreSQLTenant team-b/monthly-reports was rejected: strict decoding error:"
    assert f'{refused} unknown field "spec.extension"\n' in capsys.readouterr().out


def test_an_address_that_a_cluster_refuses_is_refused_here_too(files, capsys):
    wrong = files / "postgresqlinstance-minimal.yaml"
    wrong.write_text(wrong.read_text().replace("192.0.2.10", "db.example"))
    assert main(["demo", "--once", str(wrong)]) == 1
    refused = (
        'PostgreSQLInstance shared was rejected: PostgreSQLInstance.database.ddupan.top "shared"'
    )
    told = f'{refused} is invalid: spec.endpoint.hostaddr: Invalid value: "db.example"'
    assert told in capsys.readouterr().out


def test_what_is_ready_has_one_short_row_in_a_small_terminal():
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


def test_a_path_that_does_not_exist_is_told(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["demo", "nowhere"]) == 2
    assert capsys.readouterr().out == "nowhere: no such file or directory\n"


def test_folders_inside_of_a_folder_are_named_and_read_if_asked(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    inside = tmp_path / "team-a"
    inside.mkdir()
    (inside / "a.yaml").write_text("a: 1")
    assert main(["demo", "--once", str(tmp_path)]) == 2
    assert capsys.readouterr().out == (
        f"{inside}: skipped: add --recursive, or pass this directory too\nno manifests found\n"
    )
    assert main(["demo", "--once", "--recursive", str(tmp_path)]) == 1
    assert f"{inside}/a.yaml cannot be read: document 1 has no" in capsys.readouterr().out


def test_it_prints_a_login_that_works_follows_edits_and_stops_everything(
    files: Path, demo: Demo
) -> None:
    demo.until("log in to team-a/orders with:")
    demo.until("log in to team-b/monthly-reports with:")
    command = next(line for line in demo.lines if "service=team-a/orders" in line)
    query = "SELECT current_user, current_database()"
    told = subprocess.check_output([*shlex.split(command), "-XAtwc", query], text=True)
    assert told == "orders|orders\n"

    why = next(line for line in demo.lines if " why KIND" in line).partition(": ")[2]
    asked = why.replace("KIND NAMESPACE/NAME", "pgtenant team-a/orders").split()
    assert "team-a/orders" in subprocess.check_output(asked, text=True)

    before = len(demo.lines)
    full = files / "postgresqltenant-full.yaml"
    full.write_text(full.read_text().replace("[pg_trgm, hstore]", "[pg_trgm]"))
    demo.until("ImmutableField", after=before)
    (files / "postgresqltenant-minimal.yaml").unlink()
    demo.until("PostgreSQLTenant team-a/orders: deleted", after=before)

    started = children_of(demo.process.pid)
    assert len(started) >= 3
    demo.process.send_signal(signal.SIGINT)
    assert demo.process.wait(60) == 0
    until(lambda: not any(Path(f"/proc/{pid}").exists() for pid in started))
