"""The hooks pass the conformance checks for the sample lifecycle with both apply strategies."""

from pathlib import Path

import pytest

from hooks_demo.pods.postgres_clusters import POSTGRES_CLUSTER
from hooks_demo.sandbox import Sandbox, started
from hooks_demo.selection import Consent
from hooks_demo.session import Demo
from hooks_demo.shipped import ROOT, controllers
from metalocal.conform.lifecycle import Setup
from metalocal.conform.suite import run_suite
from metalocal.files import Files

pytestmark = pytest.mark.servers

SAMPLES = (
    "postgresqlinstance-minimal",
    "postgresqltenant-minimal",
    "postgresqllogin-minimal",
    "druidingestion-kafka",
    "druidingestion-native-batch",
    "postgrescluster-minimal",
)


def run_other_controllers(sandbox: Sandbox) -> None:
    """Run the simulated External Secrets, PGO and node."""
    sandbox.projector.reconcile_all()
    assert sandbox.pods is not None
    if sandbox.cluster.list(POSTGRES_CLUSTER):  # keep its members for the next lifecycle run
        sandbox.pods.clusters.settle()
        sandbox.pods.jobs.settle()


@pytest.mark.exhaustive
def test_hooks_pass_conformance_checks(tmp_path: Path) -> None:
    with started(tmp_path, live=False) as sandbox:
        assert sandbox.druids.simulator is not None
        sandbox.druids.simulator.behaviour.seconds = sandbox.druids.secured.behaviour.seconds = 0
        files = Files(tuple(ROOT / "samples" / f"{name}.yaml" for name in SAMPLES))
        session = Demo.of(sandbox, files, consent=Consent.GIVEN).session
        refused = session.apply()
        assert refused == {}
        setup = Setup(
            sandbox.memory,
            controllers(),
            sandbox.connection,
            others=lambda: run_other_controllers(sandbox),
            api=sandbox.api,
        )
        verdict = run_suite(setup)
    assert verdict.findings == []
    assert verdict.without_parents == []
    assert verdict.objects == len(SAMPLES)
