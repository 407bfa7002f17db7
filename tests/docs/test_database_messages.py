"""Each cause on the page about troubleshooting databases produces the message that it shows."""

import pytest

from hooks.core.options import PREFIX
from hooks.shared import manifests
from tests.support.accounts.environment import set_policy
from tests.support.builders import merged
from tests.support.docs.database_messages import assert_documented

pytestmark = pytest.mark.exhaustive


@pytest.mark.parametrize(
    ("title", "extension"),
    [("The server lacks an extension", "pg_search"), ("An extension needs a superuser", "dblink")],
)
def test_extension_of_new_tenant_is_refused(env, title, extension):
    env.make_tenant(extensions=[extension])
    env.settle()
    assert_documented(env, title, env.ready())


def test_untrusted_extension_is_refused_later(env):
    env.create_ready_tenant()
    env.edit(extensions=["dblink"])
    env.settle()
    assert_documented(env, "An extension needs a superuser", env.ready(), index=1)


def test_object_blocks_an_extension(env):
    env.create_ready_tenant()
    env.as_owner("CREATE TYPE public.gtrgm AS ENUM ('x')")
    env.edit(extensions=["pg_trgm"])
    env.settle()
    assert_documented(env, "An extension cannot be installed in public", env.ready())


def test_removed_extension_is_reported(env):
    env.create_ready_tenant(extensions=["pg_trgm"])
    env.edit(extensions=[])
    env.settle()
    assert_documented(env, "A removed extension is still installed", env.ready())
    assert "Nothing was dropped" in env.ready()["message"]


def test_unknown_locale_is_reported(env):
    env.make_tenant()
    env.annotate(locale="en_UK.UTF-8")
    env.settle()
    assert_documented(env, "The server rejects a locale", env.ready())


@pytest.fixture
def outdated_template(env):
    (version,) = env.query_column(
        "SELECT datcollversion FROM pg_database WHERE datname = 'template0'"
    )
    update = "UPDATE pg_database SET datcollversion = %s WHERE datname = 'template0'"
    env.postgres.sql(update, ["0"])
    yield
    env.postgres.sql(update, [version])


@pytest.mark.postgresql(since=15)
@pytest.mark.usefixtures("outdated_template")
def test_collation_version_of_template_is_reported(env):
    env.make_tenant()
    env.settle()
    assert_documented(env, "template0 has a collation version mismatch", env.ready())


ANNOTATIONS = {
    "The database has another encoding or locale": {f"{PREFIX}encoding": "LATIN1"},
    "A role setting is not allowed": {f"{PREFIX}role-settings": "log_statement: all"},
    "A password placeholder has no escaping": {f"{PREFIX}secret-keys": "DSN: password=$(password)"},
    "A placeholder is not filled in": {f"{PREFIX}secret-keys": "DB_HOST: ${host}"},
    "A deployment tool would recreate the Tenant": {"helm.sh/hook": "pre-install,pre-upgrade"},
}


@pytest.mark.parametrize("title", ANNOTATIONS)
def test_annotation_causes_a_warning(env, title):
    tenant = env.create_ready_tenant()
    env.cluster.replace(merged(tenant, {"metadata": {"annotations": ANNOTATIONS[title]}}))
    env.settle()
    assert_documented(env, title, manifests.condition(env.tenant(), "Warning"))


def test_warning_about_a_deployment_tool_names_the_loss(env):
    tenant = env.create_ready_tenant()
    env.cluster.replace(merged(tenant, {"metadata": {"annotations": {"helm.sh/hook": "test"}}}))
    env.settle()
    warning = manifests.condition(env.tenant(), "Warning")
    assert "A recreated object does not get its database or role back" in warning["message"]


ROLE_CHANGES = {
    "The role has a disallowed attribute": "CREATEDB",
    "The role is set to NOLOGIN": "NOLOGIN",
    "A parameter makes every connection fail": "SET local_preload_libraries = missing",
}


@pytest.mark.parametrize("title", ROLE_CHANGES)
def test_manual_change_is_reported(env, title):
    env.create_ready_tenant()
    env.as_superuser(f"ALTER ROLE {env.name} {ROLE_CHANGES[title]}")
    env.settle()
    assert_documented(env, title, env.ready())


def test_attribute_of_a_group_cannot_be_allowed(env):
    """A rule of docs/reference/drift.md."""
    group = f"{env.name}_group"
    set_policy(env, allowed_role_attributes=f"{env.name}=BYPASSRLS, {group}=BYPASSRLS")
    env.create_ready_tenant()
    env.as_superuser(f"CREATE ROLE {group} BYPASSRLS ROLE {env.name}")
    env.settle()
    assert f'is a member of "{group}"' in env.ready()["message"]
