"""A restore between Tenants on Spilo leaves out the operator's objects by itself."""

import pytest

from tests.support.postgres.operators import SPILO_OBJECTS, start_spilo

pytestmark = pytest.mark.exhaustive


@pytest.fixture(scope="module")
def postgres(version, authority, tmp_path_factory):
    with start_spilo(tmp_path_factory.mktemp("spilo"), authority, version) as server:
        yield server


@pytest.mark.parametrize("was_target_visited", [False, True])
def test_restore_needs_no_flag(team, was_target_visited):
    env = team.env
    team.create(team.source)
    env.as_owner("CREATE TABLE orders AS SELECT 1")
    empty_list = "ALTER DATABASE {me} SET extwlist.extensions = ''"
    env.as_superuser(SPILO_OBJECTS, empty_list, database=team.source)
    team.dump()
    team.create(team.target)
    if was_target_visited:
        env.as_superuser(SPILO_OBJECTS, database=team.target)
    restored = team.restore()
    assert restored.returncode == 0, restored.stderr
    assert team.rows("TABLE orders") == [(1,)]
    assert "VIEW metric_helpers.table_bloat" in restored.stderr
