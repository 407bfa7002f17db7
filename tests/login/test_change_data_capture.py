"""The guide's recipe for change data capture works with pg_recvlogical."""

import re
import subprocess
from contextlib import contextmanager

import pytest
import yaml
from psycopg.errors import InsufficientPrivilege

from tests.support.accounts.environment import set_policy, try_sql
from tests.support.accounts.rotation import Account
from tests.support.docs.pages import commands, page_with_heading, section, sql_blocks
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED
from tests.support.server.process import until

TITLE = "Set up change data capture"

pytestmark = pytest.mark.exhaustive


def documented(env, text):
    return text.replace("orders_cdc", f"{env.name}_cdc")


def slot(env, column):
    query = f"SELECT {column} FROM pg_replication_slots WHERE database = %s"  # noqa: S608
    return env.query_column(query, env.name)


@pytest.fixture
def cdc(env):
    """A login after the steps that precede the consumer's start."""
    recipe = documented(env, section(page_with_heading(TITLE), TITLE))
    (entry,) = re.findall("`({.*})`", recipe)
    (allowed,) = re.findall(r"`(\w+=\w+)`", recipe)
    attribute, publication = (documented(env, each) for each in sql_blocks(TITLE))
    env.as_owner("CREATE TABLE outbox (event text PRIMARY KEY)")
    env.create_ready_login("cdc", access="Custom", grants=[yaml.safe_load(entry)])
    set_policy(env, allowed_role_attributes=allowed)
    env.as_superuser(attribute)
    with env.session(env.credentials_of("cdc")) as session:
        assert try_sql(session, "TABLE outbox") == SUCCEEDED
        assert try_sql(session, publication) == DENIED
    env.as_owner(publication)
    account = Account(env, "cdc")
    account.reconcile()
    assert account.condition("PrivilegesMatch").reason == "AsSpecified"
    assert account.condition("Ready").reason == "Ready"
    yield account
    slot(env, "pg_drop_replication_slot(slot_name)")


@contextmanager
def consuming(account, output):
    """Run the guide's command with the credentials that are now in the Secret."""
    env = account.env
    (command,) = commands(TITLE)
    parameters = env.postgres.parameters(account.credentials(), database=env.name)
    variables = {f"PG{key.upper()}": value for key, value in parameters.items()}
    variables |= {"PGDATABASE": env.name, "PATH": str(env.postgres.programs)}
    shell = ["/bin/sh", "-c", f"exec {documented(env, command)}"]
    with output.open("ab") as file, subprocess.Popen(shell, stdout=file, env=variables) as consumer:
        try:
            until(lambda: slot(env, "active AND confirmed_flush_lsn IS NOT NULL") == [True])
            yield
        finally:
            consumer.kill()
    until(lambda: slot(env, "active") == [False])


def publish(env, event):
    env.as_owner(f"INSERT INTO outbox VALUES ('{event}')")  # noqa: S608


def receive(output, event):
    until(lambda: event.encode() in output.read_bytes())


@pytest.mark.matrix
def test_consumer_receives_changes(env, cdc, tmp_path):
    with consuming(cdc, output := tmp_path / "changes"):
        publish(env, "order placed")
        receive(output, "order placed")
        env.settle_login("cdc")
        assert env.status_of("cdc").reason == "Ready"
    with pytest.raises(InsufficientPrivilege, match="superuser"):
        env.as_owner("CREATE PUBLICATION everything FOR ALL TABLES")


@pytest.mark.matrix(since=16)
def test_consumer_resumes_after_each_rotation(env, cdc, tmp_path):
    output = tmp_path / "changes"
    for number, suffix in enumerate("aba"):
        with consuming(cdc, output):
            cdc.next_interval() if number else cdc.start()
            if asked := re.search("have a superuser run (.*REPLICATION)", cdc.condition().message):
                env.as_superuser(asked[1])
            current = cdc.reconcile()
            assert current.name == f"{cdc.role}_{suffix}"
            publish(env, event := f"during rotation {number}")
            receive(output, event)
        publish(env, event := f"before restart {number}")
        with consuming(cdc, output):
            receive(output, event)
    with consuming(cdc, output):
        (streaming,) = slot(env, "active_pid")
        cdc.annotate(rotate_now="leak")
        until(lambda: slot(env, "active_pid") != [streaming])
