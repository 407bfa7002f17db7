"""A login is deleted on a server that was restored from when its predecessor had the role."""

import re
from contextlib import ExitStack

import pytest

from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.restore import point_instance_to
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import assert_locked_out
from tests.support.docs.access import Leaver, run_sql
from tests.support.docs.pages import sql_blocks
from tests.support.postgres.replication import REPLICATION_HBA, Copy

pytestmark = pytest.mark.exhaustive


@pytest.fixture
def env(openbao, authority, tmp_path):
    with (
        PostgresServer.start(tmp_path, authority, hba=REPLICATION_HBA) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.create_ready_tenant()
        yield env


@pytest.fixture
def stack(env):  # noqa: ARG001  closed before the server
    with ExitStack() as stack:
        yield stack


def remove_finalizer(env, name):
    env.remove(LOGINS, env.login_manifest(name))
    env.remove(EXTERNAL_SECRET, env.get(EXTERNAL_SECRET, f"{name}-login", NAMESPACE))


def remove_leftover_login(env):
    run_sql(env, *sql_blocks("Remove a leftover login"), env.postgres.admin)
    env.create_ready_login()
    env.delete_login()


@pytest.mark.variants("release")
@pytest.mark.parametrize(
    ("successor", "is_rotating"),
    [("reader", False), ("renamed", False), ("renamed", True)],
    ids=["same name", "same role", "same slot"],
)
def test_advice_ends_the_deletion_and_removes_the_role(env, stack, successor, is_rotating):
    def create(name):
        env.create_ready_login(name, loginRole=f"{env.name}_reader")
        account = Account(env, name)
        return account.start() if is_rotating else account.credentials()

    deleted = create("reader")
    backup = stack.enter_context(Copy(env.postgres, env.directory / "backup.log"))
    backup.fall_behind()
    env.delete_login()
    create(successor)
    backup.promote()
    env.postgres = backup
    leaver = Leaver(env, stack)
    leaver.keep(deleted, env.name)
    point_instance_to(env, backup)

    env.request_deletion(successor)
    env.settle_login(successor)

    message = env.status_of(successor).message
    assert "is registered for another PostgreSQLLogin named reader" in message
    assert re.findall(r"#([\w-]+)", message) == ["remove-a-finalizer", "remove-a-leftover-login"]

    remove_finalizer(env, successor)
    remove_leftover_login(env)

    assert env.is_login_deleted(successor)
    assert env.login_resources() == set()
    assert_locked_out(leaver)


@pytest.mark.parametrize(
    ("change", "is_named"),
    [("role_oid = 7", True), ("namespace = 'team-z'", False)],
    ids=["after a dump", "another namespace"],
)
def test_row_is_named_whatever_its_oid_but_only_in_its_namespace(env, change, is_named):
    env.create_ready_login()
    env.as_superuser(f"UPDATE tenant_registry.login SET uid = gen_random_uuid(), {change}")  # noqa: S608

    env.request_deletion()
    env.settle_login()

    assert ("another PostgreSQLLogin named reader" in env.status_of("reader").message) is is_named
