"""Provider-specific behaviour on servers configured like Amazon RDS and Azure."""

import pytest

from hooks.shared import manifests
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.rotation import Account, assert_lifecycle
from tests.support.builders import merged
from tests.support.docs.database_messages import assert_documented
from tests.support.providers.fixtures import Settle
from tests.support.providers.servers import AZURE, RDS
from tests.support.tables import rows

IAM = (
    ". On Amazon RDS, the admin role can inherit rds_iam from a Tenant's role. In that case, run"
    " REVOKE rds_iam FROM <Tenant's role>"
)
SHUT_OUT = {
    "verify-ca": (
        "PostgreSQL: cannot log in: the server does not ask for a SCRAM password. Set"
        " scram-sha-256 in pg_hba.conf. To keep the server's method, set sslMode to verify-full"
    ),
    "verify-full": (
        "PostgreSQL: cannot log in: the server uses external authentication for this role"
        " (28000). See pg_hba.conf"
    ),
}


@pytest.fixture(scope="module")
def azure(settle: Settle) -> TenantEnvironment:
    return settle(AZURE)


@pytest.fixture(scope="module")
def rds(settle: Settle) -> TenantEnvironment:
    return settle(RDS)


def test_owner_can_create_tables_in_public_schema(
    azure: TenantEnvironment,
) -> None:
    azure.reset()
    azure.create_ready_tenant()
    azure.as_owner("CREATE TABLE public.things ()")


@pytest.mark.exhaustive
def test_next_owner_can_create_tables_after_repeated_prepare(
    azure: TenantEnvironment,
) -> None:
    azure.reset()
    azure.make_tenant(extensions=["pg_stat_statements"])
    azure.sync()
    azure.settle()
    assert azure.status().reason == "ProvisioningFailed"
    azure.reset()
    azure.create_ready_tenant()
    azure.as_owner("CREATE TABLE public.things ()")


def test_admin_without_public_schema_ownership_reports_required_grant(
    azure: TenantEnvironment,
) -> None:
    azure.reset()
    azure.as_superuser("REVOKE azure_pg_admin FROM hooks_admin GRANTED BY first_admin")
    try:
        azure.make_tenant()
        azure.settle()
        assert azure.status().reason == "ProvisioningFailed"
        assert azure.status().message == (
            "preparing database 'NAME' for its owner failed. PostgreSQL: schema public belongs to"
            " azure_pg_admin, so the owner of the database could create no tables there. Have an"
            ' administrator run GRANT "azure_pg_admin" TO <admin role>'
        )
        assert_documented(azure, "azure_pg_admin owns the schema public", azure.ready())
    finally:
        azure.as_superuser("GRANT azure_pg_admin TO hooks_admin GRANTED BY first_admin")
    azure.settle()
    assert azure.status().reason == "Ready"


@pytest.mark.exhaustive
@rows(
    ("provider", "role", "listed"),
    {
        "rds": ("rds", "rds_extension", "rds.allowed_delegated_extensions"),
        "azure": ("azure", "azure_pg_admin", "azure.extensions"),
    },
)
@pytest.mark.servers
def test_extension_needing_provider_role_reports_grant_and_parameter(
    request: pytest.FixtureRequest, provider: str, role: str, listed: str
) -> None:
    env: TenantEnvironment = request.getfixturevalue(provider)
    env.reset()
    env.make_tenant(extensions=["pg_stat_statements"])
    message = (
        "preparing database 'NAME' for its owner failed. PostgreSQL: cannot install extension"
        " pg_stat_statements: it or a dependency is not a trusted extension (42501). Add it to"
        f" the parameter {listed}%s"
    )
    env.settle()
    assert env.status().reason == "ProvisioningFailed"
    assert env.status().message == message % ""
    env.as_superuser(f"ALTER ROLE {role} RENAME TO aside")
    env.as_superuser(f"CREATE ROLE {role}")
    try:
        grant = f", and run GRANT {role} TO <admin role>"
        env.settle()
        assert env.status().reason == "ProvisioningFailed"
        assert env.status().message == message % grant
    finally:
        env.as_superuser(f"DROP ROLE {role}")
        env.as_superuser(f"ALTER ROLE aside RENAME TO {role}")


def test_manual_shows_the_refusal_of_an_extension(rds: TenantEnvironment) -> None:
    rds.reset()
    rds.make_tenant(extensions=["pg_stat_statements"])
    rds.settle()
    assert_documented(rds, "The provider does not allow an extension", rds.ready())


@pytest.mark.exhaustive
@pytest.mark.postgresql(since=16)  # before, the admin role can revoke it
def test_rds_iam_membership_is_reported_with_revoke_statement(
    rds: TenantEnvironment,
) -> None:
    rds.reset()
    rds.create_ready_tenant()
    rds.as_superuser("GRANT rds_iam TO {me}")
    rds.settle()
    assert rds.status().reason == "ProvisioningFailed"
    assert rds.status().message == (
        "role 'NAME' is a member of \"rds_iam\" (a predefined role that affects other Tenants)."
        " First check whether the application relies on that: see docs/reference/drift.md."
        ' Have a superuser run REVOKE "rds_iam" FROM "NAME"'
    )
    for ssl_mode, expected in SHUT_OUT.items():
        rds.cluster.replace(
            merged(rds.get(INSTANCES, "shared"), {"spec": {"endpoint": {"sslMode": ssl_mode}}})
        )
        rds.sync_instance()
        ready = manifests.condition(rds.get(INSTANCES, "shared"), "Ready")
        assert ready["reason"] == "AuthenticationFailed"
        assert ready["message"] == expected + IAM
    assert_documented(rds, "rds_iam locks the admin role out", ready)
    rds.as_superuser("REVOKE rds_iam FROM {me}")
    rds.sync_instance()
    rds.settle()
    assert rds.status().reason == "Ready"


@pytest.mark.variants("release")
@pytest.mark.exhaustive
@pytest.mark.parametrize("provider", ["azure", "rds"])
def test_provider_admin_role_can_rotate_credentials(provider, request) -> None:
    env = request.getfixturevalue(provider)
    env.reset()
    env.sync_instance()
    env.create_ready_tenant()
    assert_lifecycle(Account(env))
