"""Which roles get a connection limit, and which sessions are closed to make room."""

from dataclasses import replace

import pytest

from hooks.clients.postgres.connecting import idle
from hooks.clients.postgres.roles import limits
from tests.support.postgres.client import create_account, credentials_of, planned, terminated
from tests.support.server.process import until


def test_limit_unlocks_no_role_and_changes_no_other_account(env, admin, tenant, slot, other):
    env.sql("ALTER ROLE {} CONNECTION LIMIT 0", tenant.role)

    admin.limits.set_limit(tenant.role, 5)

    expected = {tenant.role: 0, slot: 5, other.role: -1}
    assert {name: admin.tenants.roles.role(name).connection_limit for name in expected} == expected


def test_instance_limits_only_its_own_managed_and_unlocked_accounts(env, admin, row, other):
    accounts = {}
    for kind in ("managed", "retained", "locked"):
        account = replace(planned(f"{row.name}_{kind}"), instance_uid=row.instance_uid)
        accounts[kind] = create_account(admin.tenants, account)
    admin.tenants.rows.retain(accounts["retained"].uid)
    env.sql("ALTER ROLE {} CONNECTION LIMIT 0", accounts["locked"].role)

    assert [each.role for each in admin.limits.of_instance(row.instance_uid)] == [
        accounts["managed"].role
    ]
    assert [each.role for each in admin.limits.of_instance(other.instance_uid)] == [other.role]


@pytest.mark.exhaustive
def test_busy_server_loses_only_the_controllers_pooled_sessions(
    env, admin, other, connect, monkeypatch
):
    monkeypatch.setattr(limits, "_RESERVE_SHARE", 1)
    monkeypatch.setattr(limits, "_MAX_RESERVE", 1000)
    clients = {
        "in a request": connect(env.login, "SELECT 1"),
        "in a transaction": connect(env.login, "BEGIN", idle.RESET),
        "application": connect(credentials_of(other), idle.RESET),
        "pooled": connect(env.login, idle.RESET),
    }
    is_old = "SELECT 1 FROM pg_stat_activity WHERE pid = %s AND now() - state_change > '1 second'"
    until(lambda: env.query(is_old, clients["pooled"].info.backend_pid))

    admin.limits.has_spare_connections()

    assert terminated(clients) == {"pooled"}
