"""What GitOps tools see: progress is not a failure, and an edit is not Ready before its sync."""

from hooks.account.gates import APPLY_SECONDS
from tests.builders import merged
from tests.tenant.world import INSTANCES


def test_a_login_applied_before_its_tenant_only_reports_progress(street):
    street.begin()
    street.make_login()
    assert street.sync_login().ready["status"] == "Unknown"
    street.make_tenant()
    street.wait(APPLY_SECONDS)
    assert street.sync_login().ready["status"] == "Unknown"
    street.settle()
    assert street.told("reader")[0] == "Ready"


def test_a_dependency_that_stays_missing_or_has_failed_is_a_failure(street):
    street.begin()
    street.make_tenant(instanceRef="missing")
    assert street.after()[0] == "Reconciling"
    street.wait(APPLY_SECONDS)
    assert street.after()[0] == "InstanceNotReady"
    street.make_tenant("invalid", extensions=["nosuch"])
    street.sync("invalid")
    street.make_login(tenantRef="invalid")
    assert street.sync_login().ready["reason"] == "TenantNotReady"


def test_an_edit_that_could_not_be_evaluated_is_not_ready(house):
    instance = house.get(INSTANCES, "shared")
    house.cluster.replace(merged(instance, {"spec": {"endpoint": {"sslMode": "require"}}}))
    assert house.sync().ready["status"] == "True"
    house.edit(extensions=["pg_trgm"])
    assert house.sync().ready["status"] == "Unknown"
    house.sync_instance()
    assert house.after()[0] == "Ready"
