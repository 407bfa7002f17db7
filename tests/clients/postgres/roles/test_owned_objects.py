"""Who is advised to get the objects of a role that cannot be dropped.

tests/security/advice runs such statements against views and functions that could gain privileges.
"""

import pytest

from hooks.core.advice import KEEP_OBJECTS
from hooks.core.errors import Blocked
from tests.support.postgres.client import credentials_of, database_endpoint, provision
from tests.support.tables import rows

MEMBER = "GRANT {owner} TO {role}"
TO_NEW_ROLE = 'REASSIGN OWNED BY "{role}" TO "kept-'


@rows(
    ("statements", "advice"),
    {
        "unrelated": ([], TO_NEW_ROLE),
        "member": ([MEMBER], 'REASSIGN OWNED BY "{role}" TO "{owner}"'),
        "member-of-an-administrator": ([MEMBER, "ALTER ROLE {owner} CREATEROLE"], TO_NEW_ROLE),
        "member-of-a-superuser": ([MEMBER, "ALTER ROLE {owner} SUPERUSER"], TO_NEW_ROLE),
        "restricted-by-a-policy": (
            ["CREATE POLICY p ON t AS RESTRICTIVE TO {role} USING (false)"],
            f"To keep them, follow {KEEP_OBJECTS}",
        ),
    },
)
def test_advice_keeps_objects_without_raising_their_privileges(
    env, admin, row, other, statements, advice
):
    provision(admin, row)
    names = {"role": other.role, "owner": row.role}
    script = "; ".join(["CREATE TABLE t ()", "ALTER TABLE t OWNER TO {role}", *statements])
    env.sql(script.format(**names), database=row.database)

    with pytest.raises(Blocked) as refusal:
        admin.tenants.roles.drop_role(other.role, oid=other.role_oid)

    assert advice.format(**names) in refusal.value.detail


def test_advice_for_one_database_does_not_give_away_another(env, admin, row, other):
    provision(admin, row)
    env.sql("CREATE DATABASE {0} OWNER {0}", other.role)
    env.sql("CREATE TABLE t (); ALTER TABLE t OWNER TO {}", other.role, database=row.database)
    endpoint = database_endpoint(env, row)

    with (
        env.bind().owner(endpoint, credentials_of(row), other.role, admin.blockers) as owner,
        pytest.raises(Blocked) as refusal,
    ):
        owner.revoke_all(env.login.username)

    assert f"To keep them, follow {KEEP_OBJECTS}" in refusal.value.detail
