"""An invalid annotation holds a new Tenant or login, and never one that was provisioned before."""

import pytest

from hooks.login.spec import LoginOptions
from hooks.shared import manifests
from hooks.tenant.options import TenantOptions
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.openbao import MOUNT
from tests.support.accounts.adoption import IMPORT, adopt, create_unmanaged
from tests.support.accounts.controller import LOGINS, NAMESPACE, TENANTS
from tests.support.accounts.drill import rebuild
from tests.support.accounts.environment import NOTHING
from tests.support.accounts.restore import run_adoption
from tests.support.faults import FaultInjector

MISTAKE = {"secret_keys": "URL: $(url)"}
TOO_LONG = "x" * 20_000


def mistakes(options):
    """Yield an invalid value and a misspelt name for each option that a new object can use."""
    for name in sorted(options.declared().keys() - {"rotate-now"}):
        yield name, TOO_LONG, f"{name} is invalid"
        yield name + name[-1], "x", f"Rename it to database.ddupan.top/{name}"


def test_each_option_holds_a_new_tenant(env):
    env.make_tenant()
    for name, value, fix in mistakes(TenantOptions):
        env.annotate(**{name: value})
        env.sync()
        reason, message = env.status()
        assert reason == "InvalidSpec", message
        assert fix in message, message
        assert env.effects == [], message
        env.annotate(**{name: None})
    assert env.snapshot() == NOTHING
    assert env.resources() == {"PostgreSQLTenant"}


def test_each_option_holds_a_new_login(env):
    env.create_ready_tenant()
    env.make_login()
    for name, value, fix in mistakes(LoginOptions):
        env.annotate("reader", kind=LOGINS, **{name: value})
        ready = manifests.condition({"status": env.sync_login().status}, "Ready")
        assert ready["reason"] == "InvalidSpec", ready
        assert fix in ready["message"], ready
        env.annotate("reader", kind=LOGINS, **{name: None})
    assert env.login_resources() == set()


def test_first_secret_has_the_keys_once_they_are_corrected(env):
    env.make_tenant()
    env.annotate(**MISTAKE)
    env.settle()
    assert env.status().reason == "InvalidSpec"
    env.annotate(secret_keys="URL: $(uri)")
    env.sync()
    env.project()
    assert env.secret()["URL"] == env.secret()["uri"]


def test_name_that_resembles_no_option_is_only_a_warning(env):
    env.make_tenant()
    env.annotate(ticket="4711")
    env.settle()
    reason, message = env.status()
    assert reason == "Ready"
    assert "ticket is unknown" in message


def test_empty_rotate_now_is_only_a_warning(env):
    env.make_tenant()
    env.annotate(rotate_now="")
    env.settle()
    reason, message = env.status()
    assert reason == "Ready"
    assert "rotate-now is invalid" in message


def test_unfinished_tenant_is_held_and_can_be_deleted(env):
    env.make_tenant(deletionPolicy="Delete")
    env.annotate(locale="xx_YY.UTF-8")
    env.settle()
    assert env.status().reason == "ProvisioningFailed"
    env.annotate(locale=None, lcoale="C")
    for _ in range(2):
        env.sync()
        assert env.reason() == "InvalidSpec"
        assert "database" not in env.resources()
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert env.snapshot() == NOTHING


def test_held_objects_can_be_deleted(env):
    env.make_tenant(deletionPolicy="Delete")
    env.annotate(**MISTAKE)
    env.settle()
    assert env.status().reason == "InvalidSpec"
    env.delete()
    env.settle()
    assert env.is_deleted()
    env.create_ready_tenant()
    env.make_login()
    env.annotate("reader", kind=LOGINS, **MISTAKE)
    env.settle_login()
    assert env.status_of("reader").reason == "InvalidSpec"
    env.delete_login()


def lose_registry(env):
    for table in ("login", "tenant"):
        statement = f"DELETE FROM tenant_registry.{table} WHERE database_name = %s"  # noqa: S608
        env.postgres.sql(statement, [env.name])


def lose_server(env):
    env.as_superuser("DROP DATABASE {me}", "DROP ROLE {me}", f"DROP ROLE {env.name}_reader")


def lose_vault(env):
    for path in (f"{env.path}/reader", env.path):
        env.kv.delete_metadata_and_all_versions(path, mount_point=MOUNT)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "losses",
    [
        [rebuild],
        [lose_registry],
        [lose_vault],
        [lose_server, lose_registry],
        [rebuild, lose_vault],
        [rebuild, lose_server],
    ],
    ids=lambda losses: "+".join(each.__name__ for each in losses),
)
def test_recovery_is_not_held(env, losses):
    env.create_ready_tenant()
    env.create_ready_login()
    env.annotate(locale="'", **MISTAKE)
    env.annotate("reader", kind=LOGINS, **MISTAKE)
    for lose in losses:
        lose(env)
    env.settle()
    assert env.status().reason == "Conflict"
    env.settle_login()
    assert env.status_of("reader").reason != "InvalidSpec"
    for _ in range(2):  # the logins of a lost database are adopted once it exists again
        steps = ("retained", "instance", "restored", "refill", "credential", "lost")
        adoption = run_adoption(env, *steps)
        assert adoption.problems == ()
        env.settle()
    env.settle()
    env.settle_login()
    for reason, message in (env.status(), env.status_of("reader")):
        assert reason == "Ready", message
        assert "secret-keys is invalid" in message, message


def sync_while_writes_fail(env, name, kind):
    """Let each sync make one more write, and return the reasons that it reports meanwhile."""
    reasons = set()
    for at in (0, 1, 1, 1, 1, 2):
        response = env.sync(name, kind=kind, wrap=FaultInjector("refused", at).services)
        reasons.add(manifests.condition({"status": response.status}, "Ready")["reason"])
    return reasons


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_registry_lost", [False, True])
def test_recovery_is_not_held_after_a_failed_sync(env, is_registry_lost):
    env.create_ready_tenant()
    env.create_ready_login()
    env.annotate(secret_labels="not a label: x")
    env.annotate("reader", kind=LOGINS, **MISTAKE)
    lose_server(env)
    if is_registry_lost:
        lose_registry(env)
        for name in (env.target, "reader-login"):
            env.remove(EXTERNAL_SECRET, env.get(EXTERNAL_SECRET, name, NAMESPACE))
    else:
        rebuild(env)
    env.settle()
    assert env.status().reason == "Conflict"
    for name, kind in ((env.name, TENANTS), ("reader", LOGINS)):
        adoption = run_adoption(env, "retained", "instance", "restored", "lost")
        assert adoption.problems == ()
        reasons = sync_while_writes_fail(env, name, kind)
        assert "InvalidSpec" not in reasons
        env.settle(name, kind=kind)
        assert manifests.condition(env.get(kind, name, NAMESPACE), "Ready")["reason"] == "Ready"


def test_import_is_not_held(env):
    create_unmanaged(env)
    env.annotate(**MISTAKE)
    env.settle()
    assert env.status().reason == "Conflict"
    adoption = adopt(env, *IMPORT)
    assert adoption.code == 0
    env.settle()
    assert env.status().reason == "Ready"
