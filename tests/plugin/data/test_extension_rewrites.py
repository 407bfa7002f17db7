"""`kubectl hooks dump` beside statements on the tables of an extension."""

import pytest

from tests.support.dumping import GATE, REPEATED, Stages, dump_beside, restored_counts
from tests.support.postgres.extensions import (
    MEMBER_TABLES,
    member,
    programs_with,
    superuser_environment,
)

pytestmark = pytest.mark.exhaustive

RELOAD = "TRUNCATE registered; INSERT INTO registered VALUES (1), (2)"
APPLICATION = "SELECT application_name FROM pg_stat_activity WHERE application_name ^@ 'kubectl'"


@pytest.fixture(scope="module")
def shared_env(postgres, openbao, authority, tmp_path_factory):
    directory = tmp_path_factory.mktemp("members")
    with (
        programs_with(postgres, MEMBER_TABLES) as programs,
        superuser_environment(programs, openbao, authority, directory) as env,
    ):
        yield env


@pytest.fixture(autouse=True)
def _source(team):
    team.create(team.source)
    team.env.as_owner(member("jobs", "unused", rows=0), "INSERT INTO registered VALUES (1)", GATE)


def test_configuration_table_is_watched_until_it_is_copied(team):
    ended = dump_beside(team, RELOAD)
    assert ended.returncode == 0, ended.stderr
    assert restored_counts(team, extensions=["jobs"])["registered"] == 2


def test_passing_lock_of_pg_dump_does_not_end_the_watch(team):
    stages = Stages(team)
    stages.hold("check")

    def lock_for_one_check_and_reload():
        stages.await_held("check")
        (name,) = team.env.query_column(APPLICATION)
        with team.env.session(team.env.owner_credentials()) as as_pg_dump:
            as_pg_dump.execute(f"SET application_name = '{name}'")
            as_pg_dump.execute("BEGIN; TABLE registered")
            stages.step()
        team.env.as_owner(RELOAD)

    ended = stages.dump(lock_for_one_check_and_reload)

    assert ended.returncode == 0, ended.stderr
    assert restored_counts(team, extensions=["jobs"])["registered"] == 2


def test_table_that_pg_dump_omits_is_not_watched(team):
    ended = dump_beside(team, "TRUNCATE unused")
    assert ended.returncode == 0, ended.stderr
    assert REPEATED not in ended.stderr
