"""The Instance closes a login whose deletion the server has missed, and an adoption reopens it."""

from contextlib import ExitStack, suppress
from itertools import count

import pytest

from hooks.shared import manifests
from hooks_demo.servers.postgres import PostgresServer
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.adoption import adopt, run_cli
from tests.support.accounts.closing import (
    copies_of_login,
    delete_without_finalizer,
    instance_condition,
    listed_as_closed,
    open_roles,
    reapply,
)
from tests.support.accounts.controller import LOGINS, TENANTS
from tests.support.accounts.drill import as_velero_restores
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.accounts.privileges import close_public_schema
from tests.support.accounts.restore import point_instance_to, run_adoption
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import (
    assert_locked_out,
    move,
    retain,
    retain_in_another_namespace,
    sealed,
)
from tests.support.docs.access import Leaver, can_log_in, run_sql
from tests.support.docs.pages import sql_blocks
from tests.support.faults import Killed
from tests.support.kubernetes import DirectReads
from tests.support.postgres.replication import REPLICATION_HBA, Copy
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED
from tests.support.postgres.statements import after_each_statement
from tests.support.server.process import until

CLOSED = "DeletedLoginClosed"


@pytest.fixture
def env(env):
    close_public_schema(env)
    env.create_ready_login()
    env.events.take()
    return env


def close(env):
    delete_without_finalizer(env)
    env.sync_instance()


@pytest.mark.matrix
@pytest.mark.parametrize("rotations", [0, 1, 2])
def test_one_sync_closes_the_login_and_spares_its_siblings(env, leaver, rotations):
    account = Account(env, "reader")
    env.create_ready_login("worker", access="ReadWrite")
    steps = (account.credentials, account.start, account.next_interval)
    published = [step() for step in steps[: rotations + 1]]
    for each in published[-2:]:
        leaver.keep(each, env.name)
    env.events.take()

    with (
        env.session(env.owner_credentials()) as owner,
        env.session(env.credentials_of("worker")) as worker,
    ):
        owner.execute("BEGIN; CREATE TABLE t ()")
        worker.execute("BEGIN; SELECT")
        close(env)
        outcomes = [try_sql(each, "COMMIT") for each in (owner, worker)]

    assert_locked_out(leaver)
    assert open_roles(env) == []
    assert outcomes == [SUCCEEDED, SUCCEEDED]
    assert env.login_resources() == {"role", "row", "credential"}
    assert [each[:2] for each in env.events.take()] == [(env.name, CLOSED)]
    assert instance_condition(env, "Ready")["status"] == "True"
    assert instance_condition(env, "Warning") == {}
    assert listed_as_closed(env) == ["team-a/reader"]


@pytest.mark.exhaustive
def test_login_is_closed_without_its_tenant_and_without_the_vault(env, leaver):
    leaver.keep(env.credentials_of("reader"), env.name)
    env.remove(TENANTS, env.tenant())

    with sealed(env):
        close(env)

    (event,) = env.events.take()
    assert_locked_out(leaver)
    assert event[:2] == ("shared", CLOSED)
    assert "reader" not in event.message
    assert env.events.details[CLOSED] == {"login": "team-a/reader"}


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_rotating", [False, True])
def test_login_that_a_physical_restore_revives_is_closed(openbao, authority, tmp_path, is_rotating):
    with ExitStack() as stack:
        server = stack.enter_context(PostgresServer.start(tmp_path, authority, hba=REPLICATION_HBA))
        env = stack.enter_context(TenantEnvironment(server, openbao, authority, tmp_path))
        env.make_instance()
        env.create_ready_tenant()
        env.create_ready_login("worker")
        env.create_ready_login()
        account = Account(env, "reader")
        passwords = [account.credentials(), *([account.start()] if is_rotating else [])]
        backup = stack.enter_context(Copy(server, tmp_path / "backup.log"))
        backup.fall_behind()
        env.delete_login()
        backup.promote()
        env.postgres = backup
        leaver = Leaver(env, stack)
        for each in passwords:
            leaver.keep(each, env.name)
        sibling = stack.enter_context(env.session(env.credentials_of("worker")))
        sibling.execute("BEGIN; SELECT")

        point_instance_to(env, backup)

        assert_locked_out(leaver)
        assert try_sql(sibling, "COMMIT") == SUCCEEDED


@pytest.mark.exhaustive
def test_own_open_transaction_cannot_keep_a_login_open(env, leaver):
    session = leaver.keep(env.credentials_of("reader"), env.name)
    session.execute("BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'own'")

    close(env)

    assert_locked_out(leaver)


@pytest.mark.exhaustive
def test_failed_closing_is_a_warning_holds_back_no_other_and_is_retried(env):
    env.create_ready_login("worker")
    env.as_superuser(f"ALTER ROLE {env.name}_reader SUPERUSER")
    delete_without_finalizer(env, "worker")

    close(env)
    warning = instance_condition(env, "Warning")["message"]
    ready = instance_condition(env, "Ready")["status"]
    is_open = open_roles(env), open_roles(env, "worker")
    env.as_superuser(f"ALTER ROLE {env.name}_reader NOSUPERUSER")
    env.sync_instance()

    assert "PostgreSQLLogin team-a/reader may have been deleted, and was not closed" in warning
    assert ready == "True"
    assert is_open == (["reader"], [])
    assert open_roles(env) == []
    assert instance_condition(env, "Warning") == {}


@pytest.mark.exhaustive
def test_login_of_an_earlier_release_is_recorded_by_its_next_sync(env):
    env.create_ready_login("worker")
    env.query_column(
        "UPDATE tenant_registry.login SET rotation = NULL WHERE database_name = %s", env.name
    )
    env.sync_login()
    delete_without_finalizer(env, "worker")

    close(env)

    assert open_roles(env) == []
    assert open_roles(env, "worker") == ["worker"]


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_adoption_reopens_the_role_with_its_password_and_revokes(env):
    before = env.credentials_of("reader")
    roles = open_roles(env)
    env.as_owner(
        "CREATE TABLE t (); CREATE TABLE pay ()", f"REVOKE ALL ON pay FROM {env.name}_reader"
    )
    close(env)
    env.make_login()
    env.annotate("reader", kind=LOGINS, rotate_every="30d" if env.is_rotated else None)

    dry_run = adopt(env).output
    closed = open_roles(env)
    adopt(env, "--apply", "retained")
    env.settle_login()
    env.sync_instance()

    assert f"reopen the roles that its deletion closed ({env.name}_reader" in dry_run
    assert closed == []
    assert open_roles(env) == roles
    assert env.status_of("reader").reason == "Ready"
    assert env.credentials_of("reader") == before
    with env.session(before) as session:
        assert [try_sql(session, f"TABLE {each}") for each in ("t", "pay")] == [SUCCEEDED, DENIED]
    assert listed_as_closed(env) == []


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_right", [True, False])
def test_secrets_password_of_a_closed_role_is_kept_only_if_it_is_right(env, is_right):
    before = env.credentials_of("reader")
    secret = env.get(SECRET, "reader-login", "team-a")
    close(env)
    env.services().credentials.destroy(f"{env.path}/reader")
    env.cluster.create(as_velero_restores(secret))
    if not is_right:
        env.as_superuser(f"ALTER ROLE {before.name} PASSWORD 'another'")
    env.make_login()

    code, _ = adopt(env, "--apply", "retained,refill")

    assert (code == 0) == is_right
    assert can_log_in(env, before, env.name) == is_right


@pytest.mark.exhaustive
def test_lock_from_before_the_closing_stays(env):
    account = Account(env, "reader")
    account.start()
    env.as_superuser(f"ALTER ROLE {account.role} NOLOGIN")
    close(env)

    reapply(env)

    assert open_roles(env) == ["reader_a"]


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_closing_a_retained_database_outlasts_the_adoption_of_a_closed_login(env):
    password = env.credentials_of("reader")
    uid = manifests.uid(env.tenant())
    close(env)
    retain(env)
    (statement,) = sql_blocks("Close a retained database")
    run_sql(env, statement.replace("OLD_UID", uid), env.postgres.admin)
    listed = listed_as_closed(env)

    env.make_tenant()
    reapply(env)

    assert listed == ["team-a/reader"]
    assert open_roles(env) == []
    assert not can_log_in(env, password, env.name)


@pytest.mark.exhaustive
def test_move_to_another_namespace_outlasts_the_adoption_of_a_closed_login(env):
    close(env)
    retain_in_another_namespace(env)

    move(env, "moved")

    query = "SELECT rotation -> 'closed' FROM tenant_registry.login WHERE database_name = %s"
    assert env.query_column(query, env.name) == [[]]


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_closed_login_is_listed_after_its_database_until_it_is_removed(env):
    close(env)
    (removal,) = sql_blocks("Remove a closed login without a database")
    run_sql(env, removal, env.postgres.admin)
    with_database = env.login_resources()
    env.delete()
    env.settle()
    env.sync_instance()
    table = run_cli(env, "list").output.partition("DELETED AND CLOSED LOGIN")[2]

    run_sql(env, removal, env.postgres.admin)

    assert with_database == {"role", "row", "credential"}
    assert ["team-a/reader", env.name, f"{env.name}_reader"] in map(str.split, table.splitlines())
    assert instance_condition(env, "Warning") == {}
    assert listed_as_closed(env) == []
    assert env.query_column("SELECT rolname FROM pg_roles WHERE rolname ~ %s", env.name) == []


def run_until_statement(env, number, action):
    """Kill the process after that statement, with its sessions; return whether it was reached."""
    counter = count(1)
    connections = set()

    def die(_text, cursor):
        connections.add(cursor.connection)
        if next(counter) == number:
            for each in connections:
                each.close()
            raise Killed

    with pytest.MonkeyPatch.context() as patch, suppress(Killed):
        after_each_statement(patch, die)
        action()
        return False
    env.restart()
    return True


@pytest.mark.release
def test_closing_and_reopening_converge_after_a_crash_at_each_statement(env):
    account = Account(env, "reader")
    passwords = [account.credentials(), account.start()]
    was_killed = True
    for number in count(1):
        if not was_killed:
            break
        with ExitStack() as stack:
            leaver = Leaver(env, stack)
            for each in passwords:
                leaver.keep(each, env.name)
            delete_without_finalizer(env)
            was_killed = run_until_statement(env, number, env.sync_instance)
            assert open_roles(env) in ([], ["reader", "reader_a"]), number
            env.sync_instance()
            assert_locked_out(leaver)

        env.make_login()
        was_killed |= run_until_statement(env, number, lambda: run_adoption(env, "retained"))
        assert open_roles(env) in ([], ["reader", "reader_a"]), number
        until(lambda: "is running" not in adopt(env, "--apply", "retained").output)
        env.annotate("reader", kind=LOGINS, rotate_every="30d")
        env.settle_login()
        env.sync_instance()
        assert all(can_log_in(env, each, env.name) for each in passwords), number
    assert number > 30


@pytest.mark.exhaustive
def test_idle_sync_costs_the_same_beside_500_logins(env, monkeypatch):
    def cost():
        statements, requests = [], []
        with monkeypatch.context() as patch:
            after_each_statement(patch, lambda text, _: statements.append(text))
            get = DirectReads.get
            patch.setattr(
                DirectReads, "get", lambda *args: (requests.append(str(args[1])), get(*args))[1]
            )
            env.effects.clear()
            env.sync_instance()
        return len(statements), requests

    env.sync_instance()
    beside_one = cost()
    uids = [manifests.uid(env.make_login(f"n{number}")) for number in range(1, 500)]
    with copies_of_login(env, uids):
        rows = env.login_rows()

        beside_500 = cost()
        rows_after = env.login_rows()

    assert beside_500 == beside_one
    assert sum("postgresqllogins" in each for each in beside_500[1]) == 1
    assert env.effects == []
    assert rows_after == rows
