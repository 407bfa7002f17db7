"""The roles of a rotating account: which count as its slots, and what retirement does to them."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial

import pytest

from hooks.clients.postgres.roles import slots
from hooks.core.errors import Denied
from tests.support.postgres.client import (
    create_account,
    create_slot,
    credentials_of,
    make_role,
    planned,
)
from tests.support.server.process import until
from tests.support.tables import rows


def members(admin, tenant):
    return admin.tenants.slots.members(admin.tenants.rows.row(tenant.uid))


def retire(admin, tenant, name):
    admin.tenants.slots.retire(tenant, name, members(admin, tenant)[name])


def enable(admin, tenant, name):
    admin.tenants.slots.enable(tenant, credentials_of(tenant, name))


def test_role_with_only_the_name_or_the_oid_of_a_slot_is_not_changed(env, admin, tenant, slot):
    renamed = f"{slot}_renamed"
    env.sql("ALTER ROLE {} RENAME TO {}", slot, renamed)
    env.sql("CREATE ROLE {} LOGIN ADMIN {}", slot, env.login.username)
    before = [env.stored_role(name) for name in (slot, renamed)]

    admin.limits.set_limit(tenant.role, 5)
    admin.tenants.roles.forbid_login(tenant.role)

    assert [env.stored_role(name) for name in (slot, renamed)] == before
    assert members(admin, tenant).slots == {}


@rows(
    ("statement", "is_adopted"),
    {
        "restored": ("ALTER ROLE {0} LOGIN", True),
        "no-member": ("REVOKE {1} FROM {0}", False),
        "acts-as-itself": ("ALTER ROLE {0} RESET role", False),
        "acts-as-itself-in-the-database": ("ALTER ROLE {0} IN DATABASE {1} SET role = {0}", False),
    },
)
def test_unrecorded_role_is_adopted_only_if_it_is_set_up_as_a_slot(
    env, admin, tenant, statement, is_adopted
):
    name = f"{tenant.role}_b"
    env.sql("CREATE ROLE {0} IN ROLE {1}; ALTER ROLE {0} SET role = {1}", name, tenant.role)
    env.sql(statement, name, tenant.role)

    assert list(admin.tenants.slots.unrecorded(tenant)) == ([name] if is_adopted else [])


@pytest.mark.parametrize("suffix", ["", "_a"], ids=["original", "slot"])
def test_retirement_removes_the_password_until_the_role_is_enabled(env, admin, tenant, suffix):
    name = tenant.role + suffix

    for _ in range(2):
        retire(admin, tenant, name)
    retired = members(admin, tenant)[name]
    due = members(admin, tenant).previous()
    passwords = env.query("SELECT rolpassword FROM pg_authid WHERE rolname = %s", name)
    enable(admin, tenant, name)

    assert passwords == [(None,)]
    assert retired.is_retired
    assert not retired.is_locked
    assert name not in due
    assert not retired.admits_password
    assert members(admin, tenant)[name].admits_password


@pytest.mark.parametrize("lock", ["NOLOGIN", "VALID UNTIL '2001-01-01'"])
@pytest.mark.parametrize("suffix", ["", "_a"], ids=["original", "slot"])
def test_administrators_lock_stays_visible_and_outlasts_a_retirement(
    env, admin, tenant, suffix, lock
):
    name = tenant.role + suffix
    env.sql(f"ALTER ROLE {{}} {lock}", name)

    retire(admin, tenant, name)
    retired = members(admin, tenant)[name]
    enable(admin, tenant, name)

    assert retired.is_locked if lock == "NOLOGIN" else retired.role.expired
    assert not members(admin, tenant)[name].admits_password


def test_original_role_with_a_legacy_retirement_can_be_enabled_after_a_revocation(
    env, admin, other
):
    env.sql("ALTER ROLE {} NOLOGIN", other.role)
    admin.tenants.slots.record(other, partial(replace, retired=frozenset({other.role})))

    retire(admin, other, other.role)
    enable(admin, other, other.role)

    assert members(admin, other).original.admits_password


def test_locked_original_role_is_still_due_for_retirement_unlike_a_locked_slot(
    env, admin, tenant, slot
):
    before = members(admin, tenant).previous()

    env.sql("ALTER ROLE {} NOLOGIN; ALTER ROLE {} NOLOGIN", tenant.role, slot)

    assert list(before) == [slot, tenant.role]
    assert list(members(admin, tenant).previous()) == [tenant.role]


@pytest.mark.matrix(admin="createrole")
def test_retirement_revokes_only_memberships_that_a_slot_can_have_granted(env, admin, tenant, slot):
    guest = make_role(env, "guest").username
    operator = make_role(env, "operator", "CREATEROLE").username
    superuser = make_role(env, "superuser", "SUPERUSER").username
    grant = f"GRANT {tenant.role}, {slot} TO {guest}, {operator}, {superuser}"
    env.server.sql(grant, login=env.server.admin)
    query = "SELECT pg_get_userbyid(roleid), pg_get_userbyid(member) FROM pg_auth_members"
    before = set(env.query(query))

    for name in (slot, tenant.role):
        retire(admin, tenant, name)

    assert before - set(env.query(query)) == ({(slot, guest)} if env.version < 16 else set())


def test_enabling_a_slot_keeps_a_revocation_that_is_recorded_concurrently(
    env, admin, tenant, slot, connect
):
    revoke = """UPDATE tenant SET rotation = rotation || '{"revoked_before": "leak"}'"""
    writer = connect(env.superuser, f"BEGIN; SET search_path = {env.schema}", revoke)

    with ThreadPoolExecutor(1) as pool:
        enabling = pool.submit(enable, admin, tenant, slot)
        until(lambda: enabling.done() or env.query("SELECT 1 FROM pg_locks WHERE NOT granted"))
        writer.commit()
        enabling.result()

    assert admin.tenants.rows.row(tenant.uid).rotation.revoked_before == "leak"


def test_slot_gets_no_setting_of_another_role_or_database(env, admin, tenant, slot, other):
    env.sql("ALTER ROLE {} SET jit = off", tenant.role)
    env.sql("ALTER ROLE {} IN DATABASE postgres SET work_mem = '1MB'", tenant.role)
    env.sql("ALTER ROLE {} SET application_name = other", other.role)

    admin.tenants.slots.copy_settings(tenant, members(admin, tenant))

    assert members(admin, tenant)[slot].settings == {(False, "jit"): ("off",)}


def test_setting_that_cannot_be_copied_is_reported_without_its_value(env, admin, tenant):
    env.sql("ALTER ROLE {} SET app.key = 'confidential'", tenant.role)

    with pytest.raises(Denied) as refusal:
        admin.tenants.slots.copy_settings(tenant, members(admin, tenant))

    assert "app.key" in refusal.value.detail
    assert "confidential" not in refusal.value.detail


def test_settings_that_are_too_large_are_unknown_instead_of_absent(env, admin, other, monkeypatch):
    monkeypatch.setattr(slots, "MAX_SETTINGS", 5)
    env.sql("ALTER ROLE {} SET jit = off", other.role)

    assert members(admin, other).original.settings is None


def test_settings_in_another_encoding_are_unknown_instead_of_corrupted(
    env, admin, row, other, sessions
):
    env.sql("CREATE DATABASE {} TEMPLATE template0 ENCODING LATIN1 LOCALE 'C'", row.database)
    sessions.callback(env.sql, "ALTER ROLE {} RESET ALL", other.role)
    env.sql("ALTER ROLE {} SET search_path = 'é'", other.role, database=row.database)

    assert members(admin, other).original.settings is None


def test_slot_may_be_a_member_of_its_own_tenant_only(env, admin, tenant, slot, other):
    env.sql("GRANT {} TO {}", other.role, slot)

    assert {each.role for each in members(admin, tenant)[slot].role.memberships} == {other.role}


def test_slot_is_in_use_only_where_it_has_objects_privileges_or_sessions(
    env, admin, tenant, slot, connect
):
    def uses():
        member = members(admin, tenant)[slot]
        kinds = ("owns_objects", "has_grants", "is_used_elsewhere", "has_sessions")
        return {kind for kind in kinds if getattr(member, kind)}

    create = "SET ROLE NONE; CREATE TEMPORARY TABLE t ()"
    connect(credentials_of(tenant), create, dbname=tenant.database)
    env.sql("GRANT CONNECT ON DATABASE postgres TO {}", slot)
    unused = uses()
    connect(credentials_of(tenant, slot), create)
    elsewhere = uses()
    connect(credentials_of(tenant, slot), create, dbname=tenant.database)
    env.sql("GRANT CONNECT ON DATABASE {} TO {}", tenant.database, slot)

    assert unused == set()
    assert elsewhere == {"is_used_elsewhere", "has_sessions"}
    assert uses() == elsewhere | {"owns_objects", "has_grants"}


def test_dropped_login_takes_its_slots_and_privileges_with_it(env, admin, tenant):
    login = create_account(admin.logins, planned(tenant.database, f"{tenant.role}_reader"))
    create_slot(admin.logins, login)
    env.sql("GRANT CONNECT ON DATABASE {} TO {}", tenant.database, login.role)

    admin.logins.roles.drop_role(login.role, oid=login.role_oid)

    assert admin.logins.slots.members(login) == {}


def test_retired_slot_that_was_given_login_again_no_longer_counts_as_retired(
    env, admin, tenant, slot
):
    retire(admin, tenant, slot)
    before = members(admin, tenant).previous(tenant.role)

    env.sql("ALTER ROLE {} LOGIN", slot)

    assert not before
    assert list(members(admin, tenant).previous(tenant.role)) == [slot]


def test_retirement_does_not_extend_an_administrators_future_expiry(env, admin, other):
    env.sql("ALTER ROLE {} VALID UNTIL '2999-01-01'", other.role)

    retire(admin, other, other.role)
    enable(admin, other, other.role)

    expiry = "SELECT rolvaliduntil::date::text FROM pg_roles WHERE rolname = %s"
    assert env.query(expiry, other.role) == [("2999-01-01",)]


def test_slot_gets_the_same_values_whether_or_not_a_setting_is_a_list(
    env, admin, tenant, slot, connect
):
    path = """SELECT set_config('search_path', 'App, "Two, words"', false)"""
    connect(env.superuser, path, f"ALTER ROLE {tenant.role} SET search_path FROM CURRENT")
    env.sql("ALTER ROLE {} SET application_name = 'Shop, web'", tenant.role)

    admin.tenants.slots.copy_settings(tenant, members(admin, tenant))

    session = connect(credentials_of(tenant, slot))
    assert session.execute("SHOW search_path").fetchall() == [('app, "Two, words"',)]
    assert session.execute("SHOW application_name").fetchall() == [("Shop, web",)]
