"""Extensions whose scripts read and store the search path, as those of PostGIS do."""

import sys

import pytest

from hooks.clients.postgres.connecting.connection import PostgresConnection
from tests.support.postgres.extensions import (
    database_settings,
    programs_with,
    superuser_environment,
)
from tests.support.postgres.markers import plant_overloads

pytestmark = [
    pytest.mark.skipif(sys.platform == "darwin", reason="macOS refuses an edited binary"),
    pytest.mark.exhaustive,
]

SCRIPT = """
    DO $$ DECLARE
        path text := (SELECT reset_val FROM pg_settings WHERE name = 'search_path') || ', NAME';
    BEGIN
        EXECUTE 'ALTER DATABASE ' || current_database() || ' SET search_path = ' || path;
        EXECUTE 'SET search_path = ' || path;
    END $$
"""
CONTROLS = {
    "maps": "superuser = true",
    "geocoder": "superuser = false \n requires = 'maps'",
    "rivers": "superuser = false",
    "roads": "superuser = false",
}
FAILING_SCRIPTS = {
    "like_pgaudit": """
        DO $$ BEGIN
            RAISE 'must be loaded via shared_preload_libraries' USING ERRCODE = '55000';
        END $$
    """,
    "like_pg_cron": "SELECT current_setting('cron.database_name')",
    "in_function": """
        CREATE FUNCTION refuse() RETURNS void LANGUAGE plpgsql AS $$BEGIN RAISE 'not here'; END$$;
        SELECT refuse()
    """,
    "without_table": "TABLE missing",
    "preload_in_function": """
        CREATE FUNCTION footnote() RETURNS void LANGUAGE plpgsql
            AS $$BEGIN RAISE 'must be loaded via shared_preload_libraries'; END$$;
        SELECT footnote()
    """,
}
SERVER_PATH = '"$user", public, common'


@pytest.fixture(scope="module")
def shared_env(postgres, openbao, authority, tmp_path_factory):
    files = {}
    for name, control in CONTROLS.items():
        files[f"{name}.control"] = f"default_version = '1' \n schema = {name} \n {control}"
        files[f"{name}--1.sql"] = SCRIPT.replace("NAME", name)
    for name, script in FAILING_SCRIPTS.items():
        files[f"{name}.control"] = "default_version = '1' \n superuser = false"
        files[f"{name}--1.sql"] = script
    directory = tmp_path_factory.mktemp("scripts")
    with (
        programs_with(postgres, files) as programs,
        superuser_environment(
            programs, openbao, authority, directory, search_path=SERVER_PATH
        ) as env,
    ):
        yield env


@pytest.mark.matrix
def test_each_script_extends_the_path_of_the_previous_one(env):
    env.create_ready_tenant(extensions=["roads", "geocoder"])
    recorded = "SELECT unnest(extensions) FROM tenant_registry.tenant WHERE name = %s ORDER BY 1"
    assert database_settings(env) == [f"search_path={SERVER_PATH}, roads, maps, geocoder"]
    assert env.query_column(recorded, env.name) == ["geocoder", "roads"]


@pytest.mark.parametrize(
    ("extension", "expected"),
    [
        (
            "like_pgaudit",
            (
                "(55000). Have an administrator add it to shared_preload_libraries and restart the"
                " server"
            ),
        ),
        (
            "like_pg_cron",
            (
                "(42704). Have an administrator add it to shared_preload_libraries and restart the"
                " server"
            ),
        ),
        (
            "in_function",
            (
                "(P0001). It may belong in another database. See the server's log, or remove it"
                " from spec.extensions"
            ),
        ),
        ("without_table", "it needs does not exist (42P01). See the server's log for the cause"),
    ],
)
def test_failure_of_a_script_is_explained(env, extension, expected):
    env.make_tenant(extensions=[extension])
    env.sync()
    assert env.status().message.endswith(expected)


@pytest.mark.parametrize(
    ("extension", "advice"),
    [
        ("in_function", "See the server's log, or remove it from spec.extensions"),
        ("preload_in_function", "add it to shared_preload_libraries and restart the server"),
    ],
)
def test_failure_of_a_script_keeps_its_advice_beside_an_event_trigger(env, extension, advice):
    env.create_ready_tenant()
    env.as_superuser(
        "CREATE FUNCTION public.note() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN END$$",
        "CREATE EVENT TRIGGER noted ON ddl_command_end EXECUTE FUNCTION public.note()",
        database=env.name,
    )
    env.edit(extensions=[extension])
    env.sync()
    assert f"{advice}. If the server's log names an event trigger" in env.status().message


def test_path_of_the_admin_role_does_not_become_the_default(env):
    env.as_superuser("ALTER ROLE postgres SET search_path = pg_catalog")
    try:
        env.create_ready_tenant(extensions=["hstore", "maps"])
    finally:
        env.as_superuser("ALTER ROLE postgres RESET search_path")
    assert database_settings(env) == [f"search_path={SERVER_PATH}, maps"]


def test_path_of_another_tenant_in_another_encoding_does_not_block_an_installation(env):
    env.make_tenant()
    env.annotate(encoding="LATIN1", locale="C")
    env.settle()
    env.as_owner("ALTER ROLE {me} SET search_path = 'é'")
    env.reset()
    env.create_ready_tenant(extensions=["roads"])
    assert env.extensions() == {"roads"}


@pytest.mark.matrix
def test_path_keeps_its_characters_in_a_database_of_another_encoding(env):
    path = 'public, "l\'été"'
    env.make_tenant()
    env.annotate(encoding="LATIN1", locale="C")
    env.settle()
    env.as_owner(f"ALTER DATABASE {{me}} SET search_path = {path}")

    env.edit(extensions=["roads", "rivers"])
    env.settle()

    with env.session(env.owner_credentials()) as session:
        (default,) = session.execute("SHOW search_path").fetchone()
    assert default == f"{path}, roads, rivers"


@pytest.mark.rotated
def test_owner_extends_the_databases_path_and_runs_none_of_its_own_code(env):
    path = r'public, pg_catalog, "a\ -c role=é"'
    env.create_ready_tenant()
    plant_overloads(env.postgres, env.name, env.owner_credentials())
    env.as_owner(f"ALTER DATABASE {{me}} SET search_path = {path}")
    env.annotate(role_settings="search_path: own, public, pg_catalog")
    env.settle()

    env.edit(extensions=["roads", "rivers"])
    env.settle()

    assert env.reason() == "Ready"
    assert database_settings(env) == [f"search_path={path}, roads, rivers"]
    assert "LOG:  marker" not in env.postgres.log_text()


def test_admin_role_connects_once_unless_a_script_needs_a_newer_path(env, monkeypatch):
    sessions = []
    connect = PostgresConnection.open

    def recording(endpoint, credentials, *arguments, **options):
        sessions.append((endpoint.database, credentials.username))
        return connect(endpoint, credentials, *arguments, **options)

    monkeypatch.setattr(PostgresConnection, "open", recording)
    env.create_ready_tenant(extensions=["earthdistance", "maps"])
    assert sessions.count((env.name, "postgres")) == 1
