"""The registry of each release migrates to the current schema and stays backward compatible."""

import secrets
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace

import psycopg
import pytest
from psycopg import sql
from psycopg.conninfo import make_conninfo

from hooks.clients import Admin, Credentials, RegistryInfo, Row
from hooks.clients.postgres.values import REGISTRY_VERSION
from hooks.core.errors import Blocked
from tests.support.postgres.client import (
    ServerEnvironment,
    credentials_of,
    database_endpoint,
    error_of,
    not_none,
    planned,
    race,
)
from tests.support.postgres.sqlstates import LOCK_NOT_AVAILABLE
from tests.support.stored import COMMITS, Stored

CURRENT = RegistryInfo(min_code=1, sweep_age=None, writable=True)
OUTDATED = replace(CURRENT, outdated=True)
OLDER = [each for each in COMMITS if Stored(each).registry_version < REGISTRY_VERSION]


@pytest.fixture(params=OLDER, autouse=True)
def stored(request: pytest.FixtureRequest, env: ServerEnvironment) -> Stored:
    """The state that a commit stored, with its registry restored and owned by the admin role."""
    found = Stored(request.param)
    found.run("registry.sql", env.server, env.server.admin, env.schema)
    return found


@pytest.fixture
def admin(env: ServerEnvironment, sessions: ExitStack) -> Admin:
    """An admin session on the registry of a commit."""
    return sessions.enter_context(env.bind().administer(env.endpoint, env.login))


def columns(env: ServerEnvironment) -> list[object]:
    """Return the column definitions, sorted by name because their position does not matter."""
    return [
        *env.query(
            "SELECT table_name, column_name, data_type, is_nullable, column_default"
            " FROM information_schema.columns"
            " WHERE table_schema = %s AND column_name <> 'installation_id' ORDER BY 1, 2",
            env.schema,
        )
    ]


def contents(env: ServerEnvironment) -> list[object]:
    """Return the columns, and every value that is stored."""
    meta = env.sql("SELECT to_jsonb(m) FROM {}.meta m", env.schema)
    return [*columns(env), *meta, *env.sql("SELECT to_jsonb(t) FROM {}.tenant t", env.schema)]


def tenants(env: ServerEnvironment, admin: Admin) -> list[Row]:
    uids = env.sql("SELECT uid::text FROM {}.tenant ORDER BY uid", env.schema)
    return [not_none(admin.tenants.rows.row(str(uid))) for uid in uids]


@pytest.mark.variants("exhaustive")
def test_migrated_registry_matches_new_registry(env: ServerEnvironment, admin: Admin) -> None:
    assert admin.registry.info() == OUTDATED
    admin.registry.migrate()
    assert admin.registry.info() == CURRENT
    migrated = columns(env)
    env.sql("DROP SCHEMA {} CASCADE", env.schema)
    admin.registry.create()
    assert columns(env) == migrated
    assert admin.registry.info() == CURRENT


@pytest.mark.variants("exhaustive")
def test_migration_preserves_tenant_rows_and_marks_them_opened(
    env: ServerEnvironment, admin: Admin
) -> None:
    before = tenants(env, admin)
    held = [admin.tenants.snapshot(row.uid) for row in before]
    admin.registry.migrate()
    assert {row.was_enabled for row in before} == {True}
    assert tenants(env, admin) == before
    # This session prepared the statement before the migration.
    assert [admin.tenants.snapshot(row.uid) for row in before] == held


@pytest.mark.variants("exhaustive")
def test_migration_preserves_every_stored_value(env: ServerEnvironment, admin: Admin) -> None:
    def values() -> list[dict[str, object]]:
        query = "SELECT to_jsonb(r) FROM {}.{} r ORDER BY uid"
        return [row for table in tables for row in env.sql(query, env.schema, table)]

    listing = "SELECT tablename FROM pg_tables WHERE schemaname = %s AND tablename ~ 'tenant|login'"
    tables = [table for (table,) in env.query(listing, env.schema)]
    before = values()
    admin.registry.migrate()
    for old, new in zip(before, values(), strict=True):
        assert old.items() <= new.items()
        assert new["role_settings"] == old.get("role_settings")
        assert not new.get("had_function_grants")


@pytest.mark.variants("exhaustive")
def test_concurrent_and_repeated_migrations_are_idempotent(
    env: ServerEnvironment, admin: Admin, sessions: ExitStack
) -> None:
    more = [
        sessions.enter_context(env.bind().administer(env.endpoint, env.login)) for _ in range(3)
    ]
    errors = race(*(each.registry.migrate for each in (admin, *more)))
    assert errors == [None] * 4
    migrated = contents(env)
    admin.registry.migrate()
    assert contents(env) == migrated
    assert admin.registry.info() == CURRENT


@pytest.mark.variants("exhaustive")
def test_failed_migration_is_rolled_back(env: ServerEnvironment, admin: Admin) -> None:
    env.sql("ALTER TABLE {}.meta ADD CONSTRAINT old CHECK (false) NOT VALID", env.schema)
    before = contents(env)
    assert isinstance(error_of(admin.registry.migrate), Blocked)
    assert contents(env) == before
    env.sql("ALTER TABLE {}.meta DROP CONSTRAINT old", env.schema)
    admin.registry.migrate()
    assert admin.registry.info() == CURRENT


@contextmanager
def backup(env: ServerEnvironment) -> Iterator[None]:
    """Hold the lock that pg_dump holds."""
    parameters = env.server.parameters(env.server.superuser)
    with psycopg.connect(make_conninfo(**parameters)) as other:
        lock = sql.SQL("LOCK TABLE {}.tenant IN ACCESS SHARE MODE")
        other.execute(lock.format(sql.Identifier(env.schema)))
        yield


@pytest.mark.exhaustive
def test_migration_does_not_wait_for_backup_lock(env: ServerEnvironment, admin: Admin) -> None:
    with backup(env):
        blocked = error_of(admin.registry.migrate)
    assert blocked == Blocked(
        "PostgreSQL",
        "cannot change its tables: another session holds a lock",
        fix="if this persists, find its transaction in pg_locks or pg_prepared_xacts, and end it",
        code=LOCK_NOT_AVAILABLE,
    )
    admin.registry.migrate()
    assert admin.registry.info() == CURRENT


@pytest.mark.variants("exhaustive")
def test_newer_registry_is_unchanged(env: ServerEnvironment, admin: Admin) -> None:
    env.sql("UPDATE {}.meta SET schema_version = 9, min_code = 8", env.schema)
    before = contents(env)
    admin.registry.migrate()
    assert admin.registry.info() == replace(CURRENT, min_code=8)
    assert contents(env) == before


@pytest.mark.variants("exhaustive")
def test_non_owner_gets_working_migration_statements(
    env: ServerEnvironment,
) -> None:
    heir = Credentials(f"heir_{secrets.token_hex(4)}", "password")
    env.sql(f"CREATE ROLE {{}} LOGIN PASSWORD '{heir.password}'", heir.username)
    env.sql("GRANT USAGE, CREATE ON SCHEMA {} TO {}", env.schema, heir.username)
    env.sql("GRANT ALL ON ALL TABLES IN SCHEMA {} TO {}", env.schema, heir.username)
    with env.bind().administer(env.endpoint, heir) as admin:
        seen = not_none(admin.registry.info())
        env.server.sql(seen.migration.encode())
        assert seen == replace(OUTDATED, migration=seen.migration)
        assert admin.registry.info() == CURRENT


# tests/e2e/postgres/test_rollback.py runs the later releases themselves.
@pytest.mark.parametrize(
    "stored", [each for each in OLDER if Stored(each).registry_version < 4], indirect=True
)
def test_legacy_controller_works_on_migrated_registry(
    env: ServerEnvironment, stored: Stored, admin: Admin
) -> None:
    admin.registry.migrate()
    stored.run("program.sql", env.server, env.server.admin, env.schema)
    late = tenants(env, admin)[0]
    assert late.name == "late"
    assert late.state == "managed"
    assert late.extensions == frozenset({"hstore"})
    assert late.was_enabled is True
    assert late.role_oid is not None
    assert late.database_oid is not None


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("begun", ["a row", "a role"])
def test_provisioning_started_by_legacy_controller_is_completed(
    env: ServerEnvironment, admin: Admin, begun: str
) -> None:
    """Releases without the column `opened` enabled LOGIN when they created the role."""
    admin.registry.migrate()
    row = planned(f"begun_{secrets.token_hex(4)}")
    admin.tenants.rows.insert_row(replace(row, was_enabled=True))  # the column's default
    admin.tenants.roles.create_role(row.uid, credentials_of(row))
    assert not_none(admin.tenants.rows.row(row.uid)).was_enabled is False
    if begun == "a role":
        admin.tenants.roles.open(row.uid, row.role)
    admin.databases.create_database(row.database, owner=row.role)
    admin.databases.secure_database(row.uid, row.database)
    admin.tenants.roles.open(row.uid, row.role)
    assert (
        env.bind().log_in(database_endpoint(env, row), credentials_of(row)).database == row.database
    )


@pytest.mark.parametrize("stored", OLDER[:1], indirect=True)
def test_migration_gives_a_reader_of_the_registry_no_write_access(env, admin, row):
    env.sql("CREATE ROLE {}", row.role)
    env.sql("GRANT SELECT ON {}.tenant TO {}", env.schema, row.role)
    env.sql("CREATE TABLE {0}.notes (); GRANT INSERT ON {0}.notes TO {1}", env.schema, row.role)

    admin.registry.migrate()

    query = "SELECT has_table_privilege(%s, %s, 'INSERT, UPDATE, DELETE')"
    assert env.query(query, row.role, f"{env.schema}.login") == [(False,)]
