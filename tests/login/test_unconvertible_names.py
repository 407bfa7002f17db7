"""A name that does not convert to UTF-8 holds up no narrowing, new login or deletion."""

import io
import json
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace

import psycopg
import pytest

from hooks.clients import Access, Credentials
from hooks.clients.instances import endpoint_of
from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.connecting.idle import IdleSessions
from hooks.clients.postgres.privileges import catalog, owner
from hooks.commands import why
from hooks.commands.why import json_output
from hooks.serving import telemetry
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.privileges import (
    EXCESS,
    IN_SYNC,
    MISSING,
    allowed,
    assert_ready_with,
    close_public_schema,
    columns,
    entry,
    functions,
    match_of,
    set_access,
)
from tests.support.accounts.role_settings import assert_idle
from tests.support.accounts.rotation import Account
from tests.support.accounts.transactions import is_alive, terminations
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED
from tests.support.server.process import restored_logging
from tests.support.tables import rows

pytestmark = pytest.mark.exhaustive

ENCODINGS = {
    "SQL_ASCII": (b"\xf6", "é"),
    "WIN1252": (b"\x81", "é"),
    "EUC_JP": (b"\xf5\xa1", "語"),
    "EUC_TW": (b"\xfe\xfe", "語"),  # Python has no codec for it
}
"""A character that is valid in each encoding and does not convert, and a letter that does."""

# Each has the name {odd}, and where that is possible, a privilege of the role {login}.
OBJECTS = {
    "table": "CREATE TABLE {odd} (id int)",
    "schema": "CREATE SCHEMA {odd}; CREATE TABLE {odd}.inside (id serial)",
    "column": "CREATE TABLE wide ({odd} int); GRANT UPDATE ({odd}) ON wide TO {login}",
    "sequence": "CREATE SEQUENCE {odd}",
    "function": "CREATE FUNCTION {odd}() RETURNS int LANGUAGE sql AS 'SELECT 1';"
    " GRANT EXECUTE ON FUNCTION {odd} TO {login}",
    "type": "CREATE TYPE {odd} AS ENUM (); GRANT USAGE ON TYPE {odd} TO {login}",
    "constraint": "CREATE FUNCTION ok(int) RETURNS bool LANGUAGE sql AS 'SELECT true';"
    " CREATE TABLE checked (id int CONSTRAINT {odd} CHECK (ok(id)))",
    "policy": "CREATE POLICY {odd} ON orders TO {login} USING (true);"
    " CREATE TABLE shared (); CREATE POLICY {odd} ON shared TO {login}, CURRENT_USER USING (true)",
}

READ, WRITE = "TABLE orders", "INSERT INTO orders VALUES (1)"
READ_ODD, WRITE_ODD = "TABLE {odd}", "INSERT INTO {odd} VALUES (1)"
WRITABLE = """
    SELECT count(*) FROM pg_class WHERE relkind IN ('r', 'S') AND oid >= 16384
        AND CASE relkind WHEN 'S' THEN has_sequence_privilege(%s, oid, 'UPDATE')
            ELSE has_any_column_privilege(%s, oid, 'UPDATE') END
"""


@dataclass
class Database:
    """The database of a Ready Tenant, and clients whose bytes the server does not convert."""

    env: TenantEnvironment
    stack: ExitStack
    character: bytes
    letter: str

    @property
    def login(self):
        return f"{self.env.name}_reader"

    def connect(self, credentials):
        session = self.stack.enter_context(self.env.session(credentials))
        self.stack.callback(session.close)  # without a commit, because it may have been terminated
        session.execute("SET client_encoding = SQL_ASCII")
        return session

    def fill_in(self, statement):
        odd = b'"a' + self.character + rb""" ""' \ \xf6 %s {} $$" """
        return statement.encode().replace(b"{login}", self.login.encode()).replace(b"{odd}", odd)

    def as_owner(self, *statements):
        session = self.connect(self.env.owner_credentials())
        for statement in statements:
            session.execute(self.fill_in(statement))
        session.close()

    def begin(self, statement):
        session = self.connect(self.env.credentials_of("reader"))
        session.execute(self.fill_in(f"BEGIN; {statement}"))
        return session

    def attempt(self, statement):
        """Run a statement as the login; return SUCCEEDED or DENIED."""
        try:
            self.begin(statement).close()
        except psycopg.errors.InsufficientPrivilege:
            return DENIED
        return SUCCEEDED

    @contextmanager
    def owner_session(self):
        """Open a new session of the controller, to change the login's privileges."""
        env = self.env
        postgres = env.services().postgres
        endpoint = endpoint_of(env.get(INSTANCES, "shared"))
        admin_role = Credentials(env.postgres.admin.name, env.postgres.admin.password)
        credentials = env.credential().credentials
        with postgres.administer(endpoint, admin_role) as admin:
            inside = replace(endpoint, database=env.name)
            with postgres.owner(inside, credentials, self.login, admin.blockers) as session:
                yield session

    def count_writable(self):
        return self.env.query_column(WRITABLE, self.login, self.login, database=self.env.name)[0]


@pytest.fixture
def env(shared_env, monkeypatch):
    monkeypatch.setenv("PGCLIENTENCODING", "UTF8")
    monkeypatch.setattr(owner, "_GRACE_SECONDS", 0.01)
    shared_env.reset()
    return shared_env


@pytest.fixture
def encoding():
    return "SQL_ASCII"


@pytest.fixture
def database(env, encoding):
    env.make_tenant(deletionPolicy="Delete")
    env.annotate(encoding=encoding, locale="C")
    env.settle()
    close_public_schema(env)
    env.as_owner("CREATE TABLE orders (id int)")
    with ExitStack() as stack:
        yield Database(env, stack, *ENCODINGS.get(encoding, ENCODINGS["SQL_ASCII"]))


@pytest.fixture
def raw_sessions(monkeypatch):
    """The controller's connections that have changed their encoding."""
    found = []
    run = PostgresConnection.rows

    def run_and_record(connection, *arguments):
        result = run(connection, *arguments)
        is_raw = connection.info.parameter_status("client_encoding") != "UTF8"
        if is_raw and connection not in found:
            found.append(connection)
        return result

    monkeypatch.setattr(PostgresConnection, "rows", run_and_record)
    return found


EVERY_ENCODING = pytest.mark.parametrize("encoding", ENCODINGS)


@pytest.mark.variants("release", keep="SQL_ASCII")
@pytest.mark.parametrize("encoding", ["SQL_ASCII", "WIN1252", "EUC_JP"])
@rows("create", OBJECTS)
def test_login_is_narrowed_created_and_deleted_beside_such_an_object(env, database, create):
    env.create_ready_login(access="ReadWrite")
    database.as_owner(create)
    writer = database.begin(WRITE)

    set_access(env, "ReadOnly")
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, READ, WRITE) == [READ]
    assert database.count_writable() == 0
    assert not is_alive(writer)

    set_access(env, [entry("public", "orders", access="ReadWrite")], functionGrants=[])
    assert_ready_with(env, IN_SYNC)
    assert database.count_writable() == 1

    env.create_ready_login("worker", access="ReadWrite")
    env.delete_login("worker")
    env.delete_login()
    assert env.login_resources() == set()


@pytest.mark.matrix
@EVERY_ENCODING
def test_such_a_table_is_granted_and_revoked_also_in_an_open_transaction(env, database):
    database.as_owner(OBJECTS["table"])
    env.create_ready_login(access="ReadWrite")
    writer = database.begin(WRITE_ODD)

    set_access(env, "ReadOnly")

    assert_ready_with(env, IN_SYNC)
    assert not is_alive(writer)
    assert database.attempt(WRITE_ODD) == DENIED
    assert database.attempt(READ_ODD) == SUCCEEDED
    assert_idle(Account(env, "reader"))


@EVERY_ENCODING
def test_custom_login_keeps_its_listed_objects_outside_ascii(env, database):
    name = database.letter
    env.as_owner(
        f'CREATE SCHEMA "{name}"; CREATE TABLE "{name}"."{name}" ()',
        f'CREATE TABLE "{name}".wide ("{name}" int, hidden int)',
        f'CREATE FUNCTION "{name}"."{name}"() RETURNS int LANGUAGE sql AS $$SELECT 1$$',
        f'REVOKE EXECUTE ON FUNCTION "{name}"."{name}" FROM PUBLIC',
    )
    listed = [
        f'TABLE "{name}"."{name}"',
        f'SELECT "{name}" FROM "{name}".wide',  # noqa: S608
        f'SELECT "{name}"."{name}"()',
    ]
    lists = {
        "columnGrants": [columns(name, "wide", name)],
        "functionGrants": [functions(name, name)],
    }
    env.create_ready_login(access="Custom", grants=[entry(name, name), entry("public")], **lists)
    database.as_owner(OBJECTS["table"])
    reader = env.session(env.credentials_of("reader"))
    innocent = database.stack.enter_context(reader)
    innocent.execute(f"BEGIN; {'; '.join(listed)}")
    holder = database.begin(READ_ODD)

    set_access(env, [entry(name, name), entry("public", "😀", "orders", f"{name}😀")], **lists)

    assert_ready_with(env, MISSING)
    assert match_of(env).endswith(f'do not exist: table "public"."😀"; table "public"."{name}😀"')
    assert allowed(env, *listed, READ, f'TABLE "{name}".wide') == [*listed, READ]
    assert database.attempt(READ_ODD) == DENIED
    assert is_alive(innocent)
    assert not is_alive(holder)


@pytest.mark.parametrize("encoding", ["WIN1252"])
def test_name_that_appears_during_a_change_leaves_the_others_spelled_right(
    env, database, monkeypatch
):
    env.as_owner('CREATE TABLE "é" (); CREATE TABLE "ü" ()')
    env.create_ready_login(access="ReadWrite")
    pending = [OBJECTS["table"], "GRANT ALL ON {odd} TO {login}"]
    read_acls = catalog.read_acls

    def read_and_create(*arguments, **options):
        privileges = read_acls(*arguments, **options)
        database.as_owner(*pending)
        pending.clear()
        return privileges

    monkeypatch.setattr(catalog, "read_acls", read_and_create)

    set_access(env, [entry("public", "é")])

    assert_ready_with(env, IN_SYNC)
    assert allowed(env, 'TABLE "é"', 'TABLE "ü"') == ['TABLE "é"']
    assert database.attempt(READ_ODD) == DENIED


def test_holder_of_such_a_table_is_found_by_a_session_that_has_read_nothing(env, database):
    database.as_owner(OBJECTS["table"])
    env.create_ready_login(access="ReadWrite")
    writer = database.begin(WRITE_ODD)
    role = database.login
    env.as_owner(f"REVOKE INSERT ON ALL TABLES IN SCHEMA public FROM {role}")
    earlier, access = Access.everywhere("ReadWrite"), Access.everywhere("ReadOnly")

    with database.owner_session() as session:
        session.end_holders(earlier, access, ())

    assert not is_alive(writer)


def test_need_of_a_table_is_reported_if_only_it_has_such_a_name(env, database):
    database.as_owner(
        "CREATE FUNCTION {odd}(int) RETURNS bool LANGUAGE sql AS 'SELECT true'",
        "REVOKE EXECUTE ON FUNCTION {odd} FROM PUBLIC",
        "ALTER TABLE orders ADD CONSTRAINT {odd} CHECK ({odd}(id))",
    )

    env.create_ready_login(access="ReadWrite")

    assert_ready_with(env, MISSING)
    assert r'EXECUTE on routine public."a\xf6 ' in match_of(env)


@pytest.mark.parametrize("encoding", ["UTF8"])
@pytest.mark.usefixtures("database")
def test_owner_of_a_table_can_have_such_a_name_in_a_utf8_database(env):
    env.create_ready_login(access="ReadWrite")
    env.as_superuser("CREATE DATABASE {aside} TEMPLATE template0 ENCODING LATIN1 LOCALE 'C'")
    env.as_superuser(f'CREATE ROLE "{env.name}ö"', database=f"aside_{env.name}")
    env.as_superuser(
        "CREATE TABLE others ()",
        "DO $$ BEGIN EXECUTE 'ALTER TABLE others OWNER TO '"
        " || (SELECT max(oid)::regrole FROM pg_roles); END $$",
        database=env.name,
    )

    try:
        set_access(env, "ReadOnly")
    finally:  # the role would fail the queries of other tests
        env.as_superuser("DROP TABLE others", database=env.name)
        env.as_superuser(f'DROP ROLE "{env.name}ö"', database=f"aside_{env.name}")

    assert allowed(env, READ, WRITE) == [READ]
    assert_ready_with(env, MISSING)


def test_no_first_list_of_functions_is_advised_that_would_revoke_such_a_one(env, database):
    env.create_ready_login(access="Custom", grants=[entry("public")])
    database.as_owner(OBJECTS["function"])

    env.settle_login()

    assert "Manual grants of EXECUTE are kept" in match_of(env)
    assert "spec.functionGrants" not in match_of(env)


def assert_is_text(value):
    """Assert that a value has the odd name, and no surrogate, either raw or as an escape."""
    text = json.dumps(value, ensure_ascii=False)
    assert text == text.encode(errors="replace").decode()
    assert "dcf6" not in text.lower()
    assert r"a\\xf6" in text


def assert_reported_as_text(env):
    manifest = env.login_manifest()
    diagnosis = env.logins.explain(manifest, env.services())
    assert_is_text(manifest["status"])
    assert_is_text(why.text(why.LOGIN, manifest, diagnosis, ""))
    assert_is_text(json_output.document(why.LOGIN, manifest, diagnosis, ""))


def test_status_why_events_and_logs_spell_the_bytes_as_escapes(env, database):
    database.as_owner(OBJECTS["table"])
    env.create_ready_login(access="Custom", grants=[entry("public", access="ReadWrite")])
    database.begin(WRITE_ODD)
    set_access(env, [entry("public")])
    assert_is_text(terminations(env))

    database.as_owner("GRANT INSERT ON {odd} TO {login}, PUBLIC")
    env.effects.clear()
    env.settle_login()
    assert_ready_with(env, EXCESS)
    assert_reported_as_text(env)

    log = io.StringIO()
    with restored_logging():
        telemetry.setup("info", stream=log)
        for each in env.effects:
            telemetry.Effects(telemetry.Metrics())("login", *each)
    assert_is_text([json.loads(line) for line in log.getvalue().splitlines()])


def test_blocked_deletion_names_such_an_object_as_text(env, database):
    env.create_ready_login()
    superuser = database.connect(env.postgres.superuser)
    create = "CREATE TYPE {odd} AS ENUM (); ALTER TYPE {odd} OWNER TO {login}"
    superuser.execute(database.fill_in(create))

    env.request_deletion()
    env.settle_login()

    assert "the login owns objects" in env.status_of("reader").message
    assert_is_text(env.login_manifest()["status"])


def test_raw_session_ends_with_its_sync_and_never_enters_the_pool(
    env, database, raw_sessions, monkeypatch
):
    released = []
    release = IdleSessions.release

    def record_and_release(pool, key, connection, began):
        released.append(connection)
        release(pool, key, connection, began)

    monkeypatch.setattr(IdleSessions, "release", record_and_release)
    database.as_owner(OBJECTS["table"])

    env.create_ready_login(access="ReadWrite")
    set_access(env, "ReadOnly")

    assert raw_sessions
    assert all(each.closed for each in raw_sessions)
    assert released
    assert not any(each in released for each in raw_sessions)


@pytest.mark.parametrize("encoding", ["UTF8", "SQL_ASCII", "WIN1252"])
@pytest.mark.usefixtures("database")
def test_other_databases_have_no_raw_session(env, raw_sessions):
    env.as_owner(r'CREATE TABLE "é\xf6" (id int)')
    env.create_ready_login(access="ReadWrite")
    set_access(env, "ReadOnly")
    env.as_owner(rf'GRANT INSERT ON "é\xf6" TO {env.name}_reader')

    env.settle_login()

    assert r'INSERT on table public."é\xf6"' in match_of(env)
    assert raw_sessions == []
