"""A checkout works with any of Git's settings for line ends."""

import subprocess

import pytest

from tests.support.docs.pages import ROOT
from tests.support.missing import require


@pytest.mark.skipif(not (ROOT / ".git").exists(), reason="needs a Git checkout")
def test_scripts_keep_their_line_ends_with_autocrlf(tmp_path):
    require("git")
    git = ["git", "-C", ROOT, "-c", "core.autocrlf=true"]
    names = subprocess.check_output([*git, "ls-files", "examples", ".ci"], text=True).split()

    subprocess.run([*git, "checkout-index", f"--prefix={tmp_path}/", *names], check=True)

    assert names
    assert [each for each in names if b"\r" in (tmp_path / each).read_bytes()] == []
