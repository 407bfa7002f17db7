"""A missing table or column is blamed on the registry only for a statement on it."""

from hooks.clients.postgres.errors import translating
from tests.support.postgres.client import error_of, planned, with_role
from tests.support.tables import rows


@rows(
    ("damage", "problem"),
    {
        "table": ("DROP TABLE {}.tenant CASCADE", "the ownership registry does not exist (42P01)"),
        "column": ("ALTER TABLE {}.tenant DROP role_name CASCADE", "registry yet (42703)"),
    },
)
def test_missing_part_of_the_registry_is_blamed_on_it(env, admin, row, damage, problem):
    with_role(admin, row)
    env.sql(damage, env.schema)
    roles = admin.tenants.roles

    errors = [
        error_of(lambda: roles.open(row.uid, row.role)),
        error_of(lambda: roles.slots_of(row.role)),
        error_of(lambda: admin.tenants.rows.insert_row(planned("other"))),
    ]

    assert [problem in str(each) for each in errors] == [True] * 3


@rows("query", {"table": "TABLE absent", "column": "SELECT absent FROM pg_roles"})
def test_other_statement_does_not_blame_the_registry(admin, query):
    send = translating("cannot read")(admin._connection.rows)  # noqa: SLF001
    error = error_of(lambda: send(query))
    assert "an object that it needs does not exist" in str(error)
