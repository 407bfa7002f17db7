"""Each query and statement of the page for applications works for a team, also with rotation."""

import shlex
import subprocess

import psycopg
import pytest

from tests.support.accounts.environment import set_policy, try_sql
from tests.support.accounts.privileges import CLOSE_FUNCTIONS, close_public_schema
from tests.support.accounts.rotation import Account
from tests.support.docs import timeouts
from tests.support.docs.advice import psql
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import DOCS, commands, rows, section, spans, split_commands
from tests.support.postgres.lock_chain import lock_chain
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

pytestmark = pytest.mark.matrix

PAGE = DOCS / "operate" / "troubleshooting-applications.md"
EXTENSIONS = DOCS / "reference" / "extensions.md"
TIMEOUT = "canceling statement due to statement timeout"
READ_ONLY = "cannot execute INSERT in a read-only transaction"
RESET = "Reset a read-only default"
INSERT = "INSERT INTO invoices VALUES ('eu')"


@pytest.fixture
def owner(env):
    env.create_ready_tenant()
    close_public_schema(env)
    env.as_owner("CREATE TABLE public.invoices (region text)")
    return Account(env)


@pytest.fixture
def login(owner):
    owner.env.create_ready_login(access="ReadWrite")
    return Account(owner.env, "reader")


def run(account, command, *flags):
    """Run a `kubectl hooks psql` or `sync` on the account, and return psql's output."""
    env = account.env
    words = shlex.split(command.replace("\\\n", "").replace("orders", env.name))
    if words[2] == "sync":
        account.reconcile()
        return ""
    arguments = words[words.index("--") + 1 :]
    program = [env.postgres.programs / "psql", "-X", "-v", "ON_ERROR_STOP=1", *flags, *arguments]
    return subprocess.check_output(program, env=variables_of(account), text=True)


def variables_of(account):
    env = account.env
    parameters = env.postgres.parameters(account.credentials()) | {"database": env.name}
    return {f"PG{key.upper()}": value for key, value in parameters.items()}


def query(account, title, *flags):
    return run(account, commands(title)[0], *flags)


def query_rows(account, title):
    return [line.split("|") for line in query(account, title, "-qAt").splitlines()]


def statement(env, part, page=PAGE):
    """Return the page's only inline statement that has this part."""
    (found,) = (each for each in spans(page) if part in each)
    return found.replace("orders", env.name)


def fails_with(error):
    assert error in spans(PAGE)
    return pytest.raises(psycopg.Error, match=error)


def test_credentials_are_tested_also_after_a_rotation(env, owner):
    rotated = owner.start()
    assert query_rows(owner, "Test the credentials") == [[rotated.name, env.name, "t"]]


@pytest.mark.rotated
def test_tables_that_the_owner_cannot_read_or_write_are_listed(env, owner):
    title = "permission denied for table"
    env.as_superuser(
        "CREATE TABLE public.credit_notes ()",
        "CREATE TABLE public.tax_rates (); GRANT SELECT ON public.tax_rates TO {me}",
        "CREATE TABLE public.usable (); GRANT ALL ON public.usable TO {me}",
        database=env.name,
    )
    with fails_with(title):
        owner.sql("DELETE FROM tax_rates")
    assert_shown(PAGE, title, query(owner, title))


@pytest.mark.rotated
def test_own_blocker_is_listed_with_its_state_and_age(env, owner):
    with lock_chain(env, owner.credentials()) as chain:
        ((*session, age),) = query_rows(owner, TIMEOUT)
    assert session == [str(chain.report), owner.credentials().name, "report", "idle in transaction"]
    assert age


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_blocking_login_is_listed_without_them(env, owner, login):
    with lock_chain(env, login.credentials()) as chain:
        roots = query_rows(owner, TIMEOUT)
    assert roots == [[str(chain.report), login.credentials().name, "report", "", ""]]


@pytest.mark.rotated
def test_timeout_of_the_role_is_shown_with_its_source(owner):
    owner.annotate(role_settings=timeouts.ROLE_SETTINGS)
    assert_shown(PAGE, timeouts.TITLE, query(owner, timeouts.TITLE))


@pytest.mark.exhaustive
def test_default_timeout_of_the_instance_has_the_source_database(env):
    set_policy(env, database_defaults="statement_timeout=5min")
    env.create_ready_tenant()
    assert query_rows(Account(env), timeouts.TITLE) == [["5min", "database"]]


@pytest.mark.exhaustive
@pytest.mark.rotated
@pytest.mark.parametrize("raised", timeouts.NARROW_FIXES)
def test_narrow_fix_raises_the_timeout_for_no_other_session(env, owner, raised):
    owner.annotate(role_settings=timeouts.ROLE_SETTINGS)
    uri = timeouts.uri_of(env)
    with raised(uri) as session, timeouts.connect(uri) as other:
        assert timeouts.in_effect(session) == "10min"
        assert timeouts.in_effect(other) == "30s"


@pytest.mark.rotated
def test_read_only_default_is_shown_with_its_source(env, owner):
    env.as_owner("ALTER DATABASE {me} SET default_transaction_read_only = on")
    with pytest.raises(psycopg.Error, match=READ_ONLY):
        owner.sql(INSERT)
    assert_shown(PAGE, READ_ONLY, query(owner, READ_ONLY))


@pytest.mark.exhaustive
@pytest.mark.rotated
@pytest.mark.parametrize("user", ["owner", pytest.param("login", marks=pytest.mark.exhaustive)])
def test_read_only_default_is_reset_at_each_source(env, owner, user, request):
    account = request.getfixturevalue(user)
    role = f"ROLE {account.role}"
    for place in ("DATABASE {me}", role, role + " IN DATABASE {me}"):
        env.as_superuser(f"ALTER {place} SET default_transaction_read_only = on")
    account.reconcile()
    fixes = {source.strip("`"): fix for source, *fix in rows(section(PAGE, RESET))}
    (script,) = commands(RESET)

    for _ in fixes:
        ((_, source, _),) = query_rows(account, READ_ONLY)
        beginning, target = fixes[source]
        adapted = script.replace("ALTER DATABASE orders", beginning.strip("`"))
        for command in split_commands(adapted):
            run(owner if target == "The Tenant" else account, command)

    account.sql(INSERT)
    assert owner.sql("TABLE invoices") == [("eu",)]


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_owner_lifts_the_connection_limit_of_its_database(env, owner):
    with env.session(owner.credentials()) as last:
        env.as_superuser("ALTER DATABASE {me} CONNECTION LIMIT 1")
        with fails_with("too many connections for database"):
            owner.sql("SELECT 1")
        last.execute(statement(env, "CONNECTION LIMIT"))
        assert owner.works(owner.credentials())


@pytest.mark.exhaustive
@pytest.mark.rotated
@pytest.mark.parametrize(("kind", "verb"), [("function", "SELECT"), ("procedure", "CALL")])
def test_granted_routine_stays_executable_after_a_sync(env, owner, login, kind, verb):
    create = f"CREATE {kind} total(INOUT n int) LANGUAGE sql AS 'SELECT n'"
    env.as_owner(CLOSE_FUNCTIONS, create)
    with fails_with(f"permission denied for {kind}"):
        login.sql(f"{verb} total(7)")
    owner.sql(statement(env, "GRANT EXECUTE"))
    login.next_interval()
    assert login.sql(f"{verb} total(7)") == [(7,)]


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_policy_admits_the_login_only_to_its_rows(env, owner, login):
    owner.sql("INSERT INTO invoices VALUES ('us'); ALTER TABLE invoices ENABLE ROW LEVEL SECURITY")
    with fails_with("violates row-level security policy"):
        login.sql(INSERT)
    owner.sql(statement(env, "CREATE POLICY"))
    login.next_interval()
    login.sql(INSERT)
    assert login.sql("TABLE invoices") == [("eu",)]


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_owner_cancels_its_own_query(env, owner):
    with env.session(owner.credentials()) as other, env.session(owner.credentials()) as session:
        cancel = f"SELECT pg_cancel_backend({other.info.backend_pid})"
        plain = try_sql(session, cancel)
        advised = try_sql(session, "BEGIN", statement(env, "SET LOCAL ROLE"), cancel, "COMMIT")
    assert plain == (DENIED if env.is_rotated else SUCCEEDED)
    assert advised == SUCCEEDED


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_migration_that_fails_as_a_login_runs_as_the_tenant(owner, login):
    errors = {
        "TRUNCATE invoices": "permission denied for table",
        "ALTER TABLE invoices ADD note text": "must be owner of table",
        "CREATE TABLE IF NOT EXISTS invoices ()": "permission denied for schema",
        "CREATE SCHEMA IF NOT EXISTS sales": "permission denied for database",
        "CREATE EXTENSION IF NOT EXISTS pg_trgm": "permission denied to create extension",
    }
    for migration, error in errors.items():
        with fails_with(error):
            login.sql(migration)
        owner.sql(migration)


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_owner_stores_an_extensions_parameter_once_its_library_is_loaded(env, owner):
    owner.sql("CREATE EXTENSION pg_trgm")
    with fails_with("permission denied to set parameter"):
        owner.sql(f"ALTER DATABASE {env.name} SET pg_trgm.similarity_threshold = 0.2")
    query(owner, "Set a parameter")
    before = owner.credentials()
    rotated = owner.start()
    assert rotated.name != before.name
    assert owner.sql("SHOW pg_trgm.similarity_threshold") == [("0.2",)]


@pytest.mark.exhaustive
def test_extensions_parameter_on_the_role_makes_rotation_wait_for_a_superuser(env, owner):
    owner.sql("CREATE EXTENSION pg_trgm")
    (command,) = commands("Set a parameter")
    run(owner, command.replace("ALTER DATABASE", "ALTER ROLE"))
    owner.start()
    assert owner.credentials().name == env.name
    assert "have a superuser run ALTER ROLE" in owner.condition().message


@pytest.mark.exhaustive
def test_owner_cannot_change_a_superusers_extension_or_any_extensions_function(env, owner):
    env.as_superuser("CREATE EXTENSION pg_buffercache", database=env.name)
    owner.sql("CREATE EXTENSION unaccent")
    with fails_with("must be owner of extension"):
        owner.sql("ALTER EXTENSION pg_buffercache UPDATE")
    with fails_with("must be owner of function"):
        owner.sql(statement(env, "ALTER FUNCTION"))


@pytest.mark.exhaustive
def test_rows_load_in_any_order_without_disabling_system_triggers(env, owner):
    owner.sql("CREATE TABLE parts (id int PRIMARY KEY, parent int REFERENCES parts DEFERRABLE)")
    with fails_with("is a system trigger"):
        owner.sql(f"ALTER TABLE parts {statement(env, 'TRIGGER ALL')}")
    env.as_owner(
        f"ALTER TABLE parts {statement(env, 'TRIGGER USER')}",
        f"BEGIN; {statement(env, 'SET CONSTRAINTS')}",
        "INSERT INTO parts VALUES (1, 2)",
        "INSERT INTO parts VALUES (2, 1); COMMIT",
    )
    assert owner.sql("SELECT count(*) FROM parts") == [(2,)]


@pytest.mark.exhaustive
def test_error_of_pg_dumpall_has_a_row(env, owner):
    command = [env.postgres.programs / "pg_dumpall", "--database", env.name]
    ended = subprocess.run(
        command, env=variables_of(owner), capture_output=True, text=True, check=False
    )
    assert statement(env, "pg_authid") in ended.stderr


@pytest.mark.exhaustive
@pytest.mark.parametrize("mover", ["owner", "superuser"])
def test_listed_extension_is_moved_to_the_schema_of_a_migration(env, mover):
    env.create_ready_tenant(extensions=["pg_trgm"])
    migration = (
        "CREATE SCHEMA IF NOT EXISTS extensions",
        "CREATE EXTENSION IF NOT EXISTS pg_trgm SCHEMA extensions",
        "SELECT extensions.similarity('a', 'b')",
    )
    with pytest.raises(psycopg.errors.UndefinedFunction):
        env.as_owner(*migration)

    if mover == "owner":
        env.as_owner(statement(env, "DROP EXTENSION pg_trgm;", EXTENSIONS))
    else:
        psql(env.postgres, statement(env, "SET SCHEMA", EXTENSIONS), env.name)
    env.settle()

    env.as_owner(*migration)
    assert env.status().reason == "Ready"
