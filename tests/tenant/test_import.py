"""Import existing databases with the CLI, and the preflight that all adoptions share."""

import re

import pytest

from hooks_demo.servers.postgres import PostgresServer
from tests.rotation.account import Account
from tests.tables import rows
from tests.tenant.fuse import Fuse, Killed
from tests.tenant.importing import (
    IMPORT,
    PASSWORD,
    adopt,
    create_role,
    create_unmanaged,
    has_access,
    verifier,
)
from tests.tenant.scene import Scene
from tests.tenant.world import INSTANCES

COMMENT = "SELECT shobj_description(oid, 'pg_database') FROM pg_database WHERE datname = %s"
HBA = (
    "host all +hashed 127.0.0.1/32 md5",
    "host all +trusted 127.0.0.1/32 trust",
    "host all +rejected 127.0.0.1/32 reject",
    "host all all 127.0.0.1/32 scram-sha-256",
)


@pytest.fixture(scope="module")
def town(openbao, authority, tmp_path_factory):
    """A separate server: an import grants privileges to all of its unmanaged roles."""
    directory = tmp_path_factory.mktemp("import")
    hba = ("host postgres all 127.0.0.1/32 scram-sha-256", *HBA)
    with (
        PostgresServer.start(directory / "server", authority, hba=hba) as server,
        Scene(server, openbao, authority, directory) as world,
    ):
        world.operator("CREATE ROLE hashed; CREATE ROLE trusted; CREATE ROLE rejected")
        world.make_instance()
        yield world


def refused(world, *arguments, **options):
    """Assert that the command fails before any write, and return its output."""
    fuse = Fuse()
    code, output = adopt(world, *arguments, fuse=fuse, **options)
    assert (code, fuse.writes, "(done)" in output) == (1, [], False), output
    assert PASSWORD not in output
    return output


def follow_advice(world, output):
    for who, statement in re.findall(r"(superuser|admin role),? run (.*)", output):
        world.postgres.sql(statement, login=None if who == "superuser" else world.postgres.admin)


def assert_adopted(world, *arguments):
    code, output = adopt(world, *arguments)
    assert code == 0, output
    assert world.after()[0] == "Ready", world.says()
    return output


def test_import_keeps_the_verifier_the_comment_and_other_roles_access(world):
    world.born()
    neighbour = world.login()
    world.begin()
    owner, analyst = create_unmanaged(world), create_role(world, "An analyst %s")
    world.operator(
        f'CREATE ROLE bi ROLE "{analyst.name}"; ALTER ROLE "{analyst.name}" SET role = bi'
    )
    assert "docs/import.md" in world.says()[1]
    before, stored = world.holdings(), verifier(world)
    code, output = adopt(world, "--password-stdin")
    assert (code, world.holdings()) == (0, before), output
    assert "role 'An analyst %s' (relies on PUBLIC) keeps access" in output
    assert_adopted(world, *IMPORT)
    assert (verifier(world), world.secret()["password"]) == (stored, PASSWORD)
    assert world.asked(COMMENT, world.name) == ["invoices"]
    logins = owner, analyst, neighbour, create_role(world, "later")
    assert [has_access(world, each) for each in logins] == [True, True, False, False]


def test_keep_connect_selects_the_roles(world):
    create_unmanaged(world)
    kept, other = create_role(world, "kept"), create_role(world, "other")
    assert "'kpet' is not a login role" in refused(world, *IMPORT, "--keep-connect=kpet")
    with world.session(other):
        output = assert_adopted(world, *IMPORT, "--keep-connect=kept")
    assert "role 'other' (relies on PUBLIC, is connected) loses access" in output
    assert (has_access(world, kept), has_access(world, other)) == (True, False)


@pytest.mark.parametrize("write", range(4))
def test_an_interrupted_import_is_repeated(world, write):
    owner, stored = create_unmanaged(world), verifier(world)
    fuse = Fuse("killed after", at=write)
    with pytest.raises(Killed):
        adopt(world, *IMPORT, fuse=fuse)
    assert (world.after()[0], has_access(world, owner)) == (
        "Ready" if write == 3 else "Conflict",
        True,
    )
    assert_adopted(world, *IMPORT)
    assert (verifier(world), world.credential().version) == (stored, 1)


@rows(
    ("statement", "problem"),
    {
        "created-by-postgres": ("SELECT", "lacks ADMIN OPTION"),
        "attributes": ("ALTER ROLE {me} CREATEDB REPLICATION", "attribute CREATEDB"),
        "membership": ("GRANT pg_read_all_data TO {me}", "is a member of"),
        "template": ("ALTER DATABASE {me} IS_TEMPLATE true", "IS_TEMPLATE true"),
        "owned-by-postgres": ("ALTER DATABASE {me} OWNER TO postgres", "keep their owner"),
    },
)
def test_the_printed_sql_makes_the_import_possible(world, statement, problem):
    create_unmanaged(world, granted="OWNER" in statement)
    world.operator(statement)
    output = refused(world, *IMPORT)
    assert problem in output
    follow_advice(world, output)
    assert_adopted(world, *IMPORT)


SET_PASSWORD = f"ALTER ROLE {{me}} PASSWORD '{PASSWORD}'"
MD5 = f"SET password_encryption = md5; {SET_PASSWORD}"


@rows(
    ("statement", "problem"),
    {
        "wrong-password": ("ALTER ROLE {me} PASSWORD 'other'", "was not verified"),
        "md5-rule": (f"GRANT hashed TO {{me}}; {MD5}", "has an md5 password"),
        "md5-verifier": (MD5, "stored as md5"),
        "iterations": (f"SET scram_iterations = 5000; {SET_PASSWORD}", "5000 iterations"),
        "trust": ("GRANT trusted TO {me}", "scram-sha-256 in pg_hba.conf"),
        "reject": ("GRANT rejected TO {me}", "28000"),
        "two-databases": ("CREATE DATABASE {aside} OWNER {me}", "also owns 'aside_"),
        "other-owner": ("ALTER ROLE {me} RENAME TO {aside}", "spec.loginRole: aside_"),
        "invalid-name": ('ALTER ROLE {me} RENAME TO "My-App"', "its clients' username"),
    },
)
def test_an_unsupported_layout_is_refused(world, statement, problem):
    create_unmanaged(world, granted=False)
    world.operator(statement)
    assert problem in refused(world, *IMPORT)


def test_an_owner_group_gets_a_password_and_its_members_keep_working(world):
    create_unmanaged(world)
    member = create_role(world, f"{world.name}_a")  # resembles a rotation slot
    world.operator(
        'ALTER ROLE {me} NOLOGIN PASSWORD NULL; ALTER ROLE {me} RENAME TO "app-group"',
        f'GRANT "app-group" TO {member.name}; ALTER ROLE {member.name} SET role = "app-group"',
    )
    follow_advice(world, refused(world))
    assert "is NOLOGIN" in refused(world, *IMPORT)
    assert f"unmanaged: {member.name!r}" in assert_adopted(world, "--apply=imported,credential")
    assert Account(world).works(member)


def test_the_instance_policy_and_the_extensions_are_checked(world):
    owner = create_unmanaged(world, extensions=["pageinspect"])
    world.operator("ALTER ROLE {me} BYPASSRLS")
    world.annotate("shared", kind=INSTANCES, allowed_namespaces="team-b")
    first = refused(world, *IMPORT)
    policy = {"connection_limit": "2", "allowed_role_attributes": f"{world.name}=BYPASSRLS"}
    world.annotate("shared", kind=INSTANCES, allowed_namespaces=None, **policy)
    with world.session(owner), world.session(owner):
        second = refused(world, *IMPORT)
    world.annotate("shared", kind=INSTANCES, **dict.fromkeys(policy))
    assert "does not accept new Tenants" in first
    assert "would be limited to 2" in second
    assert 'CREATE EXTENSION "pageinspect"' in second
    assert "BYPASSRLS" not in second


def test_an_apply_that_does_nothing_fails(world):
    create_unmanaged(world)
    assert "--apply lacks credential" in refused(world, "--apply=imported")
    world.begin()
    world.born()
    assert "changed nothing" in refused(world, "--apply=credential")
    assert "the database is registered" in refused(world, *IMPORT)


def test_the_steps_of_earlier_releases_still_import(world):
    create_unmanaged(world)
    reader = create_role(world, "reader")
    assert_adopted(world, "--apply=restored,credential")
    assert (has_access(world, reader), world.asked(COMMENT, world.name)) == (True, ["invoices"])


def test_a_restored_database_gets_the_same_preflight(world):
    world.born()
    granted, unrelated = create_role(world, "has_grant"), create_role(world, "unrelated")
    world.operator("DROP DATABASE {me}", "DROP ROLE {me}; CREATE ROLE {me} LOGIN")
    world.operator("CREATE DATABASE {me} OWNER {me}")
    world.operator("GRANT USAGE ON SCHEMA public TO has_grant", database=world.name)
    follow_advice(world, refused(world, "--apply=restored"))
    assert "'unrelated' (relies on PUBLIC) loses" in assert_adopted(world, "--apply=restored")
    assert (has_access(world, granted), has_access(world, unrelated)) == (True, False)


def test_a_retained_database_keeps_its_verifier(world):
    world.born(deletionPolicy="Retain")
    stored = verifier(world)
    for _ in range(2):
        world.delete()
        world.settle()
        world.make_tenant()
        assert_adopted(world, "--apply=retained")
        assert verifier(world) == stored


def test_an_imported_credential_rotates(world):
    owner = create_unmanaged(world)
    assert_adopted(world, *IMPORT)
    account = Account(world)
    assert (account.works(account.start()), account.works(owner)) == (True, True)
    assert (account.works(account.next_interval()), account.works(owner)) == (True, False)
    world.operator("DROP DATABASE {me}")
    world.annotate(rotate_every=None)
    assert_adopted(world, "--apply=lost")
