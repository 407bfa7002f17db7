"""`hooks test` and `--local` validate the returned status against its CRD."""

import shutil
from dataclasses import replace

import pytest

from hooks.__main__ import main
from hooks.serving import app
from hooks_demo.local.validation import status_problems
from metalocal.recording import read
from tests.support.docs.pages import ROOT
from tests.support.tables import rows

CALLS = ROOT / "tests" / "fixtures" / "calls"
TENANT = read(CALLS / "tenant-first-sync.call.json")
INGESTION = CALLS / "ingestion-task-submitted.call.json"
READY = TENANT.answer["status"]["conditions"][0]
ODD = READY | {"type": "Other", "mesage": ""}


@rows(
    ("before", "after", "paths"),
    {
        "valid": ({}, TENANT.answer["status"], []),
        "misspelt": ({}, {"databse": "a"}, ["status.databse"]),
        "misspelt in a list": ({}, {"conditions": [ODD]}, ["status.conditions[0].mesage"]),
        "wrong type": ({}, {"database": 1}, ["status.database"]),
        "not in the enum": ({}, {"phase": "Redy"}, ["status.phase"]),
        "duplicate": ({}, {"conditions": [READY, READY]}, ["status.conditions[1]"]),
        "in the request": ({"old": 1}, {"old": 1, "new": 1}, ["status.new"]),
        "moved in its list": ({"conditions": [ODD]}, {"conditions": [READY, ODD]}, []),
    },
)
def test_only_new_problems_are_reported(before, after, paths):
    found = status_problems(TENANT.request["parent"] | {"status": before}, {"status": after})
    assert [each.partition(":")[0] for each in found] == paths


@pytest.fixture
def _misspelt_field(monkeypatch):
    def call_hook(*arguments, original=app.call_hook):
        response = original(*arguments)
        return replace(response, status=response.status | {"taskID": "a"})

    monkeypatch.setattr(app, "call_hook", call_hook)


@pytest.mark.usefixtures("_misspelt_field")
def test_local_run_prints_the_problem_and_its_recording_fails(tmp_path, capsys):
    path = str(tmp_path / "new.call.json")
    code = main(["sync", "ingestion", "--local", str(INGESTION), "--record", path])
    assert code == 0
    assert "invalid: status.taskID: unknown field" in capsys.readouterr().err
    code = main(["test", path])
    assert code == 1
    assert "status.taskID: unknown field" in capsys.readouterr().out


@pytest.mark.usefixtures("_misspelt_field")
def test_update_does_not_save_an_invalid_status(tmp_path):
    path = shutil.copy(INGESTION, tmp_path / INGESTION.name)
    code = main(["test", "--update", str(path)])
    assert code == 1
    assert path.read_text() == INGESTION.read_text()
