"""Dump and restore a database with PostGIS."""

import pytest

from tests.support.postgres.extensions import (
    CREATE_PLACES,
    POSTGIS,
    POSTGIS_SOURCES,
    postgis_programs,
    superuser_environment,
)

pytestmark = [pytest.mark.e2e, pytest.mark.release]


@pytest.fixture(scope="module", params=POSTGIS_SOURCES)
def shared_env(request, openbao, authority, tmp_path_factory):
    programs = postgis_programs(request.param)
    directory = tmp_path_factory.mktemp("postgis")
    with superuser_environment(programs, openbao, authority, directory) as env:
        yield env


@pytest.mark.parametrize(
    "extensions", [POSTGIS, ["postgis_tiger_geocoder"]], ids=["all", "geocoder"]
)
def test_dump_restores_into_a_tenant_with_the_same_list(team, env, extensions):
    team.create(team.source, extensions=extensions)
    env.as_owner(CREATE_PLACES)
    dumped = team.dump()
    team.create(team.target, extensions=extensions)
    ended = team.restore()
    assert dumped.returncode == 0, dumped.stderr
    assert ended.returncode == 0, ended.stderr
    assert team.rows("SELECT zip FROM public.places") == [("02109",)]
