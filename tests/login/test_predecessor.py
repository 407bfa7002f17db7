"""A new login removes what a deleted one of its name has left, and nothing else."""

from contextlib import suppress

import pytest

from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.openbao import MOUNT
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import try_sql
from tests.support.accounts.rotation import Account
from tests.support.faults import FaultInjector, Killed
from tests.support.postgres.sqlstates import SUCCEEDED


@pytest.fixture
def previous(env):
    env.create_ready_login()
    return Account(env, "reader")


def recreate_login(env):
    """Remove the login's finalizer just after its deletion was recorded, and create it again."""
    mark = "UPDATE tenant_registry.login SET state = 'deleting' WHERE database_name = %s"
    env.postgres.sql(mark, [env.name])
    env.remove(LOGINS, env.login_manifest())
    env.remove(EXTERNAL_SECRET, env.get(EXTERNAL_SECRET, "reader-login", NAMESPACE))
    env.make_login()
    env.settle_login()


def drop_role(env, role):
    env.as_superuser(f"DROP OWNED BY {role}", f"DROP ROLE {role}", database=env.name)


def create_table_of(env, role):
    env.as_superuser("CREATE TABLE kept ()", f"ALTER TABLE kept OWNER TO {role}", database=env.name)


def test_another_role_of_the_same_name_is_untouched(env, previous):
    drop_role(env, previous.role)
    env.as_superuser(f"CREATE ROLE {previous.role} LOGIN ADMIN {env.postgres.admin.name}")
    recreate_login(env)
    assert previous.attribute("rolcanlogin") is True
    assert env.status_of("reader").reason == "Conflict"
    assert env.login_resources() == {"role"}


@pytest.mark.exhaustive
@pytest.mark.usefixtures("previous")
def test_password_of_another_owner_is_kept(env):
    path = f"{env.path}/reader"
    env.kv.update_metadata(path, custom_metadata={"tenant-uid": "other"}, mount_point=MOUNT)
    theirs = env.services().credentials.read(path)
    recreate_login(env)
    assert env.services().credentials.read(path) == theirs
    assert env.status_of("reader").reason == "Conflict"


@pytest.mark.exhaustive
def test_role_that_cannot_be_dropped_loses_its_access(env, previous):
    credentials = previous.credentials()
    create_table_of(env, previous.role)
    # Without the privileges of the role, the admin role cannot terminate its sessions.
    admin = env.postgres.admin
    env.postgres.sql(f"REVOKE {previous.role} FROM {admin.name}", login=admin)
    with env.session(credentials) as session:
        recreate_login(env)
        assert try_sql(session, "TABLE kept") != SUCCEEDED
    assert previous.attribute("rolcanlogin") is False
    assert env.query_column("SELECT count(*) FROM kept", database=env.name) == [0]


@pytest.mark.exhaustive
def test_slot_is_dropped_although_another_role_has_the_original_name(env, previous):
    slot = previous.start()
    env.as_superuser(
        f"ALTER ROLE {previous.role} RENAME TO {{aside}}", f"CREATE ROLE {previous.role}"
    )
    recreate_login(env)
    assert slot.name not in previous.roles()


@pytest.mark.exhaustive
def test_slot_that_cannot_be_dropped_does_not_keep_the_other_open(env, previous):
    first = previous.start()
    second = previous.next_interval()
    drop_role(env, previous.role)
    create_table_of(env, first.name)
    recreate_login(env)
    assert previous.attribute("rolcanlogin", first.name) is False
    assert previous.attribute("rolcanlogin", second.name) is False


@pytest.mark.exhaustive
def test_predecessor_that_never_had_a_role_is_replaced(env):
    env.make_login()
    with suppress(Killed):
        env.sync("reader", wrap=FaultInjector("killed after", at=0).services, kind=LOGINS)
    (planned,) = env.login_rows()
    env.remove(LOGINS, env.login_manifest())
    env.make_login()
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    assert planned not in env.login_rows()
