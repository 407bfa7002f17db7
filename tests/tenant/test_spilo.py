"""On Spilo, a team cannot own the schemas that the superuser fills."""

import pytest

from tests.support.accounts.environment import try_sql
from tests.support.docs.advice import psql
from tests.support.docs.pages import sql_blocks
from tests.support.postgres.operators import start_spilo
from tests.support.postgres.sqlstates import DENIED

pytestmark = pytest.mark.matrix

SCHEMAS = ["metric_helpers", "user_management"]
DUPLICATE_SCHEMA = "42P06"
EVERYWHERE = "host all all 127.0.0.1/32 scram-sha-256"


@pytest.fixture(scope="module")
def postgres(version, authority, tmp_path_factory):
    with start_spilo(tmp_path_factory.mktemp("spilo"), authority, version) as server:
        yield server


def owners(env):
    query = "SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = ANY(%s)"
    return env.query_column(query, SCHEMAS, database=env.name)


@pytest.mark.parametrize("schema", SCHEMAS)
def test_team_can_neither_create_nor_drop_the_schema(env, schema):
    env.create_ready_tenant()
    env.reset()  # an ordinary server's second database would not be prepared
    env.create_ready_tenant()
    with env.session(env.owner_credentials()) as team:
        assert try_sql(team, f"CREATE SCHEMA {schema}") == DUPLICATE_SCHEMA
        assert try_sql(team, f"DROP SCHEMA {schema} CASCADE") == DENIED
        assert try_sql(team, f"ALTER SCHEMA {schema} RENAME TO aside") == DENIED
        assert try_sql(team, f"CREATE TABLE {schema}.planted ()") == DENIED


@pytest.mark.exhaustive
def test_owner_cannot_log_in_until_the_admin_role_can_connect(env):
    env.set_hba_rules(f"host {env.name} {env.postgres.admin.name} all reject", EVERYWHERE)
    env.make_tenant()
    env.settle()
    assert env.reason() == "ProvisioningFailed"
    assert "admit the admin role to all databases in pg_hba.conf" in env.status().message
    assert "login" not in env.resources()

    env.set_hba_rules(EVERYWHERE)
    env.settle()
    assert env.reason() == "Ready"
    assert owners(env) == [env.postgres.admin.name] * 2


def test_declared_schema_is_neither_created_nor_offered_to_the_team(env):
    env.create_ready_tenant()
    env.as_superuser("DROP SCHEMA user_management", database=env.name)
    env.annotate(schemas=", ".join(SCHEMAS))
    env.settle()
    assert env.reason() == "Ready"
    assert "operator uses schema 'metric_helpers', 'user_management'" in env.status().message
    assert "OWNER TO" not in env.status().message
    assert owners(env) == [env.postgres.admin.name]


def test_removal_of_the_admin_role_gives_the_schemas_to_the_superuser(env):
    env.create_ready_tenant()
    _, give, _ = sql_blocks("Remove an admin role")
    psql(env.postgres, give.replace("hooks_admin", env.postgres.admin.name), env.name)
    assert owners(env) == ["postgres"] * 2
