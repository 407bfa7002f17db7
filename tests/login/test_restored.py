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
from hooks.tenant.adopt import Plan, Word, adopt
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PostgresServer
from metalocal.cluster.kinds import SECRET
from metalocal.http_server import Fault
from tests.builders import merged
from tests.login.house import House, may
from tests.tenant.fuse import Fuse, Killed
from tests.tenant.world import INSTANCES, LOGINS, NAMESPACE

Restore = Callable[[], None]


def run(house: House, *accepted: Word, fuse: Fuse | None = None) -> Plan:
    services = (fuse or Fuse()).services(house.services())
    return adopt(services, house.config, (NAMESPACE, house.name), frozenset(accepted))


def point(house: House, server: PostgresServer) -> None:
    """Have the Instance lead to this server."""
    house.postgres = server
    found = house.get(INSTANCES, "shared")
    house.cluster.replace(merged(found, {"spec": {"endpoint": {"port": server.port}}}))
    house.sync_instance()


def client(server: PostgresServer, program: str, *arguments: str) -> None:
    """Run a program of PostgreSQL as the superuser."""
    login = server.superuser
    at = ("--host=127.0.0.1", f"--port={server.port}", f"--username={login.name}")
    command = [str(server.programs / program), *at, *arguments]
    subprocess.run(command, env={"PGPASSWORD": login.password}, check=True, capture_output=True)


@pytest.fixture
def restore(house: House, authority: Authority, tmp_path: Path) -> Iterator[Restore]:
    """Dump the server as a whole, and go on with another one that has the dump."""
    before = house.postgres
    with PostgresServer.start(tmp_path / "restored", authority) as server:

        def restore() -> None:
            dump = str(tmp_path / "dump.sql")
            # Databases that other tests left may not let anybody in.
            query = "SELECT quote_ident(datname) FROM pg_database WHERE datname <> ALL(%s)"
            own = [house.name, "postgres", "template1"]
            others = [f"--exclude-database={name}" for (name,) in before.sql(query, [own])]
            client(before, "pg_dumpall", f"--file={dump}", *others)
            ((used,),) = before.sql("SELECT max(oid)::int8 FROM pg_database")
            use_up = "SELECT lo_unlink(lo_create(0)) FROM generate_series(16384, %s)"
            server.sql(use_up, [used])  # so that no OID is as it was
            password = sql.Literal(before.superuser.password)
            server.sql(sql.SQL("ALTER ROLE postgres PASSWORD {}").format(password))
            server.superuser, server.admin = before.superuser, before.admin
            client(server, "psql", "--quiet", f"--file={dump}", "postgres")
            point(house, server)

        yield restore
        house.begin()
        point(house, before)


def accept(house: House, message: str) -> None:
    """Accept what the message says, as an administrator who is interrupted at every write."""
    told = re.search(r"python -m hooks adopt team-a/(\w+) --apply (\w+)", message)
    assert told is not None, message
    assert (told[1], told[2]) == (house.name, "restored")
    for _ in range(3):
        with suppress(Killed):
            run(house, "restored", fuse=Fuse("killed after"))
    assert run(house, "restored").problems == ()
    assert run(house).steps == ()


def test_it_comes_back_with_its_tenant_and_keeps_its_secret(house: House, restore: Restore) -> None:
    house.owner("CREATE TABLE rows (a int)")
    house.hired()
    before = manifests.uid(house.get(SECRET, "reader-login", NAMESPACE)), house.login_of("reader")
    restore()
    accept(house, house.after()[1].replace("NAME", house.name))
    assert house.after()[0] == "Ready"
    assert house.told("reader")[0] == "Ready"
    house.owner("CREATE TABLE later (a int)")
    with house.session(house.login_of("reader")) as reader:
        assert may(reader, "TABLE rows", "TABLE later") == "yes"
    after = manifests.uid(house.get(SECRET, "reader-login", NAMESPACE)), house.login_of("reader")
    assert after == before


def test_one_whose_role_was_not_restored_gets_it_again(house: House, restore: Restore) -> None:
    house.hired()
    login = house.login_of("reader")
    restore()
    house.operator(f'DROP OWNED BY "{login.name}"', database=house.name)
    house.operator(f'DROP ROLE "{login.name}"')
    run(house, "restored")
    house.settle()
    assert house.told("reader")[0] == "Ready"
    with house.session(login) as reader:
        assert may(reader, "SELECT 1") == "yes"


def test_one_whose_tenant_was_adopted_by_an_earlier_release_names_the_command(
    house: House, restore: Restore
) -> None:
    house.hired()
    restore()
    run(house, "restored")
    house.operator("UPDATE tenant_registry.login SET role_oid = 7")
    assert house.after()[0] == "Ready"
    _, message = house.told("reader")
    found = house.get(LOGINS, "reader", NAMESPACE)
    look = f"python -m hooks adopt team-a/{house.name}\n"
    assert look in text(
        LOGIN, found, house.logins.explain(found, house.services()), "database-hooks"
    )
    accept(house, message)
    assert house.told("reader")[0] == "Ready"


def test_one_that_is_deleted_keeps_its_secret_until_it_is_known_whose_it_is(
    house: House, restore: Restore
) -> None:
    house.hired()
    restore()
    house.ask_to_leave()
    reason, message = house.told("reader")
    assert (reason, house.secret_of("reader")["username"]) == ("Conflict", f"{house.name}_reader")
    accept(house, message)
    house.settle()
    assert house.settle_login() == {}
    assert house.left_of_logins() == set()


def test_one_without_a_tenant_is_deleted_by_the_same_command(
    house: House, restore: Restore
) -> None:
    house.edit(deletionPolicy="Retain")
    house.hired()
    house.delete()
    house.settle()
    restore()
    house.ask_to_leave()
    accept(house, house.told("reader")[1])
    assert house.settle_login() == {}
    assert house.left_of_logins() == set()


def test_the_logins_of_another_namespace_are_not_adopted(house: House) -> None:
    house.hired()
    house.operator("UPDATE tenant_registry.login SET role_oid = 1")
    assert [step.word for step in run(house).steps] == ["restored"]
    house.operator("UPDATE tenant_registry.login SET namespace = 'team-b'")
    assert run(house).steps == ()


@pytest.mark.parametrize("installed", [True, False])
def test_a_name_that_nobody_has_is_told(house: House, *, installed: bool) -> None:
    if not installed:
        house.api.faults.append(Fault(path="/postgresqllogins", times=1, status=404))
    with pytest.raises(Misconfigured, match=r"PostgreSQLTenant team-a/nobody does not exist"):
        adopt(house.services(), house.config, (NAMESPACE, "nobody"), frozenset())


def forget(house: House) -> None:
    """Have the server as it was before there was a login, as after a point-in-time recovery."""
    role = f"{house.name}_reader"
    house.operator(f'DROP OWNED BY "{role}"', database=house.name)
    house.operator(f'DROP ROLE "{role}"', "DELETE FROM tenant_registry.login")


def test_one_that_is_younger_than_the_backup_is_made_again_with_its_password(house: House) -> None:
    house.hired()
    login = house.login_of("reader")
    forget(house)
    assert house.told("reader")[0] == "Ready"
    with house.session(login) as reader:
        assert may(reader, "SELECT 1") == "yes"


def test_one_that_is_younger_than_the_backup_can_be_deleted(house: House) -> None:
    house.hired()
    forget(house)
    house.fire()
    assert house.left_of_logins() == set()


def test_a_server_without_the_tenant_does_not_prove_that_a_login_is_gone(house: House) -> None:
    house.hired()
    forget(house)
    house.operator("DELETE FROM tenant_registry.tenant")
    house.ask_to_leave()
    assert house.told("reader")[0] == "Conflict"


def test_one_on_an_instance_that_was_made_again_goes_with_its_tenant(house: House) -> None:
    house.hired("reader")
    house.hired("worker")
    house.remove_instance()
    house.make_instance()
    house.ask_to_leave("worker")
    for name in ("reader", "worker"):
        reason, message = house.told(name)
        assert (reason, f"adopt team-a/{house.name} --apply instance" in message) == (
            "Conflict",
            True,
        ), message
    run(house, "instance")
    assert house.told("reader")[0] == "Ready"
    assert house.settle_login("worker") == {}
