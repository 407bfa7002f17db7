"""`hooks test` accepts the earlier wording of a failure, but only in an earlier fixture."""

import json
from dataclasses import replace

import pytest

from hooks.__main__ import main
from hooks.initsql.attempt import Outcome
from hooks.initsql.status import STATE
from hooks_demo.local import replay
from hooks_demo.local.wording import REVISION
from hooks_demo.shipped import ROOT
from metalocal.recording import Recording
from tests.support.initsql.builders import job_pod
from tests.support.tables import rows

TEXT = "<old|new>"
"""In a row, the recorded answer has the first alternative, and the response has the second."""


def condition(type_, status, reason, message=TEXT):
    return {"type": type_, "status": status, "reason": reason, "message": message}


def answer(*conditions, **fields):
    return {"status": {"conditions": list(conditions), **fields}}


def version(template, index):
    first, *parts = json.dumps(template).split("<")
    for part in parts:
        alternatives, rest = part.split(">")
        first += alternatives.split("|")[index] + rest
    return json.loads(first)


def recordings(template):
    recorded = Recording("/tenant/sync", {"parent": {}}, version(template, 0), state=["a"])
    return recorded, replace(recorded, answer=version(template, 1))


FAILED = condition("Ready", "False", "Conflict")
WARNING = condition("Warning", "True", "NeedsAttention")


@rows(
    "template",
    {
        "failure": answer(FAILED),
        "other failing condition": answer(condition("CredentialRotated", "False", "Overdue")),
        "failed check": answer(condition("PrivilegesMatch", "Unknown", "NotVerified")),
        "missing privileges": answer(condition("PrivilegesMissing", "True", "MissingPrivileges")),
        "grace time": answer(
            condition("Ready", "Unknown", "Reconciling", "<PostgreSQLTenant a does not exist|new>")
        ),
        "warning in Ready": answer(condition("Ready", "True", "Ready", f"fine; {TEXT}"), WARNING),
        "new note on a spec": answer(
            condition("Accepted", "True", "Accepted", "<the spec is valid|a note>")
        ),
        "suspended by Druid's spec": answer(
            condition("Ready", "True", "Suspended", '<as specified|by "suspended": true>')
        ),
        "Druid's fields": answer(
            condition("Ready", "False", "SubmissionFailed", "failed<: old|. New>"),
            reason=TEXT,
            history=[{"error": TEXT}],
            applied={"refusals": [{"error": TEXT}]},
        ),
        "init SQL": {"annotations": {STATE: f"JobFailed: {TEXT}"}},
        "deferred init SQL": {"annotations": {STATE: f"DeferredToOperator: {TEXT}"}},
    },
)
def test_text_of_a_problem_may_differ(template):
    assert replay.is_reworded(*recordings(template))


@rows(
    "template",
    {
        "reason": answer(condition("Ready", "False", TEXT)),
        "status": answer(condition("Ready", "<Unknown|False>", "Conflict")),
        "lost message": answer(condition("Ready", "False", "Conflict", "<old|>")),
        "health": answer(condition("Ready", "True", "Ready")),
        "health before a warning": answer(
            condition("Ready", "True", "Ready", f"<fine|well>; {TEXT}"), WARNING
        ),
        "progress": answer(condition("Ready", "Unknown", "Reconciling")),
        "progress in Druid": answer(condition("Ready", "Unknown", "TaskRunning")),
        "not suspended": answer(condition("Suspended", "False", "NotSuspended")),
        "suspended as specified": answer(condition("Ready", "True", "Suspended")),
        "lost note": answer(condition("Accepted", "True", "Accepted", "<a|the spec is valid>")),
        "name that the message has too": answer(FAILED, database=TEXT),
        "error that no message repeats": answer(FAILED, task={"error": "<this|that>"}),
        "child": answer(FAILED) | {"children": [{"reason": TEXT}]},
        "reason of init SQL": {"annotations": {STATE: "<JobFailed|OutcomeUnknown>: lost"}},
        "progress of init SQL": {"annotations": {STATE: f"Reconciling: {TEXT}"}},
        "applied init SQL": {"annotations": {STATE: f"Applied: {TEXT}"}},
    },
)
def test_other_difference_is_no_rewording(template):
    assert not replay.is_reworded(*recordings(template))


@rows(
    "change",
    {
        "server state": {"state": ["b"]},
        "HTTP status": {"status": 500},
        "newer revision": {"wording": REVISION + 1},
        "answer as text": {"answer": "error"},
        "malformed answer": {"answer": {"status": {"conditions": 1}, "annotations": []}},
    },
)
def test_rewording_does_not_excuse_the_rest_of_a_fixture(change):
    recorded, actual = recordings(answer(FAILED))
    assert not replay.is_reworded(replace(recorded, **change), actual)


def test_idle_sync_of_failed_init_sql_may_now_write_the_new_text():
    annotations = {"annotations": {STATE: f"JobFailed: {TEXT}"}}
    status = answer(condition("DatabaseInitSQLApplied", "False", "JobFailed"))
    cluster = version({"metadata": annotations, **status}, 0)
    recorded = Recording("/initsql/sync", {"object": cluster}, {"attachments": []})
    actual = replace(recorded, answer=recorded.answer | version(annotations | status, 1))
    assert replay.is_reworded(recorded, actual)


@pytest.fixture
def path(tmp_path):
    """A new recording of a failure."""
    source = ROOT / "tests" / "fixtures" / "calls" / "ingestion-router-missing.call.json"
    path = tmp_path / source.name
    main(["sync", "ingestion", "--local", str(source), "--record", str(path)])
    return path


def change_word(path):
    path.write_text(path.read_text().replace("no Service", "not any Service"))


def remove_revision(path):
    recording = json.loads(path.read_text())
    del recording["wording"]
    path.write_text(json.dumps(recording))


def test_current_fixture_fails_if_a_word_changes(path, capsys):
    change_word(path)
    code = main(["test", str(path)])
    assert code == 1
    assert "response differs" in capsys.readouterr().out


def test_earlier_fixture_passes_as_reworded(path, capsys):
    change_word(path)
    remove_revision(path)
    report = path.with_name("report.xml")
    code = main(["test", str(path), "--junit", str(report)])
    assert code == 0
    output = capsys.readouterr().out
    assert f"{path}: reworded\n" in output
    assert "1 calls, 0 different, 1 reworded (--update saves the new wording)" in output
    assert 'failures="0"' in report.read_text()


@pytest.mark.parametrize("is_reworded", [True, False])
def test_update_saves_the_current_wording_and_its_revision(path, is_reworded):
    current = path.read_text()
    if is_reworded:
        change_word(path)
    remove_revision(path)
    main(["test", "--update", str(path)])
    assert path.read_text() == current


def test_init_sql_hint_of_0_10_8_passes_as_reworded(tmp_path, capsys):
    path = tmp_path / "failed.call.json"
    source = ROOT / "tests" / "fixtures" / "calls" / "initsql-job-failed.call.json"
    call = json.loads(source.read_text())
    (job,) = call["request"]["attachments"]["Job.batch/v1"].values()
    failure = Outcome("failed", "line 1 failed", "42704")
    pod = job_pod(job, "terminated", message=failure.write())
    owner = {key: job["metadata"][key] for key in ("name", "uid")}
    owner |= {"apiVersion": "batch/v1", "kind": "Job", "controller": True}
    pod["metadata"]["ownerReferences"] = [owner]
    call["request"]["related"]["Pod.v1"][f"team-a/{pod['metadata']['name']}"] = pod
    call["answer"]["annotations"][STATE] = (
        "SQLFailed: line 1 failed (SQLSTATE 42704). A possible cause is a role or type that has"
        " not been created, or a setting that this PostgreSQL version lacks. The server's message"
        " is in the primary's PostgreSQL log. See"
        " docs/operate/troubleshooting-init-sql.md#find-the-error-text"
    )
    path.write_text(json.dumps(call | {"wording": 3}))

    code = main(["test", str(path)])

    assert code == 0
    assert f"{path}: reworded\n" in capsys.readouterr().out


def test_invalid_revision_is_reported(path, capsys):
    path.write_text(json.dumps(json.loads(path.read_text()) | {"wording": "new"}))
    code = main(["test", str(path)])
    assert code == 1
    assert "its wording is not a revision number" in capsys.readouterr().out
