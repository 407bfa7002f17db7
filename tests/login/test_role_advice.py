"""Advice about roles and extensions works for the role that it addresses."""

import pytest

from tests.support.accounts.privileges import follow

pytestmark = [pytest.mark.matrix, pytest.mark.exhaustive]

PREDEFINED = "(a predefined role that affects other Tenants)"
CAUTION = "First check whether the application relies on that: see docs/reference/drift.md"


def assert_fixed_by_advice(env, cause, database="postgres"):
    env.settle()
    assert env.status().reason == "ProvisioningFailed"
    assert cause in env.ready()["message"]
    follow(env, env.ready()["message"], database)
    env.settle()
    assert env.status().reason == "Ready"


def test_disallowed_attribute_is_reported_with_fix(env):
    for attribute in ("CREATEDB", "CREATEROLE", "REPLICATION", "BYPASSRLS", "SUPERUSER"):
        env.as_superuser(f"ALTER ROLE {{me}} {attribute}")
        who = "As the admin role" if attribute.startswith("CREATE") else "Have a superuser"
        assert_fixed_by_advice(env, f"has the disallowed attribute {attribute}. {who}")


def test_predefined_roles_with_cross_tenant_access_are_disallowed(env):
    env.create_ready_login()
    pattern = "^pg_(.*_all_data|maintain|signal_backend)$"
    for name in env.query_column("SELECT rolname FROM pg_roles WHERE rolname ~ %s", pattern):
        env.as_superuser(f"GRANT {name} TO {{me}}, {env.name}_reader")
        assert_fixed_by_advice(env, f'is a member of "{name}" {PREDEFINED}')
        env.settle_login()
        ready, message = env.status_of("reader")
        assert ready == "ProvisioningFailed"
        follow(env, message, "postgres")
        env.settle_login()
        assert env.status_of("reader").reason == "Ready"


def test_indirect_membership_from_another_grantor_is_reported(env):
    grantor = f"{env.name}_dba"
    env.as_superuser(
        f"CREATE ROLE {grantor}",
        f"CREATE ROLE {{aside}} IN ROLE pg_read_server_files ADMIN {grantor}",
        f"SET ROLE {grantor}; GRANT {{aside}} TO {{me}}",
    )
    assert_fixed_by_advice(env, f'"pg_read_server_files" {PREDEFINED} through "aside_{env.name}"')


def test_membership_in_another_tenants_login_is_disallowed(env):
    other = env.create_ready_login()["status"]["loginRole"]
    env.reset()
    env.create_ready_tenant()
    env.postgres.sql(f"GRANT {other} TO {env.name}", login=env.postgres.admin)
    cause = f'is a member of "{other}" (a login of another database)'
    assert_fixed_by_advice(env, f"{cause}. {CAUTION}. As the admin role")


def test_refused_group_is_reported_with_its_attribute_and_accepted_without_it(env):
    env.as_superuser("CREATE ROLE {aside} ROLE {me}")
    for attribute in ("CREATEDB", "CREATEROLE", "REPLICATION", "BYPASSRLS", "SUPERUSER"):
        env.as_superuser(f"ALTER ROLE {{aside}} {attribute}")
        env.settle()
        assert f'"aside_{env.name}" (a role with {attribute}). {CAUTION}' in env.ready()["message"]
        assert "ALTER ROLE" not in env.ready()["message"]
        env.as_superuser(f"ALTER ROLE {{aside}} NO{attribute}")
    env.settle()
    assert env.status().reason == "Ready"


def test_another_tenants_role_is_reported_as_such_whatever_its_attributes(env):
    other = env.name
    env.reset()
    env.create_ready_tenant()
    env.as_superuser(f"ALTER ROLE {other} CREATEDB", f"GRANT {other} TO {{me}}")
    assert_fixed_by_advice(env, f'is a member of "{other}" (a Tenant\'s role)')


@pytest.mark.parametrize("when", ["at creation", "later"])
def test_untrusted_extension_is_reported_with_install_statement(env, when):
    if when == "later":
        env.edit(extensions=["postgres_fdw"])
    else:
        env.reset()
        env.make_tenant(extensions=["postgres_fdw"])
    assert_fixed_by_advice(env, 'CREATE EXTENSION "postgres_fdw"', env.name)
    env.as_superuser("GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw TO {me}", database=env.name)
    env.as_owner("CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw")
