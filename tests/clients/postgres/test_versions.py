"""Adapter behaviour and tenant lifecycle across PostgreSQL versions and admin roles."""

import hashlib
from dataclasses import replace

import pytest

from hooks.clients import Admin, Available, Row, ServerInfo
from hooks.clients.postgres.errors import NotByPassword
from hooks.core.deadline import Deadline
from hooks.core.errors import Blocked, Denied
from tests.support.postgres.client import (
    ServerEnvironment,
    credentials_of,
    database_endpoint,
    error_of,
    not_none,
    provision,
)
from tests.support.postgres.lifecycle import (
    assert_lifecycle,
    make_admin,
    make_role,
    session,
    untrusted,
)
from tests.support.postgres.replication import start_time
from tests.support.postgres.sqlstates import (
    DENIED,
    FEATURE_NOT_SUPPORTED,
    OBJECT_IN_USE,
    UNDEFINED_FILE,
)
from tests.support.postgres_versions import RELEASES

pytestmark = [pytest.mark.e2e, pytest.mark.matrix]

V15 = 15
V16 = 16

MAY_NOT_DROP = Denied(
    "PostgreSQL",
    "cannot drop the database: the admin role lacks the privileges of its owner",
    code=DENIED,
)


def test_server_info_reports_version_and_admin_attributes(env: ServerEnvironment) -> None:
    release = RELEASES[env.version]
    minor = int(release.partition(".")[2])
    with env.bind().administer(env.endpoint, env.login) as admin:
        assert admin.server() == ServerInfo(
            version=release,
            version_num=env.version * 10000 + minor,
            start_time=start_time(env.server),
            standby=False,
            read_only=False,
            awaits_standby=False,
            superuser=env.admin_kind == "superuser",
            createdb=True,
            createrole=True,
            inherit=True,
            registry_creatable=True,
        )


def test_tenant_is_created_used_and_dropped(env: ServerEnvironment) -> None:
    assert_lifecycle(env, env.login)


@pytest.mark.matrix(admin="createrole")
def test_tenant_can_log_in_when_admin_defaults_to_md5(
    env: ServerEnvironment,
) -> None:
    login = make_admin(env, "CREATEDB CREATEROLE")
    env.sql("ALTER ROLE {} SET password_encryption = 'md5'", login.username)
    assert_lifecycle(env, login)


@pytest.mark.matrix(since=V16, admin="createrole")
def test_noinherit_admin_manages_tenants_since_16(env: ServerEnvironment) -> None:
    assert_lifecycle(env, make_admin(env, "CREATEDB CREATEROLE NOINHERIT"))


@pytest.mark.matrix(since=V16, admin="createrole")
def test_admin_with_createrole_self_grant_manages_tenants(env: ServerEnvironment) -> None:
    for granted in ("set", "inherit", "set, inherit"):
        login = make_admin(env, "CREATEDB CREATEROLE")
        env.sql(f"ALTER ROLE {{}} SET createrole_self_grant = '{granted}'", login.username)
        assert_lifecycle(replace(env, schema=f"{env.schema}_{granted}"), login)


@pytest.mark.matrix(before=V16, admin="createrole")
def test_noinherit_admin_is_detected_and_denied_before_16(env: ServerEnvironment, row: Row) -> None:
    login = make_admin(env, "CREATEDB CREATEROLE NOINHERIT")
    with env.bind().administer(env.endpoint, login) as admin:
        assert admin.server().inherit is False
        admin.registry.create()
        admin.tenants.rows.insert_row(row)
        admin.tenants.roles.create_role(row.uid, credentials_of(row))
        assert not_none(admin.tenants.roles.role(row.role)).administered is False
        admin.databases.create_database(row.database, owner=row.role)
        assert error_of(lambda: admin.databases.secure_database(row.uid, row.database)) == Denied(
            "PostgreSQL", "the admin role does not inherit the owner's privileges"
        )
        oid = not_none(admin.databases.database(row.database)).oid
        assert (
            error_of(lambda: admin.databases.drop_database(row.database, oid=oid)) == MAY_NOT_DROP
        )
        assert admin.tenants.rows.row(row.uid) == replace(
            row, state="managed", role_oid=not_none(admin.tenants.roles.role(row.role)).oid
        )


@pytest.mark.matrix(before=V16, admin="createrole")
def test_admin_can_administer_unmanaged_role_before_16(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    env.sql("CREATE ROLE {} LOGIN", row.role)
    admin.tenants.roles.administer_role(row.role)
    assert not_none(admin.tenants.roles.role(row.role)).administered is True


def test_new_admin_can_take_over_roles_only_before_16(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    successor = make_admin(env, "CREATEDB CREATEROLE")
    env.sql("GRANT USAGE ON SCHEMA {} TO {}", env.schema, successor.username)
    env.sql("GRANT ALL ON ALL TABLES IN SCHEMA {} TO {}", env.schema, successor.username)
    with env.bind().administer(env.endpoint, successor) as later:
        assert not_none(later.tenants.roles.role(row.role)).administered is False
        refused = error_of(lambda: later.tenants.roles.administer_role(row.role))
        assert not_none(later.tenants.roles.role(row.role)).administered is (env.version < V16)
    expected = Denied(
        "PostgreSQL",
        "the admin role lacks ADMIN OPTION on the role",
        fix=f'see its PostgreSQLInstance, or have a superuser run GRANT "{row.role}" TO <admin'
        " role> WITH ADMIN OPTION",
        code=DENIED,
    )
    assert refused == (None if env.version < V16 else expected)


@pytest.mark.matrix(admin="createrole")
def test_other_role_session_blocks_drop_without_pg_signal_backend(
    env: ServerEnvironment, row: Row
) -> None:
    login = make_admin(env, "CREATEDB CREATEROLE")
    exporter = make_role(env, "exporter")
    servers = env.servers(keep_connect=frozenset({exporter.username})).bind(Deadline())
    with servers.administer(env.endpoint, login) as admin:
        admin.registry.create()
        oid = not_none(provision(admin, row).database_oid)
        with session(env, row.database, exporter):
            drop = error_of(lambda: admin.databases.drop_database(row.database, oid=oid))
            assert drop == Blocked(
                "PostgreSQL",
                f"cannot drop the database: role '{exporter.username}' has a session there that"
                " the admin role may not end",
                fix=f'have a superuser run DROP DATABASE "{row.database}" WITH (FORCE)',
                code=OBJECT_IN_USE,
            )
            env.sql("GRANT pg_signal_backend TO {}", login.username)
            admin.databases.drop_database(row.database, oid=oid)
        assert admin.databases.database(row.database) is None


def test_available_extensions_report_trust_and_dependencies(admin: Admin) -> None:
    names = {"pgcrypto", "uuid-ossp", "earthdistance", "dblink"}
    assert admin.databases.available(frozenset({*names, "nonesuch"})) == [
        Available("dblink", by_owner=False),
        Available("cube", by_owner=True),
        Available("earthdistance", by_owner=False, requires=("cube",)),
        Available("pgcrypto", by_owner=True),
        Available("uuid-ossp", by_owner=True),
    ]


def test_unavailable_extension_reports_version_specific_sqlstate(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    make_extension = env.bind().create_extension
    assert error_of(
        lambda: make_extension(database_endpoint(env, row), credentials_of(row), "nonesuch")
    ) == Blocked(
        "PostgreSQL",
        "cannot install extension nonesuch: it is not available on the server",
        fix="have its package installed there, or remove it from spec.extensions",
        code=FEATURE_NOT_SUPPORTED if env.version >= V15 else UNDEFINED_FILE,
    )


def test_untrusted_extension_requires_superuser(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    servers = env.bind()
    endpoint = database_endpoint(env, row)
    name = "pg_stat_statements"
    by_admin = error_of(lambda: servers.create_extension(endpoint, env.login, name))
    assert by_admin == (None if env.admin_kind == "superuser" else untrusted(row))
    servers.create_extension(endpoint, env.superuser, name)
    assert servers.log_in(endpoint, credentials_of(row)).extensions == {"plpgsql", name}


@pytest.mark.matrix(admin="createrole")
def test_md5_password_is_accepted_for_admin_but_not_tenant(
    env: ServerEnvironment,
) -> None:
    login = make_role(env, "hashed")
    salted = f"{login.password}{login.username}".encode()
    digest = hashlib.md5(salted, usedforsecurity=False).hexdigest()
    env.sql(f"ALTER ROLE {{}} PASSWORD 'md5{digest}'", login.username)
    with env.bind().administer(env.endpoint, login) as admin:
        assert admin.server().version_num > 0
    assert error_of(lambda: env.bind().log_in(env.endpoint, login)) == NotByPassword(
        "PostgreSQL",
        "cannot log in: the server does not ask for a SCRAM password",
        fix="set scram-sha-256 in pg_hba.conf",
    )
