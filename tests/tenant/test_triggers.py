"""What Tenants and logins report when an administrator's event trigger fails."""

import pytest

from tests.support.accounts.privileges import close_public_schema
from tests.support.docs.advice import psql
from tests.support.docs.database_messages import assert_documented
from tests.support.docs.pages import sql_blocks

pytestmark = pytest.mark.exhaustive

TITLE = "A trigger fails"
WITHOUT_SCHEMA = "INSERT INTO seen VALUES (session_user)"
WITHOUT_PRIVILEGE = "INSERT INTO public.seen VALUES (session_user)"


@pytest.fixture
def env(env):
    env.create_ready_tenant()
    close_public_schema(env)
    return env


def add_trigger(env, statement, event="ddl_command_end"):
    env.as_superuser(
        "CREATE TABLE public.seen (who text)",
        "CREATE FUNCTION public.note() RETURNS event_trigger LANGUAGE plpgsql"
        f" AS $$BEGIN {statement}; END$$",
        f"CREATE EVENT TRIGGER noted ON {event} EXECUTE FUNCTION public.note()",
        database=env.name,
    )


def advice(sqlstate):
    return (
        f"trigger failed ({sqlstate}). Have an administrator find it in the server's log, and see"
        " docs/operate/troubleshooting-databases.md#a-trigger-fails"
    )


def test_new_schema_points_to_the_trigger(env):
    add_trigger(env, WITHOUT_SCHEMA)
    env.annotate(schemas="billing")
    env.settle()
    assert_documented(env, TITLE, env.ready())


@pytest.mark.variants("release")
@pytest.mark.parametrize(
    ("statement", "sqlstate"),
    [
        (WITHOUT_SCHEMA, "42P01"),
        (WITHOUT_PRIVILEGE, "42501"),
        ("PERFORM current_setting('audit.ticket')", "42704"),
        ("RAISE unique_violation", "23505"),
        ("RAISE 'no DDL today'", "P0001"),
    ],
)
def test_new_extension_points_to_the_trigger(env, statement, sqlstate):
    add_trigger(env, statement)
    env.edit(extensions=["citext"])
    env.settle()
    assert env.status().message.endswith(advice(sqlstate))


def test_timeout_inside_a_trigger_keeps_its_meaning(env):
    add_trigger(env, "RAISE query_canceled")
    env.annotate(schemas="billing")
    env.sync()
    assert env.status().message.endswith("the statement timed out (57014)")


def create(env):
    env.make_login("writer", access="ReadWrite")
    return "writer"


def narrow(env):
    env.edit_login("reader", access="ReadOnly")
    return "reader"


def delete(env):
    env.request_deletion("reader")
    return "reader"


@pytest.mark.variants("release")
@pytest.mark.parametrize("change", [create, narrow, delete])
def test_change_of_a_login_points_to_the_trigger(env, change):
    env.create_ready_login(access="ReadWrite")
    add_trigger(env, WITHOUT_SCHEMA)
    name = change(env)
    env.settle_login(name)
    assert env.status_of(name).message.endswith(advice("42P01"))


@pytest.mark.postgresql(since=17)
def test_tenant_points_to_the_login_trigger(env):
    add_trigger(env, WITHOUT_PRIVILEGE, event="login")
    env.settle()
    assert_documented(env, TITLE, env.ready(), index=1)


@pytest.mark.postgresql(since=17)
@pytest.mark.parametrize("change", [create, narrow, delete])
def test_change_of_a_login_points_to_the_login_trigger(env, change):
    env.create_ready_login(access="ReadWrite")
    add_trigger(env, WITHOUT_PRIVILEGE, event="login")
    name = change(env)
    env.settle_login(name)
    assert env.status_of(name).message.endswith(advice("42501"))


@pytest.mark.postgresql(since=17)
def test_login_trigger_is_not_taken_for_a_wrong_password(env):
    add_trigger(env, "RAISE invalid_password", event="login")
    before = env.snapshot()
    env.settle()
    assert env.status().message.endswith(advice("28P01"))
    assert env.snapshot() == before


@pytest.mark.postgresql(since=17)
def test_tenant_recovers_once_the_login_trigger_is_fixed_as_documented(env):
    add_trigger(env, WITHOUT_PRIVILEGE, event="login")
    env.settle()
    (set_path,) = sql_blocks(TITLE)
    psql(env.postgres, f"{set_path} ALTER FUNCTION public.note() SECURITY DEFINER", env.name)
    env.settle()
    assert env.reason() == "Ready"
