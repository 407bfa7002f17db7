"""What GitOps tools see: progress is not a failure, and an edit is not Ready before its sync."""

from hooks.account.instance import APPLY_SECONDS
from tests.support.accounts.controller import INSTANCES
from tests.support.builders import merged


def test_login_applied_before_tenant_reports_only_progress(shared_env):
    shared_env.reset()
    shared_env.make_login()
    response = shared_env.sync_login()
    assert response.ready["status"] == "Unknown"
    shared_env.make_tenant()
    shared_env.wait(APPLY_SECONDS)
    response = shared_env.sync_login()
    assert response.ready["status"] == "Unknown"
    shared_env.settle()
    shared_env.settle_login()
    assert shared_env.status_of("reader").reason == "Ready"


def test_persistently_missing_or_failed_dependency_is_failure(shared_env):
    shared_env.reset()
    shared_env.make_tenant(instanceRef="missing")
    shared_env.settle()
    assert shared_env.status().reason == "Reconciling"
    shared_env.wait(APPLY_SECONDS)
    shared_env.settle()
    assert shared_env.status().reason == "InstanceNotReady"
    shared_env.make_tenant("invalid", extensions=["nosuch"])
    shared_env.sync("invalid")
    shared_env.make_login(tenantRef="invalid")
    response = shared_env.sync_login()
    assert response.ready["reason"] == "TenantNotReady"


def test_unevaluated_edit_is_not_ready(env):
    instance = env.get(INSTANCES, "shared")
    env.cluster.replace(merged(instance, {"spec": {"endpoint": {"sslMode": "require"}}}))
    response = env.sync()
    assert response.ready["status"] == "True"
    env.edit(extensions=["pg_trgm"])
    response = env.sync()
    assert response.ready["status"] == "Unknown"
    env.sync_instance()
    env.settle()
    assert env.status().reason == "Ready"
