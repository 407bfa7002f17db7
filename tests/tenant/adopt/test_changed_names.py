"""A retained Tenant is recreated with other names, and its status leads it back to Ready."""

import base64
import re
from dataclasses import replace

import pytest

from hooks.core.errors import Remedy, Unavailable
from hooks.shared import manifests
from hooks.tenant.adopt import plan
from hooks_demo.servers.postgres import Credentials
from metalocal.cluster.kinds import SECRET
from tests.support import builders
from tests.support.accounts.adoption import run_cli
from tests.support.accounts.controller import INSTANCES, NAMESPACE
from tests.support.builders import CREDENTIAL, FRESH, OBSERVED_SERVER, OWNER, ROW
from tests.support.tables import rows

RETAINED = replace(ROW, uid="tenant-0", state="unmanaged")
RENAMED = replace(RETAINED, secret_name="old")
NEIGHBOUR = replace(ROW, uid="tenant-2", name="shop", database="shop", role="shop")
STORED = replace(CREDENTIAL, owner=OWNER | {"tenant-uid": "tenant-0"}, created=builders.EARLIER)
LATER_VERSION = replace(ROW.rotation, accepted="v2 2026-03-01T11:00:00Z")
INSTANCE_UIDS = frozenset({ROW.instance_uid})
OLD_SECRET = "spec.credential.secretName was 'old': set it back first, because"


def recreated(*conflicts, credential=STORED, **changes):
    server = replace(OBSERVED_SERVER, row=None, conflicts=conflicts)
    return builders.facts(FRESH, server=server, credential=credential, **changes)


@rows(
    ("facts", "problem"),
    {
        "instance": (
            recreated(replace(RETAINED, instance_name="old")),
            "spec.instanceRef was 'old'",
        ),
        "instance of a moved database": (
            recreated(replace(RETAINED, name="former", instance_name="old")),
            "spec.instanceRef was 'old'",
        ),
        "database": (recreated(replace(RETAINED, database="old")), "spec.database was 'old'"),
        "database that would be created empty": (
            builders.facts(
                FRESH,
                server=replace(
                    OBSERVED_SERVER,
                    row=None,
                    database=None,
                    conflicts=(replace(RETAINED, database="old"),),
                ),
                credential=STORED,
            ),
            "spec.database was 'old'",
        ),
        "role": (recreated(replace(RETAINED, role="old")), "spec.loginRole was 'old'"),
        "managed row": (recreated(replace(RENAMED, state="managed")), f"{OLD_SECRET} the registry"),
        "its own row": (
            builders.facts(
                server=replace(
                    OBSERVED_SERVER, row=replace(RENAMED, uid=ROW.uid, instance_uid="instance-0")
                )
            ),
            f"{OLD_SECRET} the registry",
        ),
        "base path": (
            recreated(replace(RETAINED, kv_path="old/team-a/orders")),
            "OPENBAO_BASE_PATH to 'old'",
        ),
        "existing Secret": (recreated(RENAMED, secret=builders.SECRET), f"{OLD_SECRET} the name"),
        "registered Secret": (recreated(NEIGHBOUR, RENAMED), f"{OLD_SECRET} the name"),
        "empty vault": (recreated(RENAMED, credential=None), f"{OLD_SECRET} OpenBao lacks"),
        "restored vault": (
            recreated(replace(RENAMED, rotation=LATER_VERSION)),
            f"{OLD_SECRET} OpenBao lacks",
        ),
    },
)
def test_status_names_the_field_that_the_adoption_refuses(facts, problem):
    message = builders.evaluate(facts).verdict.message
    refused = plan(facts, INSTANCE_UIDS)
    assert problem in message
    assert "--apply" not in message
    assert problem in refused.problems[0]


@rows(
    ("read", "error"),
    {
        "vault": ("credential", Unavailable("OpenBao", "sealed")),
        "Secret": ("secret", Unavailable("Kubernetes", "no connection")),
    },
)
def test_failed_read_is_reported_instead_of_advising_the_old_name(read, error):
    facts = recreated(RENAMED, **{read: error})
    verdict = builders.evaluate(facts).verdict
    refused = plan(facts, INSTANCE_UIDS)
    assert verdict.remedy is not Remedy.EDIT
    for message in (verdict.message, refused.problems[0]):
        assert message.endswith(str(error))
        assert "set it back" not in message


@pytest.mark.parametrize("database", [OBSERVED_SERVER.database, None], ids=["retained", "lost"])
def test_plan_shows_the_new_secret_name_and_the_deletion_of_the_old(database):
    server = replace(OBSERVED_SERVER, row=None, conflicts=(RENAMED,))
    if database is None:
        server = replace(server, database=None, role=None)
    (step,) = plan(builders.facts(FRESH, server=server, credential=STORED), INSTANCE_UIDS).steps
    assert f"from 'old' to '{ROW.secret_name}', which deletes the old Secret" in step.description


def test_no_adoption_is_advised_while_another_tenant_has_the_recorded_secret_name():
    message = builders.evaluate(recreated(RETAINED, NEIGHBOUR)).verdict.message
    assert message.endswith(
        "is registered for Tenant shop. Choose another name for spec.credential.secretName"
    )


def test_advice_to_recreate_a_tenant_begins_with_its_policy():
    facts = recreated(replace(RETAINED, instance_uid="another"))
    (problem,) = plan(facts, INSTANCE_UIDS | {"another"}).problems
    assert "spec.deletionPolicy is Retain, and then recreate the Tenant" in problem


def follow_status(env):
    """Do what the Tenant's status advises, and reconcile it."""
    message = env.ready()["message"]
    for path, recorded in re.findall(r"spec\.(\S+) was '(.+?)': set it back", message):
        change = recorded
        for key in reversed(path.split(".")):
            change = {key: change}
        env.edit(**change)
        if "recreate that PostgreSQLInstance" in message:
            env.make_instance(name=recorded)
    for command in re.findall(r"run kubectl hooks (adopt .*)", message):
        code, output = run_cli(env, *command.split())
        assert code == 0, output
    env.settle()


@pytest.fixture
def retained(env):
    """The environment after the deletion of a Tenant that has data and a login."""
    env.create_ready_tenant(deletionPolicy="Retain")
    env.as_owner("CREATE TABLE kept AS SELECT 7 AS number")
    env.create_ready_login()
    env.delete()
    env.settle()
    metadata = {"name": "taken", "namespace": NAMESPACE}
    env.cluster.create({"apiVersion": "v1", "kind": SECRET.kind, "metadata": metadata})
    yield env
    if other := env.cluster.get(INSTANCES, None, "main"):
        env.remove(INSTANCES, other)


@pytest.mark.variants("exhaustive")
@rows(
    ("spec", "new_secret"),
    {
        "secretName": ({"credential": {"secretName": "renamed"}}, "renamed"),
        "taken secretName": ({"credential": {"secretName": "taken"}}, None),
        "instanceRef": ({"instanceRef": "main"}, None),
        "database": ({"database": "another_database"}, None),
        "loginRole": ({"loginRole": "another_role"}, None),
    },
)
def test_following_the_status_ends_ready_with_the_data(retained, spec, new_secret):
    env = retained
    if "instanceRef" in spec:
        env.remove_instance()
        env.make_instance(name=spec["instanceRef"])
    env.make_tenant(**spec)
    env.settle()
    env.settle_login()

    for _ in range(2):  # at most an edit, and then the adoption
        follow_status(env)
    env.settle_login()
    login = env.login_manifest()
    assert env.reason() == "Ready", env.ready()
    assert manifests.condition(login, "Ready")["status"] == "True"
    for secret in (new_secret or env.target, "reader-login"):
        assert read_with_secret(env, secret) == [(7,)]

    env.delete_login()
    assert env.login_resources() == set()


def read_with_secret(env, name):
    data = env.get(SECRET, name, NAMESPACE)["data"]
    values = {key: base64.b64decode(text).decode() for key, text in data.items()}
    login = Credentials(values["username"], values["password"])
    return env.postgres.sql("TABLE kept", database=values["database"], login=login)
