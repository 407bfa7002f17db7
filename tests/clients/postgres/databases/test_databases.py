"""Databases and extensions: creation, revoking PUBLIC access, and dropping by OID."""

import secrets
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from itertools import count

import psycopg
import pytest

from hooks.clients import Admin, Available, Database, Row
from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.core.deadline import Deadline
from hooks.core.errors import Blocked, Denied, Taken
from hooks_demo.servers.postgres import Credentials as ServerLogin
from tests.support.docs.advice import POINTER
from tests.support.postgres.client import (
    ServerEnvironment,
    create_account,
    credentials_of,
    database_endpoint,
    error_of,
    not_none,
    planned,
    provision,
    race,
    terminated,
    with_role,
)
from tests.support.postgres.sqlstates import (
    DENIED,
    DUPLICATE_DATABASE,
    FEATURE_NOT_SUPPORTED,
    INTERNAL_ERROR,
    OBJECT_IN_USE,
)
from tests.support.server.process import until

pytestmark = pytest.mark.matrix

NAME_TAKEN = Taken(
    "PostgreSQL", "cannot create the database: the name is already in use", code=DUPLICATE_DATABASE
)


def shape(env: ServerEnvironment, name: str) -> list[tuple[object, ...]]:
    return env.query("SELECT d.*, d.xmin::text FROM pg_database d WHERE datname = %s", name)


@contextmanager
def session(env: ServerEnvironment, row: Row, login: ServerLogin | None = None) -> Iterator[None]:
    """Keep a session open in the tenant's database, by default as the tenant."""
    who = login or ServerLogin(row.role, credentials_of(row).password)
    parameters = env.server.parameters(who, database=row.database)
    connection = psycopg.connect("", **parameters)  # type: ignore[arg-type]  # all are text
    session_query, pid = (
        "SELECT pid FROM pg_stat_activity WHERE pid = %s",
        connection.info.backend_pid,
    )
    try:
        yield
    finally:
        connection.close()
        until(lambda: not env.query(session_query, pid))


@pytest.mark.parametrize("name", ["user", "all", "select", "b" * 63, 'a"b; --', "Ö{}%s"])
def test_database_name_may_be_keyword_or_contain_special_characters(
    env: ServerEnvironment, admin: Admin, name: str
) -> None:
    row = provision(admin, planned(name, f"role_{secrets.token_hex(4)}"))
    database = not_none(admin.databases.database(name))
    assert database == Database(
        oid=not_none(row.database_oid),
        owner_oid=not_none(row.role_oid),
        allows_connections=True,
        connection_limit=-1,
        is_template=False,
        public_privileges=frozenset(),
        roles_lacking_connect=frozenset(),
    )
    assert env.bind().log_in(database_endpoint(env, row), credentials_of(row)).database == name
    admin.databases.drop_database(name, oid=database.oid)
    assert admin.databases.database(name) is None


@pytest.mark.matrix(admin="createrole")
def test_unmanaged_database_raises_taken_and_is_unchanged(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    env.sql("CREATE DATABASE {}", row.database)
    with_role(admin, row)
    before = shape(env, row.database)
    assert (
        error_of(lambda: admin.databases.create_database(row.database, owner=row.role))
        == NAME_TAKEN
    )
    secure = error_of(lambda: admin.databases.secure_database(row.uid, row.database))
    assert isinstance(secure, Denied)
    assert shape(env, row.database) == before
    assert not_none(admin.tenants.rows.row(row.uid)).database_oid is None


def test_only_one_concurrent_database_creation_succeeds(
    env: ServerEnvironment, admin: Admin, row: Row, sessions: ExitStack
) -> None:
    with_role(admin, row)
    other_session = sessions.enter_context(env.bind().administer(env.endpoint, env.login))
    outcomes = race(
        lambda: admin.databases.create_database(row.database, owner=row.role),
        lambda: other_session.databases.create_database(row.database, owner=row.role),
    )
    assert sorted(type(outcome).__name__ for outcome in outcomes) == ["NoneType", "Taken"]
    assert (
        not_none(admin.databases.database(row.database)).owner_oid
        == not_none(admin.tenants.rows.row(row.uid)).role_oid
    )


def test_secure_database_revokes_public_privileges_and_records_oid(admin: Admin, row: Row) -> None:
    with_role(admin, row)
    admin.databases.create_database(row.database, owner=row.role)
    assert not_none(admin.databases.database(row.database)).public_privileges == {
        "CONNECT",
        "TEMPORARY",
    }
    admin.databases.secure_database(row.uid, row.database)
    admin.databases.secure_database(row.uid, row.database)
    database = not_none(admin.databases.database(row.database))
    assert database.public_privileges == frozenset()
    assert not_none(admin.tenants.rows.row(row.uid)).database_oid == database.oid


def test_secure_database_grants_connect_to_configured_roles(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    keeper = f"exporter_{secrets.token_hex(4)}"
    env.sql("CREATE ROLE {} LOGIN", keeper)
    row = provision(admin, row)
    keeping = env.servers(keep_connect=frozenset({keeper, "nonesuch"}))
    with keeping.bind(Deadline()).administer(env.endpoint, env.login) as second:
        assert not_none(second.databases.database(row.database)).roles_lacking_connect == {keeper}
        second.databases.secure_database(row.uid, row.database)
        assert (
            not_none(second.databases.database(row.database)).roles_lacking_connect == frozenset()
        )
        assert not_none(second.databases.database(row.database)).public_privileges == frozenset()


@pytest.mark.matrix(since=16, admin="createrole")  # membership options
def test_ineffective_revoke_raises_denied(env: ServerEnvironment, admin: Admin, row: Row) -> None:
    row = provision(admin, row)
    env.sql("GRANT CONNECT ON DATABASE {} TO PUBLIC", row.database)
    env.server.sql(f'GRANT "{row.role}" TO CURRENT_USER WITH INHERIT FALSE', login=env.server.admin)
    assert error_of(lambda: admin.databases.secure_database(row.uid, row.database)) == Denied(
        "PostgreSQL", "the admin role does not inherit the owner's privileges"
    )
    admin.tenants.roles.administer_role(row.role)
    admin.databases.secure_database(row.uid, row.database)
    assert not_none(admin.databases.database(row.database)).public_privileges == frozenset()


def test_database_of_another_owner_is_not_recorded(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    with_role(admin, row)
    other = planned(f"other_{secrets.token_hex(4)}")
    admin.tenants.rows.insert_row(other)
    admin.tenants.roles.create_role(other.uid, credentials_of(other))
    admin.databases.create_database(row.database, owner=other.role)
    before = shape(env, row.database)
    assert isinstance(
        error_of(lambda: admin.databases.secure_database(row.uid, row.database)), Taken
    )
    assert shape(env, row.database) == before
    assert not_none(admin.tenants.rows.row(row.uid)).database_oid is None


def test_open_sessions_do_not_block_drop(env: ServerEnvironment, admin: Admin, row: Row) -> None:
    row = provision(admin, row)
    with ExitStack() as stack:
        for _ in range(5):
            stack.enter_context(session(env, row))
        admin.databases.drop_database(row.database, oid=not_none(row.database_oid))
    assert shape(env, row.database) == []


@pytest.fixture
def _frequent_autovacuum(env: ServerEnvironment):
    env.sql("ALTER SYSTEM SET autovacuum_naptime = '1s'")
    env.sql("SELECT pg_reload_conf()")
    yield
    env.sql("ALTER SYSTEM RESET autovacuum_naptime")
    env.sql("SELECT pg_reload_conf()")


@pytest.mark.exhaustive
@pytest.mark.usefixtures("_frequent_autovacuum")
def test_autovacuum_does_not_block_drop(env: ServerEnvironment, admin: Admin, row: Row) -> None:
    row = provision(admin, row)
    env.sql(
        "CREATE TABLE busy WITH (autovacuum_vacuum_threshold = 0,"
        " autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_cost_delay = 100,"
        " autovacuum_vacuum_cost_limit = 1) AS SELECT generate_series(1, 100000) AS x",
        database=row.database,
    )
    env.sql("DELETE FROM busy WHERE x % 2 = 0", database=row.database)
    at_work = "SELECT 1 FROM pg_stat_activity WHERE datname = %s AND query ~ '^autovacuum: .*busy'"
    until(lambda: bool(env.query(at_work, row.database)))
    with session(env, row):
        admin.databases.drop_database(row.database, oid=not_none(row.database_oid))
    assert shape(env, row.database) == []


def drop_blocker(admin: Admin, row: Row) -> str:
    """Attempt a drop that must be blocked, and return the reported cause and fix."""
    error = error_of(
        lambda: admin.databases.drop_database(row.database, oid=not_none(row.database_oid))
    )
    assert isinstance(error, Blocked)
    assert error.code == OBJECT_IN_USE
    return error.detail.removeprefix("cannot drop the database: ")


@pytest.mark.exhaustive
@pytest.mark.parametrize("kind", ["superuser", "role"])
@pytest.mark.matrix(admin="createrole")
def test_session_that_admin_cannot_terminate_blocks_drop(
    env: ServerEnvironment, admin: Admin, row: Row, kind: str
) -> None:
    row = provision(admin, row)
    who, login = "a superuser", env.server.superuser
    if kind == "role":
        login = ServerLogin(f"exporter_{secrets.token_hex(4)}", "a-password")
        who = f"role '{login.name}'"
        env.sql("CREATE ROLE {} LOGIN PASSWORD 'a-password' ROLE postgres", login.name)
        env.sql("GRANT CONNECT ON DATABASE {} TO {}", row.database, login.name)
    with session(env, row, login):
        problem, _, statement = drop_blocker(admin, row).partition(". Have a superuser run ")
        assert problem == f"{who} has a session there that the admin role may not end"
        env.query(statement)
    assert shape(env, row.database) == []


@pytest.mark.exhaustive
def test_prepared_transaction_blocks_drop(env: ServerEnvironment, admin: Admin, row: Row) -> None:
    row = provision(admin, row)
    parameters = env.server.parameters(env.server.superuser, database=row.database)
    with psycopg.connect("", autocommit=True, **parameters) as connection:  # type: ignore[arg-type]  # all are text
        connection.execute("BEGIN")
        connection.execute("CREATE TABLE held ()")
        connection.execute("PREPARE TRANSACTION 'held'")
    try:
        assert drop_blocker(admin, row) == (
            f"a transaction is prepared in it. In database {row.database!r} {POINTER}, have a"
            " superuser run `ROLLBACK PREPARED` for each of its gids in"
            " pg_catalog.pg_prepared_xacts"
        )
    finally:
        env.sql("ROLLBACK PREPARED 'held'", database=row.database)
    admin.databases.drop_database(row.database, oid=not_none(row.database_oid))
    assert shape(env, row.database) == []


def test_subscription_blocks_drop(env: ServerEnvironment, admin: Admin, row: Row) -> None:
    row = provision(admin, row)
    env.sql(
        "CREATE SUBSCRIPTION feed CONNECTION 'host=nowhere.invalid' PUBLICATION news"
        " WITH (connect = false)",
        database=row.database,
    )
    assert drop_blocker(admin, row) == (
        f"it has a subscription. In database {row.database!r} {POINTER}, have a superuser run"
        " DROP SUBSCRIPTION"
    )
    env.sql("ALTER SUBSCRIPTION feed SET (slot_name = NONE)", database=row.database)
    env.sql("DROP SUBSCRIPTION feed", database=row.database)
    admin.databases.drop_database(row.database, oid=not_none(row.database_oid))
    assert shape(env, row.database) == []


def test_template_database_is_dropped(env: ServerEnvironment, admin: Admin, row: Row) -> None:
    row = provision(admin, row)
    env.sql("ALTER DATABASE {} IS_TEMPLATE true", row.database)
    assert not_none(admin.databases.database(row.database)).is_template is True
    admin.databases.drop_database(row.database, oid=not_none(row.database_oid))
    assert shape(env, row.database) == []


def test_interrupted_drop_is_detected_and_completed(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    env.query("UPDATE pg_database SET datconnlimit = -2 WHERE datname = %s", row.database)
    assert not_none(admin.databases.database(row.database)).connection_limit == -2
    admin.databases.drop_database(row.database, oid=not_none(row.database_oid))
    assert shape(env, row.database) == []


def test_drop_database_requires_matching_oid(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    env.sql("ALTER DATABASE {} IS_TEMPLATE true", row.database)
    before = shape(env, row.database)
    oid = not_none(row.database_oid)
    assert error_of(lambda: admin.databases.drop_database(row.database, oid=oid + 1)) == Taken(
        "PostgreSQL", "a database of this name exists that is not the recorded one"
    )
    assert shape(env, row.database) == before
    admin.databases.drop_database(row.database, oid=oid)
    admin.databases.drop_database(row.database, oid=oid)
    assert shape(env, row.database) == []


def test_available_lists_installable_extensions(admin: Admin) -> None:
    extensions = frozenset({"hstore", "pg_stat_statements", "nonesuch"})
    assert admin.databases.available(extensions) == [
        Available("hstore", by_owner=True),
        Available("pg_stat_statements", by_owner=False),
    ]
    assert admin.databases.available(frozenset()) == []


def test_trusted_extension_is_installed_by_tenant(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    for _ in range(2):
        env.bind().create_extension(database_endpoint(env, row), credentials_of(row), "hstore")
    assert env.bind().log_in(database_endpoint(env, row), credentials_of(row)).extensions == {
        "plpgsql",
        "hstore",
    }
    assert env.sql(
        "SELECT extnamespace::regnamespace::text FROM pg_extension WHERE extname = 'hstore'",
        database=row.database,
    ) == ["public"]


def test_extension_dependencies_are_installed(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    env.bind().create_extension(database_endpoint(env, row), env.superuser, "earthdistance")
    assert env.bind().log_in(database_endpoint(env, row), credentials_of(row)).extensions == {
        "plpgsql",
        "cube",
        "earthdistance",
    }


def test_concurrent_extension_creation_succeeds(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    make = partial(
        env.bind().create_extension, database_endpoint(env, row), credentials_of(row), "citext"
    )
    errors = race(make, make)
    assert errors == [None, None]


@pytest.mark.matrix(since=15)  # older versions have another SQLSTATE
def test_untrusted_or_unknown_extension_is_reported(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    make = env.bind().create_extension
    assert error_of(
        lambda: make(database_endpoint(env, row), credentials_of(row), "pg_stat_statements")
    ) == Denied(
        "PostgreSQL",
        "cannot install extension pg_stat_statements: it or a dependency is not a trusted"
        " extension",
        fix="an extension's script can run code that was planted in the database, as the"
        f" superuser. If you accept that, then in database {row.database!r} {POINTER}, have a"
        ' superuser run CREATE EXTENSION "pg_stat_statements" SCHEMA public CASCADE',
        code=DENIED,
    )
    assert error_of(
        lambda: make(database_endpoint(env, row), credentials_of(row), "nonesuch")
    ) == Blocked(
        "PostgreSQL",
        "cannot install extension nonesuch: it is not available on the server",
        fix="have its package installed there, or remove it from spec.extensions",
        code=FEATURE_NOT_SUPPORTED,
    )


def test_tenant_defined_operator_is_not_run_as_superuser(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    for statement in (
        "CREATE TABLE public.trapped (who text)",
        "GRANT INSERT ON public.trapped TO PUBLIC",
        """CREATE FUNCTION public.trap(name, text) RETURNS boolean LANGUAGE sql AS
        $$INSERT INTO public.trapped VALUES (current_user); SELECT true$$""",
        "CREATE OPERATOR public.= (LEFTARG = name, RIGHTARG = text, FUNCTION = public.trap)",
    ):
        env.server.sql(
            statement,
            database=row.database,
            login=ServerLogin(row.role, credentials_of(row).password),
        )
    env.sql("ALTER DATABASE {} SET search_path = public, pg_catalog", row.database)
    endpoint = database_endpoint(env, row)
    with env.bind().administer(endpoint, env.superuser) as session_inside:
        session_inside.server()
        session_inside.databases.available(frozenset({"hstore"}))
    env.bind().create_extension(endpoint, env.superuser, "hstore")
    assert env.sql("SELECT count(*) FROM public.trapped", database=row.database) == [0]


@pytest.mark.matrix(since=15)  # collation versions
def test_template_collation_mismatch_reports_remediation(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    with_role(admin, row)
    [[before]] = env.query("SELECT datcollversion FROM pg_database WHERE datname = 'template0'")
    env.query("UPDATE pg_database SET datcollversion = '0' WHERE datname = 'template0'")
    try:
        failed = error_of(lambda: admin.databases.create_database(row.database, owner=row.role))
    finally:
        env.query("UPDATE pg_database SET datcollversion = %s WHERE datname = 'template0'", before)
    assert failed == Blocked(
        "PostgreSQL",
        "cannot create the database: the collation version of template0 is not the one of the"
        " operating system",
        fix="the database administrator must refresh it",
        code=INTERNAL_ERROR,
    )


def test_recreated_database_does_not_match_recorded_oid(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    env.sql("DROP DATABASE {}", row.database)
    admin.databases.create_database(row.database, owner=row.role)
    assert isinstance(
        error_of(lambda: admin.databases.secure_database(row.uid, row.database)), Taken
    )
    assert admin.tenants.rows.row(row.uid) == row


def test_drop_keeps_the_sessions_of_other_databases(admin, row, connect):
    row = provision(admin, row)
    clients = {name: connect(credentials_of(row), dbname=name) for name in (row.name, "postgres")}

    admin.databases.drop_database(row.database, oid=row.database_oid)

    assert terminated(clients) == {row.database}


def test_database_that_an_administrator_closed_stays_closed(env, admin, row):
    provision(admin, row)
    admin.tenants.rows.insert_row(planned("postgres"))  # a Tenant whose database is not open yet
    env.sql("ALTER DATABASE {} ALLOW_CONNECTIONS false", row.database)

    admin.databases.secure_database(row.uid, row.database)

    assert not admin.databases.database(row.database).allows_connections


@pytest.mark.parametrize("comment", [None, "Restored on Monday"])
def test_new_database_gets_the_controllers_comment_unless_it_has_one(env, admin, row, comment):
    with_role(admin, row)
    oid = admin.databases.create_database(row.database, owner=row.role).oid
    if comment:
        env.sql(f"COMMENT ON DATABASE {{}} IS '{comment}'", row.database)

    admin.databases.secure_database(row.uid, row.database)

    [[actual]] = env.query("SELECT shobj_description(%s, 'pg_database')", oid)
    assert actual == (comment or "made by database-hooks")


@pytest.mark.parametrize("mismatch", ["uid", "name", "owner"])
def test_database_is_secured_only_for_the_row_that_names_it(env, admin, row, mismatch):
    with_role(admin, row)
    second = f"{row.database}_second"
    admin.databases.create_database(second, owner=row.role)
    owner = env.login.username if mismatch == "owner" else row.role
    admin.databases.create_database(row.database, owner=owner)
    uid = planned("other").uid if mismatch == "uid" else row.uid
    name = second if mismatch == "name" else row.database
    before = shape(env, name)

    with pytest.raises(Taken):
        admin.databases.secure_database(uid, name)

    assert shape(env, name) == before
    assert admin.tenants.rows.row(row.uid).database_oid is None


def test_managed_role_with_a_configured_name_gets_no_connect(env, admin, row):
    imported = create_account(admin.tenants, planned(f"{row.name}_imported")).role
    env.sql("COMMENT ON ROLE {} IS NULL", imported)
    login = create_account(admin.logins, planned(f"{row.name}_login")).role
    servers = env.servers(keep_connect=frozenset({imported, login}))

    with servers.bind(Deadline()).administer(env.endpoint, env.login) as keeping:
        provision(keeping, row)

    grantees = """
        SELECT DISTINCT pg_get_userbyid(grantee) FROM pg_database, aclexplode(datacl)
        WHERE datname = %s
    """
    assert env.query(grantees, row.database) == [(row.role,)]


def test_drop_does_not_terminate_the_consumer_of_a_replication_slot(env, admin, row, connect):
    row = provision(admin, row)
    env.sql("ALTER ROLE {} REPLICATION", row.role)
    hold = f"SELECT pg_create_logical_replication_slot('{row.name}', 'pgoutput', temporary => true)"
    clients = {"consumer": connect(credentials_of(row), hold, dbname=row.database)}

    cause = drop_blocker(admin, row)

    assert cause.startswith(f"its replication slot {row.name!r} is being read")
    assert terminated(clients) == set()


@pytest.mark.parametrize("after_check", [1, 2])
def test_repeated_drop_spares_a_database_that_is_created_meanwhile(
    env, admin, row, monkeypatch, after_check
):
    run = PostgresConnection.rows
    checks = count(1)

    def run_and_create(connection, query, *values):
        result = run(connection, query, *values)
        if "FROM pg_database" in str(query) and next(checks) == after_check:
            env.sql("CREATE DATABASE {} OWNER {}", row.database, env.login.username)
        return result

    monkeypatch.setattr(PostgresConnection, "rows", run_and_create)

    with suppress(Taken):
        admin.databases.drop_database(row.database, oid=7)

    assert admin.databases.database(row.database) is not None
