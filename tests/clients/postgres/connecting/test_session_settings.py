"""Settings that an owner attaches to its role or database do not reach the controller."""

import pytest

from hooks.core.deadline import Deadline
from tests.support.postgres.client import credentials_of, database_endpoint, provision

pytestmark = pytest.mark.matrix(admin="createrole")

TIMEOUTS = "SELECT name FROM pg_settings WHERE context = 'user' AND name LIKE '%_timeout'"


def test_owner_timeout_settings_do_not_end_session(env, admin, row):
    provision(admin, row)
    for name in env.sql(TIMEOUTS):
        env.sql(f"ALTER DATABASE {{}} SET {name} = 1", row.database)
        env.sql(f"ALTER ROLE {{}} SET {name} = 1", row.role)
    postgres = env.bind()
    with postgres.administer(env.endpoint, env.login):
        postgres.create_extension(database_endpoint(env, row), credentials_of(row), "hstore")
        for _ in range(10):
            assert (
                "hstore"
                in postgres.log_in(database_endpoint(env, row), credentials_of(row)).extensions
            )


def test_session_opens_after_server_downgrade(env):
    servers = env.servers()
    key = (env.endpoint.host, env.endpoint.port)
    servers.versions[key] = 990000
    with servers.bind(Deadline()).administer(env.endpoint, env.login) as admin:
        assert servers.versions[key] == admin.server().version_num
