"""After a restore, a namesake adopts the roles of a deleted account."""

from contextlib import ExitStack

import pytest

from hooks.clients.openbao.store import CredentialStore
from hooks.clients.postgres.roles.closings import Closings
from hooks.core.errors import Unavailable
from hooks_demo.servers.openbao import MOUNT
from hooks_demo.servers.postgres import PostgresServer
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.adoption import PASSWORD, SCRAM, adopt
from tests.support.accounts.closing import delete_without_finalizer, open_roles
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.restore import point_instance_to, run_adoption
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import assert_locked_out, move, retain
from tests.support.docs.access import Leaver
from tests.support.faults import FaultInjector, Killed
from tests.support.postgres.replication import REPLICATION_HBA, Copy

pytestmark = pytest.mark.exhaustive

RETIRES = "end the previous one's passwords and sessions"
KINDS = pytest.mark.parametrize("login", ["reader", ""], ids=["login", "Tenant"])


@pytest.fixture
def stack():
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def env(openbao, authority, tmp_path, stack):
    server = stack.enter_context(PostgresServer.start(tmp_path, authority, hba=REPLICATION_HBA))
    env = stack.enter_context(TenantEnvironment(server, openbao, authority, tmp_path))
    env.make_instance()
    return env


def create(env, login):
    if env.is_deleted():
        env.create_ready_tenant()
    if login:
        env.create_ready_login(login)
    return Account(env, login)


def rotated(env, login):
    """Return an account that has rotated twice, and both of its valid passwords."""
    account = create(env, login)
    return account, [account.start(), account.next_interval()]


def static(env, login):
    """Return an account without rotation, and its only password."""
    account = create(env, login)
    return account, [account.credentials()]


def take_backup(env, stack):
    backup = stack.enter_context(Copy(env.postgres, env.directory / "backup.log"))
    backup.fall_behind()
    return backup


def restore(env, stack, backup, passwords):
    """Return a leaver who has connected to the restored server before the Instance's sync."""
    backup.promote()
    env.postgres = backup
    leaver = connect(env, stack, passwords)
    point_instance_to(env, backup)
    return leaver


def delete(env, account):
    env.cluster.delete(account.kind, NAMESPACE, account.name)
    env.settle(account.name, kind=account.kind)


def recreate(env, account, rotate_every="30d"):
    """Give the object a new UID, and keep its Secret."""
    name = account.manifest()["status"]["credential"]["secretRef"]["name"]
    env.orphan_secret(name)
    env.remove(account.kind, account.manifest())
    if account.kind == LOGINS:
        env.make_login(account.name)
    else:
        env.make_tenant()
    env.annotate(account.name, kind=account.kind, rotate_every=rotate_every)


def connect(env, stack, passwords):
    """Return an application with a session for each password."""
    application = Leaver(env, stack)
    for each in passwords:
        application.keep(each, env.name)
    return application


def interrupt_adoption(env, account):
    """Leave the credential with the new object, and the row with the previous one."""
    injector = FaultInjector("killed before", spared=frozenset({"reassign"}))
    with pytest.raises(Killed):
        run_adoption(env, "retained", injector=injector)
    stored = env.services().credentials.read(path_of(env, account))
    assert stored.owner["tenant-uid"] == account.manifest()["metadata"]["uid"]


def path_of(env, account):
    return f"{env.path}/{account.name}" if account.kind == LOGINS else env.path


@pytest.mark.parametrize("rotations", [0, 1, 2])
@KINDS
def test_adoption_ends_every_password_of_the_predecessor(env, stack, login, rotations):
    account, passwords = rotated(env, login)
    backup = take_backup(env, stack)
    delete(env, account)
    namesake = create(env, login)
    for rotate in (namesake.start, namesake.next_interval)[:rotations]:
        rotate()
    current = namesake.credentials()
    leaver = restore(env, stack, backup, passwords)

    dry_run = adopt(env).output
    code, output = adopt(env, "--apply", "retained")
    assert_locked_out(leaver)
    namesake.reconcile()

    assert code == 0, output
    assert RETIRES in dry_run
    assert_locked_out(leaver)
    assert namesake.condition("Ready").reason == "Ready"
    assert namesake.works(current)
    assert namesake.works(namesake.start())
    assert namesake.condition().reason == "OnSchedule"


@pytest.mark.parametrize("rotations", [0, 1])
@KINDS
def test_adoption_admits_no_client_of_a_predecessor_without_rotation(env, stack, login, rotations):
    account, passwords = static(env, login)
    backup = take_backup(env, stack)
    delete(env, account)
    namesake = create(env, login)
    current = namesake.start() if rotations else namesake.credentials()
    leaver = restore(env, stack, backup, passwords)

    dry_run = adopt(env).output
    code, output = adopt(env, "--apply", "retained")
    assert_locked_out(leaver)
    namesake.reconcile()

    assert code == 0, output
    assert RETIRES in dry_run
    assert_locked_out(leaver)
    assert namesake.condition("Ready").reason == "Ready"
    assert namesake.works(namesake.credentials())
    assert rotations or namesake.credentials() == current


@pytest.mark.variants("release")
@KINDS
def test_repeated_adoption_completes_an_interrupted_retirement(env, stack, login):
    account, passwords = static(env, login)
    backup = take_backup(env, stack)
    delete(env, account)
    namesake = create(env, login)
    current = namesake.credentials()
    leaver = restore(env, stack, backup, passwords)
    spared = frozenset({"reassign", "forbid_logins_elsewhere", "retire"})
    injector = FaultInjector("killed before", spared=spared)
    with pytest.raises(Killed):
        run_adoption(env, "retained", injector=injector)
    assert_locked_out(leaver)

    code, output = adopt(env, "--apply", "retained")
    assert_locked_out(leaver)
    namesake.reconcile()

    assert code == 0, output
    assert namesake.works(current)


@pytest.mark.parametrize("predecessor", [static, rotated])
@KINDS
def test_new_password_for_a_namesake_ends_those_of_the_predecessor(env, stack, login, predecessor):
    account, passwords = predecessor(env, login)
    backup = take_backup(env, stack)
    delete(env, account)
    leaver = restore(env, stack, backup, passwords)
    env.make_login() if login else env.make_tenant()

    dry_run = adopt(env).output
    adopt(env, "--apply", "retained,credential")
    assert_locked_out(leaver)
    env.settle(account.name, kind=account.kind)

    assert RETIRES in dry_run
    assert_locked_out(leaver)
    assert account.works(account.credentials())


@pytest.mark.variants("release", keep="login")
@pytest.mark.parametrize("predecessor", [static, rotated])
@KINDS
def test_new_password_for_a_lost_one_ends_the_sessions_as_planned(env, stack, login, predecessor):
    account, passwords = predecessor(env, login)
    secret = account.manifest()["status"]["credential"]["secretRef"]["name"]
    recreate(env, account, rotate_every=None)
    env.cluster.delete(SECRET, NAMESPACE, secret)
    env.kv.delete_latest_version_of_secret(path_of(env, account), mount_point=MOUNT)
    leaver = connect(env, stack, passwords)

    dry_run = adopt(env).output
    code, output = adopt(env, "--apply", "retained,credential")
    assert_locked_out(leaver)
    env.settle(account.name, kind=account.kind)

    assert code == 0, output
    assert "generate a new password" in dry_run
    assert RETIRES in dry_run
    assert account.works(account.credentials())


def test_new_password_for_a_moved_database_ends_the_sessions_as_planned(env, stack):
    _, passwords = static(env, "")
    leaver = connect(env, stack, passwords)
    retain(env)

    output = move(env, "moved")

    assert "with a new password, and end that Tenant's sessions" in output
    assert_locked_out(leaver)


@pytest.mark.variants("release", keep="login")
@pytest.mark.parametrize("is_interrupted", [True, False], ids=["interrupted", "ordinary"])
@KINDS
def test_adoption_that_keeps_the_credential_needs_no_connection(env, stack, login, is_interrupted):
    account, passwords = static(env, login)
    recreate(env, account, rotate_every=None)
    if is_interrupted:
        interrupt_adoption(env, account)
    application = connect(env, stack, passwords)
    env.as_superuser(f"ALTER ROLE {account.role} CONNECTION LIMIT 1")
    assert application.passwords() == []

    code, output = adopt(env, "--apply", "retained")

    assert code == 0, output
    assert RETIRES not in output
    assert application.sessions() == [account.role]


@KINDS
def test_adoption_ends_no_session_after_a_password_was_changed_by_hand(env, stack, login):
    account, passwords = static(env, login)
    recreate(env, account, rotate_every=None)
    application = connect(env, stack, passwords)
    env.as_superuser(SCRAM, f"ALTER ROLE {account.role} PASSWORD '{PASSWORD}'")

    code, output = adopt(env, "--apply", "retained")

    assert code == 0, output
    assert RETIRES not in output
    assert application.sessions() == [account.role]


@pytest.mark.variants("release")
@KINDS
def test_undone_adoption_ends_no_session_if_rotation_began_after_it(env, stack, login):
    account, passwords = static(env, login)
    backup = take_backup(env, stack)
    recreate(env, account, rotate_every=None)
    adopt(env, "--apply", "retained")
    account.reconcile()
    assert account.start() not in passwords
    with pytest.MonkeyPatch.context() as patch:  # the adoption comes before any closing
        patch.setattr(Closings, "seen_logins", lambda *_: set())
        application = restore(env, stack, backup, passwords)

    code, output = adopt(env, "--apply", "retained")

    assert code == 0, output
    assert application.passwords() == [account.role]
    assert application.sessions() == [account.role]


@pytest.mark.parametrize("case", ["interrupted refill", "ordinary", "undone", "undone refill"])
@KINDS
def test_adoption_that_continues_the_credential_fails_no_login(env, stack, login, case):
    account, passwords = rotated(env, login)
    backup = take_backup(env, stack) if "undone" in case else None
    recreate(env, account)
    if "refill" in case:
        env.services().credentials.destroy(path_of(env, account))
    if case == "interrupted refill":
        injector = FaultInjector("killed before", spared=frozenset({"reserve", "store"}))
        with pytest.raises(Killed):
            run_adoption(env, "retained", "refill", injector=injector)
    if backup:
        adopt(env, "--apply", "retained,refill")
        account.reconcile()
        account.next_interval()
        account.next_interval()
        with pytest.MonkeyPatch.context() as patch:  # the adoption comes before any closing
            patch.setattr(Closings, "seen_logins", lambda *_: set())
            restore(env, stack, backup, [])
    application = connect(env, stack, passwords)

    code, output = adopt(env, "--apply", "retained")

    names = [each.name for each in passwords]
    assert code == 0, output
    assert RETIRES not in output
    assert application.passwords() == names
    assert application.sessions() == names


def test_failed_check_stops_only_its_own_login(env, monkeypatch):
    began_after = CredentialStore.began_after

    def fail_for_reader(store, path, stamp):
        if path.endswith("/reader"):
            raise Unavailable("OpenBao", "the request timed out")
        return began_after(store, path, stamp)

    for name in ("reader", "worker"):
        create(env, name).start()
        delete_without_finalizer(env, name)
        env.make_login(name)
    env.sync_instance()
    monkeypatch.setattr(CredentialStore, "began_after", fail_for_reader)

    code, _ = adopt(env, "--apply", "retained")

    assert code == 1
    assert open_roles(env) == []
    assert open_roles(env, "worker") == ["worker", "worker_a"]
