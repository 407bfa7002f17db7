"""An administrator who follows a message solves the problem, and gives no team more privileges."""

import re

import pytest

from hooks.core import advice
from hooks.core.names import IDENTIFIER
from hooks_demo.servers.postgres import Credentials
from tests.support.accounts import privileges
from tests.support.accounts.adoption import IMPORT, adopt, create_role, create_unmanaged
from tests.support.accounts.controller import BASE, NAMESPACE
from tests.support.accounts.environment import instance_message
from tests.support.accounts.rotation import Account
from tests.support.docs.advice import advised, follow, psql
from tests.support.docs.pages import sql_blocks
from tests.support.postgres.markers import MarkedDatabase
from tests.support.tables import rows

pytestmark = [pytest.mark.matrix, pytest.mark.exhaustive]

HALF = {"public.summary": 3, "public.report()": 3}
EXPOSED = {"definer", *HALF}


def other_tenant(db, **spec):
    """Create the team's second Tenant, and return its name and its credentials."""
    env = db.env
    name = f"{db.env.name}jobs"
    env.make_tenant(name, deletionPolicy="Delete", **{"loginRole": db.names["jobs"], **spec})
    env.settle(name)
    stored = env.services().credentials.read(f"{BASE}/{NAMESPACE}/{name}").credentials
    return name, Credentials(stored.username, stored.password)


def block_deletion(db, **spec):
    """Delete a Tenant that has objects in the marked database; return its name."""
    name, jobs = other_tenant(db, **spec)
    db.admit(jobs)
    db.env.delete(name)
    db.env.settle(name)
    return name


@rows(
    ("statement", "gains"),
    {
        "to-superuser": ("SET ROLE NONE; REASSIGN OWNED BY jobs TO CURRENT_USER", EXPOSED),
        "to-owner": ("SET ROLE NONE; REASSIGN OWNED BY jobs TO orders", EXPOSED),
        "schema": ("SET ROLE NONE; ALTER SCHEMA audit OWNER TO orders", {"constraint"}),
        "overload": ("SET search_path = public; SELECT format('%L', ''::text)", {"format"}),
        "view": ("TABLE pg_stat_activity", {"pg_stat_activity"}),
        "operator": ("SELECT 1::oid = 1::oid", {"oideq"}),
    },
)
def test_markers_detect_unsafe_statements_in_an_ordinary_session(env, db, statement, gains):
    db.admit(create_role(env, db.names["jobs"]))
    env.postgres.sql(db.fill(statement), database=env.name)
    assert db.gains() == gains


def test_objects_of_a_deleted_tenant_go_to_a_new_role(env, db):
    name = block_deletion(db, loginRole=env.name.ljust(63, "x"))
    message = env.ready(name)["message"]

    follow(db.server, message)

    env.settle(name)
    assert env.is_deleted(name)
    assert db.gains() == set()
    kept = db.owner_of("public.queue")
    assert not IDENTIFIER.match(kept)
    assert Account(env).attribute("rolcanlogin", kept) is False

    db.as_owner(f'GRANT SELECT ON public.invoices TO "{kept}"')
    db.as_superuser(sql_blocks("Keep the objects of a role")[3].replace("kept-jobs", kept))

    assert db.rows() == HALF
    assert privileges.owner_can_dump(env)
    assert db.gains() == set()


def test_role_whose_name_is_reused_gets_another_new_role(env, db):
    owners = set()
    for _ in range(2):
        name = block_deletion(db)
        message = env.ready(name)["message"]
        follow(db.server, message)
        env.settle(name)
        owners.add(db.owner_of("public.queue"))
        db.as_superuser(
            "DROP TABLE public.queue; DROP VIEW public.summary; DROP ROUTINE public.report"
        )
    assert len(owners) == 2


def test_failed_transfer_drops_nothing_although_psql_continues(db):
    name = block_deletion(db)
    ((_, statements),) = advised(db.env.ready(name)["message"])
    failing = re.sub(r'TO "kept-', 'TO "absent-', statements)

    psql(db.server, f"\\set ON_ERROR_STOP off\n{failing}", db.env.name)

    assert db.rows() == HALF


@rows(
    ("attribute", "goes_to_owner"),
    {"team": ("NOCREATEROLE", True), "administrator": ("CREATEROLE", False)},
)
def test_objects_of_a_member_go_to_the_owner_unless_that_is_an_administrator(
    env, db, attribute, goes_to_owner
):
    name, jobs = other_tenant(db)
    db.as_superuser(f"GRANT orders TO jobs; ALTER ROLE orders {attribute}")
    db.admit(jobs, member_of=env.name)
    env.delete(name)

    env.settle(name)
    follow(db.server, env.ready(name)["message"])

    env.settle(name)
    assert env.is_deleted(name)
    assert (db.owner_of("public.summary") == env.name) is goes_to_owner
    assert db.gains() == set()


def test_kept_database_and_objects_in_two_databases_share_one_new_role(env, db):
    name, jobs = other_tenant(db)
    db.admit(jobs)
    db.as_superuser("CREATE DATABASE orders_2025 OWNER jobs")
    archive = db.fill("orders_2025")
    db.server.sql("CREATE TABLE t ()", database=archive, login=jobs)
    env.delete(name)

    env.settle(name)
    psql(db.server, re.search(r"superuser run `(.*)`\. To drop", env.ready(name)["message"])[1])
    for _ in range(2):
        env.settle(name)
        follow(db.server, env.ready(name)["message"])

    env.settle(name)
    assert env.is_deleted(name)
    owners = "SELECT tableowner, pg_get_userbyid(datdba) FROM pg_tables, pg_database"
    found = db.as_superuser(f"{owners} WHERE tablename = 't' AND datname = '{archive}'", archive)
    assert found == [(db.owner_of("public.queue"),) * 2]
    assert db.gains() == set()


def test_objects_of_a_deleted_login_do_not_go_to_the_owner(env, db):
    env.create_ready_login()
    db.admit(env.credentials_of("reader"))
    env.request_deletion()

    env.settle_login()
    follow(db.server, env.status_of("reader").message)

    env.settle_login()
    assert env.is_login_deleted()
    assert db.owner_of("public.queue").startswith("kept-")
    assert db.gains() == set()


def test_view_of_a_deleted_login_keeps_its_restrictive_policy(env, db):
    env.create_ready_login(loginRole=db.names["jobs"])
    db.as_owner(
        "GRANT SELECT ON public.invoices TO PUBLIC;"
        " CREATE POLICY one ON public.invoices AS RESTRICTIVE TO jobs USING (id = 1)"
    )
    db.admit(env.credentials_of("reader"))
    env.request_deletion()

    env.settle_login()
    assert env.status_of("reader").message.endswith(f"follow {advice.KEEP_OBJECTS}")
    db.as_superuser("".join(sql_blocks("Keep the objects of a role")[:4]))

    env.settle_login()
    assert env.is_login_deleted()
    assert db.rows() == dict.fromkeys(HALF, 1)
    assert db.gains() == set()


def test_privileges_of_a_deleted_login_are_revoked_as_their_grantor(env, db):
    env.create_ready_login()
    db.as_superuser(
        "CREATE ROLE jobs; GRANT INSERT ON audit.log TO jobs WITH GRANT OPTION;"
        " SET ROLE jobs; GRANT INSERT ON audit.log TO orders_reader"
    )
    env.request_deletion()

    env.settle_login()
    follow(db.server, env.status_of("reader").message)

    env.settle_login()
    assert env.is_login_deleted()
    assert db.gains() == set()


def test_login_is_deleted_while_the_owner_cannot_log_in(env, db):
    env.create_ready_login()
    db.as_superuser("ALTER ROLE orders NOLOGIN")
    env.request_deletion()

    env.settle_login()
    follow(db.server, env.status_of("reader").message)

    env.settle_login()
    assert env.is_login_deleted()
    db.as_superuser("ALTER ROLE orders LOGIN")
    assert db.gains() == set()


def test_objects_of_a_slot_go_to_its_original_role(env, db):
    account = Account(env)
    slot = account.start()
    account.sql("SET ROLE NONE; CREATE VIEW public.mine AS SELECT")
    account.next_interval()

    follow(db.server, account.condition().message)

    current = account.reconcile()
    assert current != slot
    assert db.owner_of("public.mine") == env.name
    assert db.gains() == set()


def test_open_schema_of_an_administrator_is_closed_without_a_transfer(env, db):
    db.as_superuser("GRANT CREATE ON SCHEMA audit TO PUBLIC")
    env.make_login()

    env.settle_login()
    follow(db.server, env.status_of("reader").message)

    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    db.as_owner("CREATE TABLE audit.still_allowed ()")
    assert db.gains() == set()


def test_drift_on_an_administrators_objects_and_large_objects_is_corrected(env, db):
    env.create_ready_login()
    db.as_superuser(
        "REVOKE ALL ON audit.log FROM PUBLIC; GRANT DELETE ON audit.log TO orders_reader"
    )
    privileges.attempt(env, "SELECT lo_create(0)")
    env.settle_login()

    message = privileges.match_of(env)
    follow(db.server, message)

    env.settle_login()
    privileges.assert_ready_with(env, privileges.IN_SYNC)
    assert db.gains() == set()


def test_listed_schema_of_an_administrator_gets_the_safe_fix_and_the_risk_first(env, db):
    env.annotate(schemas="audit")
    env.settle()
    message = env.ready()["message"]

    risk = advice.HAND_OVER_RISK.capitalize()
    order = [message.index(each) for each in ("Remove it", advice.HAND_OVER, risk, "ALTER SCHEMA")]
    follow(db.server, message)

    assert order == sorted(order)
    env.settle()
    assert "audit" not in env.ready()["message"]
    assert db.gains() == {"constraint"}  # the risk is real


def test_untrusted_extension_is_installed_in_public_after_a_warning(env, db):
    env.force_spec(extensions=["dblink"])
    env.settle()
    message = env.ready()["message"]

    follow(db.server, message)

    preface, _, _ = message.partition("CREATE EXTENSION")
    assert advice.EXTENSION_RISK.capitalize() in preface
    env.settle()
    assert env.status().reason == "Ready"
    schema = "SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'dblink'"
    assert db.as_superuser(schema) == [("public",)]


def test_import_replaces_an_owner_without_taking_its_other_database(env):
    previous = create_role(env, f"App-{env.name}")
    env.as_superuser(
        *(f'CREATE DATABASE {each} OWNER "{previous.name}"' for each in ("{me}", "{aside}"))
    )
    db = MarkedDatabase(env, previous)
    env.make_tenant()

    follow(db.server, adopt(env).output)
    adopt(env, "--apply=imported,credential")

    env.settle()
    assert env.status().reason == "Ready"
    owned = "SELECT datname FROM pg_database WHERE datdba = 'orders'::regrole"
    assert db.as_superuser(owned) == [(env.name,)]
    assert db.gains() == set()


def test_import_warns_before_it_hands_over_an_administrators_database(env):
    create_unmanaged(env, extensions=["dblink"])
    env.as_superuser("ALTER DATABASE {me} OWNER TO postgres")
    output = adopt(env, *IMPORT).output

    follow(env.postgres, output)
    follow(env.postgres, adopt(env, *IMPORT).output)  # only an owner's session shows the extensions
    code, result = adopt(env, *IMPORT)

    order = [output.index(each) for each in ("safest", advice.HAND_OVER_RISK, "ALTER DATABASE")]
    assert order == sorted(order)
    assert code == 0, result


def test_new_admin_role_gets_the_registry_its_migration_and_the_roles(env, db):
    successor = create_role(env, f"{env.name}_admin")
    db.as_superuser(
        "ALTER ROLE orders_admin CREATEDB CREATEROLE;"
        " UPDATE tenant_registry.meta SET schema_version = 5",
        "postgres",
    )
    try:
        env.make_instance(login=successor)
        for _ in range(2):
            env.sync_instance()
            message = instance_message(env).replace("<admin role>", successor.name)
            follow(db.server, message.replace("; the admin role may", "\n"))

        env.sync_instance()
        message = instance_message(env)
        assert advised(message) == []
        env.settle()
        assert env.status().reason == "Ready"
        assert db.gains() == set()
    finally:
        env.make_instance()
