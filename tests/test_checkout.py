"""A checkout works with any of Git's settings for line ends."""

import subprocess

from tests.support import history
from tests.support.docs.pages import ROOT


def test_scripts_keep_their_line_ends_with_autocrlf(tmp_path):
    history.require_commit("HEAD")
    git = ["git", "-C", ROOT, "-c", "core.autocrlf=true"]
    names = subprocess.check_output([*git, "ls-files", "examples", ".ci"], text=True).split()

    subprocess.run([*git, "checkout-index", f"--prefix={tmp_path}/", *names], check=True)

    assert names
    assert [each for each in names if b"\r" in (tmp_path / each).read_bytes()] == []
