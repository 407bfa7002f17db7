"""The Pod's scripts in BusyBox, which is the shell of PostgreSQL's Alpine images."""

import subprocess

import pytest

from hooks.plugin.data import jobs


@pytest.fixture
def run(tmp_path):
    programs = tmp_path / "bin"
    programs.mkdir()
    subprocess.run(["/bin/busybox", "--install", "-s", programs], check=True)
    for key in ("pgpass", "database", "sslmode"):
        (tmp_path / key).touch()
    return lambda script, name: subprocess.run(
        [programs / "sh", "-c", script, name],
        cwd=tmp_path,
        env={"SECRET": str(tmp_path), "PATH": str(programs)},
        capture_output=True,
        text=True,
        check=False,
        timeout=60,
    )


def test_receipt_has_the_exit_code_and_the_size_of_the_output(run):
    result = run(jobs.detached("echo rows; exit 3"), "job")
    assert result.stdout.split()[:2] == ["3", "5"]


def test_wait_ends_if_the_job_cannot_record_its_process_id(run):
    result = run(jobs.detached("true"), "missing/job")
    assert result.returncode == 1
