"""Who is in a new database first, and whether the Secret works there once the Tenant is Ready."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hooks.clients.postgres.databases import Databases
from hooks_demo.servers.postgres import Credentials
from tests.builders import PG_TRGM
from tests.tenant.environment import TenantEnvironment
from tests.tenant.fuse import Fuse


def works(env: TenantEnvironment) -> bool:
    """Log in with the values of the Secret, as an application does."""
    secret = env.secret()
    login = Credentials(secret["username"], secret["password"])
    return env.postgres.sql("SELECT true", login=login, database=secret["database"]) == [(True,)]


def test_the_admin_stays_out_of_a_new_database_when_the_last_one_was_fit_as_it_came(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    env.begin()
    env.make_tenant()
    fuse = Fuse()
    env.sync(wrap=fuse.services)
    assert fuse.writes[-2:] == ["secure_database", "open"]


def test_an_extension_that_needs_others_is_installed_before_the_owner_comes(
    env: TenantEnvironment, monkeypatch: pytest.MonkeyPatch
) -> None:
    env.create_ready_tenant()
    env.begin()
    env.make_tenant(extensions=["pg_trgm"])
    # None that PostgreSQL ships is like this; postgis_tiger_geocoder is.
    found = [replace(PG_TRGM, requires=True)]
    monkeypatch.setattr(Databases, "available", lambda *_: found)
    fuse = Fuse()
    env.sync(wrap=fuse.services)
    assert fuse.writes[-2:] == ["prepare", "open"]


def test_the_secret_of_a_ready_tenant_works_though_its_role_was_changed_before(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    env.begin()
    env.make_tenant(extensions=["pg_trgm"])
    env.sync()
    env.operator("ALTER ROLE {me} PASSWORD 'another'")
    assert env.after()[0] == "Ready"
    assert works(env)


def test_the_admin_stays_out_where_an_earlier_program_has_let_the_owner_in(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant(extensions=["pg_trgm"])
    before = env.picture()
    env.postgres.sql(
        "UPDATE tenant_registry.tenant SET opened = false, extensions = '{}' WHERE name = %s",
        [env.name],
    )
    env.restart()
    fuse = Fuse()
    env.sync(wrap=fuse.services)
    assert fuse.writes == ["open", "record_extensions"]
    assert (env.reason(), env.picture()) == ("Ready", before)
