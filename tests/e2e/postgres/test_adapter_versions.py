"""What differs between versions and admin roles, and a tenant's life on each of them."""

from __future__ import annotations

import hashlib
from dataclasses import replace

from hooks.clients import Admin, Available, Row, ServerInfo
from hooks.clients.postgres.errors import NotByPassword
from hooks.core.deadline import Deadline
from hooks.core.errors import Blocked, Denied
from tests.clients.postgres.conftest import World, ended, inside, known, provide, tenant
from tests.e2e.postgres.conftest import RELEASES, WorldOfVersion
from tests.e2e.postgres.life import live, make_admin, make_role, session, untrusted
from tests.e2e.postgres.suits import CREATEROLE, Suits, only

V15 = 15
V16 = 16

MAY_NOT_DROP = Denied(
    "PostgreSQL",
    "cannot drop the database: the admin role lacks the privileges of its owner",
    code="42501",
)


def test_the_server_tells_its_release_and_who_we_are(world: WorldOfVersion) -> None:
    release = RELEASES[world.version]
    minor = int(release.partition(".")[2])
    with world.bind().administer(world.endpoint, world.login) as admin:
        assert admin.server() == ServerInfo(
            version=release,
            version_num=world.version * 10000 + minor,
            standby=False,
            read_only=False,
            superuser=world.admin_kind == "superuser",
            createdb=True,
            createrole=True,
            inherit=True,
            registry_creatable=True,
        )


def test_a_tenant_is_made_used_and_dropped(world: World) -> None:
    live(world, world.login)


@only(Suits(kinds=CREATEROLE))
def test_an_admin_whose_passwords_are_md5_by_default_makes_tenants_that_get_in(
    world: World,
) -> None:
    login = make_admin(world, "CREATEDB CREATEROLE")
    world.sql("ALTER ROLE {} SET password_encryption = 'md5'", login.username)
    live(world, login)


@only(Suits(since=V16, kinds=CREATEROLE))
def test_since_16_an_admin_need_not_inherit(world: World) -> None:
    live(world, make_admin(world, "CREATEDB CREATEROLE NOINHERIT"))


@only(Suits(since=V16, kinds=CREATEROLE))
def test_an_admin_may_grant_itself_the_roles_that_it_makes(world: World) -> None:
    for granted in ("set", "inherit", "set, inherit"):
        login = make_admin(world, "CREATEDB CREATEROLE")
        world.sql(f"ALTER ROLE {{}} SET createrole_self_grant = '{granted}'", login.username)
        live(replace(world, schema=f"{world.schema}_{granted}"), login)


@only(Suits(before=V16, kinds=CREATEROLE))
def test_before_16_an_admin_that_does_not_inherit_is_told_apart(world: World, row: Row) -> None:
    login = make_admin(world, "CREATEDB CREATEROLE NOINHERIT")
    with world.bind().administer(world.endpoint, login) as admin:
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
    world: World, admin: Admin, row: Row
) -> None:
    world.sql("CREATE ROLE {} LOGIN", row.role)
    admin.tenants.roles.administer_role(row.role)
    assert known(admin.tenants.roles.role(row.role)).administered is True


def test_a_new_admin_can_take_over_only_where_createrole_is_enough(
    world: WorldOfVersion, admin: Admin, row: Row
) -> None:
    row = provide(admin, row)
    successor = make_admin(world, "CREATEDB CREATEROLE")
    world.sql("GRANT USAGE ON SCHEMA {} TO {}", world.schema, successor.username)
    world.sql("GRANT ALL ON ALL TABLES IN SCHEMA {} TO {}", world.schema, successor.username)
    with world.bind().administer(world.endpoint, successor) as later:
        assert known(later.tenants.roles.role(row.role)).administered is False
        refused = ended(lambda: later.tenants.roles.administer_role(row.role))
        assert known(later.tenants.roles.role(row.role)).administered is (world.version < V16)
    expected = Denied(
        "PostgreSQL",
        "the admin role lacks ADMIN OPTION on the role: see its PostgreSQLInstance, or have a"
        f' superuser run GRANT "{row.role}" TO <admin role> WITH ADMIN OPTION',
        code="42501",
    )
    assert refused == (None if world.version < V16 else expected)


@only(Suits(kinds=CREATEROLE))
def test_a_keepers_session_keeps_a_database_until_the_admin_may_end_it(
    world: World, row: Row
) -> None:
    login = make_admin(world, "CREATEDB CREATEROLE")
    exporter = make_role(world, "exporter")
    servers = world.servers(keepers=frozenset({exporter.username})).bind(Deadline())
    with servers.administer(world.endpoint, login) as admin:
        admin.registry.create()
        oid = known(provide(admin, row).database_oid)
        with session(world, row.database, exporter):
            drop = ended(lambda: admin.databases.drop_database(row.database, oid=oid))
            assert drop == Blocked(
                "PostgreSQL",
                f"cannot drop the database: role '{exporter.username}' has a session there that the"
                " admin role may not end: have a superuser run"
                f' DROP DATABASE "{row.database}" WITH (FORCE)',
                code="55006",
            )
            world.sql("GRANT pg_signal_backend TO {}", login.username)
            admin.databases.drop_database(row.database, oid=oid)
        assert admin.databases.database(row.database) is None


def test_extensions_are_trusted_or_not(admin: Admin) -> None:
    names = {"pgcrypto": True, "uuid-ossp": True, "earthdistance": False, "dblink": False}
    assert admin.databases.available(frozenset({*names, "nonesuch"})) == [
        Available(name, by_owner=names[name], requires=name == "earthdistance")
        for name in sorted(names)
    ]


def test_an_extension_that_the_server_lacks_is_told_by_either_code(
    world: WorldOfVersion, admin: Admin, row: Row
) -> None:
    row = provide(admin, row)
    make_extension = world.bind().create_extension
    assert ended(lambda: make_extension(inside(world, row), tenant(row), "nonesuch")) == Blocked(
        "PostgreSQL",
        "cannot install extension nonesuch: it is not available on the server",
        code="0A000" if world.version >= V15 else "58P01",
    )


def test_an_untrusted_extension_is_the_administrators_to_install(
    world: WorldOfVersion, admin: Admin, row: Row
) -> None:
    row = provide(admin, row)
    servers, endpoint, name = world.bind(), inside(world, row), "pg_stat_statements"
    by_admin = ended(lambda: servers.create_extension(endpoint, world.login, name))
    assert by_admin == (None if world.admin_kind == "superuser" else untrusted(row))
    servers.create_extension(endpoint, world.superuser, name)
    assert servers.log_in(endpoint, tenant(row)).extensions == {"plpgsql", name}


@only(Suits(kinds=CREATEROLE))
def test_an_admin_whose_stored_password_is_md5_gets_in_and_a_tenant_does_not(
    world: World,
) -> None:
    login = make_role(world, "hashed")
    salted = f"{login.password}{login.username}".encode()
    digest = hashlib.md5(salted, usedforsecurity=False).hexdigest()
    world.sql(f"ALTER ROLE {{}} PASSWORD 'md5{digest}'", login.username)
    with world.bind().administer(world.endpoint, login) as admin:
        assert admin.server().version_num > 0
    assert ended(lambda: world.bind().log_in(world.endpoint, login)) == NotByPassword(
        "PostgreSQL",
        "cannot log in: the server does not ask for a SCRAM password:"
        " set scram-sha-256 in pg_hba.conf",
    )
