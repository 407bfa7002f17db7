"""Login roles: created once, altered by name, dropped by OID."""

import secrets
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

import psycopg
import pytest

from hooks.clients import Admin, Credentials, Role, Row
from hooks.core.errors import Blocked, Denied, Misconfigured, Refused, Taken
from tests.support.postgres.client import (
    ServerEnvironment,
    credentials_of,
    error_of,
    not_none,
    planned,
    provision,
    race,
    with_role,
)
from tests.support.postgres.sqlstates import (
    DENIED,
    DEPENDENT_OBJECTS_STILL_EXIST,
    DUPLICATE_OBJECT,
    INTERNAL_ERROR,
    INVALID_PARAMETER_VALUE,
    UNDEFINED_OBJECT,
)

pytestmark = pytest.mark.matrix

NAME_TAKEN = Taken(
    "PostgreSQL", "cannot create the role: the name is already in use", code=DUPLICATE_OBJECT
)


def role_oid(env: ServerEnvironment, name: str) -> int | None:
    found = env.query("SELECT oid FROM pg_roles WHERE rolname = %s", name)
    return int(str(found[0][0])) if found else None


def repeated(action: Callable[[], None]) -> Callable[[], None]:
    def run() -> None:
        for _ in range(20):
            action()

    return run


def shape(env: ServerEnvironment, name: str) -> list[tuple[object, ...]]:
    return env.query("SELECT a.*, a.xmin::text FROM pg_authid a WHERE rolname = %s", name)


@pytest.mark.parametrize(
    "name", ["user", "all", "select", "replication", "current_user", "a" * 63, 'a"b; --', "Ä{}%s"]
)
def test_role_name_may_be_keyword_or_contain_special_characters(
    env: ServerEnvironment, admin: Admin, name: str
) -> None:
    row = planned(f"db_{secrets.token_hex(4)}", name)
    with_role(admin, row)
    assert not_none(admin.tenants.roles.role(name)).can_login is False
    admin.tenants.roles.open(row.uid, name)
    role = not_none(admin.tenants.roles.role(name))
    assert role == Role(
        oid=role.oid,
        can_login=True,
        expired=False,
        connection_limit=-1,
        administered=True,
    )
    managed_row = replace(row, state="managed", role_oid=role.oid, was_enabled=True)
    assert admin.tenants.rows.row(row.uid) == managed_row
    assert env.bind().log_in(env.endpoint, credentials_of(row)).role == name
    admin.tenants.roles.drop_role(name, oid=role.oid)
    assert admin.tenants.roles.role(name) is None


def test_missing_role_returns_none(admin: Admin) -> None:
    assert admin.tenants.roles.role("nonesuch") is None


def test_password_is_sent_as_scram_verifier_and_never_logged(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    with_role(admin, row)
    changed = Credentials(row.role, f"changed-{secrets.token_hex(8)}")
    admin.tenants.roles.set_password(changed)
    error_of(lambda: admin.tenants.roles.set_password(replace(changed, username="nonesuch")))
    error_of(lambda: admin.tenants.roles.create_role(row.uid, changed))
    [[stored]] = env.query("SELECT rolpassword FROM pg_authid WHERE rolname = %s", row.role)
    assert str(stored).startswith("SCRAM-SHA-256$4096:")
    log = env.server.log_text()
    assert "ALTER ROLE %I PASSWORD" in log
    assert str(stored) not in log
    assert "SCRAM-SHA-256$" not in log
    assert changed.password not in log
    assert credentials_of(row).password not in log


def test_unmanaged_role_raises_taken_and_is_unchanged(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    env.sql("CREATE ROLE {} LOGIN PASSWORD 'theirs'", row.role)
    before = shape(env, row.role)
    admin.tenants.rows.insert_row(row)
    assert (
        error_of(lambda: admin.tenants.roles.create_role(row.uid, credentials_of(row)))
        == NAME_TAKEN
    )
    assert shape(env, row.role) == before
    assert admin.tenants.rows.row(row.uid) == row


def test_role_is_not_created_for_missing_or_deleting_row(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    lost = Taken("PostgreSQL", "the tenant's row in the registry was deleted or changed")
    assert error_of(lambda: admin.tenants.roles.create_role(row.uid, credentials_of(row))) == lost
    admin.tenants.rows.insert_row(replace(row, state="deleting"))
    assert error_of(lambda: admin.tenants.roles.create_role(row.uid, credentials_of(row))) == lost
    assert role_oid(env, row.role) is None


def test_repeated_creation_raises_taken_and_changes_nothing(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    with_role(admin, row)
    before = shape(env, row.role)
    again = replace(credentials_of(row), password="another")
    assert error_of(lambda: admin.tenants.roles.create_role(row.uid, again)) == NAME_TAKEN
    assert shape(env, row.role) == before


def test_only_one_concurrent_role_creation_succeeds(
    env: ServerEnvironment, admin: Admin, row: Row, sessions: ExitStack
) -> None:
    admin.tenants.rows.insert_row(row)
    conflicts = [
        sessions.enter_context(env.bind().administer(env.endpoint, env.login)) for _ in range(3)
    ]
    outcomes = race(
        *(
            partial(conflicting.tenants.roles.create_role, row.uid, credentials_of(row))
            for conflicting in conflicts
        )
    )
    assert sorted(map(str, outcomes)) == sorted(["None", str(NAME_TAKEN), str(NAME_TAKEN)])
    assert not_none(admin.tenants.rows.row(row.uid)).role_oid == role_oid(env, row.role)


@pytest.mark.exhaustive
def test_concurrent_role_changes_all_succeed(
    env: ServerEnvironment, admin: Admin, row: Row, sessions: ExitStack
) -> None:
    with_role(admin, row)
    conflicts = [
        sessions.enter_context(env.bind().administer(env.endpoint, env.login)) for _ in range(4)
    ]
    outcomes = race(
        repeated(partial(conflicts[0].tenants.roles.set_password, credentials_of(row))),
        repeated(partial(conflicts[1].tenants.roles.forbid_login, row.role)),
        repeated(partial(conflicts[2].tenants.roles.administer_role, row.role)),
        repeated(partial(conflicts[3].tenants.roles.set_password, credentials_of(row))),
    )
    assert outcomes == [None] * 4


def test_concurrent_update_by_another_session_is_retried(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    with_role(admin, row)
    admin.tenants.roles.open(row.uid, row.role)
    changed = replace(credentials_of(row), password="ours")
    parameters = env.server.parameters(env.server.superuser)
    with psycopg.connect("", **parameters) as other_session, ThreadPoolExecutor(1) as pool:  # type: ignore[arg-type]  # all are text
        other_session.execute(f'ALTER ROLE "{row.role}" CONNECTION LIMIT 5')
        ours = pool.submit(admin.tenants.roles.set_password, changed)
        while not env.query(
            "SELECT 1 FROM pg_locks WHERE NOT granted AND locktype = 'transactionid'"
        ):
            assert not ours.done()
        other_session.commit()  # without a retry: tuple concurrently updated
        ours.result()
    assert not_none(admin.tenants.roles.role(row.role)).connection_limit == 5
    assert env.bind().log_in(env.endpoint, changed).role == row.role


@pytest.mark.matrix(since=16, admin="createrole")  # membership options
def test_membership_without_inherit_is_detected_and_repaired(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    with_role(admin, row)
    env.server.sql(
        f'GRANT "{row.role}" TO CURRENT_USER WITH INHERIT FALSE, SET FALSE',
        login=env.server.admin,
    )
    assert not_none(admin.tenants.roles.role(row.role)).administered is False
    admin.tenants.roles.administer_role(row.role)
    admin.tenants.roles.administer_role(row.role)
    assert not_none(admin.tenants.roles.role(row.role)).administered is True


@pytest.mark.matrix(since=16, admin="createrole")  # membership options
def test_unmanaged_role_cannot_be_administered(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    env.sql("CREATE ROLE {} LOGIN", row.role)
    assert error_of(lambda: admin.tenants.roles.administer_role(row.role)) == Denied(
        "PostgreSQL",
        "the admin role lacks ADMIN OPTION on the role",
        fix=f'see its PostgreSQLInstance, or have a superuser run GRANT "{row.role}" TO <admin'
        " role> WITH ADMIN OPTION",
        code=DENIED,
    )


@pytest.mark.parametrize(
    ("options", "change"),
    [
        ("NOLOGIN", {"can_login": False}),
        ("VALID UNTIL '2001-01-01'", {"expired": True}),
        ("VALID UNTIL 'infinity'", {}),
        ("CONNECTION LIMIT 0", {"connection_limit": 0}),
        ("CREATEDB", {"attributes": {"CREATEDB"}}),
        ("CREATEROLE", {"attributes": {"CREATEROLE"}}),
        ("REPLICATION", {"attributes": {"REPLICATION"}}),
        ("BYPASSRLS", {"attributes": {"BYPASSRLS"}}),
        ("SUPERUSER", {"attributes": {"SUPERUSER"}}),
    ],
)
def test_manually_altered_attributes_are_observed(
    env: ServerEnvironment, admin: Admin, row: Row, options: str, change: dict[str, object]
) -> None:
    with_role(admin, row)
    before = not_none(admin.tenants.roles.role(row.role))
    env.sql(f"ALTER ROLE {{}} {options}", row.role)
    assert admin.tenants.roles.role(row.role) == replace(before, **change)  # type: ignore[arg-type]  # mypy does not know the keys


def test_set_password_restores_password_and_is_idempotent(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    with_role(admin, row)
    admin.tenants.roles.open(row.uid, row.role)
    env.sql("ALTER ROLE {} PASSWORD 'by hand'", row.role)
    assert isinstance(
        error_of(lambda: env.bind().log_in(env.endpoint, credentials_of(row))), Refused
    )
    admin.tenants.roles.set_password(credentials_of(row))
    admin.tenants.roles.set_password(credentials_of(row))
    assert env.bind().log_in(env.endpoint, credentials_of(row)).role == row.role


def test_set_password_on_missing_role_is_reported(admin: Admin) -> None:
    assert error_of(
        lambda: admin.tenants.roles.set_password(Credentials("nonesuch", "x"))
    ) == Blocked(
        "PostgreSQL",
        "cannot set the role's password: an object that it needs does not exist",
        fix="see the server's log for the cause",
        code=UNDEFINED_OBJECT,
    )


def test_forbid_login_is_idempotent_and_ignores_missing_role(admin: Admin, row: Row) -> None:
    with_role(admin, row)
    admin.tenants.roles.forbid_login(row.role)
    admin.tenants.roles.forbid_login(row.role)
    admin.tenants.roles.forbid_login("nonesuch")
    assert not_none(admin.tenants.roles.role(row.role)).can_login is False


def test_drop_role_requires_matching_oid(env: ServerEnvironment, admin: Admin, row: Row) -> None:
    with_role(admin, row)
    before = shape(env, row.role)
    oid = not_none(admin.tenants.roles.role(row.role)).oid
    assert error_of(lambda: admin.tenants.roles.drop_role(row.role, oid=oid + 1)) == Taken(
        "PostgreSQL", "a role of this name exists that is not the recorded one"
    )
    assert shape(env, row.role) == before
    admin.tenants.roles.drop_role(row.role, oid=oid)
    admin.tenants.roles.drop_role(row.role, oid=oid)
    assert role_oid(env, row.role) is None


def test_role_that_owns_database_is_not_dropped(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    row = provision(admin, row)
    with env.bind().administer(replace(env.endpoint, database=row.database), credentials_of(row)):
        pass
    env.server.sql("CREATE TABLE public.kept ()", database=row.database)
    env.sql("ALTER TABLE public.kept OWNER TO {}", row.role, database=row.database)
    kept = f'"kept-{row.role_oid}-{row.role}"'
    assert error_of(
        lambda: admin.tenants.roles.drop_role(row.role, oid=not_none(row.role_oid))
    ) == Blocked(
        "PostgreSQL",
        f"cannot drop the role: it owns database '{row.database}'",
        fix=(
            f"you can keep it, or drop it. To keep it, have a superuser run `CREATE ROLE {kept}"
            f' NOLOGIN; ALTER DATABASE "{row.database}" OWNER TO {kept}`. To drop it, run DROP'
            f' DATABASE "{row.database}"'
        ),
        code=DEPENDENT_OBJECTS_STILL_EXIST,
    )
    assert role_oid(env, row.role) == row.role_oid


def test_password_policy_rejection_is_reported(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    with_role(admin, row)
    env.sql("ALTER ROLE {} SET session_preload_libraries = passwordcheck", env.login.username)
    try:
        with env.bind().administer(env.endpoint, env.login) as checked:
            refused = error_of(
                lambda: checked.tenants.roles.set_password(
                    Credentials(row.role, row.role, b"salt" * 4)
                )
            )
    finally:
        env.sql("ALTER ROLE {} RESET session_preload_libraries", env.login.username)
    assert refused == Misconfigured(
        "PostgreSQL",
        "cannot set the role's password: the server's credential policy rejects it",
        fix="if it uses credcheck, allow hashed passwords with"
        " credcheck.encrypted_password_allowed = on",
        code=INVALID_PARAMETER_VALUE,
    )


def test_provider_rejection_of_hashed_password_is_reported_without_retry(
    env: ServerEnvironment, admin: Admin, row: Row
) -> None:
    """Neon rejects hashed passwords at COMMIT, with an internal error."""
    env.sql("CREATE SEQUENCE {}.attempts", env.schema)
    env.sql(
        "CREATE FUNCTION {}.refuse() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN"
        " PERFORM nextval('{}.attempts'); RAISE EXCEPTION USING ERRCODE = 'XX000'; END $$",
        *[env.schema] * 2,
    )
    env.sql(
        "CREATE CONSTRAINT TRIGGER provider AFTER UPDATE ON {}.tenant DEFERRABLE INITIALLY DEFERRED"
        " FOR EACH ROW EXECUTE FUNCTION {}.refuse()",
        *[env.schema] * 2,
    )
    assert error_of(lambda: with_role(admin, row)) == Misconfigured(
        "PostgreSQL",
        "cannot create the role: the provider rejected the commit, as Neon does for hashed"
        " passwords",
        fix="use another server",
        code=INTERNAL_ERROR,
    )
    assert env.sql("SELECT last_value FROM {}.attempts", env.schema) == [1]
    assert admin.tenants.roles.role(row.role) is None


def test_snapshot_finds_our_comment_only_for_an_unregistered_object(env, admin, row):
    provision(admin, row)
    unmanaged = f"{row.role}_manual"
    env.sql("CREATE ROLE {}", unmanaged)

    def has_comment(wanted):
        return admin.tenants.snapshot(wanted.uid, intent=wanted).has_our_comment

    assert has_comment(planned("absent", row.role))
    assert has_comment(planned(row.database, "absent"))
    assert not has_comment(planned("postgres", unmanaged))
    assert not has_comment(row)
