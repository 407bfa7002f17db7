"""The documented restores run no batch and no init SQL again, and refresh no Secret too early."""

import re
from pathlib import Path

import pytest

from hooks.plugin.pause import _TO_COMMIT
from hooks.shared import manifests
from hooks_demo.shipped import crds
from metalocal.cluster.memory import MemoryCluster
from tests.support.builders import merged
from tests.support.docs.kubectl import Kubectl
from tests.support.docs.pages import commands
from tests.support.docs.procedure import steps
from tests.support.docs.shell import Shell
from tests.support.druid.environment import BATCH, NAMESPACE, START, IngestionEnvironment

PROCEDURES = (
    *("The cluster is lost", "Restore with Velero"),
    *("Recreate the namespace from Git", "Restore the namespace from a backup"),
)


@pytest.mark.parametrize("title", PROCEDURES)
def test_procedure_is_paused_from_before_the_restore_until_before_the_adoption(title: str) -> None:
    """The tests of init SQL and Druid run the commands of "After you restore"."""
    restoring = re.compile("Apply your manifests|Apply the namespace|Restore the (objects|name)")
    texts = [step.text for step in steps(title)]
    pause, restore, annotate, mark, resume, dry_run = (
        next(index for index, text in enumerate(texts) if re.search(pattern, text))
        for pattern in ("hooks pause", restoring, "adopt-id=", "hippo", "hooks resume", "dry run")
    )
    assert pause < restore < annotate < mark < resume < dry_run


@pytest.mark.parametrize("title", ["Restore with Velero", "OpenBao is lost or restored"])
def test_external_secrets_is_stopped_from_before_the_restore_until_after_the_adoption(title):
    texts = [step.text for step in steps(title)]
    stop, restore, approve, start = (
        next(index for index, text in enumerate(texts) if re.search(pattern, text))
        for pattern in ("--replicas=0", "Restore (the objects|OpenBao)", "--apply", "--replicas=1")
    )
    assert stop < restore < approve < start


def test_setting_to_commit_is_the_one_that_the_plugin_prints() -> None:
    (commit, _) = steps("Before you restore")
    settings = re.findall(r"`([^`]*PAUSED[^`]*)`", commit.text)
    assert [each in _TO_COMMIT for each in settings] == [True, True]


@pytest.mark.parametrize("ended", [True, False])
def test_restored_batch_does_not_run_again(tmp_path: Path, *, ended: bool) -> None:
    api = MemoryCluster(crds(), lambda: START, namespaces=(NAMESPACE,))
    shell = Shell(tmp_path, Kubectl(api, tmp_path))
    with IngestionEnvironment() as env:
        created = env.make(BATCH)
        env.settle()
        (first,) = env.runs
        if ended:
            env.druid.tasks[first].state = "SUCCESS"
            env.settle()
        stored = api.create(created)
        api.replace_status(stored | {"status": created["status"]})
        api.create(merged(created, {"metadata": {"name": "new"}}))
        shell.run_shell(*commands("Save the task IDs"))
        annotate, *_ = commands("After you restore")
        shell.run_shell(annotate)
        kind = next(kind for kind in api.kinds if kind.kind == created["kind"])
        notes = manifests.annotations(api.get(kind, NAMESPACE, "load") or {})
        restored = {"uid": "restored-from-a-backup", "annotations": notes}
        env.parents["load"] = merged(created, {"metadata": restored, "status": None})
        env.settle()
        assert env.runs == [first]
        assert env.status()["taskId"] == first


def test_velero_restores_the_workloads_of_a_namespace_only_after_its_databases() -> None:
    procedure = steps("Restore the namespace from a backup")
    first, last = (each for each in procedure if "velero restore" in each.text)
    (excluded,) = re.findall(r"--exclude-resources (\S+)", first.text)
    assert set(excluded.split(",")) >= {"deployments", "replicasets", "pods", "cronjobs"}
    assert last == procedure[-1]
