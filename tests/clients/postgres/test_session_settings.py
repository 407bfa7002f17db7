"""Settings that an owner attaches to its role or database do not reach the controller."""

from __future__ import annotations

from hooks.core.deadline import Deadline
from tests.clients.postgres.conftest import inside, provide, tenant

TIMEOUTS = "SELECT name FROM pg_settings WHERE context = 'user' AND name LIKE '%_timeout'"


def test_no_timeout_of_the_owner_ends_a_session(world, admin, row):
    provide(admin, row)
    for name in world.sql(TIMEOUTS):
        world.sql(f"ALTER DATABASE {{}} SET {name} = 1", row.database)
        world.sql(f"ALTER ROLE {{}} SET {name} = 1", row.role)
    postgres = world.bind()
    with postgres.administer(world.endpoint, world.login):
        postgres.create_extension(inside(world, row), tenant(row), "hstore")
        for _ in range(10):
            assert "hstore" in postgres.log_in(inside(world, row), tenant(row)).extensions


def test_a_server_that_is_older_than_last_time_accepts_the_session(world):
    servers, key = world.servers(), (world.endpoint.host, world.endpoint.port)
    servers.versions[key] = 990000
    with servers.bind(Deadline()).administer(world.endpoint, world.login) as admin:
        assert servers.versions[key] == admin.server().version_num
