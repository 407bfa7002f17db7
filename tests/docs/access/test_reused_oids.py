"""After pg_dumpall, another team's roles have the OIDs that a retained database's rows record."""

import re
from typing import NamedTuple

import pytest

from tests.support.accounts.adoption import adopt
from tests.support.accounts.controller import LOGINS
from tests.support.accounts.privileges import close_public_schema
from tests.support.accounts.restore import take_oids
from tests.support.accounts.rotation import Account
from tests.support.docs import access
from tests.support.docs.access import read_as_applications, recorded_uid, run_sql
from tests.support.docs.pages import fenced, headings, pages, section, sql_blocks

SLOTS = "Drop the slots of a retained database"
LEFTOVER = "Remove a leftover login"
WITHOUT_DATABASE = "Remove a closed login without a database"
SWITCH = "Access that was withdrawn during the replication"


class Retained(NamedTuple):
    """A retained database of team-b; `credentials` are those of its owner, slot and login."""

    name: str
    uid: str
    credentials: list

    @property
    def roles(self):
        return [each.name for each in self.credentials]


@pytest.fixture
def retained(env, restore):
    """The server is restored, and the test's own Tenant and login are adopted."""
    live = env.name
    Account(env).start()
    take_oids(env.postgres, 1000)  # more than the new server uses before it creates the roles
    env.name = name = f"{live}old"
    env.create_ready_tenant(deletionPolicy="Retain")
    close_public_schema(env)
    owner = Account(env)
    credentials = [owner.credentials(), owner.annotate(rotate_every="30d")]
    env.create_ready_login("worker")
    credentials.append(env.credentials_of("worker"))
    oids = [owner.attribute("oid", each.name) for each in credentials]
    env.remove(LOGINS, env.login_manifest("worker"))
    env.delete()
    env.settle()
    env.name = live
    for table in ("tenant", "login"):
        move = f"UPDATE tenant_registry.{table} SET namespace = 'team-b' WHERE database_name = %s"  # noqa: S608
        env.postgres.sql(move, [name])

    heirs = [live, f"{live}_a", f"{live}_reader"]
    restore(dict(zip(heirs, oids, strict=True)))
    adopt(env, "--apply", "restored")
    env.settle()
    env.settle_login()
    assert [Account(env).attribute("oid", each) for each in heirs] == oids
    return Retained(name, recorded_uid(env, name), credentials)


def test_this_module_runs_every_statement_that_compares_a_recorded_oid():
    def own_sql(page, title):
        own_text = re.split(r"\n##+ ", section(page, title))[0]
        return "".join(block.text for block in fenced(own_text, "sql"))

    with_oid = {
        title
        for page in pages()
        for title in headings(page)
        if re.search("role_oid|database_oid|rights_in|'slots'", own_sql(page, title))
    }

    only_prints = "Repairs by hand"
    assert with_oid == {
        "Find out who can connect",
        access.CLOSE,
        SLOTS,
        LEFTOVER,
        WITHOUT_DATABASE,
        SWITCH,
        "Access that was withdrawn since the backup",
        only_prints,
    }


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_statements_report_the_retained_roles_and_spare_the_other_team(env, retained, leaver):
    applications = [Account(env).credentials(), env.credentials_of("reader")]
    for credentials in applications:
        leaver.keep(credentials, env.name)
    admin = env.postgres.admin
    (mark,) = sql_blocks(LEFTOVER)
    mark = mark.replace("team-a", "team-b").replace("reader", "worker")
    _, slot, login = retained.roles

    closed = access.close(env, retained.uid)
    slots = run_sql(env, sql_blocks(SLOTS)[0].replace("OLD_UID", retained.uid), admin)
    marked = run_sql(env, mark.replace("orders", retained.name), admin)

    assert leaver.passwords() == [each.name for each in applications]
    assert leaver.sessions() == [each.name for each in applications]
    assert closed == dict.fromkeys(retained.roles, "another OID")
    assert slots == [(f"-- NOT CLOSED: {slot}",)]
    assert marked == [(f"{{{login}}}",)]


@pytest.mark.matrix
@pytest.mark.exhaustive
def test_removal_of_a_closed_login_spares_the_role_with_its_oid(env, retained):
    heir = f"{env.name}_reader"
    env.postgres.sql(f"DROP DATABASE {retained.name}")
    env.postgres.sql(f"ALTER ROLE {heir} NOLOGIN")
    closed = """rotation = '{"closed": []}', rights_in = NULL"""
    env.postgres.sql(f"UPDATE tenant_registry.login SET {closed} WHERE name = 'worker'")  # noqa: S608
    (removal,) = sql_blocks(WITHOUT_DATABASE)
    removal = removal.replace("team-a", "team-b").replace("reader", "worker")

    run_sql(env, removal.replace("orders", retained.name), env.postgres.admin)

    assert env.query_column("SELECT name FROM tenant_registry.login") == ["reader"]
    assert env.query_column("SELECT rolname FROM pg_roles WHERE rolname = %s", heir) == [heir]


@pytest.mark.matrix
@pytest.mark.exhaustive
def test_lists_attribute_no_role_to_another_object(env, retained):
    listed = access.who_can_connect(env)
    unrecorded = run_sql(env, sql_blocks(SWITCH)[0], env.postgres.admin)

    assert [(role, described) for role, described in listed if described] == [
        (env.name, f"pgtenant team-a/{env.name}"),
        (f"{env.name}_a", f"pgtenant team-a/{env.name}"),
        (f"{env.name}_reader", "pglogin team-a/reader"),
    ]
    _owner, _slot, leftover_login = retained.roles
    assert [role for role, *_ in unrecorded] == [leftover_login]


@pytest.mark.matrix
@pytest.mark.exhaustive
def test_advice_for_a_role_that_is_not_closed_ends_its_access(env, manual, retained, leaver):
    for credentials in retained.credentials:
        leaver.keep(credentials, retained.name)
    tenant, _ = access.compare_rows(env, manual, "team-b")
    reported = access.close(env, tenant.uid_without_object)
    listed = run_sql(env, *sql_blocks("Find out who can connect"), env.postgres.admin)
    reaching = [role for role, _, reached in listed if reached == f"{{postgres,{retained.name}}}"]

    for role in reported.keys() & reaching:
        run_sql(env, access.disabling(role), env.postgres.admin)

    assert leaver.passwords() == []
    assert leaver.sessions() == []
    assert read_as_applications(env) == [[(1,)], [(1,)]]
