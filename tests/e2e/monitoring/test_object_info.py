"""A real kube-state-metrics exports one series per object with the shipped configuration."""

import json
import os
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest
import requests
from prometheus_client.parser import text_string_to_metric_families

from hooks.core.conditions import READY, Condition, set_conditions
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.servers.certificates import Authority
from tests.e2e.monitoring.kube_state import kube_state_metrics, needs_kube_state_metrics
from tests.support.cluster import control_plane as control_planes
from tests.support.cluster.administrator import Administrator
from tests.support.cluster.control_plane import ControlPlane
from tests.support.docs.pages import ROOT
from tests.support.manifests.files import SAMPLES, load
from tests.support.server.process import until
from tests.support.tools.programs import program

pytestmark = needs_kube_state_metrics

NOW = datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)
SHOWN = ("resource", "namespace", "name", "ready", "reason", "warning")


@pytest.fixture(scope="module")
def control_plane(
    tmp_path_factory: pytest.TempPathFactory, authority: Authority
) -> Iterator[ControlPlane]:
    with control_planes.started(tmp_path_factory.mktemp("control-plane"), authority) as started:
        yield started


def series(url: str) -> set[tuple[str, ...]]:
    """Return the labels of each object that is served."""
    families = text_string_to_metric_families(requests.get(url, timeout=5).text)
    samples = [sample for family in families for sample in family.samples]
    assert {(sample.name, sample.value) for sample in samples} <= {("hooks_object_info", 1.0)}
    return {tuple(sample.labels.get(label, "") for label in SHOWN) for sample in samples}


def test_each_object_has_a_series_with_its_condition(
    control_plane: ControlPlane, tmp_path: Path
) -> None:
    environment = {
        "PATH": f"{program('kubectl').parent}:{os.defpath}",
        "HOME": str(tmp_path),
        "KUBECONFIG": str(control_plane.kubeconfig),
    }
    administrator = Administrator(ROOT, environment)
    administrator.kubectl("apply", "-k", "crds")
    administrator.await_crds()
    files = ("postgresqlinstance-minimal", "postgresqltenant-minimal", "druidingestion-sql")
    instance, tenant, ingestion = load(*(SAMPLES / f"{name}.yaml" for name in files))
    for manifest in (tenant, ingestion):
        administrator.kubectl("create", "namespace", manifests.namespace(manifest))
    administrator.apply(instance, tenant, ingestion)

    def write(manifest: Manifest, *current: Condition) -> None:
        conditions = set_conditions((), current, generation=1, now=NOW)
        status = json.dumps({"status": {"conditions": conditions}})
        namespace = manifests.namespace(manifest) or "default"
        where = (
            manifest["kind"],
            manifests.name(manifest),
            "-n",
            namespace,
            "--subresource=status",
        )
        administrator.kubectl("patch", *where, "--type=merge", "-p", status)

    write(
        instance,
        Condition(READY, "True", READY, "it is well"),
        Condition("Warning", "True", "NeedsAttention", "a typo"),
    )
    write(tenant, Condition(READY, "False", "Conflict", "the database is somebody else's"))
    unlooked_at = ("ingestion", "druid", "ferry-delays", "", "", "")
    with kube_state_metrics(tmp_path, control_plane, administrator) as url:
        until(lambda: len(series(url)) == 3)
        assert series(url) == {
            ("instance", "", "shared", "True", READY, "True"),
            ("tenant", "team-a", "orders", "False", "Conflict", ""),
            unlooked_at,
        }
        write(tenant, Condition(READY, "True", READY, "it was adopted"))
        administrator.kubectl("delete", "druidin", "--all", "-n", "druid")
        until(
            lambda: (
                series(url)
                == {
                    ("instance", "", "shared", "True", READY, "True"),
                    ("tenant", "team-a", "orders", "True", READY, ""),
                }
            )
        )
