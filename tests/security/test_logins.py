"""Privilege escalation attempts through a PostgreSQLLogin, from its own or another namespace."""

import base64
from collections.abc import Iterator
from contextlib import contextmanager

import psycopg
import pytest
from psycopg.conninfo import make_conninfo

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.servers.postgres import Credentials
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import GROUP, LOGINS
from tests.support.demo import TEAM, DemoEnvironment, run, tenant
from tests.support.results import Status

pytestmark = pytest.mark.servers

OTHERS = "team-b"


def login(name: str, database: str, namespace: str = TEAM, **spec: object) -> Manifest:
    return {
        "apiVersion": GROUP,
        "kind": LOGINS.kind,
        "metadata": {"name": name, "namespace": namespace},
        "spec": {"tenantRef": database, **spec},
    }


def login_status(shared_env: DemoEnvironment, name: str, namespace: str = TEAM) -> Status:
    ready = manifests.condition(shared_env.get(LOGINS, namespace, name), "Ready")
    return Status(ready["reason"], ready["message"])


@contextmanager
def session(
    shared_env: DemoEnvironment, name: str, database: str = ""
) -> Iterator[psycopg.Connection]:
    """Open a session with the credentials in a login's Secret."""
    data = shared_env.get(SECRET, TEAM, f"{name}-login")["data"]
    secret = {key: base64.b64decode(text).decode() for key, text in data.items()}
    given = Credentials(secret["username"], secret["password"])
    parameters = shared_env.sandbox.postgres.parameters(
        given, database=database or secret["database"]
    )
    with psycopg.connect(make_conninfo(**parameters), autocommit=True) as connection:
        yield connection


def others(shared_env: DemoEnvironment) -> None:
    """Create another team's namespace."""
    meta = {"name": OTHERS}
    shared_env.sandbox.cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": meta})


def test_login_cannot_reference_tenant_in_another_namespace(shared_env: DemoEnvironment) -> None:
    others(shared_env)
    shared_env.apply(tenant("diary"), login("spy", "diary", OTHERS))
    shared_env.outlast_grace(LOGINS, OTHERS, "spy")
    assert login_status(shared_env, "spy", OTHERS).reason == "TenantNotReady"
    assert (
        shared_env.sandbox.postgres.sql("SELECT FROM pg_roles WHERE rolname LIKE 'diary_%'") == []
    )


@pytest.mark.exhaustive
def test_login_conflicts_with_existing_role_without_revealing_owner(
    shared_env: DemoEnvironment,
) -> None:
    others(shared_env)
    shared_env.apply(tenant("bank"), tenant("thief"), login("teller", "bank"))
    for role in ("bank", "bank_teller"):
        name = role.replace("_", "-")
        shared_env.apply(login(name, "thief", loginRole=role))
        reason, message = login_status(shared_env, name)
        assert reason == "Conflict"
        assert "team" not in message
    assert login_status(shared_env, "teller").reason == "Ready"


@pytest.mark.exhaustive
@pytest.mark.parametrize("access", ["ReadOnly", "ReadWrite"])
def test_login_cannot_escalate_privileges(shared_env: DemoEnvironment, access: str) -> None:
    name = f"guest{access.lower()}"
    shared_env.apply(tenant("museum"), tenant("vault"))
    run(shared_env, "museum", "CREATE TABLE IF NOT EXISTS art (a int)")
    shared_env.apply(login(name, "museum", access=access))
    assert login_status(shared_env, name).reason == "Ready"
    more = (
        "SET ROLE museum",
        "ALTER TABLE art ADD b int",
        "TRUNCATE art",
        "CREATE TABLE public.trap (a int)",
        "CREATE FUNCTION public.trap() RETURNS int LANGUAGE sql AS 'SELECT 1'",
        "CREATE SCHEMA trap",
        "ALTER DEFAULT PRIVILEGES FOR ROLE museum GRANT ALL ON TABLES TO PUBLIC",
        "GRANT museum TO CURRENT_USER",
        "ALTER ROLE CURRENT_USER CREATEROLE",
        "COMMENT ON ROLE museum IS 'mine'",
    )
    with session(shared_env, name) as guest:
        for statement in more:
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                guest.execute(statement)
    with session(shared_env, name, "postgres") as guest:
        for table in ("tenant", "login", "handoff", "meta"):
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                guest.execute(f"TABLE tenant_registry.{table}")
    with pytest.raises(psycopg.OperationalError), session(shared_env, name, "vault"):
        pass


@pytest.mark.exhaustive
def test_login_cannot_block_its_deletion(shared_env: DemoEnvironment) -> None:
    shared_env.apply(tenant("hotel"))
    run(shared_env, "hotel", "CREATE TABLE rooms (a int)")
    shared_env.apply(login("squatter", "hotel", access="ReadWrite"))
    with session(shared_env, "squatter") as squatter:
        squatter.execute("SELECT pg_advisory_lock(hashtextextended('hotel_squatter', 0))")
        squatter.execute("BEGIN")
        squatter.execute("LOCK TABLE rooms")
        shared_env.sandbox.cluster.delete(LOGINS, TEAM, "squatter")
        shared_env.settle(seconds=10)
        with pytest.raises(psycopg.OperationalError):
            squatter.execute("SELECT 1")
        squatter.close()
    assert shared_env.sandbox.cluster.get(LOGINS, TEAM, "squatter") is None
    assert (
        shared_env.sandbox.postgres.sql("SELECT FROM pg_roles WHERE rolname = 'hotel_squatter'")
        == []
    )


@pytest.mark.exhaustive
def test_login_password_is_absent_from_logs_status_and_events(shared_env: DemoEnvironment) -> None:
    shared_env.apply(tenant("quiet"), login("mouse", "quiet"))
    data = shared_env.get(SECRET, TEAM, "mouse-login")["data"]
    password = base64.b64decode(data["password"]).decode()
    sandbox = shared_env.sandbox
    seen = (
        sandbox.app_log.read_text(),
        sandbox.postgres.log_text(),
        repr(shared_env.get(LOGINS, TEAM, "mouse")),
        repr(sandbox.cluster.events),
    )
    assert [password in text for text in seen] == [False] * 4
