"""Access to this repository's commits, which a ZIP download or a squashed import lacks."""

import subprocess
from pathlib import Path
from urllib.parse import quote

import pytest

from tests.support.docs.pages import ROOT
from tests.support.missing import require

ROOT_COMMIT = "cb8b202a8dc8d1762036b5942d4049cd439aff6e"
PREVIOUS = "8d036f73"
"""The latest release."""
OLDEST = "458ac60e"
"""The oldest release that upgrades to this one directly."""
V0_11_2 = "4f4affa9"
V0_11_1 = "82d180a1"
UPGRADED = (PREVIOUS, V0_11_2, V0_11_1, "f008b548", OLDEST)
"""Each release that does: 0.12.0, 0.11.2, 0.11.1, 0.11.0 and 0.10.9."""


def require_commit(commit: str) -> None:
    """Skip the running test if the commit is missing because this copy has another history.

    Fail if the commit should be there, so that a mistyped one cannot disable a test.
    """
    if not (ROOT / ".git").exists():
        pytest.skip("this copy is not a Git checkout")
    require("git")
    if _has_commit(commit):
        return
    if _git("rev-parse", "--is-shallow-repository").strip() == b"true":
        pytest.fail(f"this shallow clone lacks commit {commit}: run git fetch --unshallow")
    if _has_commit(ROOT_COMMIT):
        pytest.fail(f"commit {commit} is not in the history")
    pytest.skip("this copy lacks the project's Git history")


def archive(commit: str, *paths: str | Path) -> bytes:
    """Return a tar archive with these paths of a commit, or with all of them."""
    require_commit(commit)
    return _git("archive", commit, *paths)


def export(commit: str, directory: Path, *paths: str | Path) -> None:
    """Write these paths of a commit, or all of them, to an existing directory."""
    command = ["tar", "-x", "-C", directory]
    subprocess.run(command, input=archive(commit, *paths), check=True)


def read(commit: str, path: str) -> str:
    """Return the text that a file has in a commit."""
    require_commit(commit)
    return _git("show", f"{commit}:{path}").decode()


def pip_url(commit: str = "HEAD") -> str:
    """Return the URL from which pip installs a commit."""
    require_commit(commit)
    url = f"git+file://localhost{quote(str(ROOT))}"
    return url if commit == "HEAD" else f"{url}@{commit}"


def _has_commit(commit: str) -> bool:
    return bool(_git("rev-list", "--ignore-missing", "--max-count=1", commit, "--"))


def _git(*arguments: str | Path) -> bytes:
    command = ["git", *arguments]
    return subprocess.check_output(command, cwd=ROOT)
