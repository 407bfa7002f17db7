"""What `hooks demo --once` waits for after a failure."""

from hooks.initsql.status import STATE
from hooks_demo.progress import is_in_progress
from tests.support.tables import rows

READY = ("True", "Ready")
WORKING = ("Unknown", "Reconciling")
FAILED = ("False", "InvalidSpec")
NO_TENANT = ("False", "TenantNotReady")


def reporting(kind, state, namespace="a", **spec):
    ready, reason = state
    status = {"conditions": [{"type": "Ready", "status": ready, "reason": reason}]}
    metadata = {"namespace": namespace, "name": "one"}
    return {"kind": kind, "metadata": metadata, "spec": spec, "status": status}


def instance(state):
    return reporting("PostgreSQLInstance", state, namespace="")


def tenant(state):
    return reporting("PostgreSQLTenant", state, instanceRef="one")


def login(state):
    return reporting("PostgreSQLLogin", state, tenantRef="one")


def cluster(reason, **spec):
    metadata = {"name": "one", "annotations": {STATE: f"{reason}: a message"}}
    return {"kind": "PostgresCluster", "metadata": metadata, "spec": spec}


@rows(
    "objects",
    {
        "no status yet": [instance(("", ""))],
        "unavailable dependency": [instance(("False", "DependencyUnavailable"))],
        "running script": [instance(FAILED), cluster("Reconciling")],
        "running task": [reporting("DruidIngestion", ("Unknown", "TaskRunning"))],
        "Tenant of a Ready Instance": [instance(READY), tenant(("False", "InstanceNotReady"))],
        "login of a Ready Tenant": [tenant(READY), login(NO_TENANT)],
        "login of a new Tenant": [instance(READY), tenant(WORKING), login(NO_TENANT)],
    },
)
def test_work_in_progress_is_awaited(objects):
    assert is_in_progress(objects)


@rows(
    "objects",
    {
        "failed Instance": [instance(FAILED), tenant(WORKING), login(WORKING)],
        "rejected Instance": [tenant(WORKING), login(NO_TENANT)],
        "failed Tenant": [instance(READY), tenant(FAILED), login(NO_TENANT)],
        "rejected Tenant": [login(WORKING)],
        "failed script": [cluster("SQLFailed")],
        "script left to the operator": [cluster("DeferredToOperator")],
        "standby": [cluster("Reconciling", standby={"enabled": True})],
        "suspended task": [reporting("DruidIngestion", ("Unknown", "Suspended"))],
    },
)
def test_objects_that_need_an_edit_are_not_awaited(objects):
    assert not is_in_progress(objects)
