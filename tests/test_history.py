"""What a test that needs a commit does in each kind of copy of the repository."""

import os
import subprocess

import pytest

from tests.support import history
from tests.support.missing import require
from tests.support.tables import rows

pytestmark = pytest.mark.servers

ORIGINAL = """
git config --global user.name test
git config --global user.email test@example.com
git init --quiet original
cd original
for text in root release head; do echo $text >file; git add file; git commit --quiet -m $text; done
git rev-parse HEAD~2
git rev-parse --short HEAD~1
"""
CLONE = "git clone original copy"
SHALLOW = "git clone --no-local --depth=1 original copy"
ZIP = "mkdir copy; cp original/file copy"
SQUASHED = f"{ZIP}; cd copy; git init; git add file; git commit -m import"
SKIP = pytest.skip.Exception
FAIL = pytest.fail.Exception


@pytest.fixture
def read_in_copy(tmp_path, monkeypatch):
    """A function that makes a copy with a script, and returns a commit's file or the exception."""
    require("git")

    def run(script):
        variables = {"HOME": str(tmp_path), "PATH": os.defpath}
        command = ["/bin/sh", "-ec", script]
        return subprocess.check_output(command, cwd=tmp_path, env=variables, text=True)

    root, release = run(ORIGINAL).split()
    monkeypatch.setattr(history, "ROOT", tmp_path / "copy")
    monkeypatch.setattr(history, "ROOT_COMMIT", root)

    def read(script, commit):
        run(script)
        try:
            return history.read(release if commit == "release" else commit, "file")
        except (SKIP, FAIL, subprocess.CalledProcessError) as outcome:
            return outcome

    return read


@rows(
    ("script", "commit", "kind", "text"),
    {
        "release in a clone": (CLONE, "release", str, "release"),
        "mistyped commit in a clone": (CLONE, "0123abcd", FAIL, "0123abcd is not in the history"),
        "HEAD in a shallow clone": (SHALLOW, "HEAD", str, "head"),
        "release in a shallow clone": (SHALLOW, "release", FAIL, "git fetch --unshallow"),
        "after that advice": (
            f"{SHALLOW}; cd copy; git fetch --unshallow",
            "release",
            str,
            "release",
        ),
        "HEAD in a squashed import": (SQUASHED, "HEAD", str, "head"),
        "release in a squashed import": (SQUASHED, "release", SKIP, "lacks the project's"),
        "HEAD before the first commit": (
            f"{ZIP}; git init copy",
            "HEAD",
            SKIP,
            "lacks the project's",
        ),
        "HEAD in a ZIP": (ZIP, "HEAD", SKIP, "not a Git checkout"),
        "ZIP inside another repository": (f"git init; {ZIP}", "HEAD", SKIP, "not a Git checkout"),
        "damaged checkout": (
            f"{ZIP}; touch copy/.git",
            "HEAD",
            subprocess.CalledProcessError,
            "git",
        ),
    },
)
def test_only_a_copy_without_our_history_skips(read_in_copy, script, commit, kind, text):
    outcome = read_in_copy(script, commit)
    assert isinstance(outcome, kind)
    assert text in str(outcome)
