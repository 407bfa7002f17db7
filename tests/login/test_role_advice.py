"""Advice about roles and extensions works for the role that it addresses."""

from __future__ import annotations

import pytest

from tests.login.privileges import follow, sync


def assert_fixed_by_advice(house, cause, database="postgres"):
    assert house.after()[0] == "ProvisioningFailed"
    assert cause in house.ready()["message"]
    follow(house, house.ready()["message"], database)
    assert house.after()[0] == "Ready"


def test_a_disallowed_attribute_is_named(house):
    for attribute in ("CREATEDB", "CREATEROLE", "REPLICATION", "BYPASSRLS", "SUPERUSER"):
        house.operator(f"ALTER ROLE {{me}} {attribute}")
        who = "as the admin role" if attribute.startswith("CREATE") else "have a superuser"
        assert_fixed_by_advice(house, f"has the disallowed attribute {attribute}: {who}")


def test_predefined_roles_that_reach_other_tenants_are_disallowed(house):
    house.hired()
    pattern = "^pg_(.*_all_data|maintain|signal_backend)$"
    for name in house.asked("SELECT rolname FROM pg_roles WHERE rolname ~ %s", pattern):
        house.operator(f"GRANT {name} TO {{me}}, {house.name}_reader")
        assert_fixed_by_advice(house, f'is a member of "{name}"')
        ready, _, message = sync(house)
        assert ready == "ProvisioningFailed"
        follow(house, message, "postgres")
        assert sync(house)[0] == "Ready"


def test_an_indirect_membership_from_another_grantor_is_named(house):
    grantor = f"{house.name}_dba"
    house.operator(
        f"CREATE ROLE {grantor}",
        f"CREATE ROLE {{aside}} IN ROLE pg_read_server_files ADMIN {grantor}",
        f"SET ROLE {grantor}; GRANT {{aside}} TO {{me}}",
    )
    assert_fixed_by_advice(house, f'"pg_read_server_files" through "aside_{house.name}"')


def test_membership_in_another_tenants_login_is_disallowed(house):
    other = house.hired()["status"]["loginRole"]
    house.begin()
    house.born()
    house.postgres.sql(f"GRANT {other} TO {house.name}", login=house.postgres.admin)
    assert_fixed_by_advice(house, f'is a member of "{other}": as the admin role')


@pytest.mark.parametrize("when", ["at creation", "later"])
def test_an_untrusted_extension_names_its_statement(house, when):
    if when == "later":
        house.edit(extensions=["postgres_fdw"])
    else:
        house.begin()
        house.make_tenant(extensions=["postgres_fdw"])
    assert_fixed_by_advice(house, 'CREATE EXTENSION "postgres_fdw"', house.name)
    house.operator("GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw TO {me}", database=house.name)
    house.owner("CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw")
