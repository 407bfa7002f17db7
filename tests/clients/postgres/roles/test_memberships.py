"""Which memberships the controller revokes from an owner, and which it gives to the admin role."""

from dataclasses import replace

import pytest

from tests.support.postgres.client import create_account, make_role, planned
from tests.support.tables import rows

MEMBERSHIPS = "SELECT pg_get_userbyid(roleid), pg_get_userbyid(member) FROM pg_auth_members"
LEGACY = "SET ROLE {admin}; GRANT {login} TO {owner}"
BY_ANOTHER_GRANTOR = """
    CREATE ROLE {group};
    GRANT {login} TO {group} WITH ADMIN OPTION;
    GRANT {login} TO {owner} GRANTED BY {group}
"""


@pytest.mark.postgresql(since=16)  # membership options and grantors
@rows(
    ("statements", "inherited_through", "is_revoked"),
    {
        "legacy": (LEGACY, ["login"], True),
        "not-inherited": (LEGACY + " WITH INHERIT FALSE", [], False),
        "login-oid-reused": (LEGACY + "; ALTER ROLE {login} RENAME TO {renamed}", [], False),
        "owner-oid-reused": (LEGACY + "; ALTER ROLE {owner} RENAME TO {renamed}", [], False),
        "another-tenant": ("SET ROLE {admin}; GRANT {login} TO {other}", [], False),
        "unrelated-group": ("SET ROLE {admin}; CREATE ROLE {group} ROLE {owner}", [], False),
        "superuser": ("CREATE ROLE {group} SUPERUSER ROLE {owner}", [], False),
        "indirect": (
            "SET ROLE {admin}; CREATE ROLE {group} IN ROLE {login} ROLE {owner}",
            ["group"],
            False,
        ),
        "another-grantor": (BY_ANOTHER_GRANTOR, ["login"], False),
    },
)
def test_sweep_revokes_only_the_legacy_membership_of_an_owner_in_its_login(
    env, admin, row, statements, inherited_through, is_revoked
):
    names = {kind: f"{row.name}_{kind}" for kind in ("owner", "login", "group", "renamed")}
    create_account(admin.tenants, planned(row.database, names["owner"]))
    create_account(admin.logins, planned(row.database, names["login"]))
    other = create_account(admin.tenants, planned(f"{row.name}_other"))
    env.sql(statements.format(admin=env.login.username, other=other.role, **names))
    before = set(env.query(MEMBERSHIPS))
    inherited = admin.memberships.inherited_by_owner(names["login"])
    of_another_login = admin.memberships.inherited_by_owner("another_login")

    admin.memberships.correct_legacy()

    revoked = before - set(env.query(MEMBERSHIPS))
    assert revoked == ({(names["login"], names["owner"])} if is_revoked else set())
    assert [each.through for each in inherited] == [names[kind] for kind in inherited_through]
    assert not of_another_login


def register_roles(env, admin, row, options=""):
    """Register the role `row.role`, and a row whose name and OID belong to two unmanaged roles."""
    env.sql(f"CREATE ROLE {{}} {options}", row.role)
    admin.tenants.rows.insert_row(replace(row, role_oid=admin.tenants.roles.role(row.role).oid))
    same_name = make_role(env, row.role, options).username
    same_oid = admin.tenants.roles.role(make_role(env, row.role, options).username).oid
    admin.tenants.rows.insert_row(
        replace(planned(same_name), instance_uid=row.instance_uid, role_oid=same_oid)
    )


def administered_by(env, role):
    query = f"{MEMBERSHIPS} WHERE admin_option"
    return {name for name, member in env.query(query) if member == role}


@pytest.mark.postgresql(since=16)  # earlier, CREATEROLE suffices
@pytest.mark.usefixtures("other")
def test_hand_over_grants_only_the_recorded_roles_of_the_instance(env, admin, row):
    register_roles(env, admin, row)
    successor = make_role(env, "successor").username

    statement = admin.tenants.roles.hand_over(row.instance_uid)
    env.server.sql(statement.replace("<admin role>", successor))

    assert administered_by(env, successor) == {row.role}


@pytest.mark.matrix(admin="createrole")
def test_sweep_adds_admin_option_before_16_and_only_on_recorded_roles_of_the_admin_role(
    env, admin, row, other
):
    register_roles(env, admin, row, f"ROLE {env.login.username}")
    env.sql("REVOKE {} FROM {} CASCADE", other.role, env.login.username)
    make_role(env, "member", f"IN ROLE {other.role}")
    before = administered_by(env, env.login.username)

    admin.memberships.correct_legacy()

    added = administered_by(env, env.login.username) - before
    assert added == ({row.role} if env.version < 16 else set())
