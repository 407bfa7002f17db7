"""A login expires on a real API server without a sync request, and blocks no deployment."""

from contextlib import ExitStack

import psycopg
import pytest
import yaml

from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials
from tests.e2e.chart.argocd import evaluate_health
from tests.support.accounts.environment import try_sql
from tests.support.accounts.expiry import FUTURE, PAST
from tests.support.builders import merged
from tests.support.cluster.tenants import create_ready_tenant, login
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.server.process import until
from tests.support.tools.programs import program
from tests.support.workloads import taking, workload

EXPIRES_AT = "database.ddupan.top/expires-at"


def expiring(tenant, suffix, time):
    name = f"{manifests.name(tenant)}-{suffix}"
    return merged(login(tenant), {"metadata": {"name": name, "annotations": {EXPIRES_AT: time}}})


def ready(operation, wanted):
    return manifests.condition(operation.get("pglogin", manifests.name(wanted), "team-a"), "Ready")


def connect(operation, wanted):
    """Wait until a Tenant or login is Ready, and log in with its Secret."""
    found = operation.await_ready(wanted["kind"], manifests.name(wanted), "team-a")
    secret = operation.secret("team-a", found["status"]["credential"]["secretRef"]["name"])
    credentials = Credentials(secret["username"], secret["password"])
    server = operation.installation.postgres
    parameters = server.parameters(credentials, database=secret["database"])
    return psycopg.connect(**parameters, autocommit=True)


def events(operation, wanted):
    selector = f"--field-selector=involvedObject.name={manifests.name(wanted)}"
    listed = operation.administrator.get("events", "-n", "team-a", selector)
    return [each["reason"] for each in listed["items"]]


def test_sessions_end_at_the_time_without_a_sync_request(shared):
    admin = shared.administrator
    tenant = create_ready_tenant(shared)
    logins = [expiring(tenant, suffix, FUTURE) for suffix in ("moved", "unready", "sibling")]
    moved, unready, sibling = logins
    admin.apply(*logins)
    with ExitStack() as stack:
        ending = [stack.enter_context(connect(shared, each)) for each in (moved, unready)]
        staying = [stack.enter_context(connect(shared, each)) for each in (tenant, sibling)]
        for session in staying:
            session.execute("BEGIN")
        server = shared.installation.postgres
        server.sql(f"ALTER ROLE {ending[1].info.user} CREATEDB")
        shared.trigger_sync("pglogin", manifests.name(unready), "team-a")
        until(lambda: ready(shared, unready)["status"] == "False")
        ((soon,),) = server.sql("SELECT date_trunc('second', now()) + '10s'")

        admin.apply(*(expiring(tenant, each, soon.isoformat()) for each in ("moved", "unready")))
        until(lambda: all(try_sql(each, "SELECT") != SUCCEEDED for each in ending))

        assert server.sql("SELECT now() > %s", [soon]) == [(True,)]
        assert [try_sql(each, "SELECT", "COMMIT") for each in staying] == [SUCCEEDED] * 2
    until(lambda: ready(shared, moved)["reason"] == "Expired")
    until(lambda: "SessionsEnded" in events(shared, moved))
    assert "NotReady" not in events(shared, moved)
    with pytest.raises(psycopg.OperationalError, match="password authentication failed"):
        connect(shared, moved)


def test_deployment_tools_pass_beside_an_expired_login(shared, tmp_path):
    admin = shared.administrator
    tenant = create_ready_tenant(shared)
    release = manifests.name(tenant)
    (tmp_path / "templates").mkdir()
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: logins, version: 1.0.0}")

    def deploy(*objects):
        (tmp_path / "templates" / "logins.yaml").write_text(yaml.safe_dump_all(objects))
        options = "--install --wait --timeout=120s -n team-a"
        admin.run_shell(f"{program('helm')} upgrade {release} {tmp_path} {options}")

    expired = expiring(tenant, "auditor", PAST)
    late = expiring(tenant, "late", PAST)
    deploy(expiring(tenant, "auditor", FUTURE))
    deploy(expired)
    until(lambda: ready(shared, expired)["reason"] == "Expired")

    deploy(expired, late, login(tenant))

    for each in (expired, late):
        name = manifests.name(each)
        health = evaluate_health(shared.await_ready("pglogin", name, "team-a"))
        assert health.status == "Healthy"
        assert health.message.startswith(f"Expired: this login expired at {PAST}")
        assert " Expired " in admin.kubectl("get", "pglogin", name, "-n", "team-a", "-o", "wide")
        synced = admin.hooks("sync", f"pglogin/{name}", "-n", "team-a")
        assert synced.returncode == 0, synced


def test_why_names_the_expiry_as_the_cause_for_a_deployment(shared):
    admin = shared.administrator
    tenant = create_ready_tenant(shared)
    name = manifests.name(tenant)
    expired = expiring(tenant, "auditor", PAST)
    deployment = workload("deploy", name, taking("uri", secret=f"{name}-auditor-login"))
    admin.apply(expired, deployment)
    until(lambda: ready(shared, expired).get("reason") == "Expired")

    result = admin.hooks("why", f"deploy/{name}", "-n", "team-a")

    printed = " ".join(result.stdout.split())
    assert f"cannot log in with it, because pglogin/{name}-auditor has expired" in printed
    assert f"PostgreSQLLogin team-a/{name}-auditor has expired." in printed
    assert result.returncode == 1
