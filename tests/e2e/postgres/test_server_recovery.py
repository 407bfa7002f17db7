"""Replacing a lost server loses no later write, and revives no password that was withdrawn."""

import os
import re
import shutil
import subprocess
import tempfile
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import pytest

from hooks_demo.servers.postgres import HBA, PostgresServer, unprivileged_account
from metalocal.processes import Process
from tests.support.accounts.environment import TenantEnvironment, set_policy
from tests.support.accounts.restore import run_client
from tests.support.accounts.rotation import Account
from tests.support.docs import access
from tests.support.docs.access import can_log_in, secret_of_tenant
from tests.support.docs.live import Administrator
from tests.support.docs.pages import commands, split_commands
from tests.support.docs.switch import (
    EMERGENCY,
    REPLICATOR,
    Switch,
    create_tenant,
    delete_tenant,
    load_rules,
    old_server,
    reasons,
    rules_of,
)
from tests.support.docs.writers import TABLE, Applications
from tests.support.postgres.pooler_recipe import Pooler, pooled_environment
from tests.support.postgres.replication import Copy, empty_server
from tests.support.server.process import until


@pytest.fixture
def env(openbao, authority, tmp_path):
    """A Tenant for the applications, on a server of the test's own."""
    with old_server(openbao, authority, tmp_path) as env:
        env.create_ready_tenant()
        Account(env).sql(TABLE)
        yield env


def data_directory(server):
    ((directory,),) = server.sql("SHOW data_directory")
    return directory


def control_data(server, directory):
    """Return the report of pg_controldata, by the name of each line."""
    command = [server.programs / "pg_controldata", directory]
    printed = subprocess.check_output(command, env={"LC_ALL": "C"}, text=True)
    return dict(re.findall(r"(.+?): +(.*)", printed))


def test_rules_admit_the_admin_role_from_the_administrators_address(env):
    local, yours, _of_controller, rest = rules_of(EMERGENCY)

    load_rules(env.postgres, [local, yours, rest])

    assert can_log_in(env, env.postgres.admin, "postgres")


def test_standby_of_a_server_that_was_shut_down_gets_every_write(env, tmp_path):
    old = env.postgres
    directory = data_directory(old)
    with Copy(old, tmp_path / "new.log", REPLICATOR) as new, Applications(env) as applications:
        new.catch_up()

        def promote():
            report = control_data(old, directory)
            assert report["Database cluster state"] == "shut down"
            query = "SELECT pg_last_wal_replay_lsn() > %s::pg_lsn"
            until(lambda: new.sql(query, [report["Latest checkpoint location"]]) == [(True,)])
            new.promote()

        switch = Switch(Administrator(env, applications, tmp_path), old, new)
        switch.recover(actions={"promote the standby": promote})

        applications.assert_no_write_is_lost()
        assert applications.earlier_writes() <= applications.stored()
        assert reasons(env) == {"Ready"}


class Service:
    """Starts a server that is down, as systemd does after a reboot, unless it is masked."""

    def __init__(self, server):
        self._server = server
        self._is_masked = False

    def mask(self):
        self._is_masked = True

    def reboot(self):
        if not self._is_masked:
            self._server.restart()


def test_crashed_server_takes_no_write_after_a_lagging_standby_has_replaced_it(env, tmp_path):
    old = env.postgres
    directory = data_directory(old)
    service = Service(old)
    with Copy(old, tmp_path / "new.log", REPLICATOR) as new, Applications(env) as applications:
        new.fall_behind()
        applications.continue_writing()
        old.kill()
        state = control_data(old, directory)["Database cluster state"]

        def promote_and_reboot():
            new.promote()
            service.reboot()

        actions = {
            "keep them from starting again, even if they have crashed": service.mask,
            "promote the standby": promote_and_reboot,
        }
        switch = Switch(Administrator(env, applications, tmp_path), old, new)
        switch.recover("Backup", actions=actions)

        applications.assert_no_write_is_lost()
        assert reasons(env) == {"Ready"}
        # The standby lacks writes, and the report makes the manual treat it as a backup.
        assert applications.earlier_writes() - applications.stored()
        assert state == "in production"


@contextmanager
def physical_backup(old, _authority, directory):
    """Yield the server that is to get a backup, and the function that restores it."""
    with Copy(old, directory / "new.log", REPLICATOR) as new:
        new.fall_behind()
        yield new, lambda _administrator: new.promote()


@contextmanager
def dumped_backup(old, authority, directory):
    run_client(old, "pg_dumpall", f"--file={directory / 'server.sql'}")
    with empty_server(old, directory / "new", authority) as new:
        yield new, lambda administrator: administrator.run(*commands("Restore a server's dump"))


def run_printed_adoptions(administrator, dry_run):
    for command in re.findall(r"^kubectl hooks adopt .*\n", dry_run, re.M):
        administrator.run(command)


def disable_printed_logins(env, listed):
    for statement in re.findall("ALTER ROLE .*", listed):
        access.run_sql(env, statement, env.postgres.admin)


def close_retained_databases(administrator):
    """Let the time until the next sweep pass, and close each database that is then retained."""
    env = administrator.env
    env.as_superuser(
        "UPDATE tenant_registry.meta SET swept_at = swept_at - interval '1 hour';"
        " UPDATE tenant_registry.tenant SET updated_at = updated_at - interval '1 hour'"
    )
    administrator.let_time_pass()
    listed = administrator.run(*(block for block in commands(EMERGENCY) if "hooks list" in block))
    for name in re.findall(r"^(\w+) .* retained ", listed, re.M):
        report = access.close(env, access.recorded_uid(env, name))
        for role, result in report.items():
            if result == "another OID":  # after a dump
                access.run_sql(env, access.disabling(role))


def working_passwords(env, passwords):
    """Return the names of those that log in; each has its credentials and its database."""
    return [name for name, login in passwords.items() if can_log_in(env, *login)]


@pytest.mark.variants("release")
@pytest.mark.parametrize("take_backup", [physical_backup, dumped_backup])
def test_restore_repairs_changed_tenants_and_refuses_withdrawn_passwords(
    env, authority, tmp_path, take_backup
):
    old = env.postgres
    recreated = create_tenant(env, "recreated")
    old.sql("CREATE TABLE earlier ()", database=recreated)
    dropped = create_tenant(env, "dropped")
    env.create_ready_login("deleted")
    env.create_ready_login("leaked")
    account = Account(env, "leaked")
    account.annotate(rotate_now="in-git")
    withdrawn = {
        "deleted login": (env.credentials_of("deleted"), env.name),
        "deleted Tenant": (secret_of_tenant(env, dropped), dropped),
        "recreated Tenant": (secret_of_tenant(env, recreated), recreated),
        "revocation": (account.credentials(), env.name),
    }
    account.start()
    with (
        take_backup(old, authority, tmp_path) as (new, restore),
        Applications(env) as applications,
    ):
        delete_tenant(env, recreated, "Delete")
        create_tenant(env, "recreated")
        create_tenant(env, "younger")
        delete_tenant(env, dropped, "Delete")
        env.delete_login("deleted")
        account.annotate(rotate_now="leak")
        env.annotate("leaked", kind=account.kind, rotate_now="in-git")
        administrator = Administrator(env, applications, tmp_path)
        revived = []
        admitted = []

        actions = {
            "Then restore the backup": partial(restore, administrator),
            "Find the Tenants": lambda: revived.extend(working_passwords(env, withdrawn)),
            "Deleted Tenants are back": partial(close_retained_databases, administrator),
            "Admit the clients": lambda: admitted.extend(working_passwords(env, withdrawn)),
        }
        reactions = {
            "run the commands that the dry run prints": partial(
                run_printed_adoptions, administrator
            ),
            "TO DISABLE IT": partial(disable_printed_logins, env),
        }
        Switch(administrator, old, new).recover("Backup", actions=actions, reactions=reactions)

        applications.assert_no_write_is_lost()
        assert reasons(env) == {"Ready"}
        assert new.sql("TABLE earlier", database=recreated) == []
        # Without new OIDs, the controller needs no adoption to revoke again, or to close the login.
        repeated = {"revocation", "deleted login"} if take_backup is physical_backup else set()
        assert set(revived) == set(withdrawn) - repeated
        assert admitted == []
        assert working_passwords(env, withdrawn) == []
        assert can_log_in(env, account.credentials(), env.name)


def test_pooler_gets_the_restored_server_only_after_the_revocations(openbao, authority, tmp_path):
    with (
        pooled_environment(openbao, authority, tmp_path, 200) as env,
        Pooler(env.postgres, authority, server_login_retry=1, query_wait_timeout=1) as pooler,
    ):
        old = env.postgres
        set_policy(env, client_endpoint=pooler.address)
        env.sync_instance()
        env.create_ready_tenant()
        Account(env).sql(TABLE)
        env.create_ready_login("leaked")
        account = Account(env, "leaked")
        leaked = account.credentials()
        with (
            dumped_backup(old, authority, tmp_path) as (new, restore),
            Applications(env) as applications,
        ):
            account.annotate(rotate_now="leak")
            env.annotate("leaked", kind=account.kind, rotate_now=None)
            administrator = Administrator(env, applications, tmp_path)

            def point_pooler():
                assert not can_log_in(env, leaked, env.name)
                assert new.sql("TABLE writes", database=env.name) == []
                pooler.point_to(new)
                until(lambda: new.sql("TABLE writes", database=env.name))

            def adopt(dry_run):
                with pytest.raises(AssertionError, match=r"restored  done.*DependencyUnavailable"):
                    run_printed_adoptions(administrator, dry_run)

            actions = {
                "Then restore the backup": partial(restore, administrator),
                "as behind a NAT, stop them too": lambda: None,
                "With a pooler, it exits with 1": partial(
                    setattr, administrator, "expected_failure", re.compile("DependencyUnavailable")
                ),
                "If you use a pooler": point_pooler,
            }
            reactions = {"the dry run prints": adopt}
            Switch(administrator, old, new).recover("Backup", actions=actions, reactions=reactions)

            applications.assert_no_write_is_lost()
            assert reasons(env) == {"Ready"}


@contextmanager
def shell_of_owner(server, log):
    """Yield a directory, and a function that runs a command in it as the server's OS user."""
    account = unprivileged_account()
    environment = {"PATH": f"{server.programs}:{os.defpath}", "PGPORT": str(server.port)}
    with tempfile.TemporaryDirectory() as home:
        if account:
            shutil.chown(home, account.uid, account.gid)

        def run(command):
            argv = ["/bin/sh", "-ec", f"cd {home}; {command}"]
            Process(argv, log=log, env=environment, account=account).finish()

        yield Path(home), run


def test_old_rows_are_dumped_while_no_client_can_connect(openbao, authority, tmp_path):
    hba = (*HBA, "local all postgres trust")
    with (
        PostgresServer.start(tmp_path / "old", authority, hba=hba) as old,
        TenantEnvironment(old, openbao, authority, tmp_path) as env,
        shell_of_owner(old, tmp_path / "shell.log") as (home, run),
    ):
        env.make_instance()
        env.create_ready_tenant()
        Account(env).sql(TABLE)
        (block,) = commands("Read the old server's rows")
        block = block.replace("/var/lib/postgresql/data", data_directory(old))
        block = block.replace("port=5432", f"port={old.port}")
        start, dump, stop = split_commands(block.replace("orders", env.name))
        with Applications(env) as applications:
            old.kill()
            run(start)
            try:
                could_log_in = can_log_in(env, Account(env).credentials(), env.name)
                run(dump)
                applications.continue_writing()
            finally:
                run(stop)

        rows = subprocess.check_output(
            [old.programs / "pg_restore", "--data-only", "--file=-", home / "later.dump"], text=True
        )
        assert not could_log_in
        assert applications.acknowledged() <= set(rows.split())
