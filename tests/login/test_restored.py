"""A login whose server was dumped and restored: the same names and passwords, and other OIDs."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest
from psycopg import sql

from hooks.commands.why import LOGIN, text
from hooks.core import manifests
from hooks.core.errors import Misconfigured
from hooks.tenant.adopt import Plan, StepName, adopt
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PostgresServer
from metalocal.cluster.kinds import SECRET
from metalocal.http_server import Fault
from tests.builders import merged
from tests.login.environment import LoginEnvironment, may
from tests.tenant.fuse import Fuse, Killed
from tests.tenant.world import INSTANCES, LOGINS, NAMESPACE

Restore = Callable[[], None]


def run(env: LoginEnvironment, *accepted: StepName, fuse: Fuse | None = None) -> Plan:
    services = (fuse or Fuse()).services(env.services())
    return adopt(services, env.config, (NAMESPACE, env.name), frozenset(accepted))


def point(env: LoginEnvironment, server: PostgresServer) -> None:
    """Have the Instance lead to this server."""
    env.postgres = server
    found = env.get(INSTANCES, "shared")
    env.cluster.replace(merged(found, {"spec": {"endpoint": {"port": server.port}}}))
    env.sync_instance()


def client(server: PostgresServer, program: str, *arguments: str) -> None:
    """Run a program of PostgreSQL as the superuser."""
    login = server.superuser
    at = ("--host=127.0.0.1", f"--port={server.port}", f"--username={login.name}")
    command = [str(server.programs / program), *at, *arguments]
    subprocess.run(command, env={"PGPASSWORD": login.password}, check=True, capture_output=True)


@pytest.fixture
def restore(env: LoginEnvironment, authority: Authority, tmp_path: Path) -> Iterator[Restore]:
    """Dump the server as a whole, and go on with another one that has the dump."""
    before = env.postgres
    with PostgresServer.start(tmp_path / "restored", authority) as server:

        def restore() -> None:
            dump = str(tmp_path / "dump.sql")
            # Databases that other tests left may not let anybody in.
            query = "SELECT quote_ident(datname) FROM pg_database WHERE datname <> ALL(%s)"
            own = [env.name, "postgres", "template1"]
            others = [f"--exclude-database={name}" for (name,) in before.sql(query, [own])]
            client(before, "pg_dumpall", f"--file={dump}", *others)
            ((used,),) = before.sql("SELECT max(oid)::int8 FROM pg_database")
            use_up = "SELECT lo_unlink(lo_create(0)) FROM generate_series(16384, %s)"
            server.sql(use_up, [used])  # so that no OID is as it was
            password = sql.Literal(before.superuser.password)
            server.sql(sql.SQL("ALTER ROLE postgres PASSWORD {}").format(password))
            server.superuser, server.admin = before.superuser, before.admin
            client(server, "psql", "--quiet", f"--file={dump}", "postgres")
            point(env, server)

        yield restore
        env.begin()
        point(env, before)


def accept(env: LoginEnvironment, message: str) -> None:
    """Accept what the message says, as an administrator who is interrupted at every write."""
    told = re.search(r"python -m hooks adopt team-a/(\w+) --apply (\w+)", message)
    assert told is not None, message
    assert (told[1], told[2]) == (env.name, "restored")
    for _ in range(3):
        with suppress(Killed):
            run(env, "restored", fuse=Fuse("killed after"))
    assert run(env, "restored").problems == ()
    assert run(env).steps == ()


def test_it_comes_back_with_its_tenant_and_keeps_its_secret(
    env: LoginEnvironment, restore: Restore
) -> None:
    env.owner("CREATE TABLE rows (a int)")
    env.create_ready_login()
    before = manifests.uid(env.get(SECRET, "reader-login", NAMESPACE)), env.credentials_of("reader")
    restore()
    accept(env, env.after()[1].replace("NAME", env.name))
    assert env.after()[0] == "Ready"
    assert env.login_status("reader")[0] == "Ready"
    env.owner("CREATE TABLE later (a int)")
    with env.session(env.credentials_of("reader")) as reader:
        assert may(reader, "TABLE rows", "TABLE later") == "yes"
    after = manifests.uid(env.get(SECRET, "reader-login", NAMESPACE)), env.credentials_of("reader")
    assert after == before


def test_one_whose_role_was_not_restored_gets_it_again(
    env: LoginEnvironment, restore: Restore
) -> None:
    env.create_ready_login()
    login = env.credentials_of("reader")
    restore()
    env.operator(f'DROP OWNED BY "{login.name}"', database=env.name)
    env.operator(f'DROP ROLE "{login.name}"')
    run(env, "restored")
    env.settle()
    assert env.login_status("reader")[0] == "Ready"
    with env.session(login) as reader:
        assert may(reader, "SELECT 1") == "yes"


def test_one_whose_tenant_was_adopted_by_an_earlier_release_names_the_command(
    env: LoginEnvironment, restore: Restore
) -> None:
    env.create_ready_login()
    restore()
    run(env, "restored")
    env.operator("UPDATE tenant_registry.login SET role_oid = 7")
    assert env.after()[0] == "Ready"
    _, message = env.login_status("reader")
    found = env.get(LOGINS, "reader", NAMESPACE)
    look = f"python -m hooks adopt team-a/{env.name}\n"
    assert look in text(LOGIN, found, env.logins.explain(found, env.services()), "database-hooks")
    accept(env, message)
    assert env.login_status("reader")[0] == "Ready"


def test_one_that_is_deleted_keeps_its_secret_until_it_is_known_whose_it_is(
    env: LoginEnvironment, restore: Restore
) -> None:
    env.create_ready_login()
    restore()
    env.request_deletion()
    reason, message = env.login_status("reader")
    assert (reason, env.secret_of("reader")["username"]) == ("Conflict", f"{env.name}_reader")
    accept(env, message)
    env.settle()
    assert env.settle_login() == {}
    assert env.left_of_logins() == set()


def test_one_without_a_tenant_is_deleted_by_the_same_command(
    env: LoginEnvironment, restore: Restore
) -> None:
    env.edit(deletionPolicy="Retain")
    env.create_ready_login()
    env.delete()
    env.settle()
    restore()
    env.request_deletion()
    accept(env, env.login_status("reader")[1])
    assert env.settle_login() == {}
    assert env.left_of_logins() == set()


def test_the_logins_of_another_namespace_are_not_adopted(env: LoginEnvironment) -> None:
    env.create_ready_login()
    env.operator("UPDATE tenant_registry.login SET role_oid = 1")
    assert [step.word for step in run(env).steps] == ["restored"]
    env.operator("UPDATE tenant_registry.login SET namespace = 'team-b'")
    assert run(env).steps == ()


@pytest.mark.parametrize("installed", [True, False])
def test_a_name_that_nobody_has_is_told(env: LoginEnvironment, *, installed: bool) -> None:
    if not installed:
        env.api.faults.append(Fault(path="/postgresqllogins", times=1, status=404))
    with pytest.raises(Misconfigured, match=r"PostgreSQLTenant team-a/nobody does not exist"):
        adopt(env.services(), env.config, (NAMESPACE, "nobody"), frozenset())


def forget(env: LoginEnvironment) -> None:
    """Have the server as it was before there was a login, as after a point-in-time recovery."""
    role = f"{env.name}_reader"
    env.operator(f'DROP OWNED BY "{role}"', database=env.name)
    env.operator(f'DROP ROLE "{role}"', "DELETE FROM tenant_registry.login")


def test_one_that_is_younger_than_the_backup_is_made_again_with_its_password(
    env: LoginEnvironment,
) -> None:
    env.create_ready_login()
    login = env.credentials_of("reader")
    forget(env)
    assert env.login_status("reader")[0] == "Ready"
    with env.session(login) as reader:
        assert may(reader, "SELECT 1") == "yes"


def test_one_that_is_younger_than_the_backup_can_be_deleted(env: LoginEnvironment) -> None:
    env.create_ready_login()
    forget(env)
    env.delete_login()
    assert env.left_of_logins() == set()


def test_a_server_without_the_tenant_does_not_prove_that_a_login_is_gone(
    env: LoginEnvironment,
) -> None:
    env.create_ready_login()
    forget(env)
    env.operator("DELETE FROM tenant_registry.tenant")
    env.request_deletion()
    assert env.login_status("reader")[0] == "Conflict"


def test_one_on_an_instance_that_was_made_again_goes_with_its_tenant(env: LoginEnvironment) -> None:
    env.create_ready_login("reader")
    env.create_ready_login("worker")
    env.remove_instance()
    env.make_instance()
    env.request_deletion("worker")
    for name in ("reader", "worker"):
        reason, message = env.login_status(name)
        assert (reason, f"adopt team-a/{env.name} --apply instance" in message) == (
            "Conflict",
            True,
        ), message
    run(env, "instance")
    assert env.login_status("reader")[0] == "Ready"
    assert env.settle_login("worker") == {}
