"""The registry records a user's text on a server whose encoding is SQL_ASCII."""

import pytest

from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.controller import LOGINS, TENANTS
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.privileges import (
    IN_SYNC,
    allowed,
    assert_ready_with,
    close_public_schema,
    columns,
    entry,
    functions,
    set_access,
)
from tests.support.accounts.restore import run_adoption
from tests.support.accounts.role_settings import assert_idle, shown, warning
from tests.support.accounts.rotation import Account

PATH = '"größe", "表😀"'


class SqlAsciiServer(PostgresServer):
    """A server as initdb creates it in the locale C."""

    template_root = None

    def parameters(self, login, *, database="postgres"):
        return super().parameters(login, database=database) | {"client_encoding": "UTF8"}

    def _launch(self, name, *arguments):
        replaced = {"--locale=C.UTF-8": "--locale=C", "--encoding=UTF8": "--encoding=SQL_ASCII"}
        return super()._launch(name, *(replaced.get(each, each) for each in arguments))


@pytest.fixture(scope="module")
def shared_env(openbao, authority, tmp_path_factory):
    directory = tmp_path_factory.mktemp("sql_ascii")
    with (
        SqlAsciiServer.start(directory, authority) as server,
        TenantEnvironment(server, openbao, authority, directory) as env,
    ):
        assert env.query_column("SHOW server_encoding") == ["SQL_ASCII"]
        env.make_instance()
        yield env


@pytest.fixture
def env(shared_env):
    shared_env.reset()
    shared_env.create_ready_tenant()
    close_public_schema(shared_env)
    return shared_env


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("login", ["", "reader"], ids=["Tenant", "login"])
def test_search_path_outside_ascii_is_set_and_reset(env, login):
    if login:
        env.create_ready_login(login)
    account = Account(env, login)

    account.annotate(role_settings=f"search_path: {PATH}")
    assert warning(account) is None
    assert shown(account, "search_path") == (PATH,)
    assert_idle(account)

    account.annotate(role_settings=None)
    assert shown(account, "search_path") == ('"$user", public',)


@pytest.mark.exhaustive
def test_adoption_keeps_the_record_of_such_a_search_path(env):
    Account(env).annotate(role_settings=f"search_path: {PATH}")
    env.orphan_secret()
    env.remove(TENANTS, env.tenant())
    env.make_tenant()

    plan = run_adoption(env, "retained")

    assert plan.problems == ()
    recorded = "SELECT role_settings FROM tenant_registry.tenant WHERE name = %s"
    assert env.query_column(recorded, env.name) == [{"search_path": ["größe", "表😀"]}]


@pytest.mark.exhaustive
def test_lists_outside_ascii_are_recorded_and_narrowed(env):
    env.as_owner(
        'CREATE SCHEMA "ä"; CREATE TABLE "ä"."表" (); CREATE TABLE "ä"."ö" ("ü" int)',
        'CREATE FUNCTION "ä"."ß"() RETURNS int LANGUAGE sql AS $$SELECT 1$$',
    )
    reads = ('TABLE "ä"."表"', 'SELECT "ü" FROM "ä"."ö"')
    env.create_ready_login(
        access="Custom",
        grants=[entry("ä", "表")],
        columnGrants=[columns("ä", "ö", "ü")],
        functionGrants=[functions("ä", "ß")],
    )
    assert allowed(env, *reads) == list(reads)

    set_access(env, [entry("ä", "表")])

    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *reads) == [reads[0]]


@pytest.mark.exhaustive
def test_revocation_is_recorded_whatever_its_token_is(env):
    env.create_ready_login()
    account = Account(env, "reader")
    leaked = account.credentials()

    env.annotate("reader", kind=LOGINS, rotate_now="größe")
    current = account.reconcile()

    assert not account.works(leaked)
    assert account.works(current)
