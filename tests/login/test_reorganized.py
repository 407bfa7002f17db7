"""However an owner reorganizes its database, a failure names a next step that resolves it."""

import re
from collections.abc import Callable

import pytest

from hooks.shared import manifests
from metalocal.cluster.kinds import ApiKind
from tests.support.accounts.controller import LOGINS, NAMESPACE, TENANTS
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.docs.advice import COMMAND, follow
from tests.support.postgres.sqlstates import DENIED, LOCK_NOT_AVAILABLE, SUCCEEDED
from tests.support.results import Status
from tests.support.tables import rows

_ADVICE = re.compile(
    r"(?:[Aa]s|[Hh]ave) (?:role '(?P<role>\w+)'|(?P<admin>the admin role)|a superuser),?"
    rf" run {COMMAND}"
)

# The privileges in the database of all roles other than the Tenant's and its logins'.
_OTHERS = """
    SELECT format('%%s %%s %%s', id, grantee::regrole, privilege_type) FROM (
        SELECT oid, datacl FROM pg_database WHERE datname = current_database()
        UNION ALL SELECT oid, nspacl FROM pg_namespace
        UNION ALL SELECT oid, relacl FROM pg_class WHERE oid >= 16384
    ) o (id, acl), aclexplode(CASE WHEN cardinality(acl) > 0 THEN acl END)
    WHERE NOT starts_with(grantee::regrole::text, %s) AND grantee::regrole::text !~ '^pg_'
"""

CLOSE_SCHEMA = "REVOKE ALL ON SCHEMA public FROM PUBLIC, pg_database_owner"
PRELOAD = "SET local_preload_libraries = 'nonesuch'"


def ready(env: TenantEnvironment, kind: ApiKind, name: str) -> Status:
    """Return an object's Ready condition."""
    condition = manifests.condition(env.get(kind, name, NAMESPACE), "Ready")
    return Status(condition["reason"], condition["message"])


def run_advice(env: TenantEnvironment, message: str) -> None:
    """Run the statements of a message as the role that it addresses."""
    assert _ADVICE.search(message), message
    for advice in _ADVICE.finditer(message):
        if advice["admin"]:
            env.postgres.sql(advice["sql"].encode(), login=env.postgres.admin)
        elif advice["role"] == env.name:
            env.as_owner(advice["sql"])
        else:
            assert advice["role"] in (None, env.postgres.superuser.name)
            env.as_superuser(advice["sql"], database=env.name)


def resolve(env: TenantEnvironment, kind: ApiKind, name: str, *, steps: int = 1) -> None:
    """Follow the advice of a failing object, and reconcile it."""
    for _ in range(steps):
        env.settle(name, kind=kind)
        reason, message = ready(env, kind, name)
        assert reason == "ProvisioningFailed", message
        run_advice(env, message)
    env.settle(name, kind=kind)


def access_of_others(env: TenantEnvironment) -> set[object]:
    return set(env.query_column(_OTHERS, env.name, database=env.name))


@pytest.mark.exhaustive
@rows(
    ("statements", "steps"),
    {
        "public-dropped": ("DROP SCHEMA public", 1),
        "public-renamed": ("ALTER SCHEMA public RENAME TO app", 1),
        "create-revoked": ("REVOKE CREATE ON DATABASE {me} FROM {me}", 1),
        "both": ("DROP SCHEMA public; REVOKE CREATE ON DATABASE {me} FROM {me}", 2),
        "type-collides": ("CREATE TABLE gtrgm ()", 1),
        "function-collides": ("CREATE FUNCTION show_limit() RETURNS int RETURN 1", 1),
        "connect-revoked": ("REVOKE CONNECT ON DATABASE {me} FROM {me}", 1),
        "preload-of-database": (f"ALTER DATABASE {{me}} {PRELOAD}", 1),
        "preload-of-role": (f"ALTER ROLE {{me}} IN DATABASE {{me}} {PRELOAD}", 1),
        "preload-with-path": ("ALTER ROLE {me} SET local_preload_libraries = '$libdir/x'", 1),
    },
)
def test_remediation_unblocks_extension_install(
    env: TenantEnvironment, statements: str, steps: int
) -> None:
    before = access_of_others(env)
    env.as_owner(statements)
    env.edit(extensions=["pg_trgm"])
    resolve(env, TENANTS, env.name, steps=steps)
    assert env.reason() == "Ready"
    assert env.extensions() == {"pg_trgm"}
    assert access_of_others(env) - before == set()


def as_owner(statement: str) -> Callable[[TenantEnvironment], object]:
    return lambda env: env.as_owner(statement)


def from_outside(statement: str) -> Callable[[TenantEnvironment], object]:
    """Run a statement that PostgreSQL rejects in the database that it is about."""
    return lambda env: env.as_owner(statement, database="postgres")


LOCKOUTS = {
    "connect-revoked": as_owner("REVOKE CONNECT ON DATABASE {me} FROM {me}"),
    "connections-disallowed": from_outside("ALTER DATABASE {me} ALLOW_CONNECTIONS false"),
    "preload": as_owner(f"ALTER DATABASE {{me}} {PRELOAD}"),
    "schema-closed": as_owner(CLOSE_SCHEMA),
}


@pytest.mark.exhaustive
@pytest.mark.parametrize("change", LOCKOUTS)
def test_remediation_makes_new_login_ready(env: TenantEnvironment, change: str) -> None:
    env.as_owner("CREATE TABLE t ()")
    before = access_of_others(env)
    LOCKOUTS[change](env)
    env.make_login()
    resolve(env, LOGINS, "reader")
    assert env.status_of("reader").reason == "Ready"
    with env.session(env.credentials_of("reader")) as session:
        assert try_sql(session, "TABLE t") == SUCCEEDED
        assert try_sql(session, "DELETE FROM t") == DENIED
    assert access_of_others(env) <= before


@pytest.mark.exhaustive
@pytest.mark.parametrize("change", LOCKOUTS)
def test_remediation_completes_downgrade_to_read_only(env: TenantEnvironment, change: str) -> None:
    env.as_owner("CREATE TABLE t (); CREATE TABLE u ()")
    env.create_ready_login(access="ReadWrite")
    LOCKOUTS[change](env)
    env.edit_login("reader", access="ReadOnly")
    resolve(env, LOGINS, "reader")
    assert env.status_of("reader").reason == "Ready"
    with env.session(env.credentials_of("reader")) as session:
        assert try_sql(session, "TABLE u") == SUCCEEDED
        assert try_sql(session, "DELETE FROM u") == DENIED


@pytest.mark.exhaustive
@pytest.mark.parametrize("change", ["connections-disallowed", "preload", "schema-closed"])
def test_remediation_completes_login_deletion(env: TenantEnvironment, change: str) -> None:
    env.as_owner("CREATE TABLE t (); CREATE TABLE u ()")
    env.create_ready_login()
    LOCKOUTS[change](env)
    env.request_deletion()
    resolve(env, LOGINS, "reader")
    assert env.is_login_deleted()
    assert env.login_resources() == set()


@pytest.mark.exhaustive
@pytest.mark.parametrize("change", ["connections-disallowed", "preload"])
def test_remediation_restores_locked_out_login(env: TenantEnvironment, change: str) -> None:
    env.create_ready_login()
    LOCKOUTS[change](env)
    resolve(env, LOGINS, "reader")
    assert env.status_of("reader").reason == "Ready"


@pytest.mark.exhaustive
def test_remediation_grants_on_owner_table_in_superuser_schema(env: TenantEnvironment) -> None:
    env.as_owner("CREATE TABLE t ()")
    env.make_login()
    env.as_superuser(f"{CLOSE_SCHEMA}; ALTER SCHEMA public OWNER TO postgres", database=env.name)
    resolve(env, LOGINS, "reader")
    assert env.status_of("reader").reason == "Ready"
    with (
        env.session(env.credentials_of("reader")) as reader,
        env.session(env.owner_credentials()) as owner,
    ):
        assert try_sql(reader, "TABLE public.t") == SUCCEEDED
        assert try_sql(owner, "TABLE public.t") == DENIED


@pytest.mark.exhaustive
def test_remediation_unblocks_deletion_with_policy_in_inaccessible_schema(
    env: TenantEnvironment,
) -> None:
    env.create_ready_login()
    role = f"{env.name}_reader"
    env.as_owner(
        f"CREATE TABLE t (); REVOKE ALL ON t FROM {role}; CREATE POLICY p ON t TO {role}",
        CLOSE_SCHEMA,
    )
    env.request_deletion()
    env.settle_login()
    follow(env.postgres, env.status_of("reader").message)
    env.settle_login()
    assert env.is_login_deleted()


@pytest.mark.exhaustive
def test_table_lock_of_prepared_transaction_is_reported(env: TenantEnvironment) -> None:
    env.as_owner("CREATE TABLE t ()", "BEGIN", "LOCK t", "PREPARE TRANSACTION 'migration'")
    env.make_login()
    env.sync_login()
    message = manifests.condition(env.get(LOGINS, "reader", NAMESPACE), "Ready")["message"]
    env.as_owner("ROLLBACK PREPARED 'migration'")
    assert message.endswith(
        f"({LOCK_NOT_AVAILABLE}). If this persists, find its transaction in pg_locks or"
        " pg_prepared_xacts, and end it"
    )
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
