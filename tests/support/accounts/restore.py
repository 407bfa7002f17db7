"""Dump a server, and restore it into a new one."""

import subprocess
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

import pytest
from psycopg import sql

from hooks.tenant.adopt import Plan, StepName, adopt
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.controller import INSTANCES, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.privileges import close_public_schema
from tests.support.builders import merged
from tests.support.faults import FaultInjector

Restore = Callable[..., None]


def run_adoption(
    env: TenantEnvironment, *accepted: StepName, injector: FaultInjector | None = None
) -> Plan:
    services = (injector or FaultInjector()).services(env.services())
    return adopt(services, env.config, (NAMESPACE, env.name), frozenset(accepted))


def point_instance_to(env: TenantEnvironment, server: PostgresServer) -> None:
    """Point the Instance to this server."""
    env.postgres = server
    found = env.get(INSTANCES, "shared")
    env.cluster.replace(merged(found, {"spec": {"endpoint": {"port": server.port}}}))
    env.sync_instance()


def run_client(server: PostgresServer, program: str, *arguments: str) -> None:
    """Run a PostgreSQL client program as the superuser."""
    login = server.superuser
    at = ("--host=127.0.0.1", f"--port={server.port}", f"--username={login.name}")
    command = [str(server.programs / program), *at, *arguments]
    subprocess.run(command, env={"PGPASSWORD": login.password}, check=True, capture_output=True)


def take_oids(server: PostgresServer, count: int) -> int:
    """Advance the server's OID counter, and return the last OID taken."""
    # Unlike creating objects, this does not hold one lock per OID.
    query = """
        SELECT max(pg_nextoid('pg_database', 'oid', 'pg_database_oid_index')::int8)
        FROM generate_series(1, %s)
    """
    ((oid,),) = server.sql(query, [count])
    return oid


def _assign_oids(dump: Path, oids: Mapping[str, int], highest: int) -> None:
    """Make a dump give its roles these ascending OIDs, and all later objects new ones."""
    advance = (
        "DO $$ BEGIN WHILE pg_nextoid('pg_database', 'oid', 'pg_database_oid_index') < {} LOOP"
        " END LOOP; END $$;\n"
    )
    script = dump.read_text()
    previous = 0
    for role, oid in oids.items():
        create = f"CREATE ROLE {role};\n"
        before = advance.format(oid - 1) if oid - 1 > previous else ""
        after = advance.format(highest) if oid == max(oids.values()) else ""
        script = script.replace(create, before + create + after)
        previous = oid
    dump.write_text(script)


@pytest.fixture
def restore(env: TenantEnvironment, authority: Authority, tmp_path: Path) -> Iterator[Restore]:
    """A function that dumps the whole server, restores it into a new one and switches to that.

    Its optional argument has the OIDs that roles are to get, in the order of their names.
    """
    before = env.postgres
    with PostgresServer.start(tmp_path / "restored", authority, programs=before.programs) as server:

        def restore(oids: Mapping[str, int] | None = None) -> None:
            dump = str(tmp_path / "dump.sql")
            # Databases of other tests may refuse connections.
            query = "SELECT quote_ident(datname) FROM pg_database WHERE datname !~ %s"
            own = f"^({env.name}.*|postgres|template1)$"
            others = [f"--exclude-database={name}" for (name,) in before.sql(query, [own])]
            run_client(before, "pg_dumpall", f"--file={dump}", *others)
            highest = take_oids(before, 1)
            if oids:
                _assign_oids(Path(dump), oids, highest)
            else:
                take_oids(server, highest)  # so that every restored object gets a new OID
            password = sql.Literal(before.superuser.password)
            server.sql(sql.SQL("ALTER ROLE postgres PASSWORD {}").format(password))
            server.superuser, server.admin = before.superuser, before.admin
            run_client(server, "psql", "--quiet", f"--file={dump}", "postgres")
            point_instance_to(env, server)
            close_public_schema(env)  # before version 15, a dump does not record its owner

        yield restore
        env.reset()
        point_instance_to(env, before)
