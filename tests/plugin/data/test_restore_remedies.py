"""The remedies that a refused or failed restore prints work as they are."""

import re

import pytest

from tests.support.docs.advice import follow, psql
from tests.support.postgres.markers import plant_overloads

pytestmark = pytest.mark.exhaustive

POOLER = (
    "CREATE SCHEMA pooler",
    "CREATE FUNCTION pooler.auth(who text) RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT 1'",
    "REVOKE ALL ON FUNCTION pooler.auth FROM PUBLIC",
)
# As PostGIS sets up spatial_ref_sys.
EXTENSION_TABLE = (
    "CREATE EXTENSION pgcrypto; CREATE TABLE srs (id int); GRANT SELECT ON srs TO PUBLIC",
    "ALTER EXTENSION pgcrypto ADD TABLE srs",
    (
        "UPDATE pg_extension SET extconfig = ARRAY['srs'::regclass], extcondition = ARRAY['']"
        " WHERE extname = 'pgcrypto'"
    ),
)


def options(ended):
    return " ".join(re.findall("--exclude '[^']*'", ended.stderr))


@pytest.mark.matrix
def test_one_run_prints_the_options_for_all_that_the_role_cannot_create(team, env):
    team.bring(
        *POOLER,
        "CREATE TYPE pooler.mode AS ENUM ()",
        "CREATE EXTENSION pg_buffercache; CREATE VIEW buffers AS TABLE pg_buffercache",
        "CREATE CAST (varchar AS int) WITH INOUT",
        "CREATE FUNCTION stamp() RETURNS trigger LANGUAGE c AS 'moddatetime', 'moddatetime'",
        "CREATE TABLE t (); CREATE TRIGGER stamp BEFORE UPDATE ON t EXECUTE FUNCTION stamp()",
        "ALTER TABLE t OWNER TO {me}, ENABLE ROW LEVEL SECURITY",
        "CREATE CAST (t[] AS int) WITH INOUT",
    )
    env.as_superuser(*POOLER, database=team.target)
    refused = team.restore()
    ended = team.restore(options(refused))
    assert "has such a function already: pass --exclude 'FUNCTION pooler.auth(" in refused.stderr
    assert "t[]" not in refused.stderr
    assert "inside function bodies are not detected" in ended.stderr
    assert team.contents() == ["t"]


def test_excluded_table_takes_its_parts_and_names_its_dependents(team):
    team.prepare(
        'CREATE TABLE "a b" (id serial PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY)',
        'INSERT INTO "a b" DEFAULT VALUES; CREATE INDEX i ON "a b" (n)',
        "COMMENT ON INDEX i IS 'i'; CREATE STATISTICS s ON id, n FROM \"a b\"",
        'ALTER TABLE "a b" ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON "a b"',
        'GRANT SELECT ON "a b" TO PUBLIC; CREATE PUBLICATION changes FOR TABLE "a b"',
        'CREATE TABLE a (id int CONSTRAINT fk REFERENCES "a b")',
        'CREATE VIEW circular AS SELECT n FROM "a b" GROUP BY id',
    )
    table = "--exclude 'TABLE public.\"a b\"'"
    advised = options(team.restore(f"{table} --skip-unrestorable"))
    team.restore(f"{table} {advised}")
    assert advised == "--exclude 'VIEW public.circular' --exclude 'FK CONSTRAINT fk ON public.a'"
    assert team.contents() == ["a"]


def test_failed_statement_prints_the_option_for_its_object(team):
    body = "-- a long body\n\n" * 2000
    team.bring(
        "CREATE TABLE t ()",
        f"CREATE FUNCTION f() RETURNS void LANGUAGE sql SET log_statement = 'none' AS '{body}'",
    )
    failed = team.restore()
    team.restore(options(failed))
    assert "permission denied to set parameter" in failed.stderr
    assert team.contents() == ["t"]


@pytest.mark.matrix
def test_superusers_steps_run_no_code_of_the_team_and_make_the_flag_unnecessary(team, env):
    team.bring(
        *EXTENSION_TABLE,
        "INSERT INTO srs VALUES (1); REVOKE ALL ON FUNCTION lo_create FROM PUBLIC",
        "CREATE EXTENSION earthdistance CASCADE; CREATE EXTENSION postgres_fdw",
        "CREATE SERVER remote FOREIGN DATA WRAPPER postgres_fdw",
        "ALTER DATABASE {me} SET app.region = 'eu'",
        "ALTER DATABASE {me} SET application_name = 'eu'",
    )
    env.as_superuser(*EXTENSION_TABLE, database=team.target)
    refused = team.restore().stderr.replace("= VALUE", "= 'eu'")
    plant_overloads(env.postgres, team.target, env.owner_credentials())
    env.as_owner("ALTER DATABASE {me} SET search_path = public, pg_catalog")
    start = len(env.postgres.log_text())

    follow(env.postgres, refused)
    psql(env.postgres, re.search("have a superuser run (ALTER .*)", refused)[1])
    env.as_owner(re.search(r"run as \w+: (.*)", refused)[1])
    log = env.postgres.log_text()[start:]
    own = "SELECT oid::regprocedure::text FROM pg_proc WHERE proowner = current_user::regrole::oid"
    env.as_owner(f"DROP FUNCTION {', '.join(each for (each,) in team.rows(own))} CASCADE")
    ended = team.restore()

    assert "LOG:  marker" not in log
    assert ended.returncode == 0, ended.stderr
    assert team.rows("SELECT id, current_setting('app.region') FROM srs") == [(1, "eu")]


def test_table_of_an_extension_without_added_rows_needs_no_flag(team):
    team.bring(*EXTENSION_TABLE)
    ended = team.restore()
    assert ended.returncode == 0, ended.stderr


@pytest.mark.matrix(since=17)  # conda-forge builds 15 and 16 without ICU
def test_tenant_with_the_advised_annotations_has_the_sources_locale(team, env):
    options = "TEMPLATE template0 ENCODING UTF8 LOCALE 'C' LOCALE_PROVIDER icu ICU_LOCALE 'de-DE'"
    env.as_superuser(f"CREATE DATABASE {{aside}} {options}")
    team.pg_dump(f"aside_{env.name}", "-Fc", "-f", "a.dump")
    team.create(team.source)
    advised = team.restore().stderr.partition("with the annotations ")[2].strip()
    env.name = team.target
    env.make_tenant()
    env.annotate(**dict(each.split(": ") for each in advised.split(", ")))
    env.settle()
    ended = team.restore()
    assert ended.returncode == 0, ended.stderr


@pytest.mark.matrix
def test_foreign_key_is_kept_unless_a_row_refers_to_the_excluded_partition(team):
    team.prepare(
        "CREATE TABLE events (id int PRIMARY KEY) PARTITION BY LIST (id)",
        "CREATE TABLE used PARTITION OF events FOR VALUES IN (1)",
        "CREATE TABLE unused PARTITION OF events FOR VALUES IN (2)",
        "CREATE TABLE notes (id int CONSTRAINT fk REFERENCES events)",
        "INSERT INTO events VALUES (1), (2); INSERT INTO notes VALUES (1)",
    )
    failed = team.restore("--exclude 'TABLE public.used'")
    after_failure = team.contents()
    ended = team.restore("--exclude 'TABLE public.unused'")
    assert "violates foreign key constraint" in failed.stderr
    assert after_failure == []
    assert ended.returncode == 0, ended.stderr
    assert team.rows("SELECT convalidated FROM pg_constraint WHERE conname = 'fk'") == [(True,)]
