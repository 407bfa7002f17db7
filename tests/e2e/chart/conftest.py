"""Module-scoped control plane with third-party CRDs installed."""

from collections.abc import Iterator

import pytest

from hooks_demo.servers.certificates import Authority
from tests.e2e.chart.admin import Admin
from tests.support.cluster import control_plane as control_planes
from tests.support.cluster import third_party
from tests.support.cluster.control_plane import ControlPlane


@pytest.fixture(scope="module")
def control_plane(
    tmp_path_factory: pytest.TempPathFactory, authority: Authority
) -> Iterator[ControlPlane]:
    with control_planes.started(tmp_path_factory.mktemp("control-plane"), authority) as started:
        yield started


@pytest.fixture(scope="module")
def admin(control_plane: ControlPlane) -> Admin:
    """An administrator of a cluster that has the third-party CRDs."""
    found = Admin(control_plane.kubeconfig)
    for path in third_party.crds():
        found.run("kubectl", "apply", "--server-side", "-f", path)
    found.established()
    return found
