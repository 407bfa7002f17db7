"""A working Secret is maintained, and never replaced by one that does not work."""

from dataclasses import replace

import pytest

from hooks.shared import manifests
from hooks.tenant.hooks import TenantHooks
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import MOUNT
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.rotation import INTERVAL, Account
from tests.support.builders import merged
from tests.support.results import ConditionState

REFRESH_SECONDS = 3601


def projection(env):
    found = manifests.condition(env.tenant(), "CredentialProjected")
    return ConditionState(found["status"], found["reason"]) if found else None


def delete_child(env, name=""):
    env.cluster.delete(EXTERNAL_SECRET, NAMESPACE, name or env.target)
    env.project()
    assert env.cluster.get(SECRET, NAMESPACE, name or env.target) is None


def refresh(env):
    env.wait(REFRESH_SECONDS)
    env.project()


def set_endpoint(env, **endpoint):
    env.cluster.replace(merged(env.get(INSTANCES, "shared"), {"spec": {"endpoint": endpoint}}))
    env.sync_instance()


@pytest.fixture
def endpoint(env):
    """Restore the Instance's endpoint after the test."""
    before = env.get(INSTANCES, "shared")["spec"]["endpoint"]
    yield before
    set_endpoint(env, **before)


def delete_new_version(env):
    env.put(username=env.name, password="another")
    env.kv.delete_latest_version_of_secret(env.path, mount_point=MOUNT)


UNUSABLE = {
    "trailing newline": lambda env: env.put(username=env.name, password="another\n"),
    "not ASCII": lambda env: env.put(username=env.name, password="pässword"),
    "no password": lambda env: env.put(username=env.name),
    "empty password": lambda env: env.put(username=env.name, password=""),
    "a number": lambda env: env.put(username=env.name, password=12345),
    "another username": lambda env: env.put(username="another", password="another"),
    "deleted": delete_new_version,
}


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("case", UNUSABLE)
def test_unusable_version_does_not_reach_the_secret(env, case):
    env.create_ready_tenant()
    before = env.secret()
    UNUSABLE[case](env)
    env.settle()
    assert env.status().reason in {"Conflict", "ProvisioningFailed"}
    assert projection(env) == ConditionState("False", "VersionPinned")
    refresh(env)
    assert env.secret() == before

    env.cluster.delete(SECRET, NAMESPACE, env.target)
    env.sync()
    env.project()
    assert env.secret() == before

    env.put(username=env.name, password="a-valid-one")
    env.settle()
    assert env.status().reason == "Ready"
    assert env.secret()["password"] == "a-valid-one"
    assert projection(env) is None


@pytest.mark.exhaustive
def test_unusable_version_does_not_reach_the_secret_of_a_rotating_login(env):
    env.create_ready_tenant()
    env.create_ready_login()
    account = Account(env, "reader")
    env.annotate("reader", kind=LOGINS, rotate_every="30d")
    account.reconcile()
    env.wait(INTERVAL + 60)
    before = account.reconcile()
    assert before.name == f"{account.role}_a"
    values = {"username": before.name, "password": "another\n"}
    env.kv.create_or_update_secret(f"{env.path}/reader", values, mount_point=MOUNT)
    env.settle_login()
    assert env.status_of("reader").reason == "ProvisioningFailed"
    refresh(env)
    assert account.credentials() == before
    assert account.works(before)


def test_deleted_external_secret_is_not_restored_with_an_unusable_version(env):
    env.create_ready_tenant()
    env.put(username=env.name, password="another\n")
    delete_child(env)
    env.settle()
    assert env.status().reason == "ProvisioningFailed"
    assert projection(env) == ConditionState("Unknown", "NotVerified")
    assert env.resources().isdisjoint({"ExternalSecret", "Secret"})


@pytest.mark.exhaustive
@pytest.mark.parametrize("obstacle", ["Instance", "spec", "role"])
def test_new_password_is_held_back_until_it_can_be_set(env, endpoint, obstacle):
    env.create_ready_tenant()
    before = env.secret()
    block, unblock = {
        "Instance": (
            lambda: set_endpoint(env, database="missing"),
            lambda: set_endpoint(env, **endpoint),
        ),
        "spec": (
            lambda: env.force_spec(loginRole="Not Valid"),
            lambda: env.force_spec(loginRole=None),
        ),
        "role": (
            lambda: env.as_superuser("ALTER ROLE {me} NOLOGIN"),
            lambda: env.as_superuser("ALTER ROLE {me} LOGIN"),
        ),
    }[obstacle]
    block()
    env.put(username=env.name, password="a-valid-one")
    env.settle()
    assert env.status().reason != "Ready"
    refresh(env)
    assert env.secret() == before
    assert projection(env) == ConditionState("False", "VersionPinned")
    unblock()
    env.settle()
    assert env.status().reason == "Ready"
    assert env.secret()["password"] == "a-valid-one"


UNRELATED = {
    "mistyped extension": (lambda env: env.edit(extensions=["citext", "hstroe"]), "InvalidSpec"),
    "removed extension": (lambda env: env.edit(extensions=[]), "ImmutableField"),
    "untrusted extension": (
        lambda env: env.edit(extensions=["citext", "dblink"]),
        "ProvisioningFailed",
    ),
    "revoked CONNECT": (
        lambda env: env.as_owner("REVOKE CONNECT ON DATABASE {me} FROM {me}"),
        "ProvisioningFailed",
    ),
    "role attribute": (
        lambda env: env.as_superuser("ALTER ROLE {me} CREATEDB"),
        "ProvisioningFailed",
    ),
}


@pytest.mark.exhaustive
@pytest.mark.parametrize("problem", UNRELATED)
def test_secret_is_maintained_despite_an_unrelated_problem(env, endpoint, problem):
    env.create_ready_tenant(extensions=["citext"])
    before = env.secret()
    cause, reason = UNRELATED[problem]
    cause(env)
    env.settle()
    assert env.status().reason == reason
    delete_child(env)
    env.sync()
    assert projection(env) == ConditionState("Unknown", "Reconciling")
    env.settle()
    assert env.status().reason == reason
    assert env.secret() == before
    assert projection(env) == ConditionState("True", "Ready")

    set_endpoint(env, host=f"new.{endpoint['host']}", sslMode="verify-ca")
    env.settle()
    assert env.status().reason == reason
    assert env.secret()["host"] == "new.localhost"
    assert projection(env) == ConditionState("True", "Ready")
    env.effects.clear()
    first = env.sync()
    second = env.sync()
    assert first == second
    assert env.effects == []


@pytest.mark.exhaustive
def test_secret_of_a_login_is_maintained_despite_an_unrelated_problem(env):
    env.create_ready_tenant()
    env.create_ready_login()
    before = env.secret_of("reader")
    env.as_superuser(f"ALTER ROLE {before['username']} CREATEDB")
    env.settle_login()
    assert env.status_of("reader").reason == "ProvisioningFailed"
    delete_child(env, "reader-login")
    env.settle_login()
    assert env.status_of("reader").reason == "ProvisioningFailed"
    assert env.secret_of("reader") == before


def test_secret_is_not_restored_without_ownership(env):
    env.create_ready_tenant()
    env.edit(extensions=["hstroe"])
    env.as_superuser(
        "ALTER DATABASE {me} OWNER TO postgres", "GRANT CONNECT ON DATABASE {me} TO {me}"
    )
    delete_child(env)
    env.settle()
    assert env.status().reason == "InvalidSpec"
    assert projection(env) == ConditionState("Unknown", "NotVerified")
    assert "ExternalSecret" not in env.resources()


def test_tenant_that_was_never_ready_gets_no_secret(env):
    env.make_tenant()
    env.call(env.tenant())
    env.edit(extensions=["dblink"])
    env.settle()
    assert env.status().reason == "ProvisioningFailed"
    assert env.resources() >= {"login", "database"}
    assert "ExternalSecret" not in env.resources()
    assert projection(env) is None


@pytest.mark.exhaustive
@pytest.mark.parametrize("fix", ["another name", "dropped", "Secret removed"])
def test_resolved_conflict_is_not_repeated(env, fix):
    if fix == "Secret removed":
        env.create_ready_tenant()
        delete_child(env)
        names = {"name": env.target, "namespace": NAMESPACE}
        env.cluster.create({"apiVersion": "v1", "kind": "Secret", "metadata": names})
    else:
        env.as_superuser("CREATE DATABASE {me}")
        env.make_tenant()
    env.settle()
    assert env.status().reason == "Conflict"
    {
        "another name": lambda: env.edit(database=f"{env.name}_2"),
        "dropped": lambda: env.as_superuser("DROP DATABASE {me}"),
        "Secret removed": lambda: env.cluster.delete(SECRET, NAMESPACE, env.target),
    }[fix]()
    env.sync()
    assert env.ready()["status"] == "Unknown"
    assert env.status().reason == "Reconciling"
    assert env.status().message == "creating ExternalSecret shared-NAME-postgresql"


@pytest.mark.exhaustive
def test_earlier_failure_is_not_repeated_when_a_deletion_begins(env):
    env.create_ready_tenant()
    env.as_superuser("ALTER ROLE {me} CREATEDB")
    env.settle()
    assert env.status().reason == "ProvisioningFailed"
    env.delete()
    env.sync()
    assert env.status().reason == "Reconciling"
    assert env.status().message == "deleting: the policy is Delete"


def test_secret_keeps_its_ca_if_the_test_login_fails_its_handshake(
    env, authority, tmp_path, monkeypatch
):
    trusted = authority.ca_file.read_text()
    ca_file = tmp_path / "followed.crt"
    ca_file.write_text(trusted)
    config = replace(env.config, authorities=ca_file.read_text)
    monkeypatch.setattr(env, "tenants", TenantHooks(config, lambda *_: None))
    env.restart()
    env.trust(ca_file)
    env.create_ready_tenant()
    ca_file.write_text(Authority(tmp_path).ca_file.read_text())
    env.settle()  # with the idle admin session, which needs no handshake
    env.restart()
    assert env.reason() == "ProvisioningFailed"
    assert env.secret()["ca.crt"] == trusted
