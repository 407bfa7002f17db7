"""With the manual's steps, a consumer of a replication slot gets each change exactly once."""

import re
import subprocess
from contextlib import ExitStack, contextmanager
from functools import partial

import psycopg
import pytest

from hooks_demo.servers.postgres import HBA, Credentials, PostgresServer
from tests.support.docs import advice
from tests.support.docs.check_move import check_move, losses, printed_options
from tests.support.docs.pages import commands, sql_blocks
from tests.support.docs.procedure import follow_steps
from tests.support.docs.switch import CLOSE, Closing, load_rules, rules_of, start_catch_up
from tests.support.postgres.replication import (
    REPLICATION_HBA,
    Copy,
    copy_by_dump,
    empty_server,
    subscribe,
)
from tests.support.server.process import until

TITLE = "Move a replication slot"
CONSUMER = Credentials("orders_cdc", "the-consumer-password")
APPLICATION = Credentials("orders", "the-application-password")
ROLES = f"""
    CREATE ROLE orders LOGIN PASSWORD '{APPLICATION.password}';
    CREATE ROLE orders_cdc LOGIN REPLICATION PASSWORD '{CONSUMER.password}'
"""
OUTBOX = "CREATE TABLE outbox (event text PRIMARY KEY); CREATE PUBLICATION outbox FOR TABLE outbox"


def write(server, event):
    server.sql("INSERT INTO outbox VALUES (%s)", [event], database="orders", login=APPLICATION)


@contextmanager
def consuming(server, output):
    """Run the consumer of the guide to logins, which has no stored position."""
    (command,) = commands("Set up change data capture")
    parameters = server.parameters(CONSUMER) | {"database": "orders"}
    variables = {f"PG{key.upper()}": value for key, value in parameters.items()}
    variables["PATH"] = str(server.programs)
    shell = ["/bin/sh", "-c", f"exec {command.strip()} --status-interval=1 --fsync-interval=1"]
    with output.open("ab") as file, subprocess.Popen(shell, stdout=file, env=variables) as consumer:
        try:
            yield
        finally:
            consumer.kill()


def received(output):
    return re.findall(r"<(\w+)>", output.read_text(errors="replace"))


@pytest.fixture
def old(authority, tmp_path):
    with PostgresServer.start(tmp_path / "old", authority, hba=REPLICATION_HBA) as server:
        server.sql(ROLES)
        server.sql("CREATE DATABASE orders OWNER orders")
        server.sql(OUTBOX, database="orders", login=APPLICATION)
        create_slot(server)
        write(server, "<first>")
        yield server


@pytest.fixture
def new(old, authority, tmp_path, route):
    if route == "standby":
        with Copy(old, tmp_path / "new.log") as server:
            yield server
        return
    with empty_server(old, tmp_path / "new", authority) as server:
        if route == "logical":
            copy_by_dump(old, server, "--schema-only")
            subscribe(old, server, "orders")
        yield server


def create_slot(server):
    _, statement = sql_blocks(TITLE)
    advice.psql(server, statement, "orders")


def finish_copy(old, new, route):
    if route == "dump":
        copy_by_dump(old, new)
    until(lambda: len(new.sql("TABLE outbox", database="orders")) == 2)
    if route == "standby":
        new.promote()
    else:
        new.sql(ROLES.replace("CREATE", "ALTER"))  # the copy has no passwords


@pytest.mark.variants("release")
@pytest.mark.parametrize("route", ["dump", "standby", "logical"])
def test_consumer_gets_each_change_once(old, new, tmp_path, route):
    output = tmp_path / "changes"
    options = f"--route={route} --replicator=postgres"
    refused = check_move(old, tmp_path, options)
    write(old, "<waiting>")
    follow_steps(CLOSE, lambda _script: "", actions=Closing(old).actions)
    rules = [*rules_of(TITLE), REPLICATION_HBA[-1], *rules_of(CLOSE)]
    consumer = ExitStack()

    def drain():
        list_slots = start_catch_up(old, sql_blocks(TITLE)[0])
        assert ("orders_cdc", "pgoutput", "f") in list_slots()
        consumer.enter_context(consuming(old, output))
        until(lambda: ("orders_cdc", "pgoutput", "t") in list_slots())
        with pytest.raises(psycopg.OperationalError, match="rejects connection"):
            write(old, "<lost>")

    def switch():
        load_rules(new, HBA)
        write(new, "<after>")
        consumer.enter_context(consuming(new, output))
        until(lambda: "after" in received(output))

    actions = {
        "admit only the consumer's roles": partial(load_rules, old, rules),
        "until the consumer has caught up": drain,
        "Stop the consumer": consumer.close,
        "Directly before [the switch]": partial(finish_copy, old, new, route),
        "create it with the same plugin": partial(create_slot, new),
        "Start the consumer": switch,
    }
    with consumer:
        follow_steps(TITLE, lambda _script: "", actions=actions)
    accepted = check_move(old, tmp_path, f"{options} {printed_options(refused)}")

    assert losses(refused) == ["replication slot orders_cdc"]
    assert accepted.returncode == 0
    assert received(output) == ["first", "waiting", "after"]
