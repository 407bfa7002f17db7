"""A Custom login has the privileges that spec.grants lists, and no others."""

import json
import re
from contextlib import suppress

import pytest
import yaml

from hooks.login.grants import KUBECTL_APPLIED
from hooks.login.privileges import ABSENT_RECHECK, NAMED_RECHECK
from hooks.shared import manifests
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.privileges import (
    EXCESS,
    IN_SYNC,
    MISSING,
    allowed,
    assert_ready_with,
    attempt,
    dump,
    empty_entry,
    entry,
    follow,
    match_reason,
    restore,
    set_access,
)
from tests.support.accounts.rotation import Account
from tests.support.builders import merged
from tests.support.docs.advice import POINTER
from tests.support.docs.examples import examples
from tests.support.docs.pages import ROOT
from tests.support.faults import FaultInjector, Killed
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

TABLES = """
    CREATE SCHEMA reporting CREATE TABLE daily (i serial);
    CREATE TABLE outbox (i serial); CREATE TABLE pay (i serial)
"""
GRANTS = [entry("reporting"), entry("public", "outbox", access="ReadWrite")]


@pytest.fixture
def role(env):
    """The role of a Ready login that reads schema reporting and writes table outbox."""
    env.as_owner(TABLES)
    env.create_ready_login(access="Custom", grants=GRANTS)
    return f"{env.name}_reader"


def message_of(env):
    found = env.get(LOGINS, "reader", NAMESPACE)
    return manifests.condition(found, "PrivilegesMatch")["message"].replace(env.name, "NAME")


def test_login_of_the_guide_uses_only_what_is_listed_and_then_stays_idle(env):
    logins = examples(ROOT / "docs/guides/logins.md")
    (documented,) = (each for each in logins if manifests.name(each) == "relay")
    env.as_owner(TABLES)
    status = env.create_ready_login(**documented["spec"] | {"tenantRef": env.name})["status"]
    env.as_owner("CREATE TABLE reporting.later (); CREATE TABLE later (); CREATE SCHEMA later")
    listed = [
        "TABLE reporting.daily",
        "TABLE reporting.later",
        "INSERT INTO outbox DEFAULT VALUES",
        "DELETE FROM outbox",
        "CREATE TEMP TABLE mine ()",
    ]
    others = [
        "DELETE FROM reporting.daily",
        "TABLE pay",
        "TABLE later",
        "TRUNCATE outbox",
        "SELECT setval('outbox_i_seq', 7)",
        "SELECT nextval('pay_i_seq')",
    ]
    assert status["access"] == "Custom"
    assert allowed(env, *listed, *others) == listed
    before = env.login_rows()
    env.effects.clear()
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    first = env.sync_login()
    second = env.sync_login()
    assert first == second
    assert env.effects == []
    assert env.login_rows() == before


@pytest.mark.exhaustive
def test_absent_objects_are_named_and_rechecked_sooner(env):
    env.create_ready_login(access="Custom", grants=[*GRANTS, entry("reporting", "daily")])
    env.settle_login()
    assert_ready_with(env, MISSING)
    assert message_of(env) == (
        "role 'NAME_reader' is waiting for objects in spec.grants that do not exist:"
        ' schema "reporting"; table "public"."outbox"'
    )
    response = env.sync_login()
    assert response.recheck == ABSENT_RECHECK
    assert attempt(env, "SELECT") == SUCCEEDED
    env.as_owner(TABLES)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert attempt(env, "TABLE reporting.daily", "INSERT INTO outbox DEFAULT VALUES") == SUCCEEDED
    response = env.sync_login()
    assert response.recheck == NAMED_RECHECK
    env.edit_login("reader", grants=[entry("reporting"), empty_entry("public")])
    response = env.sync_login()
    assert response.recheck > 5 * NAMED_RECHECK


@pytest.mark.exhaustive
def test_missing_privileges_have_a_condition_that_excess_does_not_hide(env):
    def missing_status():
        found = env.get(LOGINS, "reader", NAMESPACE)
        return manifests.condition(found, "PrivilegesMissing").get("status")

    env.as_owner("CREATE TABLE pay (); GRANT SELECT ON pay TO PUBLIC")
    env.create_ready_login(access="Custom", grants=[entry("public", "outbox")])
    env.settle_login()
    assert match_reason(env) == EXCESS
    assert missing_status() == "True"
    env.as_owner("CREATE TABLE outbox ()")
    env.settle_login()
    assert match_reason(env) == EXCESS
    assert missing_status() is None


def warning_of(env):
    return manifests.condition(env.get(LOGINS, "reader", NAMESPACE), "Warning").get("message")


@pytest.mark.exhaustive
def test_empty_list_and_null_give_only_usage_on_the_schema(env):
    env.as_owner(TABLES, "CREATE FUNCTION reporting.f() RETURNS int LANGUAGE sql AS 'SELECT 1'")
    omitted = {"schema": "reporting", "access": "ReadWrite"}
    usage = ["SELECT reporting.f()"]
    whole = [*usage, "DELETE FROM reporting.daily", "CREATE TEMP TABLE mine ()"]
    env.create_ready_login(access="Custom", grants=[omitted | {"allTables": True}])
    env.cluster.load(merged(env.login_manifest(), {"spec": {"grants": [omitted]}}))  # as stored
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert warning_of(env) is None
    assert allowed(env, *whole) == whole
    assert message_of(env) == (
        "the role has the privileges of spec.grants. An entry without tables covers the whole of"
        ' schema "reporting": to be explicit, set allTables: true or list the tables'
    )

    applied = json.dumps({"spec": {"grants": [omitted | {"tables": None}]}})
    notes = {"metadata": {"annotations": {KUBECTL_APPLIED: applied}}}
    env.cluster.replace(merged(env.get(LOGINS, "reader", NAMESPACE), notes))
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *whole) == usage
    assert re.search('no table of schema "reporting".* Set tables: \\[]', warning_of(env))
    reader = Account(env, "reader")
    leaked = reader.credentials()
    current = reader.annotate(rotate_now="leak")
    assert reader.works(current)
    assert not reader.works(leaked)

    set_access(env, [empty_entry("reporting", "ReadWrite")])
    assert_ready_with(env, IN_SYNC)
    assert warning_of(env) is None
    assert allowed(env, *whole) == usage
    assert defaults_of(env) == []
    assert message_of(env) == "the role has the privileges of spec.grants"


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_schema_of_an_extension_type_is_reported_with_the_entry_that_fixes_it(env):
    env.as_owner("""
        CREATE SCHEMA "É x"; CREATE EXTENSION citext SCHEMA "É x";
        CREATE SCHEMA other; CREATE EXTENSION hstore SCHEMA other;
        CREATE TABLE users AS SELECT 'Ann'::"É x".citext AS name; CREATE VIEW v AS TABLE users;
        CREATE DOMAIN tags AS other.hstore; CREATE TYPE pair AS (tags tags[]);
        CREATE TABLE nested (pair pair, i serial); CREATE TABLE plain ()
    """)
    env.create_ready_login(access="Custom", grants=[entry("public", "plain", "nested_i_seq")])
    env.settle_login()
    assert_ready_with(env, IN_SYNC)

    def matches():
        with env.session(env.credentials_of("reader")) as session:
            session.execute('SET search_path = public, "É x"')
            return session.execute("SELECT name FROM v WHERE name = 'ann'").fetchall()

    grants = [entry("public", "v", "nested")]
    set_access(env, grants)
    assert_ready_with(env, MISSING)
    assert matches() == []
    advised = [yaml.safe_load(each) for each in re.findall(r"entry (\{.*?})", message_of(env))]
    assert advised == [{"schema": "other", "tables": []}, {"schema": "É x", "tables": []}]
    set_access(env, grants + advised)
    assert_ready_with(env, IN_SYNC)
    assert matches() == [("Ann",)]


@pytest.mark.exhaustive
def test_role_sets_its_search_path_also_with_rotation(env):
    env.create_ready_login()
    reader = Account(env, "reader")
    for schemas in ("marts, public", "reporting, public", "public"):
        reader.sql(f"ALTER ROLE CURRENT_USER SET search_path = {schemas}")
        reader.reconcile()
        assert reader.sql("SHOW search_path") == [(schemas,)]
        previous = reader.credentials()
        current = reader.start()
        assert current != previous
        assert reader.sql("SHOW search_path") == [(schemas,)]


@pytest.mark.exhaustive
def test_login_is_ready_while_none_of_its_tables_exists(env):
    env.as_owner(TABLES)
    env.create_ready_login(access="Custom", grants=[entry("public", "Outbox")])
    env.settle_login()
    assert_ready_with(env, MISSING)
    assert attempt(env, "TABLE outbox") == DENIED


@pytest.mark.exhaustive
def test_manual_grants_and_revokes_are_undone(env, role):
    env.as_owner(f"""
        REVOKE ALL ON outbox, outbox_i_seq FROM {role}; REVOKE ALL ON SCHEMA reporting FROM {role};
        ALTER DEFAULT PRIVILEGES IN SCHEMA reporting REVOKE ALL ON TABLES FROM {role};
        GRANT SELECT (i) ON pay TO {role}; GRANT ALL ON pay_i_seq TO {role};
        GRANT ALL ON reporting.daily TO {role} WITH GRANT OPTION;
        GRANT CREATE ON SCHEMA public TO {role}; GRANT CREATE ON DATABASE {{me}} TO {role};
        ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {role};
        ALTER DEFAULT PRIVILEGES GRANT ALL ON FUNCTIONS TO {role};
        ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO {role}
    """)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    env.as_owner("CREATE TABLE later (); CREATE TABLE reporting.later ()")
    listed = ["INSERT INTO outbox DEFAULT VALUES", "TABLE reporting.daily", "TABLE reporting.later"]
    others = ["SELECT i FROM pay", "TABLE pay_i_seq", "DELETE FROM reporting.daily", "TABLE later"]
    assert allowed(env, *listed, *others, "CREATE TABLE mine ()", "CREATE SCHEMA mine") == listed
    assert defaults_of(env) == ["reporting S", "reporting r"]


def defaults_of(env):
    """Return the schema and object type of each row of default privileges."""
    query = "SELECT concat(defaclnamespace::regnamespace, ' ', defaclobjtype) FROM pg_default_acl"
    return sorted(env.query_column(query, database=env.name))


@pytest.mark.exhaustive
def test_hidden_table_stays_hidden_after_restore_and_older_dump_is_corrected(env):
    env.as_owner(TABLES)
    env.create_ready_login(access="ReadWrite")
    older = dump(env)
    set_access(env, GRANTS)
    assert_ready_with(env, IN_SYNC)
    restore(env, dump(env))
    assert allowed(env, "TABLE pay", "TABLE outbox") == ["TABLE outbox"]
    for options in ((), ("--no-acl",)):
        restore(env, older, *options)
        env.settle_login()
        assert_ready_with(env, IN_SYNC)
        assert allowed(env, "TABLE pay", "TABLE outbox") == ["TABLE outbox"]


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_tables_get_only_the_sequences_that_they_need(env):
    env.as_owner("""
        CREATE SCHEMA hidden CREATE SEQUENCE shared CREATE TABLE base (i serial, j int)
            CREATE TABLE other (i serial) CREATE VIEW inner_view AS SELECT j FROM base;
        CREATE SCHEMA app; CREATE TABLE app.t (i int DEFAULT nextval('hidden.shared'));
        CREATE VIEW app.joined AS SELECT i FROM hidden.other JOIN hidden.base USING (i);
        CREATE VIEW v AS TABLE hidden.inner_view; CREATE SEQUENCE named;
        CREATE TABLE own (i int GENERATED ALWAYS AS IDENTITY); CREATE TABLE shown (i serial);
        CREATE SEQUENCE attached OWNED BY own.i; CREATE SEQUENCE shown_attached OWNED BY shown.i;
        ALTER TABLE hidden.base ADD k int GENERATED ALWAYS AS IDENTITY;
        CREATE SEQUENCE hidden.attached_to_base OWNED BY hidden.base.j;
        CREATE TABLE parts (i serial) PARTITION BY LIST (i);
        CREATE TABLE part PARTITION OF parts DEFAULT
    """)
    written = entry("public", "v", "own", "named", "parts", access="ReadWrite")
    grants = [entry("app", access="ReadWrite"), written, entry("public", "shown", "v")]
    env.create_ready_login(access="Custom", grants=grants)
    inserts = [f"INSERT INTO {each} DEFAULT VALUES" for each in ("app.t", "v", "own", "parts")]
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *inserts, "TABLE part") == inserts
    assert attempt(env, "INSERT INTO v DEFAULT VALUES", "SELECT lastval()") == SUCCEEDED
    usable = (
        "SELECT relname || ' ' || string_agg(privilege_type, ' ' ORDER BY privilege_type)"
        " FROM pg_class, aclexplode(relacl) WHERE relkind = 'S'"
        " AND grantee = %s::regrole GROUP BY relname ORDER BY relname"
    )
    found = env.query_column(usable, f"{env.name}_reader", database=env.name)
    assert found == [
        "attached SELECT USAGE",
        "base_i_seq USAGE",
        "base_k_seq USAGE",
        "named SELECT UPDATE USAGE",
        "own_i_seq SELECT USAGE",
        "parts_i_seq SELECT USAGE",
        "shared USAGE",
        "shown_attached SELECT",
        "shown_i_seq SELECT",
    ]


@pytest.mark.exhaustive
def test_privileges_on_an_unlisted_foreign_table_are_revoked(env, role):
    env.as_superuser(
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER remote FOREIGN DATA WRAPPER w",
        "GRANT USAGE ON FOREIGN SERVER remote TO {me}",
        database=env.name,
    )
    env.as_owner(f"CREATE FOREIGN TABLE remote () SERVER remote; GRANT SELECT ON remote TO {role}")
    env.sync_login()
    query = "SELECT has_table_privilege(%s, 'public.remote', 'SELECT')"
    assert env.query_column(query, role, database=env.name) == [False]


@pytest.mark.exhaustive
@pytest.mark.usefixtures("role")
@pytest.mark.variants("release")
@pytest.mark.parametrize(
    ("kind", "definition", "is_transferable"),
    [
        ("view", "AS SELECT 1", False),
        ("materialized view", "AS SELECT 1", False),
        ("foreign table", "() SERVER remote", False),
        ("table", "(i int) PARTITION BY LIST (i)", True),
    ],
)
def test_only_tables_are_advised_to_change_their_owner(env, kind, definition, is_transferable):
    env.as_superuser(
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER remote FOREIGN DATA WRAPPER w",
        f"CREATE {kind} reporting.theirs {definition}",
        database=env.name,
    )
    env.settle_login()
    message = env.status_of("reader").message
    assert f"on {kind} reporting.theirs. Role 'postgres' owns {kind} reporting.theirs." in message
    assert ("#give-a-table-to-the-owner" in message) == is_transferable
    follow(env, message)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)


@pytest.mark.exhaustive
def test_what_the_owner_cannot_change_is_reported_with_working_statements(env, role):
    env.as_superuser(
        "CREATE EXTENSION pg_stat_statements; GRANT SELECT ON pay TO PUBLIC",
        f"CREATE TABLE theirs (); GRANT SELECT ON theirs TO {role}",
        "CREATE TABLE reporting.theirs ()",
        database=env.name,
    )
    env.settle_login()
    assert_ready_with(env, EXCESS)
    assert message_of(env) == (
        "role 'NAME_reader' exceeds spec.grants: SELECT on table public.pay through PUBLIC."  # noqa: S608
        " It also has"
        " SELECT on table public.theirs. It lacks SELECT on table reporting.theirs. To revoke the"
        f" excess, in database 'NAME' {POINTER}, have role 'postgres' run `REVOKE SELECT ON TABLE"
        " public.theirs FROM \"NAME_reader\" CASCADE`. Role 'postgres' owns table"
        " reporting.theirs. The controller grants privileges only on the objects of the Tenant's"
        " role. If a table is the application's, follow"
        " docs/operate/administration.md#give-a-table-to-the-owner to transfer it. To grant what"
        f" is missing, in database 'NAME' {POINTER}, have role 'postgres' run GRANT SELECT ON"
        ' TABLE reporting.theirs TO "NAME_reader"'
    )
    env.settle_login()
    follow(env, env.status_of("reader").message)
    env.as_owner("REVOKE SELECT ON pay FROM PUBLIC")
    env.settle_login()
    assert_ready_with(env, IN_SYNC)


@pytest.mark.exhaustive
@pytest.mark.parametrize("before", ["ReadWrite", [entry("public", "pay")]], ids=["level", "list"])
def test_revocation_is_urgent_and_grant_waits_while_a_problem_is_reported(env, before):
    env.as_owner(TABLES)
    env.create_ready_login()
    set_access(env, before)
    env.as_owner("CREATE TABLE fresh ()", f"REVOKE ALL ON fresh FROM {env.name}_reader")
    env.as_superuser(f"ALTER ROLE {env.name}_reader CREATEROLE")
    set_access(env, [entry("public", "fresh")])
    assert env.status_of("reader").reason == "ProvisioningFailed"
    assert allowed(env, "TABLE pay", "TABLE fresh") == []
    env.as_superuser(f"ALTER ROLE {env.name}_reader NOCREATEROLE")
    set_access(env, before)
    assert_ready_with(env, IN_SYNC)
    assert attempt(env, "TABLE pay") == SUCCEEDED


# Logs what the role can do after each GRANT, REVOKE and ALTER DEFAULT PRIVILEGES.
_WATCH = """
    CREATE FUNCTION pg_catalog.watch() RETURNS event_trigger SECURITY DEFINER LANGUAGE plpgsql AS $$
    BEGIN
        INSERT INTO information_schema.seen SELECT p || ' ' || relname
        FROM pg_class, unnest(ARRAY['SELECT', 'INSERT']) p
        WHERE relkind = 'r' AND relowner = '{0}'::regrole
            AND has_table_privilege('{0}_reader', oid, p)
            AND has_schema_privilege('{0}_reader', relnamespace, 'USAGE');
    END $$;
    CREATE TABLE information_schema.seen (ability text);
    CREATE EVENT TRIGGER watch ON ddl_command_end EXECUTE FUNCTION pg_catalog.watch()
"""


@pytest.mark.exhaustive
def test_change_keeps_the_role_and_never_exceeds_both_specs(env, role):
    env.as_owner("CREATE SCHEMA vault CREATE TABLE keys () CREATE TABLE labels ()")
    env.as_superuser(_WATCH.format(env.name), database=env.name)
    identity = "SELECT (oid, rolpassword)::text FROM pg_authid WHERE rolname = %s", role
    identity_before = env.query_column(*identity)
    credentials = env.credentials_of("reader")
    read = {f"SELECT {each}" for each in ("daily", "outbox", "pay", "keys", "labels")}
    listed = {"SELECT daily", "SELECT outbox", "INSERT outbox"}
    written = {"SELECT pay", "INSERT pay", "SELECT outbox", "INSERT outbox"}
    previous = listed
    # A grant without USAGE on its schema, as a table keeps it when it is moved.
    env.as_owner(f"GRANT SELECT ON vault.keys TO {role}")
    for access, expected in (
        ([entry("vault", "labels")], {"SELECT labels"}),
        ("ReadOnly", read),
        ([entry("public", access="ReadWrite")], written),
        ("ReadOnly", read),
        (GRANTS, listed),
    ):
        env.as_superuser("DELETE FROM information_schema.seen", database=env.name)
        set_access(env, access)
        assert env.status_of("reader").reason == "Ready"
        seen = set(env.query_column("TABLE information_schema.seen", database=env.name))
        assert expected <= seen <= expected | previous
        previous = expected
    assert env.query_column(*identity) == identity_before
    assert env.credentials_of("reader") == credentials


@pytest.mark.exhaustive
@pytest.mark.usefixtures("role")
def test_change_to_a_level_leaves_no_defaults_of_the_list(env):
    set_access(env, "ReadWrite")
    assert_ready_with(env, IN_SYNC)
    assert defaults_of(env) == ["- S", "- n", "- r"]


@pytest.mark.exhaustive
def test_interrupted_change_can_be_reverted(env):
    env.as_owner(TABLES)
    env.create_ready_login(access="ReadWrite")
    for number in range(4):
        env.edit_login("reader", access="Custom", grants=GRANTS)
        with suppress(Killed):
            env.sync("reader", wrap=FaultInjector("killed after", at=number).services, kind=LOGINS)
        set_access(env, "ReadWrite")
        assert_ready_with(env, IN_SYNC)
        assert attempt(env, "DELETE FROM pay") == SUCCEEDED


@pytest.mark.exhaustive
@pytest.mark.usefixtures("role")
def test_open_migration_delays_only_a_change_of_default_privileges(env):
    with env.session(env.owner_credentials()) as migration:
        migration.execute("BEGIN; CREATE TABLE early ()")
        set_access(env, [*GRANTS, entry("public", "pay")])
        assert_ready_with(env, IN_SYNC)
        env.edit_login("reader", grants=[entry("public")])
        response = env.sync_login()
        assert "a transaction that creates tables is open" in response.ready["message"]
        migration.execute("COMMIT")
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert attempt(env, "TABLE early") == SUCCEEDED


@pytest.mark.exhaustive
def test_names_that_the_database_cannot_hold_are_absent(shared_env):
    env, long = shared_env, "é" * 63
    env.reset()
    env.make_tenant()
    env.annotate(encoding="LATIN1", locale="C")
    env.settle()
    assert env.status().reason == "Ready"
    env.as_owner(f'CREATE TABLE "{long}" ()')
    env.create_ready_login(access="Custom", grants=[entry("public", long, "表"), entry("表")])
    assert message_of(env).endswith('do not exist: table "public"."表"; schema "表"')
    with env.session(env.credentials_of("reader")) as session:
        session.execute(f'TABLE "{long}"')


@pytest.mark.exhaustive
def test_manual_revoke_from_a_level_points_to_custom(env):
    env.as_owner(TABLES)
    env.create_ready_login()
    env.as_owner(f"REVOKE ALL ON pay FROM {env.name}_reader")
    env.settle_login()
    assert_ready_with(env, MISSING)
    assert (
        "lacks SELECT on table public.pay. A manual revoke does not survive a restore or a"
        " recreated table. To limit the role to some schemas or tables, use spec.access Custom."
    ) in message_of(env)
