"""A standby that lacks the last passwords is promoted between two syncs of its Instance.

FAILOVER_TENANTS sets the number of Tenants, each with a login. With `-s`, the time is printed.
"""

import base64
import os
import time
from collections import Counter
from functools import partial
from secrets import token_hex

import psycopg
import pytest

from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials, PostgresServer
from tests.support import history
from tests.support.cluster.installation import NAMESPACE
from tests.support.cluster.operation import run_installation
from tests.support.cluster.tenants import create_ready_tenant, login, tenant
from tests.support.postgres.relay import Relay
from tests.support.postgres.replication import REPLICATION_HBA, Copy, start_time
from tests.support.server.process import records, until

COUNT = int(os.environ.get("FAILOVER_TENANTS", "2"))  # noqa: TID251  a setting of the test suite
BEFORE_RESYNC = 300
"""Seconds after the promotion within which no Tenant or login is synced on its own."""
RELEASE_0_6_0 = "9e25e0d7"
TEAM = ("-n", "team-a")


@pytest.fixture(scope="module")
def operation(installation):
    with run_installation(installation) as running:
        yield running


@pytest.fixture
def primary(authority, tmp_path):
    with PostgresServer.start(tmp_path, authority, hba=REPLICATION_HBA) as server:
        yield server


@pytest.fixture
def standby(primary, tmp_path):
    with Copy(primary, tmp_path / "standby.log") as server:
        yield server


@pytest.fixture
def address(primary):
    with Relay(primary.port) as relay:
        yield relay


@pytest.fixture
def instance(operation, primary, address):
    """The name of an Instance for `address`. Objects with that label are removed with it."""
    admin = operation.administrator
    name = f"i{token_hex(4)}"
    (wanted,) = operation.installation.sample("postgresqlinstance-minimal")
    wanted["metadata"] = {"name": name, "labels": {"instance": name}}
    wanted["spec"]["endpoint"]["port"] = address.port
    wanted["spec"]["adminCredentialRef"] = {"name": name}
    metadata = {**wanted["metadata"], "namespace": NAMESPACE}
    values = {"username": primary.admin.name, "password": primary.admin.password}
    admin.apply({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": values})
    admin.apply(wanted)
    operation.await_ready("pginstance", name)
    yield name
    for kind in ("pglogin", "pgtenant", "pginstance", "secret"):
        admin.kubectl("delete", kind, "--all-namespaces", f"--selector=instance={name}")


def selected(instance):
    return "pgtenant,pglogin", *TEAM, f"--selector=instance={instance}"


def accounts(operation, instance):
    return operation.administrator.get(*selected(instance))["items"]


def await_all(operation, instance, **fields):
    def is_done(found):
        is_ready = manifests.condition(found, "Ready").get("status") == "True"
        return is_ready and fields.items() <= found["status"].items()

    until(lambda: all(map(is_done, accounts(operation, instance))), seconds=900)


def syncs(operation):
    """Return the number of completed syncs by the object's name."""
    calls = records(operation.pod.log, '"event": "hook"')
    return Counter(each["name"] for each in calls if each["hook"] == "sync")


def await_resync(operation, instance):
    synced = syncs(operation)[instance]
    until(lambda: syncs(operation)[instance] > synced)


def secrets_of(operation, instance):
    names = [
        each["status"]["credential"]["secretRef"]["name"] for each in accounts(operation, instance)
    ]
    return [
        {key: base64.b64decode(value).decode() for key, value in each["data"].items()}
        for each in operation.administrator.get("secret", *names, *TEAM)["items"]
    ]


def logs_in(server, secret):
    credentials = Credentials(secret["username"], secret["password"])
    try:
        return server.sql("SELECT 1", database=secret["database"], login=credentials) == [(1,)]
    except psycopg.OperationalError:
        return False


def revoke_on_the_primary_only(operation, instance, standby):
    """Create the accounts, and return their Secrets once the standby lacks their passwords."""
    tenants = [tenant(instanceRef=instance) for _ in range(COUNT)]
    objects = [*tenants, *map(login, tenants)]
    for each in objects:
        each["metadata"]["labels"] = {"instance": instance}
    operation.administrator.apply(*objects)
    await_all(operation, instance)
    standby.fall_behind()
    operation.administrator.kubectl("annotate", *selected(instance), f"{PREFIX}rotate-now=1")
    await_all(operation, instance, lastHandledRotateNow="1")
    secrets = secrets_of(operation, instance)
    assert all(logs_in(standby.source, each) and not logs_in(standby, each) for each in secrets)
    return secrets


def assert_idle(operation, instance):
    """Assert that a resync of the Instance writes no status, and triggers no other sync."""
    await_resync(operation, instance)  # meanwhile, the earlier syncs end
    writes = operation.status_writes()
    before = syncs(operation)
    await_resync(operation, instance)
    names = set(map(manifests.name, accounts(operation, instance)))
    assert operation.status_writes() == writes
    assert names & set(syncs(operation) - before) == set()


def test_secrets_work_again_after_a_promotion(operation, address, standby, instance):
    secrets = revoke_on_the_primary_only(operation, instance, standby)
    # Work in progress has scheduled one more sync, a minute later, which would hide the fault.
    await_resync(operation, instance)
    # The worst case: the Instance has just been synced, and never sees the server down.
    await_resync(operation, instance)
    before = operation.get("pginstance", instance)["status"]
    standby.source.kill()
    promoted = time.monotonic()
    standby.promote()
    address.switch_to(standby.port)
    for secret in secrets:
        until(partial(logs_in, standby, secret), seconds=BEFORE_RESYNC)
    seconds = time.monotonic() - promoted
    print(f"\n{COUNT} Tenants and their logins work {seconds:.0f} s after the promotion")  # noqa: T201

    await_all(operation, instance)
    assert secrets_of(operation, instance) == secrets
    started = {"serverStartTime": start_time(standby)}
    assert operation.get("pginstance", instance)["status"] == before | started
    assert_idle(operation, instance)


@pytest.mark.parametrize("outdated", [("tenants",), ("instances", "tenants")], ids="-".join)
def test_crd_that_prunes_the_start_time_causes_no_loop(operation, instance, request, outdated):
    admin = operation.administrator
    for plural in outdated:
        path = f"crds/postgresql{plural}.database.ddupan.top.yaml"
        admin.kubectl("apply", "-f-", stdin=history.read(RELEASE_0_6_0, path))
        request.addfinalizer(lambda: admin.kubectl("apply", "-k", "crds"))
    name = manifests.name(create_ready_tenant(operation, instanceRef=instance))
    admin.kubectl("label", "pgtenant", name, *TEAM, f"instance={instance}")
    assert "serverStartTime" not in operation.get("pgtenant", name, "team-a")["status"]

    # Only a new version of an object triggers another sync.
    for kind, each in (("pginstance", instance), ("pgtenant", name)):
        synced = syncs(operation)[each]
        annotate = ("annotate", kind, each, *TEAM, "resync=1", "-o=jsonpath={..resourceVersion}")
        version = admin.kubectl(*annotate)
        until(lambda: syncs(operation)[each] > synced)  # noqa: B023  called at once
        found = operation.await_ready(kind, each, "team-a")
        assert found["metadata"]["resourceVersion"] == version
