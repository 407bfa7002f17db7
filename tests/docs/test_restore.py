"""The documented restores run no batch and no init SQL again."""

from __future__ import annotations

from pathlib import Path

import pytest

from hooks.core import manifests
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
def test_procedure_pauses_for_the_tested_commands(title: str) -> None:
    """The tests of init SQL and Druid run these commands from the sections on one kind."""
    (mark,), (annotate,) = map(commands, ("Restore a PostgresCluster", "Restore DruidIngestions"))
    if "namespace" in title:
        annotate = "grep '^team-a ' druidingestions.txt | " + annotate.replace(
            " <druidingestions.txt", ""
        )
    marked = ("Druid", "Init SQL", "Druid or init SQL")
    found = [each for step in steps(title) if step.condition in marked for each in step.commands]
    assert found == ["kubectl hooks pause\n", annotate, mark, "kubectl hooks resume\n"]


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
        _pg_dump, inspect = commands("Backup and restore")[:2]
        shell.run_shell(inspect)
        (annotate,) = commands("Restore DruidIngestions")
        shell.run_shell(annotate)
        kind = next(kind for kind in api.kinds if kind.kind == created["kind"])
        notes = manifests.annotations(api.get(kind, NAMESPACE, "load") or {})
        restored = {"uid": "restored-from-a-backup", "annotations": notes}
        env.parents["load"] = merged(created, {"metadata": restored, "status": None})
        env.settle()
        assert (env.runs, env.status()["taskId"]) == ([first], first)
