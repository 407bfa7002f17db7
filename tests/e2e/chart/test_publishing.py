"""Release publishing: the workflows pass actionlint, and the charts reference the image."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

from tests.e2e.chart.rendering import run, templated
from tests.support.docs.pages import TRY, blocks
from tests.support.manifests.files import ROOT
from tests.support.tools.programs import program

IMAGE = "registry.example.internal/team/database-hooks"
RECORDER = """#!/bin/sh
case "$*" in
*current_user*) echo " $ROLE" ;;
"get crd"*) echo compositecontrollers.metacontroller.k8s.io ;;
esac
case $0 in */xargs) cat >/dev/null ;; esac
echo "${0##*/} $*" >>"$LOG"
"""


class Recording(NamedTuple):
    """A script's exit code, and the commands that it ran."""

    code: int
    commands: list[str]


def test_workflows_pass_actionlint() -> None:
    workflows = sorted((ROOT / ".github" / "workflows").glob("*.yaml"))
    assert run("actionlint", "-no-color", *workflows) == ""


def test_weekly_trial_runs_the_commands_of_the_page_and_checks_the_result(tmp_path: Path) -> None:
    """With programs that only record their arguments, because kind needs Docker."""
    for name in ("docker", "helm", "kind", "kubectl", "pipx", "xargs"):
        stub = tmp_path / name
        stub.write_text(RECORDER)
        stub.chmod(0o755)

    def record(*command: str | Path, role: str) -> Recording:
        log = tmp_path / "log"
        log.write_text("")
        variables = {"PATH": f"{tmp_path}:{os.defpath}", "LOG": str(log), "ROLE": role}
        ended = subprocess.run(command, env=variables, capture_output=True, check=False)
        return Recording(ended.returncode, log.read_text().splitlines())

    *steps, with_cluster, without_cluster = (block.text for block in blocks(TRY, "sh"))
    page = record("sh", "-ec", "".join([*steps, without_cluster, with_cluster]), role="orders")
    assert page.commands[0] == "kind create cluster --name database-hooks"
    trial = record(ROOT / ".ci" / "trial", role="orders")
    assert trial.code == 0
    assert trial.commands == page.commands
    wrong_role = record(ROOT / ".ci" / "trial", role="postgres")
    assert wrong_role.code == 1


def test_release_contains_charts_checksums_and_changelog(tmp_path: Path) -> None:
    for name in (
        ".ci",
        "charts",
        "crds",
        "docs",
        "examples",
        "hooks",
        "metacontroller",
        "metalocal",
    ):
        shutil.copytree(ROOT / name, tmp_path / name, symlinks=True)
    for name in ("pyproject.toml", "README.md"):
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "CHANGELOG.md").write_text("## [Unreleased]\n\n- New\n\n## [0.0.1]\n\n- Old\n")
    path = f"{program('helm').parent}:{os.defpath}"
    script = f".ci/version 123.4.5 && .ci/release v123.4.5 {IMAGE} && cd dist && sha256sum -c *SUMS"
    subprocess.run(script, shell=True, cwd=tmp_path, env={"PATH": path}, check=True)  # noqa: S602  a constant
    dist = tmp_path / "dist"
    images = {
        container["image"]
        for manifest in templated(dist / "database-hooks-123.4.5.tgz")
        if manifest["kind"] == "Deployment"
        for container in manifest["spec"]["template"]["spec"]["containers"]
    }
    assert images == {f"{IMAGE}:123.4.5"}
    assert templated(dist / "database-hooks-crds-123.4.5.tgz") != []
    assert (dist / "changes.md").read_text().strip() == "- New"
