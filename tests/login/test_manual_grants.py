"""The manual grants that a change of access leaves, and the documented statements for them."""

import pytest

from tests.support.accounts import privileges
from tests.support.accounts.environment import major_version
from tests.support.docs.advice import psql
from tests.support.docs.pages import page_with_heading, rows, section, sql_blocks
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

pytestmark = pytest.mark.exhaustive

TITLE = "Grants that stay"
OF_SUPERUSER = (
    "CREATE FOREIGN DATA WRAPPER postgres_fdw",
    "GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw TO {me} WITH GRANT OPTION",
    "ALTER LANGUAGE plpgsql OWNER TO {me}",
)
OF_OWNER = (
    "CREATE SCHEMA api",
    "CREATE FUNCTION api.refund() RETURNS int LANGUAGE sql AS 'SELECT 1'",
    "CREATE DOMAIN api.amount int",
    "CREATE SERVER warehouse FOREIGN DATA WRAPPER postgres_fdw",
    "SELECT lo_create(24528)",
)
# The objects on which the role has privileges, except the kinds that an access level covers.
UNCOVERED = """
    SELECT object FROM pg_shdepend, pg_describe_object(classid, objid, 0) object
    WHERE refobjid = %s::regrole
        AND object !~ '^(database|schema|default privileges on new (relations|sequences|schemas))'
"""


def documented_grants(env):
    """Return the statement of each row that applies to the server, and when its grant stays."""
    table = rows(section(page_with_heading(TITLE), TITLE))
    return {
        statement.strip("`").replace("orders", env.name): stays
        for kind, stays, _, statement in table
        if "since PostgreSQL 18" not in kind or major_version(env) >= 18
    }


def uncovered(env):
    return env.query_column(UNCOVERED, f"{env.name}_reader", database=env.name)


@pytest.fixture(autouse=True)
def _writer(env):
    env.create_ready_login(access="ReadWrite")


@pytest.mark.matrix
@pytest.mark.variants("release")
@pytest.mark.parametrize(
    ("access", "lists", "unmet"),
    [
        ("ReadOnly", {}, ()),
        ([privileges.entry("public")], {}, ("`Custom`",)),
        ([privileges.entry("public")], {"functionGrants": []}, ("`Custom`", "`functionGrants`")),
    ],
    ids=["ReadOnly", "Custom", "functionGrants"],
)
def test_documented_grants_stay_until_their_statements_run(env, access, lists, unmet):
    documented = documented_grants(env)
    staying = [each for each, stays in documented.items() if not stays.endswith(unmet)]
    env.as_superuser(*OF_SUPERUSER, database=env.name)
    env.as_owner(*OF_OWNER)
    env.as_owner(*(each.replace("REVOKE", "GRANT").replace("FROM", "TO") for each in documented))

    privileges.set_access(env, access, **lists)

    privileges.assert_ready_with(env, privileges.IN_SYNC)
    assert len(uncovered(env)) == len(staying)

    env.as_owner(*staying)

    assert uncovered(env) == []


@pytest.mark.matrix
def test_documented_query_revokes_the_grants_on_all_large_objects(env):
    (revoke,) = sql_blocks(TITLE)
    writes = [f"SELECT lo_put({oid}, 0, 'x')" for oid in (1, 2)]
    env.as_owner("SELECT lo_create(1), lo_create(2)")
    env.as_owner(f"GRANT SELECT, UPDATE ON LARGE OBJECT 1, 2 TO {env.name}_reader")
    privileges.set_access(env, "ReadOnly")
    assert privileges.attempt(env, *writes) == SUCCEEDED

    psql(env.postgres, revoke.replace("orders", env.name), env.name, env.owner_credentials())

    assert [privileges.attempt(env, each) for each in writes] == [DENIED, DENIED]
