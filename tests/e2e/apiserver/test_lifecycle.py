"""Lifecycle of the Instance and Tenant samples on a real API server."""

from dataclasses import dataclass

import pytest

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from tests.support.cluster.operation import Operation
from tests.support.cluster.tenants import (
    KEYS,
    cluster_objects,
    create_ready_tenant,
    external_resources,
    log_in,
)
from tests.support.server.process import until


@dataclass(frozen=True)
class Sample:
    """What kubectl shows of a pair of samples, and what deletion leaves."""

    name: str
    instance: tuple[str, str]
    tenant: tuple[str, str, str]
    secret: str
    left: frozenset[str]


MINIMAL = Sample(
    name="minimal",
    instance=("shared", "localhost"),
    tenant=("team-a", "orders", "orders"),
    secret="shared-orders-postgresql",
    left=frozenset({"database", "role", "credential", "unmanaged"}),
)
FULL = Sample(
    name="full",
    instance=("reporting", "localhost"),
    tenant=("team-b", "monthly-reports", "monthly_reports"),
    secret="monthly-reports-database",
    left=frozenset(),
)


@pytest.mark.parametrize("sample", [MINIMAL, FULL], ids=lambda sample: sample.name)
def test_sample_becomes_ready_and_is_deleted(operation: Operation, sample: Sample) -> None:
    admin, installation = operation.administrator, operation.installation
    instance, (namespace, name, database) = sample.instance[0], sample.tenant
    admin.apply(*installation.sample(f"postgresqlinstance-{sample.name}"))
    operation.await_ready("pginstance", instance)
    admin.apply(*installation.sample(f"postgresqltenant-{sample.name}"))
    found = operation.await_ready("pgtenant", name, namespace)
    line = admin.kubectl("get", "pginstance", instance, "--no-headers").split()
    assert line[:-1] == [*sample.instance, "Ready", "True"]
    line = admin.kubectl("get", "pgtenant", name, "-n", namespace, "--no-headers").split()
    assert line[:-1] == [name, instance, database, "Ready", sample.secret, "True"]
    assert operation.secret(namespace, sample.secret).keys() == KEYS
    assert log_in(operation, found) == (found["status"]["loginRole"], database)
    admin.kubectl("delete", "pgtenant", name, "-n", namespace, "--timeout=60s")
    until(lambda: cluster_objects(operation, found) == set(), seconds=90)
    assert external_resources(operation, found) == sample.left


def test_kubectl_describe_shows_failure_reason(shared: Operation) -> None:
    admin = shared.administrator
    found = create_ready_tenant(shared, extensions=["pg_trgm"])
    name = manifests.name(found)
    changed = '{"spec": {"extensions": []}}'
    admin.kubectl("patch", "pgtenant", name, "-n", "team-a", "--type=merge", "-p", changed)
    admin.kubectl(
        *("wait", f"pgtenant/{name}", "-n", "team-a", "--timeout=60s"),
        "--for=condition=Ready=False",
    )
    words = admin.kubectl("describe", "pgtenant", name, "-n", "team-a").split()
    shown = " ".join(words)
    assert "Reason: ImmutableField Status: False Type: Ready" in shown
    _, _, conditions = shown.partition("Conditions:")
    assert "pg_trgm" in conditions


def test_idle_tenant_causes_no_status_writes(shared: Operation) -> None:
    """A status that the API server prunes or defaults would be rewritten on every sync."""
    name = manifests.name(create_ready_tenant(shared, extensions=["hstore"]))
    objects = (("pgtenant", name, "team-a"), ("pginstance", "shared"))

    def resync() -> list[Manifest]:
        """Sync both twice, so that any write of the first sync precedes the second."""
        for _ in range(2):
            for named in objects:
                shared.trigger_sync(*named)
        return [shared.get(*named)["status"] for named in objects]

    before = resync()
    writes = shared.status_writes()
    after = resync()
    assert after == before
    assert shared.status_writes() == writes


def test_field_selector_filters_tenants_by_instance(shared: Operation) -> None:
    name = manifests.name(create_ready_tenant(shared))

    def selected(instance: str) -> list[str]:
        selector = f"--field-selector=spec.instanceRef={instance}"
        printed = shared.administrator.kubectl("get", "pgtenant", "-A", selector, "-o", "name")
        return [line.partition("/")[2] for line in printed.split()]

    assert name in selected("shared")
    assert selected("another") == []
