"""Uninstalling leaves no cluster objects, in the documented order or by finalizer removal."""

from collections.abc import Iterator
from contextlib import suppress

import pytest

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from metalocal.cluster.kinds import ApiError
from metalocal.remote.cluster import KubeCluster
from tests.support.cluster import control_plane as control_planes
from tests.support.cluster.installation import OVERLAY, Installation, install, prepared
from tests.support.cluster.operation import Operation, run_installation
from tests.support.cluster.tenants import cluster_objects, create_ready_tenant, external_resources
from tests.support.cluster.third_party import external_secrets, now
from tests.support.docs.pages import commands
from tests.support.docs.procedure import follow_steps
from tests.support.server.process import until

# Kinds that the control plane writes by itself.
OWN = {"Event", "Lease", "EndpointSlice", "Endpoints", "ComponentStatus"}
RETAINED = {"database", "role", "credential", "unmanaged"}
FINALIZER = "metacontroller.io/compositecontroller-postgresql{}s.database.ddupan.top"


@pytest.fixture(scope="module")
def cleared(
    tmp_path_factory: pytest.TempPathFactory,
    authority: Authority,
    postgres: PostgresServer,
) -> Iterator[Installation]:
    """A control plane without database-hooks."""
    directory = tmp_path_factory.mktemp("cleared")
    with (
        control_planes.started(directory / "control-plane", authority) as control_plane,
        OpenBaoServer.start(directory / "openbao", authority) as openbao,
    ):
        yield prepared(directory, control_plane, postgres, openbao)


def everything(cleared: Installation) -> set[tuple[str, str, str]]:
    """Return kind, namespace and name of all objects."""
    with KubeCluster(cleared.control_plane.kubeconfig, now) as cluster:
        kinds = [kind for kind in cluster.kinds if kind.kind not in OWN]
        return {
            (kind.kind, manifests.namespace(found), manifests.name(found))
            for kind in kinds
            for found in cluster.list(kind)
        }


def is_cleared(cleared: Installation, before: set[tuple[str, str, str]]) -> bool:
    """Return whether only the initial objects remain. Listing fails while a CRD is deleted."""
    with suppress(ApiError):
        return everything(cleared) == before
    return False


def with_an_instance(operation: Operation) -> None:
    sample = operation.installation.sample("postgresqlinstance-minimal")
    operation.administrator.apply(*sample)
    operation.await_ready("pginstance", "shared")


def collected(operation: Operation, *tenants: Manifest) -> None:
    """Wait for the garbage collector, which discovers a new kind within 30 seconds.

    It cannot detect that an owner was deleted once the owner's CRD is deleted too.
    """
    until(lambda: all(cluster_objects(operation, found) == set() for found in tenants), seconds=90)


def test_documented_uninstall_leaves_no_objects(cleared: Installation) -> None:
    before = everything(cleared)
    admin = cleared.administrator
    install(cleared)
    with run_installation(cleared) as operation:
        with_an_instance(operation)
        kept = create_ready_tenant(operation)
        dropped = create_ready_tenant(operation, deletionPolicy="Delete")
        (inspect,) = commands("Delete the Tenants and logins")
        shown = [line.split() for line in admin.run_shell(inspect).splitlines()]
        assert sorted(shown[1:]) == sorted(
            ["team-a", manifests.name(one), one["spec"]["deletionPolicy"]]
            for one in (kept, dropped)
        )
        for found in (kept, dropped):
            admin.kubectl("delete", "pgtenant", manifests.name(found), "-n", "team-a")
        assert [external_resources(operation, one) for one in (kept, dropped)] == [RETAINED, set()]
        collected(operation, kept, dropped)
        follow_steps("Remove the controller", admin.run_shell, ["Kustomize"])
    until(lambda: is_cleared(cleared, before), seconds=90)


def test_finalizer_removal_completes_out_of_order_uninstall(cleared: Installation) -> None:
    before = everything(cleared)
    admin = cleared.administrator
    install(cleared)
    with run_installation(cleared) as operation:
        with_an_instance(operation)
        found = create_ready_tenant(operation, deletionPolicy="Delete")
    admin.run_shell(commands("Upgrade Metacontroller")[-1])  # it has been removed first
    admin.kubectl("delete", "-k", OVERLAY)
    name = manifests.name(found)
    admin.kubectl("delete", "pgtenant", name, "-n", "team-a", "--wait=false")
    admin.kubectl("delete", "pginstance", "shared", "--wait=false")
    of_a_tenant = "".join(commands("Remove a finalizer"))
    admin.run_shell(of_a_tenant.replace("orders", name))
    of_an_instance = of_a_tenant.replace("-n team-a ", "").replace(
        "tenant orders", "instance shared"
    )
    admin.run_shell(
        of_an_instance.replace(FINALIZER.format("tenant"), FINALIZER.format("instance"))
    )
    with external_secrets(cleared, cleared.directory):
        collected(operation, found)
    admin.kubectl("delete", "-k", "crds")
    until(lambda: is_cleared(cleared, before), seconds=90)
    assert external_resources(operation, found) == {"database", "role", "credential", "managed"}
