"""A Custom login executes the functions that spec.functionGrants lists, and keeps no others."""

# ruff: noqa: S608  the names in the statements are the test's own

from contextlib import suppress

import pytest

from hooks.login.privileges import ABSENT_RECHECK, NAMED_RECHECK
from tests.support.accounts.controller import LOGINS
from tests.support.accounts.privileges import (
    CLOSE_FUNCTIONS,
    EXCESS,
    IN_SYNC,
    MISSING,
    advised_functions,
    allowed,
    assert_ready_with,
    dump,
    empty_entry,
    entry,
    follow,
    functions,
    match_of,
    restore,
    set_access,
)
from tests.support.accounts.rotation import Account
from tests.support.docs.examples import examples
from tests.support.docs.pages import ROOT, sql_blocks
from tests.support.faults import FaultInjector, Killed

GUIDE = ROOT / "docs/guides/logins.md"
BODY = "RETURNS int LANGUAGE sql AS 'SELECT 1'"
API = f"""
    {CLOSE_FUNCTIONS}; CREATE SCHEMA api; CREATE TABLE orders (i int);
    CREATE FUNCTION api.place() RETURNS void SECURITY DEFINER LANGUAGE sql
        AS 'INSERT INTO public.orders VALUES (1)';
    CREATE FUNCTION api.other() {BODY}
"""
PLACE, OTHER = "SELECT api.place()", "SELECT api.other()"
NO_TABLE = [empty_entry("public")]
LISTED = [functions("api", "place")]


@pytest.fixture
def role(env):
    """The role of a Ready login that may only call api.place."""
    env.as_owner(API)
    env.create_ready_login(access="Custom", grants=NO_TABLE, functionGrants=LISTED)
    return f"{env.name}_reader"


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_login_of_the_guide(env):
    (documented,) = (each for each in examples(GUIDE) if "functionGrants" in each["spec"])
    env.as_owner(f"""
        CREATE SCHEMA api; CREATE TABLE users (id int, name text, secret text);
        CREATE FUNCTION api.place_order() {BODY}; CREATE FUNCTION api.other() {BODY}
    """)
    env.create_ready_login(**documented["spec"] | {"tenantRef": env.name})
    env.as_owner(*sql_blocks("Deny the other functions"))
    env.as_owner(f"CREATE FUNCTION later() {BODY}")
    listed = ["SELECT api.place_order()", "SELECT id, name FROM users"]
    others = [OTHER, "SELECT later()", "TABLE users"]
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *listed, *others) == listed


@pytest.mark.matrix
def test_name_follows_overloads_recreation_renaming_and_removal(env, role):
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, PLACE, OTHER, "TABLE orders") == [PLACE]
    before = env.login_rows()
    env.effects.clear()
    idle = env.sync_login()
    repeated = env.sync_login()
    assert repeated == idle
    assert env.effects == []
    assert env.login_rows() == before
    assert idle.recheck == NAMED_RECHECK

    env.as_owner(f"""
        DROP FUNCTION api.place(); CREATE FUNCTION api.place() {BODY};
        CREATE PROCEDURE api.place(INOUT a text, b int[]) LANGUAGE sql AS 'SELECT a';
        CREATE AGGREGATE api.place(int) (sfunc = int4pl, stype = int);
        CREATE FUNCTION public.place() {BODY}; GRANT ALL ON ROUTINE api.other TO {role}
    """)
    overloads = [PLACE, "CALL api.place('a', '{}')", "SELECT api.place(1)"]
    assert allowed(env, *overloads, OTHER) == [OTHER]
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *overloads, OTHER, "SELECT public.place()") == overloads

    env.as_owner("ALTER FUNCTION api.place() RENAME TO old")
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, "SELECT api.old()") == []

    set_access(env, [empty_entry("api")])
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *overloads[1:]) == []


@pytest.mark.exhaustive
@pytest.mark.matrix
@pytest.mark.usefixtures("role")
def test_rotation_restore_and_deletion(env):
    older = dump(env)
    set_access(env, NO_TABLE, functionGrants=[functions("api", "other")])
    assert_ready_with(env, IN_SYNC)
    reader = Account(env, "reader")
    current = reader.rotate_twice()
    assert current.name == f"{reader.role}_b"
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, PLACE, OTHER) == [OTHER]

    restore(env, older)
    assert allowed(env, PLACE, OTHER) == [PLACE]
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, PLACE, OTHER) == [OTHER]

    env.as_owner("ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO PUBLIC")
    restore(env, older, "--no-acl")
    env.settle_login()
    assert_ready_with(env, EXCESS)
    assert allowed(env, PLACE, OTHER) == [PLACE, OTHER]
    assert "api.other" not in match_of(env)
    follow(env, match_of(env))
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, PLACE, OTHER) == [OTHER]

    env.delete_login()
    assert env.login_resources() == set()
    assert reader.roles() == []


@pytest.mark.exhaustive
def test_absent_function_is_named_and_rechecked_sooner(env):
    env.as_owner("CREATE TABLE f ()")
    listed = [*LISTED, functions("public", "f")]
    env.create_ready_login(access="Custom", grants=[entry("public", "f")], functionGrants=listed)
    env.settle_login()
    assert_ready_with(env, MISSING)
    response = env.sync_login()
    assert response.recheck == ABSENT_RECHECK
    assert match_of(env).endswith('do not exist: schema "api"; function "public"."f"')
    env.as_owner(API, f"CREATE FUNCTION f() {BODY}")
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, PLACE) == [PLACE]


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_manual_grants_are_kept_until_the_first_list_whose_suggestion_has_them_all(env):
    role = f"{env.name}_reader"
    names = [f"m{number:03}" for number in range(101)]
    env.as_owner(API, *(f"CREATE FUNCTION api.{name}() {BODY}" for name in names))
    env.as_superuser(f"CREATE FUNCTION theirs() {BODY}", database=env.name)
    grants = [empty_entry("api"), entry("public", "orders", access="ReadWrite")]
    env.create_ready_login(access="Custom", grants=grants)
    env.as_owner(f"GRANT EXECUTE ON ROUTINE {', '.join(f'api.{n}' for n in names)} TO {role}")
    env.as_superuser(f"GRANT EXECUTE ON ROUTINE theirs TO {role}", database=env.name)
    calls = [f"SELECT api.{name}()" for name in names]
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *calls) == calls
    assert "Manual grants of EXECUTE are kept on routine api.m000(), api" in match_of(env)
    for access in ("ReadOnly", grants):
        set_access(env, access)
        assert_ready_with(env, IN_SYNC)
        assert allowed(env, calls[0]) == calls[:1]

    env.as_owner("ALTER TABLE orders ALTER i SET DEFAULT api.other()")
    env.settle_login()
    assert_ready_with(env, MISSING)
    advised = advised_functions(match_of(env))
    calls = [*calls, "INSERT INTO orders DEFAULT VALUES"]
    set_access(env, grants, functionGrants=advised)
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *calls, PLACE) == calls
    assert "Manual" not in match_of(env)

    set_access(env, grants, functionGrants=[functions("api", "other")])
    assert_ready_with(env, EXCESS)
    follow(env, match_of(env))  # the owner cannot revoke the superuser's grant
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *calls) == calls[-1:]


@pytest.mark.exhaustive
def test_no_first_list_is_suggested_that_would_omit_a_manual_grant(env, monkeypatch):
    env.as_owner(API, "ALTER TABLE orders ALTER i SET DEFAULT api.other()")
    env.create_ready_login(access="Custom", grants=[entry("public", "orders", access="ReadWrite")])
    env.as_owner(f"CREATE FUNCTION f() {BODY}; GRANT ALL ON ROUTINE f TO {env.name}_reader")
    monkeypatch.setattr("hooks.login.advice.MAX_GRANTED_FUNCTIONS", 0)
    env.settle_login()
    assert_ready_with(env, MISSING)
    assert advised_functions(match_of(env)) is None
    follow(env, match_of(env))
    both = ["SELECT f()", "INSERT INTO orders DEFAULT VALUES"]
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, *both) == both


@pytest.mark.exhaustive
def test_empty_list_revokes_manual_grants(env):
    env.as_owner(API)
    env.create_ready_login(access="Custom", grants=[empty_entry("api")])
    env.as_owner(f"GRANT EXECUTE ON ALL ROUTINES IN SCHEMA api TO {env.name}_reader")
    env.settle_login()
    assert_ready_with(env, EXCESS)
    assert allowed(env, PLACE, OTHER) == [PLACE, OTHER]
    assert advised_functions(match_of(env)) == [functions("api", "other", "place")]
    set_access(env, [empty_entry("api")], functionGrants=[])
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, PLACE, OTHER) == []


@pytest.mark.exhaustive
@pytest.mark.parametrize("level", ["ReadOnly", "ReadWrite"])
def test_change_to_a_level_revokes_also_while_a_problem_is_reported(env, role, level):
    env.as_superuser(f"ALTER ROLE {role} CREATEROLE")
    set_access(env, level)
    assert env.status_of("reader").reason == "ProvisioningFailed"
    assert allowed(env, PLACE) == []
    env.as_superuser(f"ALTER ROLE {role} NOCREATEROLE")
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    env.as_owner(f"GRANT EXECUTE ON ROUTINE api.other TO {role}")
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, PLACE, OTHER) == [OTHER]


@pytest.mark.exhaustive
def test_list_that_is_removed_after_an_interrupted_sync_leaves_no_grant(env):
    env.as_owner(API)
    grants = [empty_entry("api")]
    for number in range(3):
        env.create_ready_login(access="Custom", grants=grants)
        env.edit_login("reader", functionGrants=LISTED)
        with suppress(Killed):
            env.sync("reader", wrap=FaultInjector("killed after", at=number).services, kind=LOGINS)
        set_access(env, grants)
        assert_ready_with(env, IN_SYNC)
        assert allowed(env, PLACE) == []
        env.delete_login()


@pytest.mark.exhaustive
def test_no_function_is_granted_before_the_registry_can_record_it(env):
    env.as_owner(API)
    env.create_ready_login(access="Custom", grants=[empty_entry("api")])
    rename = "ALTER TABLE tenant_registry.login RENAME {} TO {}"
    env.as_superuser(rename.format("had_function_grants", "hidden"))
    try:
        env.settle_login()
        assert_ready_with(env, IN_SYNC)
        set_access(env, [empty_entry("api")], functionGrants=LISTED)
        message = env.status_of("reader").message
        assert "has not migrated the registry" in message
        assert allowed(env, PLACE) == []
    finally:
        env.as_superuser(rename.format("hidden", "had_function_grants"))
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, PLACE) == [PLACE]


@pytest.mark.exhaustive
@pytest.mark.matrix
@pytest.mark.usefixtures("role")
def test_function_of_an_extension_is_reported_only_if_the_login_cannot_execute_it(env):
    env.as_owner("CREATE EXTENSION fuzzystrmatch")
    listed = [*LISTED, functions("public", "soundex")]
    call = "SELECT soundex('a')"
    set_access(env, NO_TABLE, functionGrants=listed)
    assert_ready_with(env, IN_SYNC)
    env.as_superuser("REVOKE ALL ON ROUTINE soundex FROM PUBLIC", database=env.name)
    env.settle_login()
    assert_ready_with(env, MISSING)
    assert allowed(env, call) == []
    follow(env, match_of(env))
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert allowed(env, call) == [call]


@pytest.mark.exhaustive
def test_absent_name_that_looks_like_sql_or_a_pattern_has_a_hint(env):
    listed = [functions("public", "f(int)", "public.f", "*", "later")]
    env.create_ready_login(access="Custom", grants=[empty_entry("public")], functionGrants=listed)

    _, _, absent = match_of(env).partition("do not exist: ")
    assert absent.split("; ") == [
        'function "public"."f(int)" (list the name alone, without arguments)',
        'function "public"."public.f" (list the name alone, without a qualifier)',
        'function "public"."*" (list each name: there are no wildcards)',
        'function "public"."later"',
    ]
