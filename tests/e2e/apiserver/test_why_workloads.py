"""`kubectl hooks why` explains a workload, for an administrator and for a viewer."""

import json

import pytest

from hooks.shared import manifests
from tests.support.cluster import admission
from tests.support.cluster.operation import GROUP
from tests.support.cluster.tenants import create_ready_tenant, login, tenant
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import TROUBLESHOOTING
from tests.support.server.process import until
from tests.support.workloads import taking, workload

HERE = ("-n", "team-a")
USERS = pytest.mark.parametrize("user", [(), ("--as=observer",)], ids=["administrator", "viewer"])


@pytest.fixture(scope="module")
def admin(shared):
    resource = ("external-secrets.io", "externalsecrets")
    admission.add_viewer(shared.administrator, "team-a", *resource, name="observer")
    return shared.administrator


@pytest.fixture(scope="module")
def orders(shared, admin):
    """The name of a Ready Tenant with a rotation schedule and a login."""
    owner = create_ready_tenant(shared, deletionPolicy="Delete")
    name = manifests.name(owner)
    admin.kubectl("annotate", "pgtenant", name, f"{GROUP}/rotate-every=30d", *HERE)
    with admission.applied(admin, login(owner)):
        shared.await_ready("pglogin", f"{name}-reader", "team-a")
        admin.kubectl("wait", "pgtenant", name, "--for=condition=CredentialRotated", *HERE)
        admin.kubectl("hooks", "sync", f"pgtenant/{name}", *HERE)
        yield name
    admin.kubectl("delete", "pgtenant", name, *HERE)


def explain_deployment(admin, name, spec, *options):
    def pods():
        return admin.get("pods", "-l", f"app={name}", *HERE)["items"]

    with admission.applied(admin, workload("deploy", name, spec)):
        until(pods)
        result = admin.hooks("why", f"deploy/{name}", *HERE, *options)
    until(lambda: not pods())
    return result


@USERS
def test_migration_with_the_secret_of_a_login_is_shown(admin, orders, user):
    spec = taking("uri", secret=f"{orders}-reader-login")
    result = explain_deployment(admin, "migrate", spec, *user)
    printed = result.stdout.replace(f"{orders}-", "").replace(orders, "orders")
    assert result.returncode == 0
    assert_shown(TROUBLESHOOTING, "Start from a workload", printed)


@USERS
def test_fixed_username_under_rotation_is_shown(admin, orders, user):
    spec = taking("password", secret=f"shared-{orders}-postgresql")
    spec["containers"][0]["env"].append({"name": "PGUSER", "value": "classified"})
    result = explain_deployment(admin, "blog", spec, *user)
    text = " ".join(result.stdout.split())
    taken = "password as variables; container app takes the password without the username"
    assert result.returncode == 0
    assert f"It takes {taken}." in text
    assert text.endswith(f"Used by: deployment/blog, 1 Pod: {taken}")
    assert (f"Current username: {orders} " in text) == (not user)
    assert "classified" not in text


@pytest.mark.parametrize("type_", ["po", "sts", "ds", "job.batch", "cronjobs"])
def test_each_kind_of_workload_leads_to_its_tenant(admin, orders, type_):
    spec = taking("uri", secret=f"shared-{orders}-postgresql")
    with admission.applied(admin, workload(type_, "each", spec)):
        printed = admin.kubectl("hooks", "why", f"{type_}/each", "-o", "json", *HERE)
    assert [each["name"] for each in json.loads(printed)["objects"]] == [orders]


def test_cronjob_begins_with_the_pods_of_its_own_jobs(admin, orders):
    def pods():
        return admin.get("pods", "-l", "job-name in (manual,other)", *HERE)["items"]

    spec = taking("uri", secret=f"shared-{orders}-postgresql")
    with admission.applied(admin, workload("cj", "nightly", spec), workload("job", "other", spec)):
        admin.kubectl("create", "job", "manual", "--from=cronjob/nightly", *HERE)
        until(lambda: len(pods()) == 2)
        printed = admin.kubectl("hooks", "why", "cronjob/nightly", *HERE)
    until(lambda: not pods())
    assert printed.startswith("Pods: 0 of 1 ready\n  pod/manual-")


def test_external_secret_that_has_the_secret_is_named(admin, orders):
    legacy = admin.get("externalsecret", f"shared-{orders}-postgresql", *HERE)
    legacy["metadata"] = {"name": "legacy", "namespace": "team-a"}
    legacy["spec"]["target"]["name"] = "legacy-database"
    second = tenant(credential={"secretName": "legacy-database"}, deletionPolicy="Delete")
    target = f"pgtenant/{manifests.name(second)}"
    with admission.applied(admin, legacy):
        admin.kubectl("wait", "secret/legacy-database", "--for=create", "--timeout=60s", *HERE)
        with admission.applied(admin, second):
            admin.kubectl("wait", target, "--for=condition=Ready=False", "--timeout=60s", *HERE)
            found = json.loads(admin.hooks("why", target, "-o", "json", *HERE).stdout)
        (owner,) = json.loads(admin.run_shell(found["next"][0]))
    assert found["otherExternalSecrets"] == ["legacy"]
    assert owner["name"] == "legacy"
