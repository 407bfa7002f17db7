"""Ctrl-C stops `kubectl hooks adopt --apply` in the controller's Pod, which gets no signal."""

import json
import os
import signal

import psycopg
import pytest

from tests.e2e.node.deployment import PODS
from tests.support.cluster.installation import NAMESPACE
from tests.support.cluster.plugin import started
from tests.support.server.process import until

NAMES = ("first", "second", "third")
TEAM = ("-n", "rebuilt")
WAITING = "SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock'"


def tenant(name, policy="Retain"):
    return {
        "apiVersion": "database.ddupan.top/v1alpha1",
        "kind": "PostgreSQLTenant",
        "metadata": {"name": name, "namespace": "rebuilt"},
        "spec": {"instanceRef": "rebuilt", "deletionPolicy": policy},
    }


@pytest.fixture(scope="module")
def admin(hooks):
    admin = hooks.administrator
    admin.kubectl("create", "namespace", "rebuilt")
    (instance,) = hooks.installation.sample("postgresqlinstance-minimal")
    admin.apply(instance | {"metadata": {"name": "rebuilt"}}, *map(tenant, NAMES))
    admin.kubectl("wait", "pgtenant", "--all", *TEAM, "--for=condition=Ready", "--timeout=170s")
    yield admin
    admin.apply(*(tenant(name, "Delete") for name in NAMES))
    admin.kubectl("delete", "pgtenant", "--all", *TEAM)
    admin.kubectl("delete", "pginstance/rebuilt")


def is_adopting(admin):
    pods = admin.kubectl("get", "pods", *PODS, "-o", "name").split()
    processes = ("-c", "hooks", "--", "sh", "-c", "cat /proc/[0-9]*/cmdline 2>&1 || true")
    return any("adopt" in admin.kubectl("exec", each, "-n", NAMESPACE, *processes) for each in pods)


def not_adopted(admin):
    document = json.loads(admin.hooks("adopt", *TEAM, "-o", "json").stdout)
    return [each["name"] for each in document["tenants"] if not each["needsNoStep"]]


@pytest.mark.parametrize(
    "targets", [("pgtenant", *NAMES, *TEAM), TEAM, ("pginstance/rebuilt",)], ids=" ".join
)
def test_ctrl_c_leaves_the_remaining_tenants(admin, postgres, targets):
    admin.kubectl("delete", "pgtenant", "--all", *TEAM)
    admin.apply(*map(tenant, NAMES))
    conflict = '--for=jsonpath={.status.conditions[?(@.type=="Ready")].reason}=Conflict'
    admin.kubectl("wait", "pgtenant", "--all", *TEAM, conflict, "--timeout=170s")
    words = ("adopt", *targets, "--apply", "retained")

    with psycopg.connect(**postgres.parameters(postgres.superuser)) as session:
        session.execute("SELECT FROM tenant_registry.tenant FOR UPDATE")
        with started(admin, *words) as process:
            until(lambda: postgres.sql(WAITING), seconds=120)
            os.killpg(process.pid, signal.SIGINT)
            _, errors = process.communicate()
    until(lambda: not is_adopting(admin), seconds=120)
    left = not_adopted(admin)
    repeated = admin.hooks(*words)

    assert process.returncode == 130
    assert errors == "hooks: interrupted: you can repeat the command\n"
    assert len(left) >= len(NAMES) - 1  # the one that had begun can complete
    assert repeated.returncode == 0, repeated.stderr
    assert not_adopted(admin) == []
