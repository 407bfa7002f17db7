"""Each query of the page for applications shows its cause to a team."""

import shlex

import psycopg
import pytest

from tests.support.accounts.privileges import close_public_schema
from tests.support.docs.pages import commands
from tests.support.postgres.lock_chain import lock_chain

pytestmark = pytest.mark.matrix


def run_query(env, title):
    (command,) = commands(title)
    query = shlex.split(command)[-1]
    return env.postgres.sql(query, database=env.name, login=env.owner_credentials())


def test_table_of_another_role_is_listed(env):
    title = "permission denied for table"
    env.create_ready_tenant()
    env.as_superuser("CREATE TABLE public.credit_notes ()", database=env.name)
    env.as_owner("CREATE TABLE public.invoices ()")
    with pytest.raises(psycopg.Error, match=title):
        env.as_owner("TABLE credit_notes")
    assert run_query(env, title) == [("credit_notes", "postgres")]


def test_root_of_a_lock_chain_is_listed(env):
    env.create_ready_tenant()
    close_public_schema(env)
    env.create_ready_login()
    with lock_chain(env, env.credentials_of("reader")) as chain:
        roots = run_query(env, "canceling statement due to statement timeout")
    assert roots == [(chain.report, f"{env.name}_reader", "report", None, None)]


def test_read_only_default_is_shown_with_its_source(env):
    title = "cannot execute INSERT in a read-only transaction"
    env.create_ready_tenant()
    env.as_owner("CREATE TABLE t ()", "ALTER DATABASE {me} SET default_transaction_read_only = on")
    with pytest.raises(psycopg.Error, match=title):
        env.as_owner("INSERT INTO t DEFAULT VALUES")
    assert run_query(env, title) == [("on", "database", False)]
