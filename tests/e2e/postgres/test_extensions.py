"""Extensions, including PostGIS, leave a database as they do if they are installed by hand."""

import re
import subprocess
from typing import NamedTuple

import psycopg
import pytest

from hooks.core.advice import CONNECT_FOR_POSTGIS
from tests.support.accounts.environment import try_sql
from tests.support.docs.advice import follow, psql
from tests.support.docs.pages import commands, page_with_heading
from tests.support.postgres.extensions import (
    CREATE_PLACES,
    POSTGIS,
    POSTGIS_SOURCES,
    database_settings,
    postgis_programs,
    superuser_environment,
)
from tests.support.postgres.sqlstates import DENIED

pytestmark = [pytest.mark.e2e, pytest.mark.release]


@pytest.fixture(scope="module", params=POSTGIS_SOURCES)
def shared_env(request, openbao, authority, tmp_path_factory):
    programs = postgis_programs(request.param)
    directory = tmp_path_factory.mktemp("postgis")
    with superuser_environment(programs, openbao, authority, directory) as env:
        yield env


class DatabaseState(NamedTuple):
    """What installing extensions changes in a database."""

    settings: list[str]
    extensions: list[tuple[str, str]]


def state(env, database):
    query = "SELECT extname, extnamespace::regnamespace::text FROM pg_extension ORDER BY 1"
    return DatabaseState(
        database_settings(env, database), env.postgres.sql(query, database=database)
    )


def install_by_hand(env, extensions):
    """Return the state after a superuser's installation; None if that fails."""
    env.as_superuser("CREATE DATABASE by_hand")
    try:
        for name in extensions:
            env.as_superuser(f'CREATE EXTENSION "{name}" CASCADE', database="by_hand")
    except psycopg.Error:
        return None
    else:
        return state(env, "by_hand")
    finally:
        env.as_superuser("DROP DATABASE by_hand WITH (FORCE)")


def install_by_tenant(env, extensions):
    env.reset()
    env.create_ready_tenant(extensions=extensions)
    result = state(env, env.name)
    env.delete()
    env.settle()
    return result


def run_with_ordinary_path(env, statement):
    (command,) = commands("PostGIS")
    command = re.sub(r"--(host|username|dbname)=\S+", "", command)
    command = command.replace("CREATE EXTENSION postgis_topology", statement)
    server = env.postgres
    parameters = server.parameters(server.superuser) | {"database": env.name}
    variables = {f"PG{name.upper()}": value for name, value in parameters.items()}
    subprocess.run(
        ["/bin/sh", "-c", command], env=variables | {"PATH": str(server.programs)}, check=True
    )


def test_postgis_list_equals_an_installation_by_hand(env):
    actual = install_by_tenant(env, POSTGIS)
    expected = install_by_hand(env, POSTGIS)
    assert actual == expected


def test_each_extension_equals_an_installation_by_hand(env):
    names = env.query_column("SELECT name FROM pg_available_extensions")
    expected = {name: result for name in names if (result := install_by_hand(env, [name]))}
    actual = {name: install_by_tenant(env, [name]) for name in expected}
    assert expected.keys() >= set(POSTGIS)
    assert actual == expected


def test_postgis_is_added_later_by_following_the_messages(env):
    env.create_ready_tenant()
    env.edit(extensions=["postgis_topology"])
    env.settle()
    follow(env.postgres, env.status().message.replace("NAME", env.name))
    env.settle()
    message = env.status().message
    run_with_ordinary_path(env, re.search("CREATE EXTENSION .* CASCADE", message)[0])
    env.edit(extensions=POSTGIS)
    env.settle()
    env.as_owner(CREATE_PLACES)

    assert CONNECT_FOR_POSTGIS in message
    assert env.reason() == "Ready"
    actual = state(env, env.name)
    expected = install_by_hand(env, POSTGIS)
    assert actual == expected


def test_owner_creates_a_topology_after_the_documented_grants(env):
    env.create_ready_tenant(extensions=["postgis_topology"])
    page = page_with_heading("Grants for untrusted extensions")
    grants = re.search("`(GRANT .* topology.*)`", page.read_text())[1]
    statements = (
        "SELECT CreateTopology('roads'); CREATE TABLE streets ()",
        "SELECT AddTopoGeometryColumn('roads', 'public', 'streets', 'shape', 'LINE')",
        "SELECT DropTopology('roads')",
    )
    with env.session(env.owner_credentials()) as session:
        before = try_sql(session, *statements)
    psql(env.postgres, grants.replace("orders", env.name), env.name)
    env.as_owner(*statements)
    assert before == DENIED
