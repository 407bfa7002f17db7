"""What `kubectl hooks restore` keeps, and who can use it afterwards."""

import re
import subprocess
from pathlib import Path

import pytest

from tests.support.accounts.environment import try_sql
from tests.support.accounts.privileges import DENIED, entry
from tests.support.docs.pages import commands
from tests.support.postgres.fixtures import programs_of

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


def comparable(team, database):
    text = team.pg_dump(database, "--restrict-key=a").replace(database, "NAME")
    # pg_dump lists a policy's roles in the physical order of pg_authid.
    return sorted(text.replace("TO NAME_reader, NAME ", "TO NAME, NAME_reader ").splitlines())


def run_advice(team, output):
    for statements in re.findall(r"have a superuser run (.*)", output):
        team.env.as_superuser(statements, database=team.target)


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

    unmapped = team.restore()
    ended = team.restore(f"--role {team.source}_reader={team.target}_reader")

    assert "--role OLD=NEW" in unmapped.stderr
    assert ended.returncode == 0, ended.stderr
    assert comparable(team, team.target) == comparable(team, team.source)
    assert team.rows("SELECT attname FROM pg_stats WHERE tablename = 'files'") == [("file",)]
    with env.session(reader) as session:
        assert try_sql(session, "TABLE salaries") == DENIED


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

    run_advice(team, team.restore().stderr)
    refused = team.restore().stderr
    search_path = re.search(r"add (search_path: .*) to the annotation", refused)[1]
    env.annotate(role_settings=f"{search_path}\nTimeZone: Asia/Tokyo")
    env.settle()
    ended = team.restore("--skip-unrestorable")
    run_advice(team, ended.stderr)

    assert "PUBLICATION - everything" in refused
    assert "the setting TimeZone" in refused
    assert "role-settings" not in ended.stderr
    assert team.rows("TABLE notes") == []
    with env.session(env.login()) as session:
        assert try_sql(session, "SELECT gen_random_bytes(1)") == DENIED


@pytest.mark.exhaustive
def test_rows_in_the_table_of_an_extension_need_the_flag(team, env):
    """The table is set up as PostGIS sets up spatial_ref_sys."""
    team.create(team.source, extensions=["pgcrypto"])
    env.as_superuser(
        "CREATE TABLE srs (id int); GRANT SELECT ON srs TO PUBLIC",
        "ALTER EXTENSION pgcrypto ADD TABLE srs",
        "UPDATE pg_extension SET extconfig = ARRAY['srs'::regclass], extcondition = ARRAY['']"
        " WHERE extname = 'pgcrypto'",
        database=team.source,
    )
    team.pg_dump(team.source, "-Fc", "-f", "plain.dump")
    env.as_superuser("INSERT INTO srs VALUES (1)", database=team.source)
    team.dump()
    team.create(team.target)
    with_rows, without = team.restore(), team.restore("-f plain.dump")
    assert "TABLE DATA public srs" in with_rows.stderr
    assert without.returncode == 0, without.stderr


@pytest.mark.exhaustive
def test_archive_in_another_encoding_keeps_its_names(team, env):
    team.prepare('CREATE SCHEMA "été" CREATE TABLE t ()', 'GRANT USAGE ON SCHEMA "été" TO PUBLIC')
    team.pg_dump(team.source, "-Fc", "--encoding=LATIN1", "-f", "a.dump")
    env.as_owner('CREATE SCHEMA "été"')
    team.restore()
    assert comparable(team, team.target) == comparable(team, team.source)


@pytest.mark.exhaustive
def test_too_many_tables_are_refused_and_take_the_documented_way(team):
    team.prepare(*(f"CREATE TABLE t{number} (id serial)" for number in range(1300)))
    refused = team.restore()
    (documented,) = commands("Many tables")
    convert, load = documented.replace("orders.dump", "a.dump").splitlines()
    subprocess.run(["/bin/sh", "-c", convert], env={"PATH": str(programs_of(18))}, check=True)
    line, _, file = load.removeprefix("kubectl hooks").partition(" < ")
    ended = team.run(line.replace("staging", team.target), Path(file).read_bytes())
    assert "max_locks_per_transaction" in refused.stderr
    assert ended.returncode == 0, ended.stderr
    assert len(team.contents()) == 1300
