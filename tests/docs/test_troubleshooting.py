"""Each cause produces the status that the troubleshooting page shows.

The page's other statuses are compared in the tests of their subjects, with `assert_status_shown`.
"""

from dataclasses import replace

import pytest

from hooks.account.secret import stores
from hooks.core.messages import EXTERNAL_SECRETS_LOG
from hooks.tenant.hooks import TenantHooks
from hooks_demo.servers.openbao import MOUNT
from tests.support.accounts.adoption import recreate_instance
from tests.support.accounts.drill import rebuild
from tests.support.accounts.environment import set_policy
from tests.support.accounts.troubleshooting import assert_status_shown, status_of
from tests.support.docs.manual import Manual
from tests.support.docs.pages import TROUBLESHOOTING, section
from tests.support.tables import rows

LOST_PASSWORD = "The password in OpenBao is missing or overwritten"


def recreate_with_another_role(env):
    env.edit(deletionPolicy="Retain")
    env.delete()
    env.settle()
    env.make_tenant(loginRole="another")


def delete_password(env):
    env.kv.delete_latest_version_of_secret(env.path, mount_point=MOUNT)


def delete_row(env):
    env.postgres.sql("DELETE FROM tenant_registry.tenant WHERE name = %s", [env.name])


def delete_with_a_table_elsewhere(env):
    env.as_superuser("CREATE TABLE {me} ()", "ALTER TABLE {me} OWNER TO {me}")
    env.delete()


@pytest.mark.variants("exhaustive")
@rows(
    ("cause", "title", "index"),
    {
        "changed name": (lambda env: env.force_spec(database="shop"), "ImmutableField", 0),
        "recreated": (recreate_with_another_role, "A recreated Tenant has other names", 0),
        "deleted password": (delete_password, LOST_PASSWORD, 0),
        "overwritten password": (lambda env: env.put(a="b"), LOST_PASSWORD, 1),
        "deleted row": (delete_row, "The registry has no row", 0),
        "dependent objects": (
            delete_with_a_table_elsewhere,
            "The role has objects or privileges in other databases",
            0,
        ),
    },
)
def test_change_to_a_ready_tenant_is_reported_as_shown(env, cause, title, index):
    env.create_ready_tenant()
    cause(env)
    env.settle()
    assert_status_shown(title, env.status(), index)


@pytest.mark.exhaustive
def test_advised_command_refills_a_deleted_password(env):
    env.create_ready_tenant()
    delete_password(env)
    env.settle()
    safest, _, command = env.ready()["message"].partition(", run ")

    Manual(env, env.directory).follow(command)
    env.settle()

    assert "If you can, restore it in OpenBao" in safest
    assert command.endswith("--apply refill")
    assert env.status().reason == "Ready"


def give_role_to_another_tenant(env):
    env.make_tenant("shop", database=f"{env.name}_shop", loginRole=env.name)
    env.settle("shop")


def register_in_another_namespace(env):
    env.make_tenant("other", database=env.name)
    env.settle("other")
    env.postgres.sql("UPDATE tenant_registry.tenant SET namespace = 'team-b' WHERE name = 'other'")


@pytest.mark.variants("exhaustive")
@rows(
    ("cause", "title", "index"),
    {
        "namespace": (
            lambda env: set_policy(env, allowed_namespaces="team-b"),
            "The Instance does not accept the namespace",
            0,
        ),
        "registered name": (register_in_another_namespace, "The name is taken", 0),
        "database": (lambda env: env.as_superuser("CREATE DATABASE {me}"), "The name is taken", 2),
        "role": (give_role_to_another_tenant, "The name is taken", 1),
        "path": (lambda env: env.put(a="b"), "The path in OpenBao has another owner", 0),
    },
)
def test_obstacle_to_a_new_tenant_is_reported_as_shown(env, cause, title, index):
    cause(env)
    env.make_tenant()
    env.settle()
    assert_status_shown(title, env.status(), index)


@pytest.mark.exhaustive
@rows(
    ("cause", "title"),
    {
        "Instance": (recreate_instance, "The Instance was recreated"),
        "cluster": (rebuild, "Another cluster may be using the database"),
    },
)
def test_row_of_another_instance_is_reported_as_shown(env, cause, title):
    env.create_ready_tenant()
    cause(env)
    env.settle()
    assert_status_shown(title, env.status())


def test_name_with_a_hyphen_is_reported_as_shown(env):
    env.make_tenant("orders-api")
    response = env.sync("orders-api")
    assert_status_shown("The Tenant's name is not a valid database name", status_of(response))


@pytest.fixture
def default_store(env, monkeypatch):
    config = replace(env.config, store_name=stores.DEFAULT)
    monkeypatch.setattr(env, "tenants", TenantHooks(config, lambda *_: None))


@pytest.mark.usefixtures("default_store")
def test_stopped_external_secrets_is_reported_as_shown(env):
    env.make_tenant()
    env.sync()
    env.wait(61)
    env.sync()
    assert_status_shown("CredentialProjectionFailed", env.status())


@pytest.mark.usefixtures("default_store")
def test_store_that_cannot_log_in_is_reported_as_shown(env, request):
    token = env.reader.read_text()
    request.addfinalizer(lambda: env.reader.write_text(token))
    env.reader.write_text("expired")
    env.make_tenant()
    env.settle()
    env.wait(61)
    env.sync()
    assert_status_shown("CredentialProjectionFailed", env.status(), 1)


def test_page_names_the_same_log_as_the_plugin():
    assert EXTERNAL_SECRETS_LOG in section(TROUBLESHOOTING, "CredentialProjectionFailed")
