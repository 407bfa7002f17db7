"""A Tenant with a slot, and another Tenant beside it."""

import pytest

from tests.support.postgres.client import create_account, create_slot, planned, provision


@pytest.fixture
def tenant(admin, row):
    """The row of a provisioned Tenant, whose first slot can log in."""
    create_slot(admin.tenants, provision(admin, row))
    return admin.tenants.rows.row(row.uid)


@pytest.fixture
def slot(tenant):
    """The name of the Tenant's first slot."""
    return f"{tenant.role}_a"


@pytest.fixture
def other(admin, row):
    """The row of another Instance's Tenant, which names an existing database to save time."""
    return create_account(admin.tenants, planned("postgres", f"{row.role}_other"))
