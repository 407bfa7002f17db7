"""The guide's script repairs a database with a stale collation version, as its owner."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.collations import create_with_locale, record_version, warning
from tests.support.accounts.environment import TenantEnvironment
from tests.support.docs import writers
from tests.support.docs.pages import DOCS, commands, section, spans
from tests.support.postgres.languages import translated_programs
from tests.support.server.process import until

pytestmark = pytest.mark.e2e

TITLE = "Rebuild the indexes"
LOCALES = {"libc": {"locale": "de_DE.UTF-8"}, "ICU": {"icu_locale": "de"}}
TABLES = f"""
    {writers.TABLE}; CREATE UNIQUE INDEX ON writes (token);
    CREATE TABLE rooms (name text, EXCLUDE (name WITH =));
    CREATE TABLE parts (name text PRIMARY KEY) PARTITION BY HASH (name);
    CREATE TABLE part PARTITION OF parts FOR VALUES WITH (MODULUS 1, REMAINDER 0);
    CREATE MATERIALIZED VIEW report AS SELECT 'a' AS name; CREATE INDEX ON report (name)
"""
INDEXES = """
    SELECT relname::text, relfilenode FROM pg_class
    WHERE relkind = 'i' AND relnamespace = 'public'::regnamespace
"""
HAS_WAITED = """
    SELECT pid FROM pg_stat_activity
    WHERE wait_event_type = 'Lock' AND query_start < now() - interval '2s'
"""


@pytest.fixture(scope="module", params=LOCALES)
def provider(request):
    return request.param


@pytest.fixture(scope="module")
def shared_env(provider, postgres, openbao, authority, tmp_path_factory):
    """The machine may have no locale of glibc with a version, so that case gets its own."""
    directory = tmp_path_factory.mktemp("collation")
    with ExitStack() as stack:
        if provider == "libc":
            programs = stack.enter_context(translated_programs("de_DE"))
            server = PostgresServer.start(directory / "server", authority, programs=programs)
            postgres = stack.enter_context(server)
        env = stack.enter_context(TenantEnvironment(postgres, openbao, authority, directory))
        env.make_instance()
        yield env


@pytest.fixture(autouse=True)
def _stale_database(env, provider):
    create_with_locale(env, **LOCALES[provider])
    env.as_owner(TABLES)
    record_version(env, "1.0")
    env.settle()
    assert "has collation version 1.0" in warning(env)


def run_script(team, edit=str):
    (command,) = commands(TITLE)
    line, _, script = command.removesuffix("SQL\n").partition(" <<'SQL'\n")
    words = line.removeprefix("kubectl hooks").replace("orders", team.source)
    ended = team.run(words, edit(script).encode())
    team.env.settle()
    return ended


def test_script_rebuilds_every_index_beside_a_writer_and_ends_the_warning(team, env):
    env.annotate(role_settings="lock_timeout: 1s\nstatement_timeout: 1s")
    env.settle()
    before = team.rows(INDEXES)
    writer = writers.Writer(env.secret(), env.postgres.ca_file)
    with ExitStack() as stack:
        writer.start()
        stack.callback(writer.stop)
        writer.await_write()
        pool = stack.enter_context(ThreadPoolExecutor(1))
        reader = stack.enter_context(env.session(env.postgres.superuser))
        reader.execute("BEGIN; TABLE report")
        pool.submit(lambda: (until(lambda: env.query_column(HAS_WAITED)), reader.execute("COMMIT")))

        ended = run_script(team)
        writer.await_write()

    after = team.rows(INDEXES)
    assert ended.returncode == 0, ended.stderr
    assert dict(after).keys() == dict(before).keys()
    assert set(after) & set(before) == set()
    assert warning(env) == ""
    assert writer.errors == set()
    assert {token for (token,) in team.rows("SELECT token FROM writes")} == {*writer.acknowledged}


def test_duplicates_stop_the_script_until_they_are_removed(team, env):
    ready = "UPDATE pg_index SET indisready = {} WHERE indexrelid = 'writes_token_idx'::regclass"
    duplicates = "INSERT INTO writes (token) VALUES ('a'), ('a')"
    env.as_superuser(ready.format("false"), duplicates, ready.format("true"), database=env.name)

    failed = run_script(team)

    assert "could not create unique index" in failed.stderr
    assert "has collation version 1.0" in warning(env)

    (without_indexes,) = (each for each in spans(DOCS / "guides/databases.md") if "enable_" in each)
    env.as_owner(without_indexes, "DELETE FROM writes WHERE token = 'a' AND id > 1")
    invalid = "SELECT indexrelid::regclass::text FROM pg_index WHERE NOT indisvalid"
    for (name,) in team.rows(f"{invalid} AND strpos(indexrelid::regclass::text, '_ccnew') > 0"):
        credentials = env.postgres.superuser if "pg_toast." in name else env.owner_credentials()
        with env.session(credentials) as session:
            session.execute(f"DROP INDEX CONCURRENTLY {name}")
    assert team.rows(invalid) == []
    ended = run_script(team)

    assert ended.returncode == 0, ended.stderr
    assert warning(env) == ""


def test_exclusion_constraint_of_another_role_needs_the_plain_reindex(team, env):
    def without_concurrently(script):
        before, _, rest = script.replace(" CONCURRENTLY", "").partition("SELECT format")
        return before + rest.partition("\\gexec")[2]

    env.as_superuser("ALTER TABLE rooms OWNER TO postgres", database=env.name)
    before = team.rows(INDEXES)

    failed = run_script(team)
    ended = run_script(team, without_concurrently)

    cause = failed.stderr.partition("ERROR:  ")[2].partition(" rooms_")[0]
    assert f"`{cause}`" in section(DOCS / "guides/databases.md", TITLE)
    assert ended.returncode == 0, ended.stderr
    assert set(team.rows(INDEXES)) & set(before) == set()
    assert warning(env) == ""
