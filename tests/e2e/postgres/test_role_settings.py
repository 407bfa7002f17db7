"""Role settings reach applications through PgBouncer, and do not fail the controller's login."""

import re
from contextlib import closing

import psycopg
import pytest

from hooks.clients.postgres.connecting import pooler as pooler_login
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import try_sql
from tests.support.accounts.role_settings import most_hostile, other_warnings
from tests.support.accounts.rotation import Account
from tests.support.docs import timeouts
from tests.support.docs.pages import DOCS, section, sql_blocks
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres.pooler_recipe import Pooler, pooled_environment
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.postgres_versions import NEWEST

pytestmark = pytest.mark.matrix


@pytest.fixture(scope="module")
def shared_env(openbao, authority, tmp_path_factory, version):
    directory = tmp_path_factory.mktemp("env")
    with pooled_environment(openbao, authority, directory, 60, programs_of(version)) as env:
        yield env


@pytest.fixture
def pooler(env, authority, request):
    with Pooler(env.postgres, authority, **getattr(request, "param", {})) as started:
        env.annotate("shared", kind=INSTANCES, client_endpoint=started.address)
        yield started


def create(env, text):
    env.make_tenant()
    env.annotate(role_settings=text)
    env.settle()
    return Account(env)


def test_pooled_sessions_get_the_settings_and_a_change_after_reconnect(env, pooler):
    def shown():
        query = "SELECT current_setting('search_path'), current_setting('TimeZone')"
        with closing(pooler.connect(account.credentials(), env.name)) as session:
            return session.execute(query).fetchone()

    account = create(env, "{search_path: app, timezone: Asia/Tokyo}")
    assert env.secret()["port"] == str(pooler.port)
    assert shown() == ("app", "Asia/Tokyo")
    current = account.start()
    assert current.name == f"{env.name}_a"
    assert shown() == ("app", "Asia/Tokyo")
    account.annotate(role_settings="timezone: Europe/Berlin")
    assert shown() == ("app", "Asia/Tokyo")
    pooler.console("RECONNECT")
    assert shown() == ('"$user", public', "Europe/Berlin")


@pytest.mark.matrix(since=NEWEST)  # older servers do not report search_path to the pooler
@pytest.mark.parametrize("title", ["Apply a changed setting", "Disconnect the pooler's clients"])
def test_advice_applies_a_change_to_a_client_that_was_connected_before(env, pooler, title):
    query = (
        "SELECT current_setting('search_path'), current_setting('default_transaction_read_only')"
    )
    account = create(env, "{search_path: app, default_transaction_read_only: on}")
    (block,) = sql_blocks(title)

    with closing(pooler.connect(account.credentials(), env.name)) as earlier:
        before = earlier.execute(query).fetchone()
        account.annotate(role_settings="search_path: shop")
        pooler.console(*block.replace("orders", env.name).splitlines())
        is_connected = try_sql(earlier, query) == SUCCEEDED
        # In a rolling restart, the new Pod shares the pool with the old one.
        with closing(pooler.connect(account.credentials(), env.name)) as restarted:
            try_sql(earlier, query)
            after = restarted.execute(query).fetchone()

    assert before == ("app", "on")
    assert is_connected == (title == "Apply a changed setting")
    assert after == ("shop", "off")


def test_lookups_return_no_row_for_a_role_without_a_password(env):
    account = create(env, "jit: off")
    variation = section(DOCS / "reference" / "poolers.md", "Without auth_dbname")
    (auth_query,) = re.findall("auth_query = (.*)", variation)
    lookups = [each.replace("$1", "%s") for each in (auth_query, "SELECT pgbouncer.lookup($1)")]

    with_password = [len(env.postgres.sql(each, [account.role])) for each in lookups]
    env.as_superuser("ALTER ROLE {me} PASSWORD NULL")
    without = [len(env.postgres.sql(each, [account.role])) for each in lookups]

    assert with_password == [1, 1]
    assert without == [0, 0]


def test_hostile_values_do_not_fail_the_login_through_the_pooler(env, pooler, monkeypatch):
    account = create(env, most_hostile(env))
    current = account.start()
    assert current.name == f"{env.name}_a"
    assert other_warnings(account) is None
    monkeypatch.setattr(pooler_login, "_SESSION", "SELECT pg_catalog.pg_sleep(2)")  # a slow server
    account.reconcile()
    assert other_warnings(account) is None
    assert env.secret()["port"] == str(pooler.port)


@pytest.mark.parametrize(
    ("pooler", "raised", "of_next_client"),
    [
        ({"default_pool_size": 1}, timeouts.for_transaction, "30s"),
        ({"default_pool_size": 1}, timeouts.for_session, "10min"),
        ({"default_pool_size": 1, "pool_mode": "session"}, timeouts.for_session, "30s"),
    ],
    indirect=["pooler"],
)
def test_only_a_sessions_timeout_in_transaction_mode_leaks(env, pooler, raised, of_next_client):
    create(env, timeouts.ROLE_SETTINGS)
    with raised(timeouts.uri_of(env)) as session:
        assert session.info.port == pooler.port
        assert timeouts.in_effect(session) == "10min"
    with timeouts.connect(timeouts.uri_of(env)) as session:
        assert timeouts.in_effect(session) == of_next_client


@pytest.mark.usefixtures("pooler")
@pytest.mark.parametrize("raised", [timeouts.in_connection_string, timeouts.in_environment])
def test_timeout_of_a_pod_needs_the_direct_uri(env, raised):
    account = create(env, timeouts.ROLE_SETTINGS)
    account.annotate(secret_keys=f"direct: {timeouts.advised('$(direct-uri')}")
    with pytest.raises(psycopg.OperationalError, match="unsupported startup parameter"):
        raised(timeouts.uri_of(env))
    with raised(timeouts.uri_of(env, "direct")) as session:
        assert timeouts.in_effect(session) == "10min"


@pytest.mark.usefixtures("pooler")
@pytest.mark.parametrize("pooler", [{"ignore_startup_parameters": "options"}], indirect=True)
def test_pooler_that_ignores_options_drops_the_timeout_of_a_pod(env):
    create(env, timeouts.ROLE_SETTINGS)
    with timeouts.in_connection_string(timeouts.uri_of(env)) as session:
        assert timeouts.in_effect(session) == "30s"


def test_raised_timeout_of_the_role_applies_after_reconnect(env, pooler):
    account = create(env, timeouts.ROLE_SETTINGS)
    account.annotate(role_settings=timeouts.advised("statement_timeout:"))
    pooler.console(timeouts.advised("RECONNECT").replace("orders", env.name))
    with timeouts.connect(timeouts.uri_of(env)) as session:
        assert timeouts.in_effect(session) == "10min"
