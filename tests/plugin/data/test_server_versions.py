"""`dump` and `restore` with a server that is newer than the default image, or than the source."""

import subprocess

import pytest

from hooks.plugin.data import image
from tests.support.accounts.environment import major_version
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres_versions import NEWEST, OLDEST

LEGACY_STRINGS = "ALTER DATABASE {me} SET standard_conforming_strings = off"


@pytest.fixture
def _old_default(monkeypatch):
    monkeypatch.setattr(image, "IMAGE_VERSION", OLDEST)


@pytest.mark.exhaustive
@pytest.mark.postgresql(since=OLDEST + 1)
@pytest.mark.usefixtures("_old_default")
def test_newer_server_gets_the_image_of_its_version(team):
    team.prepare("CREATE TABLE t AS SELECT 1")
    restored = team.restore()

    default, own = image.of_version(OLDEST), image.of_version(major_version(team.env))
    assert restored.returncode == 0, restored.stderr
    assert team.rows("TABLE t") == [(1,)]
    assert team.pods.images == [default, own, default, own]


@pytest.mark.postgresql(since=OLDEST + 1)
@pytest.mark.usefixtures("_old_default")
def test_psql_and_a_named_image_keep_their_pod(team):
    team.create(team.source)
    named = f"mirror.example.internal/postgres:{NEWEST}"

    shell = team.run(f"psql pgtenant/{team.source} -- -c SELECT")
    dumped = team.run(f"dump pgtenant/{team.source} -f a.dump --image {named}")

    assert shell.returncode == 0, shell.stderr
    assert dumped.returncode == 0, dumped.stderr
    assert team.pods.images == [image.of_version(OLDEST), named]


@pytest.mark.exhaustive
@pytest.mark.matrix(before=19)
def test_archive_has_conforming_strings_whatever_the_database_sets(team):
    team.create(team.source)
    team.env.as_owner(r"CREATE TABLE t (path text DEFAULT 'a\b')", LEGACY_STRINGS)

    dumped = team.dump()

    script = subprocess.check_output(
        [programs_of(NEWEST) / "pg_restore", "-f-", "a.dump"], text=True
    )
    assert dumped.returncode == 0, dumped.stderr
    assert "SET standard_conforming_strings = on;" in script
    assert r"DEFAULT 'a\b'" in script
    assert team.pods.images == [image.of_version(NEWEST)]
