"""A renamed role or database is recognized by its OID, so that it does not count as lost."""

from tests.support.postgres.client import create_account, planned, provision
from tests.support.tables import rows

ROLE = "ALTER ROLE {0} RENAME TO {1}"
DATABASE = "ALTER DATABASE {0} RENAME TO {1}"
IMPORTED = "COMMENT ON ROLE {0} IS NULL"
NEW_OWNER = "ALTER DATABASE {0} OWNER TO postgres"
DROPPED = "DROP DATABASE {0}"


@rows(
    ("statements", "renamed"),
    {
        "role": ([ROLE], {"role"}),
        "database": ([DATABASE], {"database"}),
        "database-with-a-sibling": ([DATABASE, "CREATE DATABASE {2} OWNER {0}"], {"database"}),
        "imported-role": ([IMPORTED, ROLE], {"role"}),
        "role-whose-name-is-taken": ([ROLE, "CREATE ROLE {0}"], {"role"}),
        "role-that-gave-up-its-database": ([NEW_OWNER, ROLE], {"role"}),
        "role-with-a-recreated-database": (
            [DROPPED, "CREATE DATABASE {0} OWNER {0}", ROLE],
            {"role"},
        ),
        "owner-of-another-database": (
            [IMPORTED, NEW_OWNER, "CREATE DATABASE {2} OWNER {0}", ROLE],
            set(),
        ),
    },
)
def test_rename_is_reported_only_for_the_tenants_own_objects(env, admin, row, statements, renamed):
    create_account(admin.tenants, planned(f"{row.name}_other"))
    provision(admin, row)
    new_name = f"{row.name}_renamed"
    for statement in statements:
        env.sql(statement, row.name, new_name, f"{row.name}_second")

    snapshot = admin.tenants.snapshot(row.uid)

    assert snapshot.renamed_role == (new_name if "role" in renamed else None)
    assert snapshot.renamed_database == (new_name if "database" in renamed else None)
