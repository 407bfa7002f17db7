"""Import existing databases with the CLI, and the preflight that all adoptions share."""

import re

import pytest

from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.adoption import (
    IMPORT,
    PASSWORD,
    adopt,
    create_role,
    create_unmanaged,
    has_access,
    verifier,
)
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.rotation import Account
from tests.support.docs.advice import commands_in, psql
from tests.support.docs.pages import page_with_heading, section
from tests.support.faults import FaultInjector, Killed
from tests.support.postgres.sqlstates import INVALID_AUTHORIZATION
from tests.support.tables import rows

COMMENT = "SELECT shobj_description(oid, 'pg_database') FROM pg_database WHERE datname = %s"
HBA = (
    "host all +hashed 127.0.0.1/32 md5",
    "host all +trusted 127.0.0.1/32 trust",
    "host all +rejected 127.0.0.1/32 reject",
    "host all all 127.0.0.1/32 scram-sha-256",
)


@pytest.fixture(scope="module")
def shared_env(openbao, authority, tmp_path_factory):
    """A separate server: an import grants privileges to all of its unmanaged roles."""
    directory = tmp_path_factory.mktemp("import")
    hba = ("host postgres all 127.0.0.1/32 scram-sha-256", *HBA)
    with (
        PostgresServer.start(directory / "server", authority, hba=hba) as server,
        TenantEnvironment(server, openbao, authority, directory) as env,
    ):
        env.as_superuser("CREATE ROLE hashed; CREATE ROLE trusted; CREATE ROLE rejected")
        env.make_instance()
        yield env


def assert_refused(env, *arguments, **options):
    """Assert that the command fails before any write, and return its output."""
    injector = FaultInjector()
    code, output = adopt(env, *arguments, injector=injector, **options)
    assert code == 1, output
    assert injector.writes == [], output
    assert "(done)" not in output, output
    assert PASSWORD not in output
    return output


def follow_advice(env, output):
    advice = r"(?:in database '(\w+)' \(.*?\), have a )?(superuser|admin role),? run (.*)"
    for database, who, statement in re.findall(advice, output):
        login = None if who == "superuser" else env.postgres.admin
        env.postgres.sql(statement, database=database or "postgres", login=login)


def application(env, login, database):
    """Create a table, and return a function that uses it as the running application does."""
    env.postgres.sql("CREATE TABLE t (id serial)", database=database, login=login)
    work = "INSERT INTO t DEFAULT VALUES; SELECT * FROM t; CREATE TABLE new (); DROP TABLE new"
    work += "; CREATE SCHEMA new; DROP SCHEMA new; CREATE TEMP TABLE temporary ()"
    return lambda: env.postgres.sql(work, database=database, login=login)


def assert_adopted(env, *arguments):
    code, output = adopt(env, *arguments)
    assert code == 0, output
    env.settle()
    assert env.status().reason == "Ready", env.status()
    return output


def test_import_keeps_verifier_comment_and_access_of_other_roles(env):
    env.create_ready_tenant()
    neighbour = env.owner_credentials()
    env.reset()
    owner = create_unmanaged(env)
    analyst = create_role(env, "An analyst %s")
    env.as_superuser(
        f'CREATE ROLE bi ROLE "{analyst.name}"; ALTER ROLE "{analyst.name}" SET role = bi'
    )
    assert "docs/operate/import.md" in env.status().message
    before = env.snapshot()
    stored = verifier(env)
    code, output = adopt(env, "--password-stdin")
    assert code == 0, output
    assert env.snapshot() == before, output
    assert "role 'An analyst %s' (relies on PUBLIC) keeps access" in output
    assert_adopted(env, *IMPORT)
    assert verifier(env) == stored
    assert env.secret()["password"] == PASSWORD
    assert env.query_column(COMMENT, env.name) == ["invoices"]
    logins = owner, analyst, neighbour, create_role(env, "later")
    assert [has_access(env, each) for each in logins] == [True, True, False, False]


@pytest.mark.exhaustive
def test_keep_connect_selects_the_roles(env):
    create_unmanaged(env)
    kept = create_role(env, "kept")
    other = create_role(env, "other")
    output = assert_refused(env, *IMPORT, "--keep-connect=kpet")
    assert "'kpet' is not a login role" in output
    with env.session(other):
        output = assert_adopted(env, *IMPORT, "--keep-connect=kept")
    assert "role 'other' (relies on PUBLIC, is connected) loses access" in output
    assert has_access(env, kept)
    assert not has_access(env, other)


@pytest.mark.exhaustive
@pytest.mark.parametrize("write", range(4))
def test_interrupted_import_can_be_rerun(env, write):
    owner = create_unmanaged(env)
    stored = verifier(env)
    injector = FaultInjector("killed after", at=write)
    with pytest.raises(Killed):
        adopt(env, *IMPORT, injector=injector)
    env.settle()
    assert env.status().reason == ("Ready" if write == 3 else "Conflict")
    assert has_access(env, owner)
    assert_adopted(env, *IMPORT)
    assert verifier(env) == stored
    assert env.credential().version == 1


@pytest.mark.exhaustive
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
def test_printed_sql_unblocks_import(env, statement, problem):
    owner = create_unmanaged(env, granted=False)
    use = application(env, owner, env.name)
    env.as_superuser(statement)
    output = assert_refused(env, *IMPORT)
    assert problem in output
    follow_advice(env, output)
    use()
    assert_adopted(env, *IMPORT)
    use()


@pytest.mark.exhaustive
def test_one_run_reports_everything_and_both_applications_of_an_owner_keep_working(env):
    owner = create_unmanaged(env, granted=False)
    others = [f"{env.name}_{n}" for n in (1, 2)]
    env.as_superuser(*(f"CREATE DATABASE {other} OWNER {{me}}" for other in others))
    env.as_superuser("ALTER ROLE {me} CREATEDB")
    applications = [application(env, owner, each) for each in (env.name, *others)]
    env.annotate("shared", kind=INSTANCES, allowed_namespaces="team-b")
    output = assert_refused(env, *IMPORT)
    env.annotate("shared", kind=INSTANCES, allowed_namespaces=None)
    assert "does not accept new Tenants" in output
    assert "still share one credential" in output
    follow_advice(env, output)
    assert_adopted(env, *IMPORT)
    for use in applications:
        use()


@pytest.mark.variants("exhaustive")
@rows(
    ("name", "attribute"),
    {"invalid-name": ("App-{}", "NOCREATEROLE"), "administrator": ("admin_{}", "CREATEROLE")},
)
def test_previous_owner_keeps_working_after_the_printed_change_of_owner(env, name, attribute):
    previous = create_role(env, name.format(env.name))
    env.as_superuser(f'ALTER ROLE "{previous.name}" {attribute}')
    env.as_superuser(f'CREATE DATABASE {{me}} OWNER "{previous.name}"')
    use = application(env, previous, env.name)
    env.make_tenant()
    follow_advice(env, assert_refused(env))
    use()
    assert_adopted(env, "--apply=imported,credential")
    use()
    if attribute == "NOCREATEROLE":
        env.as_owner("INSERT INTO t DEFAULT VALUES")


@pytest.mark.exhaustive
def test_second_import_reports_the_access_that_the_first_preserved(env):
    wiki = create_unmanaged(env)
    env.name = billing = f"{wiki.name}billing"
    create_unmanaged(env)
    assert_adopted(env, *IMPORT)
    assert has_access(env, wiki)
    env.name = wiki.name
    output = assert_adopted(env, *IMPORT)
    assert f"REVOKE ALL ON DATABASE {billing} FROM {wiki.name}" in output
    follow_advice(env, output)
    assert has_access(env, wiki)
    output = assert_adopted(env)
    assert "REVOKE" not in output
    env.name = billing
    assert not has_access(env, wiki)


def test_printed_rename_makes_a_database_with_a_hyphen_importable(env):
    owner = create_role(env, f"{env.name}_app")
    name = f"{env.name}-app"
    env.as_superuser(f'CREATE DATABASE "{name}" OWNER {owner.name}')
    env.as_superuser(f"GRANT {owner.name} TO {env.postgres.admin.name} WITH ADMIN OPTION")
    application(env, owner, name)
    env.name = name
    env.make_tenant()
    env.settle()
    message = env.ready()["message"]
    assert "creates an empty database" in message
    assert message.endswith("docs/operate/import.md#a-database-with-an-invalid-name")
    title = "A database with an invalid name"
    (rename,) = re.findall("`(ALTER .*?)`", section(page_with_heading(title), title))
    env.as_superuser(rename.replace("my-app", name).replace("my_app", owner.name))
    env.edit(database=owner.name, loginRole=owner.name)
    assert_adopted(env, *IMPORT)
    env.as_owner("INSERT INTO t DEFAULT VALUES", database=owner.name)


SET_PASSWORD = f"ALTER ROLE {{me}} PASSWORD '{PASSWORD}'"
MD5 = f"SET password_encryption = md5; {SET_PASSWORD}"


@pytest.mark.exhaustive
@rows(
    ("statement", "problem"),
    {
        "wrong-password": ("ALTER ROLE {me} PASSWORD 'other'", "was not verified"),
        "md5-rule": (f"GRANT hashed TO {{me}}; {MD5}", "has an md5 password"),
        "md5-verifier": (MD5, "stored as md5"),
        "iterations": (f"SET scram_iterations = 5000; {SET_PASSWORD}", "5000 iterations"),
        "trust": ("GRANT trusted TO {me}", "scram-sha-256 in pg_hba.conf"),
        "reject": ("GRANT rejected TO {me}", INVALID_AUTHORIZATION),
        "other-owner": ("ALTER ROLE {me} RENAME TO {aside}", "spec.loginRole: aside_"),
        "other-owners-attribute": (
            "ALTER ROLE {me} CREATEDB; ALTER ROLE {me} RENAME TO {aside}",
            "attribute CREATEDB",
        ),
    },
)
def test_import_rejects_unsupported_layout(env, statement, problem):
    create_unmanaged(env, granted=False)
    env.as_superuser(statement)
    output = assert_refused(env, *IMPORT)
    assert problem in output


@pytest.mark.exhaustive
def test_md5_password_is_imported_after_the_advised_command(env):
    create_unmanaged(env, granted=False)
    env.as_superuser(f"GRANT hashed TO {{me}}; {MD5}")
    output = assert_refused(env, *IMPORT)
    for command in commands_in(output):
        typed = f"{PASSWORD}\n" * 2 if "\\password" in command else ""
        psql(env.postgres, f"SET password_encryption = md5;\n{command}\n{typed}")
    assert_adopted(env, *IMPORT)


@pytest.mark.exhaustive
def test_owner_group_gets_password_and_members_keep_access(env):
    create_unmanaged(env)
    member = create_role(env, f"{env.name}_a")  # resembles a rotation slot
    env.as_superuser(
        'ALTER ROLE {me} NOLOGIN PASSWORD NULL; ALTER ROLE {me} RENAME TO "app-group"',
        f'GRANT "app-group" TO {member.name}; ALTER ROLE {member.name} SET role = "app-group"',
    )
    use = application(env, member, env.name)
    follow_advice(env, assert_refused(env))
    output = assert_refused(env, *IMPORT)
    assert "is NOLOGIN" in output
    output = assert_adopted(env, "--apply=imported,credential")
    assert f"unmanaged: {member.name!r}" in output
    use()


def test_locked_owner_is_advised_to_keep_its_password(env):
    owner = create_unmanaged(env)
    env.as_superuser("ALTER ROLE {me} NOLOGIN")
    follow_advice(env, assert_refused(env, *IMPORT))
    assert_adopted(env, *IMPORT)
    assert env.owner_credentials() == owner


@pytest.mark.exhaustive
def test_import_checks_instance_policy_and_extensions(env):
    owner = create_unmanaged(env, extensions=["pageinspect"])
    env.as_superuser("ALTER ROLE {me} BYPASSRLS")
    env.annotate("shared", kind=INSTANCES, allowed_namespaces="team-b")
    first = assert_refused(env, *IMPORT)
    policy = {"connection_limit": "2", "allowed_role_attributes": f"{env.name}=BYPASSRLS"}
    env.annotate("shared", kind=INSTANCES, allowed_namespaces=None, **policy)
    with env.session(owner), env.session(owner):
        second = assert_refused(env, *IMPORT)
    env.annotate("shared", kind=INSTANCES, **dict.fromkeys(policy))
    assert "does not accept new Tenants" in first
    assert "would be limited to 2" in second
    assert 'CREATE EXTENSION "pageinspect"' in second
    assert "BYPASSRLS" not in second


@pytest.mark.exhaustive
def test_apply_fails_when_it_changes_nothing(env):
    create_unmanaged(env)
    output = assert_refused(env, "--apply=imported")
    assert "--apply lacks credential" in output
    env.reset()
    env.create_ready_tenant()
    output = assert_refused(env, "--apply=credential")
    assert "changed nothing" in output
    output = assert_refused(env, *IMPORT)
    assert "the database is registered" in output


def test_legacy_adoption_steps_still_import(env):
    create_unmanaged(env)
    reader = create_role(env, "reader")
    assert_adopted(env, "--apply=restored,credential")
    assert has_access(env, reader)
    assert env.query_column(COMMENT, env.name) == ["invoices"]


@pytest.mark.exhaustive
def test_restored_database_gets_import_preflight(env):
    env.create_ready_tenant()
    granted = create_role(env, "has_grant")
    unrelated = create_role(env, "unrelated")
    env.as_superuser("DROP DATABASE {me}", "DROP ROLE {me}; CREATE ROLE {me} LOGIN")
    env.as_superuser("CREATE DATABASE {me} OWNER {me}")
    env.as_superuser("GRANT USAGE ON SCHEMA public TO has_grant", database=env.name)
    follow_advice(env, assert_refused(env, "--apply=restored"))
    output = assert_adopted(env, "--apply=restored")
    assert "'unrelated' (relies on PUBLIC) loses" in output
    assert has_access(env, granted)
    assert not has_access(env, unrelated)


@pytest.mark.exhaustive
def test_adopted_retained_database_keeps_verifier(env):
    env.create_ready_tenant(deletionPolicy="Retain")
    stored = verifier(env)
    for _ in range(2):
        env.delete()
        env.settle()
        env.make_tenant()
        assert_adopted(env, "--apply=retained")
        assert verifier(env) == stored


@pytest.mark.exhaustive
def test_imported_credential_rotates(env):
    owner = create_unmanaged(env)
    assert_adopted(env, *IMPORT)
    account = Account(env)
    first = account.start()
    assert account.works(first)
    assert account.works(owner)
    second = account.next_interval()
    assert account.works(second)
    assert not account.works(owner)
    env.as_superuser("DROP DATABASE {me}")
    env.annotate(rotate_every=None)
    assert_adopted(env, "--apply=lost")
