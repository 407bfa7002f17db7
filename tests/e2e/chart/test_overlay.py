"""The shipped overlay, installed as docs/operate/kustomize.md says."""

from tests.e2e.chart.checking import check, findings, named, supply_platform
from tests.e2e.chart.operating import operating, own_servers
from tests.support.cluster.installation import edit_overlay, install


def test_overlay_passes_check_and_provisions_a_tenant(control_plane, authority, tmp_path_factory):
    with own_servers(control_plane, authority, tmp_path_factory) as installation:
        supply_platform(installation, "metacontroller")
        edit_overlay(installation)
        install(installation)
        with operating(installation, "metacontroller"):
            options = ("--provision", "pginstance/shared", "-n", "team-a")
            checks, _ = check(installation.administrator, *options)
    assert findings(checks) == []
    assert set(named(checks, "passed")) >= {"StoreConnection", "Provision Ready"}
