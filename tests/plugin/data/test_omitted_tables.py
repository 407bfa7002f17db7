"""`kubectl hooks dump` names the tables of extensions that its archive lacks."""

import re
import subprocess

import pytest

from tests.support.docs.pages import commands
from tests.support.postgres.extensions import (
    MEMBER_TABLES,
    member,
    programs_with,
    superuser_environment,
)
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres_versions import NEWEST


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
    team.env.as_owner("CREATE TABLE ordinary AS SELECT 1")


def named(ended):
    return re.findall("the archive lacks the table (.*)", ended.stderr)


def dumped_tables(archive):
    listed = subprocess.check_output([programs_of(NEWEST) / "pg_restore", "-l", archive], text=True)
    return re.findall(r"TABLE DATA public (\w+)", listed)


@pytest.mark.exhaustive
def test_dump_keeps_the_archive_and_fails_until_the_omission_is_accepted(team):
    team.env.as_owner(member("jobs", "of_team"), member("jobs", "unused", rows=0))
    team.env.as_owner("INSERT INTO registered VALUES (1)")
    team.env.as_superuser(member("pgmq", "queue"), member("jobs", "static"), database=team.source)
    team.env.as_superuser("GRANT SELECT ON queue, static TO PUBLIC", database=team.source)
    copy, *_ = commands("Copy the Tenant")
    dump = copy.partition("&&")[0].replace("kubectl hooks", "").replace("orders", team.source)

    refused = team.run(dump)
    flag = refused.stderr.split()[-1]
    accepted = team.run(f"dump pgtenant/{team.source} -f accepted.dump {flag}")

    assert named(refused) == [
        "public.of_team of the extension jobs",
        "public.queue of the extension pgmq",
    ]
    assert refused.returncode == 1
    assert dumped_tables("move.dump") == ["ordinary", "registered"]
    assert named(accepted) == named(refused)
    assert accepted.returncode == 0


@pytest.mark.exhaustive
def test_failed_check_keeps_the_archive_and_is_no_success(team):
    team.pods.wrap("psql", 'case $* in *extconfig*) exit 2; esac; real "$@"')

    ended = team.dump()

    assert "cannot check whether the archive lacks tables" in ended.stderr
    assert ended.returncode == 1
    assert dumped_tables("a.dump") == ["ordinary"]
