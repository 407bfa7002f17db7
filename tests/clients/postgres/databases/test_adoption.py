"""Taking over an existing database: all or nothing, and without widening any role's access."""

from dataclasses import replace

import pytest

from hooks.clients.postgres.databases.adoption import Dependent
from hooks.clients.postgres.values import Rotation
from hooks.core.deadline import Deadline
from hooks.core.errors import Denied, Taken
from tests.support.postgres.client import (
    create_account,
    create_slot,
    credentials_of,
    make_role,
    planned,
)
from tests.support.tables import rows


@pytest.fixture
def existing(env, admin, row):
    """The row for an unmanaged database, whose owner the admin role can grant to itself."""
    env.server.sql(f"CREATE ROLE {row.role} LOGIN PASSWORD 'theirs'", login=env.server.admin)
    env.sql("CREATE DATABASE {} OWNER {}", row.database, row.role)
    database = admin.databases.database(row.database)
    return replace(row, state="managed", role_oid=database.owner_oid, database_oid=database.oid)


def privileges(env, role, database):
    query = "SELECT p FROM unnest(%s::text[]) p WHERE has_database_privilege(%s, %s, p)"
    return {
        privilege for (privilege,) in env.query(query, ["CONNECT", "TEMPORARY"], role, database)
    }


@rows(
    "statements",
    {
        "role-renamed": ["ALTER ROLE {0} RENAME TO {1}"],
        "role-replaced": ["ALTER ROLE {0} RENAME TO {1}", "CREATE ROLE {0}"],
        "owner-changed": ["ALTER DATABASE {0} OWNER TO {2}"],
        "database-renamed": ["ALTER DATABASE {0} RENAME TO {1}"],
        "database-replaced": ["ALTER DATABASE {0} RENAME TO {1}", "CREATE DATABASE {0} OWNER {0}"],
    },
)
def test_nothing_is_adopted_that_changed_after_the_approval(env, admin, existing, statements):
    for statement in statements:
        env.sql(statement, existing.name, f"{existing.name}_old", env.login.username)

    with pytest.raises(Taken):
        admin.adoption.take_over(existing, former="", keep=(), credentials=credentials_of(existing))

    assert admin.tenants.rows.all_rows() == []


def test_database_that_stays_open_to_public_is_not_adopted(env, admin, existing):
    grantor = make_role(env, "grantor").username
    env.sql("GRANT CONNECT ON DATABASE {} TO {} WITH GRANT OPTION", existing.database, grantor)
    env.sql("SET ROLE {}; GRANT CONNECT ON DATABASE {} TO PUBLIC", grantor, existing.database)
    before = env.stored_role(existing.role)

    with pytest.raises(Denied, match="its owner did not grant"):
        admin.adoption.take_over(existing, former="", keep=(), credentials=credentials_of(existing))

    assert admin.tenants.rows.all_rows() == []
    assert env.stored_role(existing.role) == before


def test_only_the_chosen_roles_keep_what_public_had(env, existing):
    expected = {
        "kept": {"CONNECT", "TEMPORARY"},
        "its_default": {"TEMPORARY"},
        "its_default_elsewhere": set(),
        "other": set(),
        "others_default": set(),
        "exporter": {"CONNECT"},
    }
    names = {kind: make_role(env, kind).username for kind in expected}
    env.sql("ALTER ROLE {} SET role = {}", names["kept"], names["its_default"])
    env.sql(
        "ALTER ROLE {} IN DATABASE postgres SET role = {}",
        names["kept"],
        names["its_default_elsewhere"],
    )
    env.sql("ALTER ROLE {} SET role = {}", names["other"], names["others_default"])
    servers = env.servers(keep_connect=frozenset({names["exporter"]}))

    with servers.bind(Deadline()).administer(env.endpoint, env.login) as admin:
        admin.adoption.take_over(existing, former="", keep=[names["kept"]], credentials=None)

    actual = {kind: privileges(env, name, existing.database) for kind, name in names.items()}
    assert actual == expected


def test_only_roles_that_log_in_through_public_are_offered_its_privileges(env, admin, existing):
    application = make_role(env, "application").username
    group = make_role(env, "group", "NOLOGIN").username
    granted = make_role(env, "granted").username
    env.sql("GRANT ALL ON DATABASE {} TO {}", existing.database, granted)
    candidates = {application, group, granted, env.login.username, env.superuser.username}

    while_open = {each.name for each in admin.adoption.dependents(existing.database)}
    env.sql("REVOKE CONNECT ON DATABASE {} FROM PUBLIC", existing.database)
    while_closed = admin.adoption.dependents(existing.database)

    assert while_open & candidates == {application}
    assert while_closed == []


def test_another_tenant_counts_as_a_user_only_if_it_uses_this_database(
    env, admin, existing, connect
):
    other = create_account(admin.tenants, planned("postgres", f"{existing.role}_other"))
    slot = create_slot(admin.tenants, other)
    connect(slot, "CREATE TEMPORARY TABLE elsewhere ()")
    env.sql("GRANT CREATE ON SCHEMA public TO {}", existing.role, database=existing.database)

    def dependents():
        everyone = admin.adoption.dependents(existing.database)
        return [each for each in everyone if each.name in other.usernames]

    before = dependents()
    connect(slot, "CREATE TEMPORARY TABLE here ()", dbname=existing.database)

    assert before == [Dependent(other.role, is_managed=True, has_grants=False, is_connected=False)]
    assert dependents() == [replace(before[0], has_grants=True, is_connected=True)]


def test_adoption_with_a_new_password_unlocks_the_owner_and_replaces_its_password(
    env, admin, existing
):
    env.sql("ALTER ROLE {} NOLOGIN", existing.role)

    admin.adoption.take_over(existing, former="", keep=(), credentials=credentials_of(existing))

    assert env.bind().log_in(env.endpoint, credentials_of(existing)).role == existing.role


def test_adopted_login_keeps_its_access_level_and_its_slots(admin, row):
    login = replace(row, access="ReadOnly", salt="c2FsdA==", rotation=Rotation(slots={"a": 7}))

    admin.adoption.register_login(login)

    assert admin.logins.rows.row(row.uid) == login


def test_session_of_a_role_with_a_slots_oid_does_not_count_for_its_tenant(
    env, admin, existing, connect
):
    application = make_role(env, "application")
    other = create_account(admin.tenants, planned(f"{existing.role}_other"))
    stale = {f"{other.role}_a": admin.tenants.roles.role(application.username).oid}
    admin.tenants.slots.record(other, lambda rotation: replace(rotation, slots=stale))
    connect(application, dbname=existing.database)

    dependents = admin.adoption.dependents(existing.database)

    assert [each.name for each in dependents if each.is_connected] == [application.username]
