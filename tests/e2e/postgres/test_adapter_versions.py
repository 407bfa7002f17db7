"""What differs between versions and admin roles, and a tenant's life on each of them."""

from __future__ import annotations

import hashlib
from dataclasses import replace

from hooks.clients import Admin, Available, Row, ServerInfo
from hooks.clients.postgres.errors import NotByPassword
from hooks.core.deadline import Deadline
from hooks.core.errors import Blocked, Denied
from tests.clients.postgres.conftest import ServerEnvironment, ended, inside, known, provide, tenant
from tests.e2e.postgres.conftest import RELEASES, VersionEnvironment
from tests.e2e.postgres.life import live, make_admin, make_role, session, untrusted
from tests.e2e.postgres.suits import CREATEROLE, Suits, only

V15 = 15
V16 = 16

MAY_NOT_DROP = Denied(
    "PostgreSQL",
    "cannot drop the database: the admin role lacks the privileges of its owner",
    code="42501",
)


def test_the_server_tells_its_release_and_who_we_are(env: VersionEnvironment) -> None:
    release = RELEASES[env.version]
    minor = int(release.partition(".")[2])
    with env.bind().administer(env.endpoint, env.login) as admin:
        assert admin.server() == ServerInfo(
            version=release,
            version_num=env.version * 10000 + minor,
            standby=False,
            read_only=False,
            awaits_standby=False,
            superuser=env.admin_kind == "superuser",
            createdb=True,
            createrole=True,
            inherit=True,
            registry_creatable=True,
        )


def test_a_tenant_is_made_used_and_dropped(env: ServerEnvironment) -> None:
    live(env, env.login)


@only(Suits(kinds=CREATEROLE))
def test_an_admin_whose_passwords_are_md5_by_default_makes_tenants_that_get_in(
    env: ServerEnvironment,
) -> None:
    login = make_admin(env, "CREATEDB CREATEROLE")
    env.sql("ALTER ROLE {} SET password_encryption = 'md5'", login.username)
    live(env, login)


@only(Suits(since=V16, kinds=CREATEROLE))
def test_since_16_an_admin_need_not_inherit(env: ServerEnvironment) -> None:
    live(env, make_admin(env, "CREATEDB CREATEROLE NOINHERIT"))


@only(Suits(since=V16, kinds=CREATEROLE))
def test_an_admin_may_grant_itself_the_roles_that_it_makes(env: ServerEnvironment) -> None:
    for granted in ("set", "inherit", "set, inherit"):
        login = make_admin(env, "CREATEDB CREATEROLE")
        env.sql(f"ALTER ROLE {{}} SET createrole_self_grant = '{granted}'", login.username)
        live(replace(env, schema=f"{env.schema}_{granted}"), login)


@only(Suits(before=V16, kinds=CREATEROLE))
def test_before_16_an_admin_that_does_not_inherit_is_told_apart(
    env: ServerEnvironment, row: Row
) -> None:
    login = make_admin(env, "CREATEDB CREATEROLE NOINHERIT")
    with env.bind().administer(env.endpoint, login) as admin:
        assert admin.server().inherit is False
        admin.registry.create()
        admin.tenants.rows.insert_row(row)
        admin.tenants.roles.create_role(row.uid, tenant(row))
        assert known(admin.tenants.roles.role(row.role)).administered is False
        admin.databases.create_database(row.database, owner=row.role)
        assert ended(lambda: admin.databases.secure_database(row.uid, row.database)) == Denied(
            "PostgreSQL", "the admin role does not inherit the owner's privileges"
        )
        oid = known(admin.databases.database(row.database)).oid
        assert ended(lambda: admin.databases.drop_database(row.database, oid=oid)) == MAY_NOT_DROP
        assert admin.tenants.rows.row(row.uid) == replace(
            row, state="managed", role_oid=known(admin.tenants.roles.role(row.role)).oid
        )


@only(Suits(before=V16, kinds=CREATEROLE))
def test_before_16_nothing_but_the_registry_protects_a_strangers_role(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    env.sql("CREATE ROLE {} LOGIN", row.role)
    admin.tenants.roles.administer_role(row.role)
    assert known(admin.tenants.roles.role(row.role)).administered is True


def test_a_new_admin_can_take_over_only_where_createrole_is_enough(
    env: VersionEnvironment, admin: Admin, row: Row
) -> None:
    row = provide(admin, row)
    successor = make_admin(env, "CREATEDB CREATEROLE")
    env.sql("GRANT USAGE ON SCHEMA {} TO {}", env.schema, successor.username)
    env.sql("GRANT ALL ON ALL TABLES IN SCHEMA {} TO {}", env.schema, successor.username)
    with env.bind().administer(env.endpoint, successor) as later:
        assert known(later.tenants.roles.role(row.role)).administered is False
        refused = ended(lambda: later.tenants.roles.administer_role(row.role))
        assert known(later.tenants.roles.role(row.role)).administered is (env.version < V16)
    expected = Denied(
        "PostgreSQL",
        "the admin role lacks ADMIN OPTION on the role: see its PostgreSQLInstance, or have a"
        f' superuser run GRANT "{row.role}" TO <admin role> WITH ADMIN OPTION',
        code="42501",
    )
    assert refused == (None if env.version < V16 else expected)


@only(Suits(kinds=CREATEROLE))
def test_a_keepers_session_keeps_a_database_until_the_admin_may_end_it(
    env: ServerEnvironment, row: Row
) -> None:
    login = make_admin(env, "CREATEDB CREATEROLE")
    exporter = make_role(env, "exporter")
    servers = env.servers(keep_connect=frozenset({exporter.username})).bind(Deadline())
    with servers.administer(env.endpoint, login) as admin:
        admin.registry.create()
        oid = known(provide(admin, row).database_oid)
        with session(env, row.database, exporter):
            drop = ended(lambda: admin.databases.drop_database(row.database, oid=oid))
            assert drop == Blocked(
                "PostgreSQL",
                f"cannot drop the database: role '{exporter.username}' has a session there that the"
                " admin role may not end: have a superuser run"
                f' DROP DATABASE "{row.database}" WITH (FORCE)',
                code="55006",
            )
            env.sql("GRANT pg_signal_backend TO {}", login.username)
            admin.databases.drop_database(row.database, oid=oid)
        assert admin.databases.database(row.database) is None


def test_extensions_are_trusted_or_not(admin: Admin) -> None:
    names = {"pgcrypto": True, "uuid-ossp": True, "earthdistance": False, "dblink": False}
    assert admin.databases.available(frozenset({*names, "nonesuch"})) == [
        Available(name, by_owner=names[name], requires=name == "earthdistance")
        for name in sorted(names)
    ]


def test_an_extension_that_the_server_lacks_is_told_by_either_code(
    env: VersionEnvironment, admin: Admin, row: Row
) -> None:
    row = provide(admin, row)
    make_extension = env.bind().create_extension
    assert ended(lambda: make_extension(inside(env, row), tenant(row), "nonesuch")) == Blocked(
        "PostgreSQL",
        "cannot install extension nonesuch: it is not available on the server: have its package"
        " installed there, or remove it from spec.extensions",
        code="0A000" if env.version >= V15 else "58P01",
    )


def test_an_untrusted_extension_is_the_administrators_to_install(
    env: VersionEnvironment, admin: Admin, row: Row
) -> None:
    row = provide(admin, row)
    servers, endpoint, name = env.bind(), inside(env, row), "pg_stat_statements"
    by_admin = ended(lambda: servers.create_extension(endpoint, env.login, name))
    assert by_admin == (None if env.admin_kind == "superuser" else untrusted(row))
    servers.create_extension(endpoint, env.superuser, name)
    assert servers.log_in(endpoint, tenant(row)).extensions == {"plpgsql", name}


@only(Suits(kinds=CREATEROLE))
def test_an_admin_whose_stored_password_is_md5_gets_in_and_a_tenant_does_not(
    env: ServerEnvironment,
) -> None:
    login = make_role(env, "hashed")
    salted = f"{login.password}{login.username}".encode()
    digest = hashlib.md5(salted, usedforsecurity=False).hexdigest()
    env.sql(f"ALTER ROLE {{}} PASSWORD 'md5{digest}'", login.username)
    with env.bind().administer(env.endpoint, login) as admin:
        assert admin.server().version_num > 0
    assert ended(lambda: env.bind().log_in(env.endpoint, login)) == NotByPassword(
        "PostgreSQL",
        "cannot log in: the server does not ask for a SCRAM password:"
        " set scram-sha-256 in pg_hba.conf",
    )
