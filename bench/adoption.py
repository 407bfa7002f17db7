"""`hooks adopt --instance` after a cluster rebuild, compared with provisioning the Tenants."""

import subprocess

from bench.results import Result, Series, compare, timed
from bench.testbed import INSTANCE, INSTANCES, TENANTS, Testbed
from hooks.shared import manifests
from metalocal.cluster.kinds import ApiKind

MAX_RATIO = 1.0


def measure(testbed: Testbed, tenants: int) -> list[Result]:
    """Provision Tenants, recreate them and their Instance, and adopt them in a new process."""
    provisioning = timed(lambda: testbed.populate(range(tenants)))
    for kind in (TENANTS, INSTANCES):
        _recreate(testbed, kind)
    testbed.sandbox.runner.settle()
    program = str(testbed.sandbox.app_log.with_name("hooks"))
    command = [program, "adopt", "--instance", INSTANCE, "--apply", "retained,instance"]

    def run() -> None:
        rows = subprocess.check_output(command, text=True).splitlines()
        assert sum(row.split()[-2:] == ["retained,instance", "done"] for row in rows) == tenants

    what = f"{tenants} Tenants: hooks adopt --instance / provisioning"
    return [compare(what, Series([timed(run)]), Series([provisioning]), MAX_RATIO)]


def _recreate(testbed: Testbed, kind: ApiKind) -> None:
    """Replace each object with one that has a new UID, without finalizing it."""
    cluster = testbed.sandbox.cluster
    for found in cluster.list(kind):
        namespace, name = manifests.namespace(found) or None, manifests.name(found)
        cluster.replace(found | {"metadata": found["metadata"] | {"finalizers": []}})
        cluster.delete(kind, namespace, name)
        metadata = {"name": name} | ({"namespace": namespace} if namespace else {})
        fields = {key: found[key] for key in ("apiVersion", "kind", "spec")}
        cluster.create(fields | {"metadata": metadata})
