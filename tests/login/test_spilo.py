"""What a login reports on Spilo: its list of extensions, and not its views."""

import pytest

from tests.support.accounts.privileges import (
    EXCESS,
    IN_SYNC,
    MISSING,
    assert_ready_with,
    follow,
    match_of,
)
from tests.support.postgres.operators import SPILO_OBJECTS, start_spilo

pytestmark = [pytest.mark.matrix, pytest.mark.exhaustive]

EMPTY_LIST = "ALTER DATABASE {me} SET extwlist.extensions = ''"


@pytest.fixture(scope="module")
def postgres(version, authority, tmp_path_factory):
    with start_spilo(tmp_path_factory.mktemp("spilo"), authority, version) as server:
        yield server


def test_list_of_extensions_is_an_excess_until_the_advice_is_followed(env):
    env.create_ready_login(access="ReadOnly")
    assert_ready_with(env, EXCESS)
    assert "the owner loses that list too" in match_of(env)
    follow(env, match_of(env))
    env.sync_login()
    assert_ready_with(env, IN_SYNC)


def test_login_without_a_session_is_not_reported_as_matching(env):
    env.create_ready_login(access="ReadOnly")
    env.as_superuser(f"ALTER ROLE {env.name}_reader CONNECTION LIMIT 1")
    with env.session(env.credentials_of("reader")):
        env.sync_login()
    assert_ready_with(env, "NotVerified")


def test_list_is_not_reported_on_another_server(env):
    admin = env.postgres.admin.name
    env.as_superuser(f"ALTER ROLE {admin} SET extwlist.custom_path = ''")
    env.restart()
    try:
        env.create_ready_login(access="ReadOnly")
    finally:
        env.as_superuser(f"ALTER ROLE {admin} RESET ALL")
        env.restart()
    assert_ready_with(env, IN_SYNC)


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ("SELECT", IN_SYNC),
        ("ALTER VIEW metric_helpers.table_bloat OWNER TO sandbox_tenants", IN_SYNC),
        ("CREATE ROLE {aside}; ALTER VIEW metric_helpers.table_bloat OWNER TO {aside}", MISSING),
        ("ALTER VIEW metric_helpers.table_bloat RENAME TO other", MISSING),
        ("CREATE TABLE metric_helpers.index_bloat ()", MISSING),
    ],
    ids=["superuser", "admin role", "another owner", "another name", "table"],
)
def test_only_the_operators_views_are_ignored(env, change, reason):
    env.as_owner("CREATE TABLE orders ()")
    env.create_ready_login(access="ReadOnly")
    env.as_superuser(EMPTY_LIST, SPILO_OBJECTS, change, database=env.name)
    env.sync_login()
    assert_ready_with(env, reason)
