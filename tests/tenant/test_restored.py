"""Tenants after an upgrade by dump and restore, which can assign one Tenant's OID to another."""

import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from hooks.shared import manifests
from hooks.tenant.adopt import adopt
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment

Upgrade = Callable[[TenantEnvironment], None]


def restored(old: PostgresServer, directory: Path, authority: Authority) -> PostgresServer:
    """Start a new server, and restore a full dump of the old one."""
    new = PostgresServer.start(directory, authority)
    new.sql(f"ALTER ROLE postgres PASSWORD '{old.superuser.password}'".encode())
    new.superuser, new.admin = old.superuser, old.admin

    def run(program: str, server: PostgresServer, script: bytes = b"") -> bytes:
        where = f"host=localhost port={server.port} user=postgres dbname=postgres sslmode=require"
        return subprocess.run(
            [server.programs / program, f"--dbname={where}"],
            input=script,
            env={"PGPASSWORD": server.superuser.password},
            capture_output=True,
            check=True,
        ).stdout

    run("psql", new, run("pg_dumpall", old))
    return new


@pytest.fixture
def upgrade(authority: Authority, tmp_path: Path) -> Iterator[Upgrade]:
    """A function that moves an environment to a new server."""
    with ExitStack() as stack:

        def move(env: TenantEnvironment) -> None:
            directory = tmp_path / f"after-{env.postgres.port}"
            new = restored(env.postgres, directory, authority)
            env.postgres = stack.enter_context(new)
            env.make_instance()

        yield move


def adopt_restored(env: TenantEnvironment, *names: str) -> None:
    """Adopt these restored Tenants in turn."""
    for name in names:
        env.settle(name)
        assert env.ready(name)["message"].endswith(f"/{name} -n {NAMESPACE} --apply restored")
        adopt(env.services(), env.config, (NAMESPACE, name), frozenset({"restored"}))
        env.settle(name)


@pytest.mark.exhaustive
def test_tenants_are_adopted_after_each_upgrade_by_dump(
    openbao: OpenBaoServer, authority: Authority, tmp_path: Path, upgrade: Upgrade
) -> None:
    with (
        PostgresServer.start(tmp_path / "first", authority) as first,
        TenantEnvironment(first, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        for name in ("b", "c"):
            env.make_tenant(name)
            env.settle(name)
        env.name = "b"
        env.make_login()
        env.settle("reader", kind=LOGINS)
        upgrade(env)
        adopt_restored(env, "b", "c")
        assert {env.reason(name) for name in ("b", "c")} == {"Ready"}
        env.settle_login()
        assert env.status_of("reader").reason == "Ready"
        # Roles are restored in name order: a gets the OID of b, and an unmanaged role that of c.
        env.make_tenant("a")
        env.settle("a")
        env.as_superuser("CREATE ROLE ab")
        upgrade(env)
        instance_ready = manifests.condition(env.get(INSTANCES, "shared"), "Ready")
        assert instance_ready["message"] == "the server is reachable and its registry is usable"
        adopt_restored(env, "b", "c", "a")
        assert {env.reason(name) for name in ("b", "c", "a")} == {"Ready"}
