"""Scheduled rotation, and what can delay it."""

from contextlib import suppress

import pytest

from hooks.account.secret.external_secret import STALE_REFRESH
from hooks.commands import why
from tests.support.accounts.environment import major_version, try_sql
from tests.support.accounts.rotation import (
    INTERVAL,
    Account,
    assert_lifecycle_of_both_kinds,
    attempt_blocked_rotation,
)
from tests.support.builders import merged
from tests.support.faults import FaultInjector, Killed
from tests.support.postgres.sqlstates import SUCCEEDED
from tests.support.postgres_versions import NEWEST


@pytest.mark.custom
def test_rotation_lifecycle_of_tenant_and_login(env):
    assert_lifecycle_of_both_kinds(env)


@pytest.mark.exhaustive
def test_sync_between_rotations_writes_nothing_and_repeats_response(env):
    Account(env).start()
    first = env.sync()
    injector = FaultInjector()
    env.wait(INTERVAL - 1)
    later = env.sync(wrap=injector.services)
    (before,) = first.children
    (after,) = later.children
    # Only the request for the periodic refresh differs.
    refresh = {"metadata": {"annotations": {STALE_REFRESH: env.child()["status"]["refreshTime"]}}}
    assert after == merged(before, refresh)
    assert injector.writes == []
    assert later.status == first.status
    assert later.recheck == first.recheck
    repeated = env.sync()
    assert repeated == later


def test_username_and_password_are_read_together_before_the_username_changes(env):
    env.wait(2 * INTERVAL)
    env.annotate(rotate_every="30d")
    env.sync()
    env.project()
    source = env.child()["spec"]
    assert "data" not in source
    assert source["dataFrom"][0]["extract"]["key"] == env.path
    assert env.owner_credentials().name == env.name
    assert env.credential().staged.password not in repr(env.secret())


@pytest.mark.exhaustive
def test_previous_password_lasts_one_interval_after_secret_update(env):
    account = Account(env)
    previous = account.start()
    for _ in range(3):  # External Secrets is down
        env.wait(INTERVAL)
        env.sync()
    published = account.reconcile()
    assert published != previous
    assert account.works(previous)


@pytest.mark.exhaustive
def test_delayed_write_of_crashed_sync_publishes_working_password(env):
    account = Account(env)
    account.start()
    env.wait(INTERVAL)

    def crash(write):
        if write == "store" and env.credential().staged:
            raise Killed

    with suppress(Killed):
        env.sync(wrap=FaultInjector(before=crash).services)
    delayed = env.credential()
    store = env.services().credentials

    def arrive(write):
        if write == "store":
            store.store(env.path, delayed.staged, after=delayed.version)
            raise Killed

    with suppress(Killed):
        env.sync(wrap=FaultInjector(before=arrive).services)
    assert env.owner_credentials().name == f"{env.name}_b"
    assert account.works(env.owner_credentials())


@pytest.mark.exhaustive
def test_connections_of_the_previous_role_delay_the_rotation(env):
    account = Account(env)
    with env.session(account.credentials()) as session:
        current = account.start()
        published = account.next_interval()
        assert published == current
        assert try_sql(session, "SELECT 1") == SUCCEEDED
        assert account.condition().reason == "RotationOverdue"
        assert env.reason() == "Ready"
        response = env.sync()
        assert response.logged == {"rotation": "RotationOverdue"}
        found = env.tenant()
        shown = why.text(why.TENANT, found, env.tenants.explain(found, env.services()), "x")
    assert f"Credential age: 30d\nNext rotation: {env.now:%Y-%m-%dT%H:%M:%SZ}\n" in shown
    assert f"Delayed by: the previous role '{env.name}' still has connections" in shown
    published = account.reconcile()
    assert published.name == f"{env.name}_b"


@pytest.mark.exhaustive
def test_pg_hba_must_admit_the_slots(env):
    account = Account(env)
    admin = "host postgres all 127.0.0.1/32 scram-sha-256"
    try:
        env.set_hba_rules(admin, "host sameuser all 127.0.0.1/32 scram-sha-256")
        message = attempt_blocked_rotation(account)
        assert f"Allow +{env.name} to connect to database {env.name}" in message
        env.set_hba_rules(admin, f"host {env.name} +{env.name} 127.0.0.1/32 scram-sha-256")
        published = account.reconcile()
        assert published.name == f"{env.name}_a"
    finally:
        env.set_hba_rules("host all all 127.0.0.1/32 scram-sha-256")


@pytest.mark.exhaustive
def test_settings_and_the_connection_limit_follow_the_original_role(env):
    account = Account(env)
    account.sql("""ALTER ROLE CURRENT_USER SET search_path = "$user", "A,""b", public""")
    env.as_superuser("ALTER ROLE {me} IN DATABASE {me} SET work_mem = '7MB'")
    shown = "SELECT current_setting('search_path'), current_setting('work_mem')"
    expected = account.sql(shown)
    published = account.start()
    assert published.name == f"{env.name}_a"
    assert account.sql(shown) == expected
    env.as_superuser("ALTER ROLE {me} RESET ALL", "ALTER ROLE {me} CONNECTION LIMIT 9")
    account.reconcile()
    assert account.sql(shown) == [('"$user", public', "7MB")]
    assert account.sql("SELECT rolconnlimit FROM pg_roles WHERE rolname = session_user") == [(9,)]


@pytest.mark.exhaustive
@pytest.mark.matrix
@pytest.mark.parametrize("name", ["local_preload_libraries", "search_path"])
def test_emptied_list_is_copied_as_it_is(env, name):
    account = Account(env)
    if major_version(env) >= 19:
        account.sql(f"ALTER ROLE CURRENT_USER SET {name} = NULL")
    else:
        empty = f"SELECT set_config('{name}', '', false)"
        account.sql(f"{empty}; ALTER ROLE CURRENT_USER SET {name} FROM CURRENT")

    published = account.start()

    assert published.name == f"{env.name}_a"
    assert account.sql(f"SHOW {name}") == [("",)]
    assert account.condition().reason == "OnSchedule"


@pytest.mark.exhaustive
def test_superuser_only_setting_is_reported_without_its_value(env):
    account = Account(env)
    env.as_superuser("ALTER ROLE {me} SET app.key = 'confidential'")
    message = attempt_blocked_rotation(account)
    assert "confidential" not in message
    statement = message.partition("have a superuser run ")[2].partition("<")[0]
    env.as_superuser(f"{statement} 'confidential'")
    published = account.reconcile()
    assert published.name == f"{env.name}_a"


@pytest.mark.exhaustive
def test_slot_owned_objects_delay_rotation_until_reassigned(env):
    account = Account(env)
    current = account.start()
    account.sql("SET ROLE NONE; CREATE TABLE stray ()")
    published = account.next_interval()
    assert published == current
    account.sql(account.condition().message.partition(" run ")[2])
    published = account.reconcile()
    assert published.name == f"{env.name}_b"


@pytest.mark.exhaustive
def test_slot_without_default_role_is_repaired(env):
    account = Account(env)
    account.start()
    account.sql("SET ROLE NONE; ALTER ROLE CURRENT_USER RESET ALL")
    published = account.reconcile()
    assert account.works(published)


@pytest.mark.exhaustive
@pytest.mark.variants("release")
@pytest.mark.parametrize(
    "change", ["ALTER ROLE %s NOLOGIN", "ALTER ROLE %s CREATEDB", "GRANT pg_read_all_data TO %s"]
)
def test_drift_of_a_slot_is_reported_and_not_undone(env, change):
    account = Account(env)
    current = account.start()
    env.as_superuser(change % current.name)
    published = account.next_interval()
    assert published == current
    assert env.reason() == "ProvisioningFailed"
    env.as_superuser(env.ready()["message"].partition(" run ")[2])
    published = account.reconcile()
    assert published.name == f"{env.name}_b"
    assert env.reason() == "Ready"


@pytest.mark.exhaustive
@pytest.mark.custom(since=NEWEST)
def test_row_security_applies_to_the_login_and_not_to_the_owner(env):
    env.create_ready_login()
    owner = Account(env)
    reader = Account(env, "reader")
    published = owner.start()
    assert published.name == f"{owner.role}_a"
    published = reader.start()
    assert published.name == f"{reader.role}_a"
    owner.sql("CREATE TABLE t AS SELECT 1")
    owner.sql("ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
    owner.sql(f"CREATE POLICY report ON t TO {reader.role} USING (true)")
    assert owner.sql("TABLE t") == []
    assert reader.sql("TABLE t") == [(1,)]


@pytest.mark.exhaustive
def test_role_name_of_63_characters_rotates(env):
    env.create_ready_login(loginRole=env.name.ljust(63, "x"))
    account = Account(env, "reader")
    history = [account.start(), account.next_interval()]
    assert len({account.role, *(each.name for each in history)}) == 3
    assert all(map(account.works, history))


@pytest.mark.exhaustive
def test_manual_password_change_applies_to_current_slot(env):
    account = Account(env)
    env.put(username=account.start().name, password="chosen-by-hand")
    current = account.reconcile()
    assert current.password == "chosen-by-hand"
    assert account.works(current)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "options", [{"rotate_every": "monthly"}, {"rotate_every": None, "rotate_evry": "30d"}]
)
def test_invalid_annotation_keeps_schedule(env, options):
    account = Account(env)
    account.start()
    account.annotate(**options)
    assert "database.ddupan.top/rotate-every" in env.ready()["message"]
    published = account.next_interval()
    assert published.name == f"{env.name}_b"
    assert env.reason() == "Ready"


@pytest.mark.exhaustive
def test_retirement_keeps_transaction_of_current_slot(env):
    account = Account(env)
    with env.session(account.start()) as session:
        session.execute("BEGIN; CREATE TEMP TABLE scratch ()")
        published = account.next_interval()
        assert published.name == f"{env.name}_b"
        assert try_sql(session, "COMMIT") == SUCCEEDED


@pytest.mark.exhaustive
def test_retirement_waits_for_transaction_that_alters_role(env):
    account = Account(env)
    current = account.start()
    with env.session(current) as session:
        session.execute("BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'pending'")
        env.wait(INTERVAL)
        env.sync()
        assert "another session holds a lock" in account.condition().message
        assert try_sql(session, "COMMIT") == SUCCEEDED
    published = account.reconcile()
    assert published.name == f"{env.name}_b"


@pytest.mark.exhaustive
def test_uncopyable_setting_does_not_stop_others(env):
    account = Account(env)
    account.rotate_twice()
    env.as_superuser("ALTER ROLE {me} SET app.key = 'x'", "ALTER ROLE {me} SET work_mem = '7MB'")
    account.reconcile()
    assert account.sql("SHOW work_mem") == [("7MB",)]
    assert account.condition().reason == "RotationBlocked"


@pytest.mark.exhaustive
@pytest.mark.parametrize("target", ["ROLE {me}", "DATABASE {me}"])
def test_other_default_role_blocks_first_rotation(env, target):
    account = Account(env)
    env.as_superuser("CREATE ROLE {aside} ROLE {me}", f"ALTER {target} SET role = {{aside}}")
    before = account.credentials()
    published = account.start()
    assert published == before
    assert account.condition().reason == "RotationOverdue"
    assert f"start as role 'aside_{env.name}'" in account.condition().message
    env.as_superuser(f"ALTER {target} RESET role")
    published = account.reconcile()
    assert published.name == f"{env.name}_a"


@pytest.mark.exhaustive
def test_role_placeholder_names_original_role(env):
    account = Account(env)
    account.annotate(secret_keys="ROLES: $(role) $(username)")
    account.start()
    assert env.secret()["ROLES"] == f"{env.name} {env.name}_a"


@pytest.mark.exhaustive
@pytest.mark.custom
def test_login_is_deleted_despite_grant_to_its_slot(env):
    env.create_ready_login()
    reader = Account(env, "reader")
    slot = reader.start().name
    env.as_owner(f"CREATE TABLE t (); GRANT SELECT ON t TO {slot}")
    env.as_owner(f"CREATE POLICY p ON t TO {slot} USING (true)")
    env.delete_login()
    assert reader.roles() == []
