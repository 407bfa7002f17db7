"""What `kubectl hooks restore` keeps, and who can use it afterwards."""

import subprocess
from pathlib import Path

import pytest

from tests.support.accounts.environment import try_sql
from tests.support.accounts.privileges import entry
from tests.support.docs.advice import follow
from tests.support.docs.pages import commands
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED
from tests.support.postgres_versions import NEWEST
from tests.support.tables import rows

ODD = '"odd\'s ""$(x)"" \\ é\nCOMMIT;\n-- TOC entry 1 TO x"'
APPLICATION = (
    'CREATE SCHEMA app; CREATE SCHEMA "DATA"; CREATE EXTENSION pg_trgm SCHEMA "DATA"',
    "CREATE TABLE app.orders (id serial PRIMARY KEY, note text)",
    "INSERT INTO app.orders DEFAULT VALUES",
    "COMMENT ON TABLE app.orders IS 'schema version 7'; COMMENT ON SCHEMA app IS 'ours'",
    "COMMENT ON CONSTRAINT orders_pkey ON app.orders IS 'key'",
    "CREATE TABLE \"DATA\".files AS SELECT lo_from_bytea(7, 'attached') AS file",
    "COMMENT ON LARGE OBJECT 7 IS 'a file'; GRANT SELECT ON LARGE OBJECT 7 TO READER",
    "CREATE TABLE salaries (name text, amount int); REVOKE ALL ON salaries FROM READER",
    "GRANT SELECT (name) ON salaries TO READER",
    f"CREATE SCHEMA {ODD}; CREATE TABLE {ODD}.{ODD} AS SELECT 'a' AS {ODD}",
    f"ALTER TABLE {ODD}.{ODD} ENABLE ROW LEVEL SECURITY",
    f"CREATE POLICY {ODD} ON {ODD}.{ODD} TO READER, {{me}} USING ({ODD} <> '; TO x')",
    f"COMMENT ON POLICY {ODD} ON {ODD}.{ODD} IS 'odd'",
    "CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM app.orders",
    "CREATE FUNCTION open() RETURNS int LANGUAGE sql AS 'SELECT 1'",
    "ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC",
    "CREATE FUNCTION purge() RETURNS void SECURITY DEFINER LANGUAGE sql AS 'TRUNCATE salaries'",
    "CREATE PUBLICATION changes FOR TABLE app.orders",
)


@pytest.mark.matrix
@pytest.mark.rotated
def test_copy_equals_its_source_apart_from_role_names(team, env):
    team.create(team.source)
    team.login("reader")
    env.as_owner(*(each.replace("READER", f"{team.source}_reader") for each in APPLICATION))
    team.dump()
    team.create(team.target, extensions=["pg_trgm"])
    env.annotate(schemas="app", role_settings="default_transaction_read_only: on")
    env.settle()
    reader = team.login("reader")
    env.as_superuser('ALTER DATABASE {me} SET search_path = public, "DATA"')

    unmapped = team.restore()
    ended = team.restore(f"--role {team.source}_reader={team.target}_reader")

    assert "--role OLD=NEW" in unmapped.stderr
    assert ended.returncode == 0, ended.stderr
    assert team.comparable(team.target) == team.comparable(team.source)
    assert team.rows("SELECT attname FROM pg_stats WHERE tablename = 'files'") == [("file",)]
    with env.session(reader) as session:
        assert try_sql(session, "TABLE salaries") == DENIED


@pytest.mark.exhaustive
def test_only_the_tenants_own_roles_get_privileges(team, env):
    team.create(team.source)
    outsider = f"{team.source}_other"
    env.as_superuser(f"CREATE ROLE {outsider}")
    env.as_owner(f"CREATE TABLE t (); GRANT ALL ON t TO {outsider}")
    team.dump()
    team.create(team.target)
    env.make_login("claims-a-foreign-role", loginRole=outsider)
    env.settle_login("claims-a-foreign-role")

    mapped = team.restore(f"--role {outsider}={outsider}")
    ended = team.restore()

    assert mapped.returncode == 2
    assert f"left out: the grants to {outsider}" in ended.stderr
    assert "The data is restored, but the sync did not succeed: run kubectl" in ended.stderr
    assert team.rows("SELECT relacl FROM pg_class WHERE relname = 't'") == [(None,)]


@pytest.mark.exhaustive
def test_new_and_custom_logins_get_what_their_specs_give(team):
    team.prepare("CREATE SCHEMA app CREATE TABLE listed () CREATE TABLE other ()")
    reader = team.login("reader")
    custom = team.login("custom", access="Custom", grants=[entry("app", "listed")])
    ended = team.restore()
    assert f"{team.target}_reader will read every table" in ended.stderr
    assert team.rows("TABLE app.other", reader) == []
    assert team.rows("TABLE app.listed", custom) == []


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_archive_of_a_dba_is_restored_after_the_advised_steps(team, env):
    team.create(team.source, extensions=["pgcrypto"])
    env.as_owner("CREATE SCHEMA {me} CREATE TABLE notes ()", "CREATE SCHEMA tools")
    env.as_superuser(
        "CREATE EXTENSION pg_buffercache SCHEMA tools",
        "CREATE PUBLICATION everything FOR ALL TABLES; COMMENT ON PUBLICATION everything IS 'all'",
        "REVOKE EXECUTE ON FUNCTION gen_random_bytes FROM PUBLIC",
        "ALTER DATABASE {me} SET TimeZone = 'Asia/Tokyo'",
        database=team.source,
    )
    team.pg_dump(team.source, "-Fc", "-sf", "a.dump", programs=env.postgres.programs)
    team.create(team.target)

    refused = team.restore().stderr
    follow(env.postgres, refused.partition("--skip-unrestorable")[0])
    team.set_advised_search_path(refused, "TimeZone: Asia/Tokyo")
    ended = team.restore("--skip-unrestorable")
    follow(env.postgres, ended.stderr)

    assert "PUBLICATION everything" in refused
    assert "the setting TimeZone" in refused
    assert "role-settings" not in ended.stderr
    assert team.rows("TABLE notes") == []
    with env.session(env.owner_credentials()) as session:
        assert try_sql(session, "SELECT gen_random_bytes(1)") == DENIED


@pytest.mark.exhaustive
@rows(
    "options",
    {
        "tar": "-Ft --quote-all-identifiers",
        "inserts": "-Fc -Z lz4 --column-inserts --disable-dollar-quoting --encoding=WIN1252",
        "for scripts": "-Fc -Z zstd -OCc --if-exists --use-set-session-authorization --statistics",
    },
)
def test_format_and_spelling_of_a_piped_archive_do_not_change_the_result(team, options):
    team.prepare(
        *(each.replace("READER, ", "").replace("READER", "PUBLIC") for each in APPLICATION),
        "REVOKE USAGE ON SCHEMA public FROM PUBLIC; COMMENT ON SCHEMA public IS 'closed'",
    )
    team.pg_dump(team.source, *options.split(), "-f", "b.dump")
    ended = team.run(f"restore pgtenant/{team.target} -f -", Path("b.dump").read_bytes())
    assert ended.returncode == 0, ended.stderr
    assert team.comparable(team.target) == team.comparable(team.source)


@pytest.mark.exhaustive
def test_archive_in_another_encoding_keeps_its_names(team, env):
    team.prepare('CREATE SCHEMA "été" CREATE TABLE t ()', 'GRANT USAGE ON SCHEMA "été" TO PUBLIC')
    env.as_superuser('CREATE TABLE "è" ()', database=team.source)
    team.pg_dump(team.source, "-Fc", "--encoding=LATIN1", "-f", "a.dump")
    env.as_superuser('DROP TABLE "è"', database=team.source)
    env.as_owner('CREATE SCHEMA "été"')
    team.restore("--exclude 'TABLE public.è'")
    assert team.comparable(team.target) == team.comparable(team.source)


@pytest.mark.exhaustive
def test_too_many_tables_are_refused_and_take_the_documented_way(team):
    columns = "id serial UNIQUE, a text UNIQUE, b int UNIQUE"
    team.prepare(*(f"CREATE TABLE t{number} ({columns})" for number in range(1200)))
    refused = team.restore()
    (documented,) = commands("Many tables")
    convert, load = documented.replace("orders.dump", "a.dump").splitlines()
    subprocess.run(["/bin/sh", "-c", convert], env={"PATH": str(programs_of(NEWEST))}, check=True)
    line, _, file = load.removeprefix("kubectl hooks").partition(" < ")
    ended = team.run(line.replace("staging", team.target), Path(file).read_bytes())
    assert "max_locks_per_transaction" in refused.stderr
    assert ended.returncode == 0, ended.stderr
    assert len(team.contents()) == 1200


@pytest.mark.exhaustive
def test_role_that_becomes_a_read_write_login_keeps_its_functions(team):
    names = "granted", "owned", "of_database", "revoked", "closed"
    team.bring(
        *(f"CREATE FUNCTION {each}() RETURNS int RETURN 1" for each in names),
        "REVOKE ALL ON ALL FUNCTIONS IN SCHEMA public FROM PUBLIC",
        "GRANT EXECUTE ON FUNCTION granted TO {me}; ALTER FUNCTION owned OWNER TO {me}",
        "GRANT EXECUTE ON FUNCTION of_database TO pg_database_owner",
        "ALTER FUNCTION revoked OWNER TO {me}; REVOKE ALL ON FUNCTION revoked FROM {me}",
    )
    writer = team.login("writer", access="ReadWrite")
    team.restore(f"--role {team.source}={team.target}_writer")
    with team.env.session(writer) as session:
        allowed = [each for each in names if try_sql(session, f"SELECT {each}()") == SUCCEEDED]
    assert allowed == ["granted", "owned", "of_database"]


@pytest.mark.exhaustive
def test_function_that_the_targets_defaults_close_is_named(team, env):
    team.prepare("CREATE FUNCTION f() RETURNS int RETURN 1")
    env.as_owner("ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC")
    ended = team.restore()
    assert "left out: EXECUTE for PUBLIC on FUNCTION public.f()" in ended.stderr


@pytest.mark.exhaustive
@pytest.mark.matrix(before=15)
def test_schema_public_of_the_superuser_needs_no_flag(team, env):
    prepared = (
        "ALTER SCHEMA public OWNER TO postgres",
        "GRANT CREATE ON SCHEMA public TO {me}; REVOKE CREATE ON SCHEMA public FROM PUBLIC",
    )
    team.bring(*prepared, "CREATE TABLE t ()")
    env.as_superuser(*prepared, database=team.target)
    ended = team.restore()
    assert ended.returncode == 0, ended.stderr


@pytest.mark.exhaustive
def test_function_in_a_trusted_language_of_an_untrusted_extension_is_restored(team, env):
    like_plv8 = (
        "CREATE EXTENSION moddatetime",
        "CREATE TRUSTED LANGUAGE moddatetime HANDLER plpgsql_call_handler",
        "ALTER EXTENSION moddatetime ADD LANGUAGE moddatetime",
    )
    function = "CREATE FUNCTION f() RETURNS int LANGUAGE moddatetime AS 'BEGIN RETURN 1; END'"
    team.bring(*like_plv8, function)
    env.as_superuser(*like_plv8, database=team.target)
    team.restore()
    assert team.rows("SELECT f()") == [(1,)]
