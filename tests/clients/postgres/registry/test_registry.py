"""The ownership registry: its tables, and rows that are only changed from an expected state."""

import secrets
import uuid
from contextlib import ExitStack
from dataclasses import replace

import pytest

from hooks.clients import Admin, Credentials, RegistryInfo, Row, RowState
from hooks.core.errors import Denied, EffectError, Taken
from tests.support.postgres.client import ServerEnvironment, error_of, not_none, planned, race
from tests.support.postgres.sqlstates import DENIED, UNIQUE_VIOLATION
from tests.support.tables import rows

pytestmark = pytest.mark.matrix

FRESH = RegistryInfo(min_code=1, sweep_age=None, writable=True)

LOST = Taken("PostgreSQL", "the tenant's row in the registry was deleted or changed")


def conflicts(admin: Admin, wanted: Row) -> tuple[Row, ...]:
    return admin.tenants.snapshot(wanted.uid, intent=wanted).conflicts


def other() -> str:
    return f"other_{secrets.token_hex(4)}"


def test_create_registry_is_idempotent(env: ServerEnvironment, sessions: ExitStack) -> None:
    admin = sessions.enter_context(env.bind().administer(env.endpoint, env.login))
    assert admin.registry.info() is None
    admin.registry.create()
    assert admin.registry.info() == FRESH
    admin.registry.create()
    assert admin.registry.info() == FRESH


def test_registry_is_created_in_existing_empty_schema(
    env: ServerEnvironment, sessions: ExitStack
) -> None:
    env.sql("CREATE SCHEMA {} AUTHORIZATION {}", env.schema, env.login.username)
    env.sql("REVOKE CREATE ON DATABASE postgres FROM {}", env.login.username)
    try:
        admin = sessions.enter_context(env.bind().administer(env.endpoint, env.login))
        assert admin.registry.info() is None
        assert admin.server().registry_creatable is True
        admin.registry.create()
    finally:
        env.sql("GRANT CREATE ON DATABASE postgres TO {}", env.login.username)
    assert admin.registry.info() == FRESH


def test_concurrent_registry_creation_succeeds(env: ServerEnvironment, sessions: ExitStack) -> None:
    admins = [
        sessions.enter_context(env.bind().administer(env.endpoint, env.login)) for _ in range(4)
    ]
    errors = race(*(admin.registry.create for admin in admins))
    assert errors == [None] * 4
    assert admins[0].registry.info() == FRESH
    assert env.sql("SELECT count(*) FROM {}.meta", env.schema) == [1]


def test_newer_schema_is_usable_with_compatible_min_code(
    env: ServerEnvironment, admin: Admin
) -> None:
    env.sql("UPDATE {}.meta SET schema_version = 7", env.schema)
    env.sql("ALTER TABLE {}.tenant ADD COLUMN invented_later text", env.schema)
    assert not_none(admin.registry.info()).usable
    row = planned(other())
    admin.tenants.rows.insert_row(row)
    assert admin.tenants.rows.row(row.uid) == row


def test_higher_min_code_makes_registry_unusable(env: ServerEnvironment, admin: Admin) -> None:
    env.sql("UPDATE {}.meta SET schema_version = 9, min_code = 8", env.schema)
    admin.registry.create()
    assert admin.registry.info() == replace(FRESH, min_code=8)
    assert not not_none(admin.registry.info()).usable


def test_read_only_registry_is_reported_as_not_writable(
    env: ServerEnvironment, admin: Admin
) -> None:
    row = planned(other())
    admin.tenants.rows.insert_row(row)
    reader = Credentials(f"reader_{secrets.token_hex(4)}", "password")
    env.sql(f"CREATE ROLE {{}} LOGIN PASSWORD '{reader.password}'", reader.username)
    env.sql("GRANT USAGE ON SCHEMA {} TO {}", env.schema, reader.username)
    env.sql("GRANT SELECT ON ALL TABLES IN SCHEMA {} TO {}", env.schema, reader.username)
    with env.bind().administer(env.endpoint, reader) as session:
        assert session.registry.info() == replace(FRESH, writable=False)
        assert session.tenants.rows.row(row.uid) == row
        assert error_of(lambda: session.tenants.rows.delete_row(row.uid)) == Denied(
            "PostgreSQL",
            "cannot remove the tenant from the ownership registry: permission denied",
            fix="see the server's log for the cause",
            code=DENIED,
        )


def test_unprivileged_role_cannot_read_registry(env: ServerEnvironment, admin: Admin) -> None:
    admin.tenants.rows.insert_row(planned(other()))
    other_role = Credentials(f"stranger_{secrets.token_hex(4)}", "password")
    env.sql(f"CREATE ROLE {{}} LOGIN PASSWORD '{other_role.password}'", other_role.username)
    with env.bind().administer(env.endpoint, other_role) as session:
        assert isinstance(error_of(session.registry.info), Denied)


def test_row_round_trips(admin: Admin) -> None:
    row = replace(
        planned("a" * 63, "select"),
        state="managed",
        database_oid=3_000_000_000,
        role_oid=4_294_967_295,
        extensions=frozenset({"uuid-ossp", "hstore"}),
    )
    admin.tenants.rows.insert_row(row)
    assert admin.tenants.rows.row(row.uid) == row
    assert admin.tenants.rows.row(str(uuid.uuid4())) is None


@rows(
    ("same", "claims"),
    {
        "database": ({"database": "one"}, True),
        "role": ({"role": "one"}, True),
        "tenant": ({"name": "one"}, True),
        "secret": ({"secret_name": "one-db"}, True),
        "tenant-of-another-namespace": ({"name": "one", "namespace": "b"}, False),
        "secret-elsewhere": ({"secret_name": "one-db", "namespace": "b"}, False),
        "nothing": ({}, False),
    },
)
def test_rows_with_same_names_conflict(admin: Admin, same: dict[str, str], *, claims: bool) -> None:
    row = planned("one")
    admin.tenants.rows.insert_row(row)
    wanted = replace(planned("two"), **same)  # type: ignore[arg-type]  # mypy does not know the keys
    assert conflicts(admin, wanted) == ((row,) if claims else ())
    assert conflicts(admin, row) == ()


def test_conflicting_rows_are_ordered_by_uid(admin: Admin) -> None:
    """The status names the first conflict, so the order must be stable."""
    wanted = planned("two")
    for number in range(6):
        row = replace(planned(f"one{number}"), namespace=wanted.namespace, name=wanted.name)
        admin.tenants.rows.insert_row(row)
    found = [row.uid for row in conflicts(admin, wanted)]
    assert len(found) == 6
    assert found == sorted(found)


@rows(
    "conflicting",
    {
        "uid": {"database": "two", "role": "two"},
        "database": {"uid": str(uuid.uuid4()), "role": "two"},
        "role": {"uid": str(uuid.uuid4()), "database": "two"},
    },
)
@pytest.mark.parametrize("state", ["planned", "unmanaged"])
def test_duplicate_row_raises_taken_in_any_state(
    admin: Admin, conflicting: dict[str, str], state: RowState
) -> None:
    row = replace(planned("one"), state=state)
    admin.tenants.rows.insert_row(row)
    changed = replace(row, **conflicting)  # type: ignore[arg-type]  # mypy does not know the keys
    assert error_of(lambda: admin.tenants.rows.insert_row(changed)) == Taken(
        "PostgreSQL",
        "cannot record the tenant in the ownership registry: the name is already in use",
        code=UNIQUE_VIOLATION,
    )
    assert admin.tenants.rows.row(row.uid) == row


def test_only_one_concurrent_insert_of_name_succeeds(
    env: ServerEnvironment, admin: Admin, sessions: ExitStack
) -> None:
    second = sessions.enter_context(env.bind().administer(env.endpoint, env.login))
    one = planned("same")
    two = planned("same")
    outcomes = race(
        lambda: admin.tenants.rows.insert_row(one), lambda: second.tenants.rows.insert_row(two)
    )
    assert sorted(type(outcome).__name__ for outcome in outcomes) == ["NoneType", "Taken"]
    assert len(conflicts(admin, planned("same"))) == 1


def test_planned_row_can_be_renamed(admin: Admin) -> None:
    row = planned("one")
    admin.tenants.rows.insert_row(row)
    renamed = replace(
        row, database="two", role="three", kv_path="postgres/shop/two", secret_name="two"
    )
    admin.tenants.rows.rewrite_row(renamed)
    admin.tenants.rows.rewrite_row(renamed)
    assert admin.tenants.rows.row(row.uid) == renamed


@pytest.mark.parametrize(
    "change", [{"state": "managed"}, {"role_oid": 7}, {"database_oid": 7}], ids=str
)
def test_provisioned_row_cannot_be_renamed(admin: Admin, change: dict[str, object]) -> None:
    row = replace(planned("one"), **change)  # type: ignore[arg-type]  # mypy does not know the keys
    admin.tenants.rows.insert_row(row)
    assert error_of(lambda: admin.tenants.rows.rewrite_row(replace(row, database="two"))) == LOST
    assert admin.tenants.rows.row(row.uid) == row


def test_rename_to_registered_name_raises_taken(admin: Admin) -> None:
    row = planned("one")
    conflicting = planned("two")
    admin.tenants.rows.insert_row(row)
    admin.tenants.rows.insert_row(conflicting)
    assert isinstance(
        error_of(lambda: admin.tenants.rows.rewrite_row(replace(row, database="two"))), Taken
    )
    assert admin.tenants.rows.row(row.uid) == row


def test_state_changes_only_from_expected_state(admin: Admin) -> None:
    row = planned("one")
    admin.tenants.rows.insert_row(row)
    admin.tenants.rows.mark(row.uid, state="managed", was=frozenset({"planned", "managed"}))
    admin.tenants.rows.mark(row.uid, state="managed", was=frozenset({"planned", "managed"}))
    late = error_of(
        lambda: admin.tenants.rows.mark(row.uid, state="deleting", was=frozenset({"planned"}))
    )
    assert late == LOST
    assert admin.tenants.rows.row(row.uid) == replace(row, state="managed")


def test_delete_row_requires_deleting_state(admin: Admin) -> None:
    row = planned("one")
    admin.tenants.rows.insert_row(row)
    assert error_of(lambda: admin.tenants.rows.delete_row(row.uid)) == Taken(
        "PostgreSQL", "the tenant's row in the registry is not being deleted"
    )
    admin.tenants.rows.mark(row.uid, state="deleting", was=frozenset({"planned"}))
    admin.tenants.rows.delete_row(row.uid)
    admin.tenants.rows.delete_row(row.uid)
    assert admin.tenants.rows.row(row.uid) is None


def test_record_extensions_replaces_previous_set(admin: Admin) -> None:
    row = planned("one")
    admin.tenants.rows.insert_row(row)
    for seen in (frozenset({"adminpack", "hstore"}), frozenset({"hstore", "uuid-ossp"})):
        admin.tenants.rows.record_extensions(row.uid, seen)
        assert admin.tenants.rows.row(row.uid) == replace(row, extensions=seen)


def test_candidates_are_old_planned_or_managed_rows_of_instance(
    env: ServerEnvironment, admin: Admin
) -> None:
    instance = str(uuid.uuid4())
    states: list[RowState] = ["planned", "managed", "deleting", "unmanaged"]
    rows = [
        replace(planned(state), uid=str(uuid.UUID(int=number)), instance_uid=instance, state=state)
        for number, state in enumerate(states)
    ]
    for row in [*rows, planned("of_another_instance")]:
        admin.tenants.rows.insert_row(row)
    assert admin.tenants.rows.candidates(instance, older_than=600) == []
    env.sql("UPDATE {}.tenant SET updated_at = now() - interval '11 minutes'", env.schema)
    assert admin.tenants.rows.candidates(instance, older_than=600) == rows[:2]
    admin.tenants.rows.mark(rows[0].uid, state="managed", was=frozenset({"planned"}))
    assert admin.tenants.rows.candidates(instance, older_than=600) == rows[1:2]


def test_retained_row_releases_secret_name(admin: Admin) -> None:
    row = replace(planned("one"), state="unmanaged")
    admin.tenants.rows.insert_row(row)
    assert conflicts(admin, replace(planned("two"), secret_name=row.secret_name)) == ()


def test_retain_marks_row_unmanaged_or_deletes_it_without_role(admin: Admin) -> None:
    nothing = planned("one")
    role = replace(planned("two"), role_oid=20000)
    for row in (nothing, role):
        admin.tenants.rows.insert_row(row)
        admin.tenants.rows.retain(row.uid)
    assert admin.tenants.rows.row(nothing.uid) is None
    assert admin.tenants.rows.row(role.uid) == replace(role, state="unmanaged")
    assert isinstance(error_of(lambda: admin.tenants.rows.discard_row(role.uid)), Taken)


def test_sweep_time_is_recorded(env: ServerEnvironment, admin: Admin) -> None:
    admin.registry.record_sweep()
    env.sql("UPDATE {}.meta SET swept_at = swept_at - interval '1 hour'", env.schema)
    age = not_none(not_none(admin.registry.info()).sweep_age)
    assert 3600 <= age < 3700


@pytest.mark.matrix(admin="createrole")  # the fixed schema name allows one run per server
def test_schema_name_is_quoted(env: ServerEnvironment, sessions: ExitStack) -> None:
    hostile = replace(env, schema='a"b; drop {c}')
    admin = sessions.enter_context(hostile.bind().administer(env.endpoint, env.login))
    admin.registry.create()
    row = planned("one")
    admin.tenants.rows.insert_row(row)
    assert admin.tenants.rows.row(row.uid) == row


def test_errors_contain_no_row_values(admin: Admin) -> None:
    row = replace(planned("one"), uid="not-a-uuid")
    error = error_of(lambda: admin.tenants.rows.insert_row(row))
    assert isinstance(error, EffectError)
    assert "not-a-uuid" not in f"{error!r} {error.__cause__!r}"


def test_migration_without_the_row_of_meta_is_refused(env: ServerEnvironment, admin: Admin) -> None:
    env.sql("DELETE FROM {}.meta", env.schema)
    assert "meta is empty" in str(error_of(admin.registry.migrate))
