"""The demo's advice can be followed, also through make."""

import os
import re
import subprocess
import sys

import pytest

from hooks_demo.files import DemoFiles
from hooks_demo.shipped import ROOT
from metalocal.remote import control_plane
from tests.support.missing import require
from tests.support.tables import rows
from tests.support.tools.programs import program

JOB = '{"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "migrate"}}'
"""The demo names this object when it has read it, and then exits without starting a server."""
JOB_WAS_READ = "Job migrate: skipped: the demo does not apply this kind"
ADD_RECURSIVE = "skipped: to include it, add --recursive (with make, RECURSIVE=1)"


def write(path, text=JOB):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def notes(directory, **options):
    return [str(each) for each in DemoFiles([directory], print, **options).skipped_entries()]


def make_demo(*variables, stdin=""):
    """Run the target in this environment, without installing anything, and return its output."""
    require("make")
    command = ["make", "--old-file=venv", "demo", f"VENV={sys.prefix}", "ONCE=1", *variables]
    result = subprocess.run(
        command,
        cwd=ROOT,
        env={"PATH": os.defpath},
        input=stdin,
        capture_output=True,
        text=True,
        check=False,
    )
    return result.stdout


def advised_variable(output):
    (variable,) = re.findall(r"\(with make, (\S+)\)", output)
    return variable


@rows(
    ("file", "is_named"),
    {
        "YAML": ("apps/job.yaml", True),
        "deeper": ("apps/shop/base/job.yml", True),
        "JSON": ("apps/shop/job.json", True),
        "only an overlay": ("apps/shop/kustomization.yaml", True),
        "documentation": ("apps/shop/README.md", False),
        "recorded call": ("apps/shop/first.call.json", False),
    },
)
def test_skipped_folder_is_named_if_it_has_manifests_at_any_depth(file, is_named, tmp_path):
    write(tmp_path / file)
    assert notes(tmp_path) == ([f"{tmp_path}/apps: {ADD_RECURSIVE}"] if is_named else [])


@rows("recursive", {"not recursive": False, "recursive": True})
def test_link_to_a_folder_is_named_and_read_if_it_is_passed(recursive, tmp_path):
    write(tmp_path / "shared" / "job.yaml")
    link = tmp_path / "cluster" / "apps"
    link.parent.mkdir()
    link.symlink_to("../shared")

    (note,) = notes(link.parent, recursive=recursive)
    found, _ = DemoFiles([link.parent, link], print, recursive=recursive).manifests()

    assert note.startswith(f"{link}: skipped: to include it, pass its path too")
    assert [each.path for each in found] == [link / "job.yaml"]


@pytest.mark.exhaustive
@pytest.mark.servers
def test_make_reads_subfolders_with_the_advised_variable(tmp_path):
    write(tmp_path / "apps" / "shop" / "job.yaml")

    skipped = make_demo(f"SAMPLES={tmp_path}")
    followed = make_demo(f"SAMPLES={tmp_path}", advised_variable(skipped))

    assert skipped == f"{tmp_path}/apps: {ADD_RECURSIVE}\nno manifests found\n"
    assert followed.splitlines()[0] == JOB_WAS_READ


@pytest.mark.servers
@pytest.mark.exhaustive
def test_make_reads_the_output_of_the_advised_kustomize_command(tmp_path):
    write(tmp_path / "base" / "job.yaml")
    write(tmp_path / "base" / "kustomization.yaml", "resources: [job.yaml]")
    write(tmp_path / "my overlay" / "kustomization.yaml", "resources: [../base]")

    skipped = make_demo(f"SAMPLES='{tmp_path}/my overlay'")
    (command,) = re.findall("`(.*)`", skipped)
    environment = {"PATH": str(program("kubectl").parent)}
    built = subprocess.check_output(["/bin/sh", "-c", command], env=environment, text=True)
    followed = make_demo(advised_variable(skipped), stdin=built)

    assert followed.splitlines()[0] == JOB_WAS_READ


def test_advice_for_a_missing_api_server_also_sets_its_directory(tmp_path, monkeypatch):
    """setup-envtest only downloads the programs, and prints where they are."""
    write(tmp_path / "setup-envtest", '#!/bin/sh\n[ "$*" = "use -p path" ] && echo "/my assets"')
    (tmp_path / "setup-envtest").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv(control_plane.ASSETS, raising=False)
    with pytest.raises(control_plane.NoControlPlane) as missing, control_plane.started(tmp_path):
        pass

    (command,) = re.findall("`(.*)`", str(missing.value))
    script = f"{command} && /usr/bin/printenv {control_plane.ASSETS}"
    assets = subprocess.check_output(["/bin/sh", "-c", script], text=True)

    assert assets == "/my assets\n"
