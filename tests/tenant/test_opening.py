"""Who is in a new database first, and whether the Secret works there once the Tenant is Ready."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hooks.clients.postgres.databases import Databases
from hooks_demo.servers.postgres import Login
from tests.builders import PG_TRGM
from tests.tenant.fuse import Fuse
from tests.tenant.scene import Scene


def works(world: Scene) -> bool:
    """Log in with the values of the Secret, as an application does."""
    secret = world.secret()
    login = Login(secret["username"], secret["password"])
    return world.postgres.sql("SELECT true", login=login, database=secret["database"]) == [(True,)]


def test_the_admin_stays_out_of_a_new_database_when_the_last_one_was_fit_as_it_came(
    world: Scene,
) -> None:
    world.born()
    world.begin()
    world.make_tenant()
    fuse = Fuse()
    world.sync(wrap=fuse.services)
    assert fuse.writes[-2:] == ["secure_database", "open"]


def test_an_extension_that_needs_others_is_installed_before_the_owner_comes(
    world: Scene, monkeypatch: pytest.MonkeyPatch
) -> None:
    world.born()
    world.begin()
    world.make_tenant(extensions=["pg_trgm"])
    # None that PostgreSQL ships is like this; postgis_tiger_geocoder is.
    found = [replace(PG_TRGM, requires=True)]
    monkeypatch.setattr(Databases, "available", lambda *_: found)
    fuse = Fuse()
    world.sync(wrap=fuse.services)
    assert fuse.writes[-2:] == ["prepare", "open"]


def test_the_secret_of_a_ready_tenant_works_though_its_role_was_changed_before(
    world: Scene,
) -> None:
    world.born()
    world.begin()
    world.make_tenant(extensions=["pg_trgm"])
    world.sync()
    world.operator("ALTER ROLE {me} PASSWORD 'another'")
    assert world.after()[0] == "Ready"
    assert works(world)


def test_the_admin_stays_out_where_an_earlier_program_has_let_the_owner_in(world: Scene) -> None:
    world.born(extensions=["pg_trgm"])
    before = world.picture()
    world.postgres.sql(
        "UPDATE tenant_registry.tenant SET opened = false, extensions = '{}' WHERE name = %s",
        [world.name],
    )
    world.restart()
    fuse = Fuse()
    world.sync(wrap=fuse.services)
    assert fuse.writes == ["open", "record_extensions"]
    assert (world.reason(), world.picture()) == ("Ready", before)
