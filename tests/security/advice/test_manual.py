"""Each of the manual's SQL blocks for administrators works, and gives no team more privileges.

A procedure takes the marked database, and then one argument for each block under its heading.
"""

import inspect
import re

import pytest

from hooks.core.advice import CONNECT
from hooks.shared import manifests
from tests.support.accounts import privileges
from tests.support.accounts.adoption import SCRAM, create_role
from tests.support.accounts.closing import delete_without_finalizer
from tests.support.accounts.environment import major_version, try_sql
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import sealed
from tests.support.docs.access import disabling
from tests.support.docs.advice import StatementFailed
from tests.support.docs.pages import fenced, headings, page_with_heading, pages, section
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED
from tests.support.server.process import until

PROCEDURES = {}
FOR_OTHERS = {
    "Disconnect the pooler's clients": 1,  # PgBouncer's console
    "Apply a changed setting": 1,  # PgBouncer's console
    "Failures that are not detected": 1,  # init SQL
    "What is logged": 1,  # init SQL
    "Create objects as one of PGO's users": 1,  # init SQL
    "Find the error text": 1,  # init SQL
    "Run a script on a cluster": 1,  # init SQL
    "Deny the other functions": 1,  # the owner
    "Grants that stay": 1,  # the owner
    "A login blocks a migration": 1,  # the login
}
"""The number of blocks that no administrator runs, by their heading."""
RUN_ANYWHERE = {"Allow a role attribute", "Without auth_dbname"}
HALF = {"public.summary": 3, "public.report()": 3}


def follows(title):
    return lambda procedure: PROCEDURES.setdefault(title, procedure)


def own_text(page, title):
    return re.split(r"\n##+ ", section(page, title))[0]


def own_blocks(title):
    return [each.text for each in fenced(own_text(page_with_heading(title), title), "sql")]


def test_every_sql_block_has_a_procedure():
    counts = ((t, len(fenced(own_text(p, t), "sql"))) for p in pages() for t in headings(p))
    covered = {t: len(inspect.signature(f).parameters) - 1 for t, f in PROCEDURES.items()}
    assert sorted(each for each in counts if each[1]) == sorted((covered | FOR_OTHERS).items())


def test_every_procedure_or_its_parent_section_links_to_the_safe_connection():
    def has_link(title):
        page = page_with_heading(title)
        around = [t for t in headings(page)[1:] if f"# {title}\n" in section(page, t)]
        return any(CONNECT.partition(".md")[2] in own_text(page, t) for t in (title, *around))

    assert {title for title in PROCEDURES if not has_link(title)} == RUN_ANYWHERE


def test_every_procedure_qualifies_its_functions_relations_and_casts(env):
    script = "".join(block for title in PROCEDURES for block in own_blocks(title))
    functions = set(env.query_column("SELECT proname FROM pg_proc"))
    unqualified = functions.intersection(re.findall(r"(?<![\w.])(\w+)\(", script))
    relations = set(env.query_column("SELECT relname FROM pg_class WHERE relname ~ '^pg_'"))
    unqualified |= relations.intersection(re.findall(r"(?<![\w.])\w+(?![\w.])", script))
    unqualified |= set(re.findall(r"::(?!pg_catalog\.)\w+", script))
    assert unqualified == set()


def guest(db, name="jobs"):
    role = create_role(db.env, db.fill(name))
    db.admit(role)
    return role


def attribute(db, expression, role="orders"):
    return Account(db.env).attribute(expression, db.fill(role))


def retain(db):
    """Delete the Tenant, and keep its database."""
    db.names["OLD_UID"] = manifests.uid(db.env.tenant())
    db.credentials = db.owner
    db.env.force_spec(deletionPolicy="Retain")
    db.env.delete()
    db.env.settle()


@follows("What keeps a database")
def release_database(db, roll_back, unsubscribe):
    db.as_owner("BEGIN; PREPARE TRANSACTION 'orders'")
    db.as_superuser("CREATE SUBSCRIPTION feed CONNECTION '' PUBLICATION p WITH (connect = false)")
    query = roll_back.replace("\\gexec", "")
    db.server.sql(query, database=db.env.name)  # a reader who has skipped the link
    db.as_superuser(roll_back + unsubscribe)
    db.env.delete()
    db.env.settle()
    assert db.env.is_deleted()


@follows("Keep the objects of a role")
def keep_objects(db, create, policies, transfer, for_dump):
    jobs = guest(db)
    db.as_superuser("CREATE DATABASE jobs OWNER jobs; CREATE SCHEMA own AUTHORIZATION jobs")
    db.as_owner("ALTER POLICY half ON public.invoices TO jobs")
    db.server.sql("CREATE TABLE own.t (); SELECT lo_create(0)", database=db.env.name, login=jobs)
    databases = db.as_superuser(create)
    assert databases == [(jobs.name,)]
    db.as_superuser(f"{policies}{transfer}DROP ROLE jobs")
    assert db.rows() == {}
    assert not privileges.owner_can_dump(db.env)
    db.as_owner('GRANT SELECT ON public.invoices TO "kept-jobs"')
    db.as_superuser(for_dump)
    assert db.rows() == HALF
    assert privileges.owner_can_dump(db.env)


@follows("A trigger fails")
def give_trigger_a_path(db, set_path):
    db.as_superuser(
        "CREATE FUNCTION public.note() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER"
        " AS $$BEGIN INSERT INTO log DEFAULT VALUES; PERFORM current_database(); END$$;"
        " CREATE EVENT TRIGGER noted ON ddl_command_end WHEN TAG IN ('CREATE SCHEMA')"
        " EXECUTE FUNCTION public.note()"
    )
    db.env.annotate(schemas="sales")
    db.env.settle()
    assert "a trigger failed" in db.env.status().message
    db.as_superuser(set_path)
    db.env.settle()
    assert db.env.reason() == "Ready"


@follows("Give a table to the owner")
def transfer_table(db, transfer):
    guest(db)
    db.as_superuser(f"ALTER TABLE public.queue ENABLE ROW LEVEL SECURITY; {transfer}")
    assert privileges.owner_can_dump(db.env)


@follows("Give an administrator's objects to a team")
def hand_over(db, find, transfer):
    assert db.as_superuser(find) == [("audit.record()", "postgres")]
    db.as_superuser(transfer)
    assert db.owner_of("audit.log") == db.env.name


@follows("Remove the previous users")
def remove_users(db, disable, drop):
    guest(db, "billing-api-x7Kq2p")
    with pytest.raises(StatementFailed, match="is not a member"):
        db.as_superuser(disable + drop)

    member = create_role(db.env, db.fill("billing-owner-x7Kq2p"))
    db.as_superuser(
        f'GRANT orders TO "{member.name}"; CREATE DATABASE jobs OWNER "{member.name}";'
        f' SET ROLE "{member.name}"; CREATE VIEW public.mine AS SELECT'
    )
    removal = (disable + drop).replace("-api-", "-owner-")
    with pytest.raises(StatementFailed, match="owns a database"):
        db.as_superuser(removal)
    db.as_superuser(f"ALTER DATABASE jobs OWNER TO team; {removal}")
    assert db.owner_of("public.mine") == db.env.name


@follows("Import from movetokube's postgres-operator")
def transfer_tables_of_writers(db, transfer):
    writer = guest(db, "billing-writer")
    db.as_superuser(transfer)
    assert db.owner_of("public.queue") == db.env.name
    with db.env.session(writer) as session:
        assert try_sql(session, "INSERT INTO public.queue DEFAULT VALUES") == SUCCEEDED
        assert try_sql(session, "DELETE FROM public.invoices") == DENIED


@follows("PUBLIC can create objects")
def close_public_schema(db, close):
    db.as_superuser(
        "ALTER SCHEMA public OWNER TO postgres; REVOKE ALL ON SCHEMA public FROM orders;"
        f" GRANT ALL ON SCHEMA public TO PUBLIC; DROP SCHEMA audit CASCADE; {close}"
    )
    db.env.create_ready_login()
    for number, access in enumerate(("ReadWrite", [privileges.entry("public")])):
        privileges.set_access(db.env, access)
        privileges.assert_ready_with(db.env, privileges.IN_SYNC)
        db.as_owner(f"CREATE TABLE public.t{number} ()")
        read = f"TABLE public.t{number}"
        assert privileges.allowed(db.env, read, "CREATE TABLE public.planted ()") == [read]
    db.env.delete_login()


@follows("A login owns large objects")
def forbid_large_objects(db, revoke):
    db.env.create_ready_login()
    db.as_superuser(revoke)
    assert privileges.attempt(db.env, "SELECT lo_create(0)") == DENIED


@follows("Set up change data capture")
def allow_replication(db, allow, _of_owner):
    db.as_superuser(f"CREATE ROLE orders_cdc; {allow}")
    assert attribute(db, "rolreplication", "orders_cdc")


@follows("Allow a role attribute")
def grant_attribute(db, allow):
    allow_replication(db, allow, "")


@follows("The server is full")
def free_connections(db, count, limit, terminate):
    with db.env.session(db.owner):
        assert (db.env.name,) * 2 in [row[:2] for row in db.as_superuser(count)]
        terminated = db.as_superuser(limit + terminate)
        assert ("t",) in terminated
    assert attribute(db, "rolconnlimit") == 20


@follows("After a leak")
def terminate_sessions(db, terminate, terminate_earlier):
    with db.env.session(db.owner):
        assert db.as_admin(terminate_earlier.replace("REVOKED_AT", "2000-01-01")) == [("",)]
        terminated = db.as_admin(terminate)
        assert ("t",) in terminated


@follows("Members of the role")
def remove_members(db, find, terminate):
    intruder = create_role(db.env, "intruder")
    db.as_superuser("GRANT orders TO intruder")
    with db.env.session(intruder):
        (revoke,) = (row[2] for row in db.as_superuser(find) if row[0] == "intruder")
        terminated = db.as_superuser(f"{revoke}; {terminate}")
        assert terminated == [("t",)]
    assert "intruder" not in [row[0] for row in db.as_superuser(find)]


@follows("Repairs by hand")
def read_registry(db, query):
    assert db.env.name in [row[1] for row in db.as_admin(query)]


@follows("Drop the slots of a retained database")
def drop_slots(db, query):
    account = Account(db.env)
    original = db.owner
    account.start()
    retain(db)
    db.credentials = original
    db.as_admin("".join(statements for (statements,) in db.as_admin(query)))
    assert account.roles() == [db.env.name]


@follows("Retained data without a Tenant")
def remove_retained(db, look_up, rename, remove):
    retain(db)
    assert db.as_admin(look_up) == [(db.env.name, db.env.name, db.env.path)]
    db.as_admin(rename + remove.replace("orders", "orders_2025"))
    assert db.as_admin("SELECT 1 FROM pg_roles WHERE rolname ~ 'orders'") == []


@follows("Remove a leftover login")
def mark_login(db, mark):
    db.env.create_ready_login()
    db.as_admin(mark)
    assert '"state": "deleting"' in db.env.login_rows()[0]


@follows("Remove a closed login without a database")
def spare_login_with_database(db, remove):
    db.env.create_ready_login()
    delete_without_finalizer(db.env)
    db.env.sync_instance()
    db.as_admin(remove)
    assert '"closed"' in db.env.login_rows()[0]


@follows("Access that was withdrawn during the replication")
def find_after_switchover(db, unrecorded, revoked):
    db.as_admin("CREATE ROLE jobs LOGIN; GRANT jobs TO CURRENT_USER")
    (statements,) = (row[1:] for row in db.as_admin(unrecorded) if row[0] == db.names["jobs"])
    db.as_admin(";".join(statements))
    Account(db.env).annotate(rotate_now="leak")
    assert not attribute(db, "rolcanlogin", "jobs")
    assert db.env.name in [row[2] for row in db.as_admin(revoked)]


@follows("Access that was withdrawn since the backup")
def find_accounts_with_slots(db, query):
    account = ("pgtenant", "team-a", db.env.name)
    before = db.as_admin(query)
    Account(db.env).start()
    assert account not in before
    assert account in db.as_admin(query)


@follows("The registry was copied without its rows")
def add_meta_row(db, insert):
    db.as_admin("DELETE FROM tenant_registry.meta")
    db.as_admin(insert)
    assert db.env.sync_instance().ready["reason"] == "Ready"


@follows("A restored database")
def prepare_restore(db, rename, create_role, create_database):
    if major_version(db.env) < 16:
        create_role = create_role.replace("INHERIT TRUE, SET TRUE", "ADMIN OPTION")
    db.as_admin(
        (create_role + create_database + rename + create_database).replace("orders", "jobs")
    )
    owned = db.as_admin("SELECT datname FROM pg_database WHERE datdba = 'jobs'::regrole ORDER BY 1")
    assert owned == [(db.names["jobs"],), (f"{db.names['jobs']}_replaced",)]


@follows("Move to a standby")
def list_standbys(db, query):
    assert db.as_superuser(query, "postgres") == []


@follows("Upgrade by logical replication")
def list_tables_in_initial_copy(db, query):
    assert db.as_superuser(query) == []


@follows("Finish the replication")
def read_slots_and_sequences(db, catch_up, sequences):
    db.as_owner("CREATE SEQUENCE public.numbers START 5")
    slots = db.as_superuser(catch_up, "postgres")
    ((statement,),) = db.as_superuser(sequences)
    assert (db.env.name, "", "") in slots
    assert db.as_superuser(statement) == [("5",)]


@follows("Move a replication slot")
def create_and_read_slot(db, catch_up, create):
    db.as_superuser(create)
    slots = db.as_superuser(catch_up, "postgres")
    db.as_superuser("SELECT pg_drop_replication_slot('orders_cdc')")
    assert (db.fill("orders_cdc"), "pgoutput") in [row[:2] for row in slots]


@follows("Close the old server")
def end_sessions_of_old_server(db, reload, terminate):
    with db.env.session(db.owner) as session:
        db.as_superuser(reload + terminate, "postgres")
        until(lambda: try_sql(session, "SELECT") != SUCCEEDED)


@follows("Pending revocations")
def find_pending_revocations(db, find):
    db.env.annotate(rotate_now="leak")
    with sealed(db.env):
        db.env.sync()
    pending = db.as_admin(find)
    Account(db.env).reconcile()
    assert ("pgtenant", "team-a", db.env.name) in pending
    assert ("pgtenant", "team-a", db.env.name) not in db.as_admin(find)


@follows("Schemas under Zalando's operator")
def list_schemas_of_the_operator(db, query):
    db.as_owner("CREATE SCHEMA metric_helpers")
    owners = db.as_superuser(query)
    assert sorted(owners) == [("metric_helpers", db.env.name), ("user_management", "")]


@follows("Roles with an operator's name")
def list_roles_of_an_operator(db, query):
    rename = "UPDATE tenant_registry.tenant SET role_name = %s WHERE name = %s"
    before = db.as_admin(query)
    db.env.query_column(rename, "cnpg_reader", db.env.name)
    listed = db.as_admin(query)
    db.env.query_column(rename, db.env.name, db.env.name)
    assert before == []
    assert listed == [("team-a", db.env.name, "cnpg_reader")]


@follows("The admin role")
def create_admin(db, create):
    db.as_superuser(create.replace("hooks_admin", "jobs"), "postgres")
    assert attribute(db, "rolcreaterole", "jobs")


@follows("Rotate an admin password")
def terminate_admin_sessions(db, terminate):
    with db.env.session(db.server.admin, "postgres"):
        terminated = db.as_superuser(terminate, "postgres")
        assert ("t",) in terminated


@follows("Remove an admin role")
def remove_admin(db, regrant, give, drop):
    db.names["hooks_admin"] = db.names["jobs"]
    db.as_superuser(
        "CREATE ROLE jobs LOGIN CREATEROLE; GRANT CREATE ON DATABASE postgres TO jobs;"
        " SET ROLE jobs; CREATE ROLE orders_group; CREATE ROLE orders_user IN ROLE orders_group"
    )
    if major_version(db.env) < 16:
        regrant = ""
    db.as_superuser("CREATE SCHEMA metric_helpers AUTHORIZATION jobs;" + give)
    db.as_superuser(disabling("hooks_admin") + regrant + drop, "postgres")
    assert db.as_superuser("SELECT pg_has_role('orders_user', 'orders_group', 'USAGE')") == [("t",)]


@follows("Retire the previous password")
def remove_password(db, remove):
    guest(db)
    db.as_superuser(remove.replace("orders", "jobs"))
    query = "SELECT rolpassword IS NULL FROM pg_authid WHERE rolname = 'jobs'"
    assert db.as_superuser(query) == [("t",)]


@follows("Remove the registry and the admin role")
def remove_registry(db, instances, controllers, drop, schemas):
    registered = db.as_superuser(instances, "postgres")
    with db.env.session(db.server.admin, "postgres"):
        sessions = db.as_superuser(controllers, "postgres")
    # The other procedures need the registry.
    remaining = db.as_superuser(f"BEGIN; {drop} {schemas} ROLLBACK", "postgres")
    assert [name for _, name, databases in registered if db.env.name in databases] == ["shared"]
    assert db.server.admin.name in [role for role, _, _ in sessions]
    assert ("postgres",) not in remaining


@follows("Find out who can connect")
def list_roles(db, query):
    assert f"pgtenant team-a/{db.env.name}" in [row[1] for row in db.as_admin(query)]


@follows("Find the rows without an object")
def compare_rows(db, query):
    uid = manifests.uid(db.env.tenant())
    rows = db.as_admin(f"\\set namespace team-a \\set uids other,\n{query}")
    assert ("pgtenant", db.env.name, db.env.name, "f", uid) in rows


@follows("Disable a role")
def disable_role(db, disable):
    with db.env.session(guest(db)):
        terminated = db.as_superuser(disable.replace("legacy", "jobs"))
        assert ("t",) in terminated
    assert not attribute(db, "rolcanlogin", "jobs")


@follows("End the earlier sessions")
def list_sessions(db, query):
    with db.env.session(db.owner) as session:
        listed = db.as_superuser(query.replace("REVOKED_AT", "infinity"))
        assert str(session.info.backend_pid) in [row[0] for row in listed]


@follows("Close a retained database")
def close_retained(db, close):
    retain(db)
    db.as_admin(close)
    assert db.as_admin("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'orders'") == [("f",)]
    # The markers are used as the owner.
    db.as_admin(f"{SCRAM}; ALTER ROLE orders LOGIN PASSWORD '{db.owner.password}'")


@follows("Prepare a managed server")
def create_admin_of_provider(db, create):
    db.names |= {"hooks_admin": "of_provider", "PROVIDER_ROLE": "pg_monitor"}
    # Nobody is prompted, because the new role gets the password that psql already has.
    password = f"ALTER ROLE hooks_admin PASSWORD '{db.server.superuser.password}';"
    script = create.replace("\\password hooks_admin", f"{SCRAM}; {password}")
    after_reconnect = db.as_superuser(
        f"{script}SELECT user, current_setting('search_path')", "postgres"
    )
    assert after_reconnect == [("of_provider", "pg_catalog,pg_temp")]


@follows("rds_iam locks the admin role out")
def revoke_iam(db, revoke):
    members = db.as_superuser(f"CREATE ROLE rds_iam ROLE orders; {revoke}")
    assert members == [(db.env.name,)]
    db.env.settle()
    assert db.env.status().reason == "Ready"


@follows("Set up PgBouncer")
def create_lookup(db, create):
    look_up = "SET ROLE pgbouncer; SELECT username FROM pgbouncer.lookup('orders')"
    users = db.as_superuser(create + look_up, "postgres")
    assert users == [(db.env.name,)]


@follows("Without auth_dbname")
def grant_to_pooler(db, grants):
    if major_version(db.env) < 14:
        pytest.skip("the variation needs PostgreSQL 14")
    db.as_superuser(f"CREATE ROLE jobs; {grants.replace('pgbouncer', 'jobs')}")
    assert attribute(db, "has_table_privilege(oid, 'pg_shadow', 'SELECT')", "jobs")


@pytest.mark.exhaustive
@pytest.mark.matrix
@pytest.mark.parametrize("title", PROCEDURES)
def test_procedure_gives_no_team_more_privileges(db, title):
    PROCEDURES[title](db, *own_blocks(title))
    assert db.gains() == set()
