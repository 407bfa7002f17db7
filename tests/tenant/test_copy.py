"""The superseded examples/dump-for-copy.sh, run as the owner."""

import base64
import shutil
import subprocess

import pytest

from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import NAMESPACE
from tests.support.accounts.environment import try_sql
from tests.support.accounts.privileges import close_public_schema
from tests.support.docs.pages import ROOT, commands
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

PRINTABLE = "".join(map(chr, range(ord(" "), ord("~") + 1)))
ODD = '"odd\'s $$ \\ name\nCOMMIT;\n"'
STEPS = (
    "use_secret /etc/database\nsh dump-for-copy.sh\n",
    "use_secret /etc/target\npsql -Xq -v ON_ERROR_STOP=1 -f tenant.sql\n",
    "psql -Xq -v ON_ERROR_STOP=1 -f policies.sql\n",
)
APPLICATION = (
    "CREATE TABLE notes AS SELECT 'COMMIT;' AS body, lo_from_bytea(0, 'attached') AS file",
    "CREATE FUNCTION purge() RETURNS void SECURITY DEFINER LANGUAGE sql AS 'DELETE FROM notes'",
    f"CREATE PROCEDURE {ODD}(n int) SECURITY DEFINER LANGUAGE sql AS 'TRUNCATE notes'",
    "CREATE FUNCTION total() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM notes'",
    f"REVOKE EXECUTE ON ROUTINE purge, {ODD} FROM PUBLIC",
    "ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC",
    "CREATE TABLE news AS SELECT generate_series(1, 3) AS id",
    "ALTER TABLE news ENABLE ROW LEVEL SECURITY",
    "CREATE POLICY published ON news USING (id < 3)",
)


def run(env, script, *, check=True):
    """Run commands of the manual in a Pod that has the script and the mounted Secrets."""
    pod = env.directory / "pod"
    shutil.copy(ROOT / "examples" / "dump-for-copy.sh", pod)
    (use_secret,) = commands("Password file")
    script = use_secret.partition("use_secret /")[0] + script
    variables = {
        "PATH": f"{env.postgres.programs}:/usr/bin:/bin",
        "HOME": str(pod),
        "PGPASSFILE": str(pod / ".pgpass"),  # libpq 13 ignores HOME
    }
    ended = subprocess.run(
        ["/bin/sh", "-ec", script.replace("/etc/", f"{pod}/")],
        cwd=pod,
        env=variables,
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode == 0 or not check, ended.stderr
    return ended.stderr


def mount(env, name):
    directory = env.directory / "pod" / name
    directory.mkdir(parents=True, exist_ok=True)
    secret = env.get(SECRET, env.tenant()["status"]["credential"]["secretRef"]["name"], NAMESPACE)
    shutil.copy(env.openbao.ca_file, directory / "ca.crt")
    for key, value in secret["data"].items():
        (directory / key).write_bytes(base64.b64decode(value))


def create_tenant(env, name, mounted):
    env.name = name
    env.create_ready_tenant(extensions=["pgcrypto"])
    close_public_schema(env)
    env.create_ready_login(f"{name}-reader", loginRole=f"{name}_reader")
    mount(env, mounted)


def read(env, login, query):
    return env.postgres.sql(query, database=env.name, login=login)


def assert_application_works_and_reader_cannot_write(env, reader):
    env.as_owner("CREATE FUNCTION later() RETURNS int LANGUAGE sql AS 'SELECT 1'")
    with env.session(reader) as session:
        calls = ("SELECT purge()", f"CALL {ODD}(1)", "SELECT later()", "SELECT total()")
        assert [try_sql(session, call) for call in calls] == [DENIED, DENIED, DENIED, SUCCEEDED]
    assert read(env, reader, "TABLE news") == [(1,), (2,)]
    notes = read(env, env.owner_credentials(), "SELECT body, lo_get(file) FROM notes")
    assert notes == [("COMMIT;", b"attached")]
    env.as_owner("ALTER TABLE notes ADD author text", "SELECT purge()")


@pytest.mark.matrix
@pytest.mark.rotated
def test_copy_gives_nobody_more_access_and_does_not_name_the_source(env):
    source = env.name
    target = f"{env.name}copy"
    create_tenant(env, source, "database")
    env.as_owner(
        *APPLICATION,
        "CREATE TABLE orders AS SELECT generate_series(1, 3) AS id",
        "ALTER TABLE orders ENABLE ROW LEVEL SECURITY",
        "CREATE POLICY everyone ON orders USING (true)",
        f"CREATE POLICY first ON orders AS RESTRICTIVE TO {source}_reader USING (id = 1)",
    )
    create_tenant(env, target, "target")
    reader = env.credentials_of(f"{target}-reader")
    dump, restore, policies = STEPS

    errors = run(env, dump + restore)
    assert errors == ""

    assert_application_works_and_reader_cannot_write(env, reader)
    assert len(read(env, env.owner_credentials(), "TABLE orders")) == 3
    assert read(env, reader, "TABLE orders") == []
    file = env.directory / "pod" / "policies.sql"
    file.write_text(file.read_text().replace(f"{source}_reader", f"{target}_reader"))
    run(env, f"use_secret /etc/target\n{policies}")
    assert read(env, reader, "TABLE orders") == [(1,)]
    env.name = source
    env.delete_login(f"{source}-reader")


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_copy_omits_user_mappings_and_repeats_or_reports_other_revokes(env):
    source = env.name
    target = f"{env.name}copy"
    for name, mounted in ((target, "target"), (source, "database")):
        create_tenant(env, name, mounted)
        env.put(username=name, password=PRINTABLE)
        env.settle()
        mount(env, mounted)
        wrapper = (
            "CREATE EXTENSION postgres_fdw",
            "GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw TO {me}",
            "REVOKE EXECUTE ON FUNCTION lo_create FROM PUBLIC",
        )
        env.as_superuser(*wrapper, database=name)
    env.as_superuser("REVOKE EXECUTE ON FUNCTION gen_random_bytes FROM PUBLIC", database=source)
    env.as_owner(
        "REVOKE USAGE ON SCHEMA public FROM PUBLIC",
        "CREATE SERVER remote FOREIGN DATA WRAPPER postgres_fdw",
        f"CREATE USER MAPPING FOR {source}_reader SERVER remote",
    )

    (warning,) = run(env, "".join(STEPS[:2])).splitlines()

    assert warning.endswith('no privileges could be revoked for "gen_random_bytes"')
    query = """
        SELECT has_schema_privilege('public', 'public', 'USAGE'),
            (SELECT count(*) FROM pg_foreign_server), (SELECT count(*) FROM pg_user_mapping)
    """
    assert env.postgres.sql(query, database=target) == [(False, 1, 0)]


@pytest.mark.exhaustive
def test_copy_that_fails_late_leaves_the_target_unchanged(env):
    source = env.name
    target = f"{env.name}copy"
    create_tenant(env, source, "database")
    env.as_owner(*APPLICATION, "CREATE INDEX taken ON notes (body)")
    create_tenant(env, target, "target")
    env.as_owner("CREATE SEQUENCE taken")

    errors = run(env, "".join(STEPS[:2]), check=False)

    assert 'relation "taken" already exists' in errors
    left = "SELECT to_regclass('notes'), count(*) FROM pg_largeobject_metadata"
    assert read(env, env.owner_credentials(), left) == [(None, 0)]
