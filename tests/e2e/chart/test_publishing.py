"""Release publishing: the workflows pass actionlint, and the charts reference the image."""

import os
import re
import shutil
import subprocess
import tarfile
from pathlib import Path
from typing import NamedTuple

import yaml

from tests.e2e.chart.rendering import run, templated
from tests.support.docs.pages import TRY, blocks
from tests.support.manifests.files import ROOT
from tests.support.tools.programs import program

IMAGE = "registry.example.internal/team/database-hooks"
JOBS = yaml.safe_load((ROOT / ".github/workflows/release.yaml").read_text())["jobs"]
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


def write_recorders(directory: Path, *names: str) -> None:
    """Write programs that append their command line to the file $LOG."""
    for name in names:
        stub = directory / name
        stub.write_text(RECORDER)
        stub.chmod(0o755)


def test_workflows_pass_actionlint() -> None:
    workflows = sorted((ROOT / ".github" / "workflows").glob("*.yaml"))
    assert run("actionlint", "-no-color", *workflows) == ""


def test_weekly_trial_runs_the_commands_of_the_page_and_checks_the_result(tmp_path: Path) -> None:
    """With programs that only record their arguments, because kind needs Docker."""
    write_recorders(tmp_path, "docker", "helm", "kind", "kubectl", "pipx", "xargs")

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
    for chart in ("database-hooks", "database-hooks-crds"):
        with tarfile.open(dist / f"{chart}-123.4.5.tgz") as archive:
            packed = archive.extractfile(f"{chart}/LICENSE").read()
        assert packed == (ROOT / "LICENSE").read_bytes()


def run_step(step: dict[str, str], **variables: str) -> subprocess.CompletedProcess[str]:
    """Run a step of the release workflow for the tag v123.4.5."""
    command = ["/bin/bash", "-euc", step["run"]]
    environment = {"PATH": os.defpath, "GITHUB_REF_NAME": "v123.4.5", **variables}
    return subprocess.run(
        command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False
    )


def test_wrong_tag_stops_the_release_before_the_tests() -> None:
    before_tests = JOBS[JOBS["ci"]["needs"]]
    result = run_step(before_tests["steps"][-1])
    assert result.returncode == 1
    assert "the tag is v123.4.5" in result.stderr


def test_release_labels_the_image_with_its_origin(tmp_path: Path) -> None:
    write_recorders(tmp_path, "docker", "sudo")
    (step,) = (each for each in JOBS["release"]["steps"] if "buildx" in each.get("run", ""))
    log = tmp_path / "log"
    run_step(
        step,
        PATH=str(tmp_path),
        LOG=str(log),
        IMAGE=IMAGE,
        GITHUB_SERVER_URL="https://git.example.internal",
        GITHUB_REPOSITORY="team/database-hooks",
        GITHUB_SHA="0123abcd",
    )
    labels = re.findall(r"--label org\.opencontainers\.image\.(\w+)=(\S+)", log.read_text())
    assert dict(labels) == {
        "source": "https://git.example.internal/team/database-hooks",
        "version": "123.4.5",
        "revision": "0123abcd",
    }
