"""Instance status on real servers: TLS, authentication, privileges, sweeps and deletion."""

import socket
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import psycopg
import pytest
from psycopg import sql
from psycopg.conninfo import make_conninfo

from hooks.instance import facts
from hooks.instance.writes import CreateRegistry, MarkUnmanaged, MigrateRegistry, RecordSweep
from hooks.shared import manifests
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import Credentials, PostgresServer
from metalocal.http_server import Fault
from tests.support.accounts.controller import INSTANCES, TENANTS
from tests.support.accounts.instance import CONTROLLER, SECRET_NAME, InstanceEnvironment
from tests.support.accounts.troubleshooting import assert_status_shown
from tests.support.builders import merged, tenant
from tests.support.certificates import presenting
from tests.support.dns import Names
from tests.support.postgres.relay import Relay
from tests.support.results import Status
from tests.support.stored import Stored
from tests.support.tables import rows

READY = Status("Ready", "the server is reachable and its registry is usable")


@pytest.fixture
def env(
    postgres: PostgresServer, openbao: OpenBaoServer, authority: Authority, tmp_path: Path
) -> Iterator[InstanceEnvironment]:
    environment = InstanceEnvironment(postgres, openbao, authority, tmp_path)
    with environment.shared_env:
        yield environment


@pytest.fixture
def ready(env: InstanceEnvironment) -> InstanceEnvironment:
    """An environment with a Ready Instance."""
    env.make_admin()
    env.make()
    env.call()
    assert env.status() == READY
    env.effects.clear()
    return env


# The admin


def test_instance_waits_for_admin_secret(env: InstanceEnvironment) -> None:
    env.make()
    env.call()
    before = env.status()
    env.make_admin()
    assert_status_shown("The admin Secret is missing", before)
    assert before.reason == "DependencyUnavailable"
    assert before.message == (
        f"Kubernetes: Secret {CONTROLLER}/{SECRET_NAME} with the admin credentials does not"
        " exist: create it"
    )
    env.call()
    assert env.status() == READY


@rows(
    ("data", "field"),
    {
        "missing": ({"password": b"x-secret"}, "username"),
        "empty": ({"username": b"keeper_x", "password": b""}, "password"),
        "no-text": ({"username": b"keeper_x", "password": b"caf\xe9"}, "password"),
    },
)
def test_admin_secret_without_usable_value_is_reported(
    ready: InstanceEnvironment, data: dict[str, bytes], field: str
) -> None:
    ready.write_secret(data)
    ready.call()
    assert ready.status().reason == "AuthenticationFailed"
    assert ready.status().message == (
        f"Kubernetes: Secret {CONTROLLER}/{SECRET_NAME} has no usable value under key"
        f" {field!r}: add it, or correct spec.adminCredentialRef.{field}Key"
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize("admin", ["the first", "the second"])
def test_suggested_statements_grant_missing_privileges(
    env: InstanceEnvironment, admin: str
) -> None:
    """The first admin role has no privileges; the second finds a registry that another owns."""
    name = env.make_admin("NOINHERIT" if admin == "the first" else "CREATEDB CREATEROLE")
    env.superuser("REVOKE CREATE ON DATABASE postgres FROM {}", name)
    if admin == "the second":
        env.superuser("CREATE SCHEMA {}", env.schema)
    env.make()
    env.call()
    reason, message = env.status()
    statements = message.partition(" run ")[2]
    for statement in statements.split("; "):
        env.superuser(statement.replace("<admin role>", "{}"), name)
    assert reason == "InsufficientPrivileges"
    env.call()
    assert env.status() == READY
    if admin == "the first":
        assert_status_shown("InsufficientPrivileges", (reason, message))


@pytest.mark.exhaustive
def test_wrong_admin_password_is_reported(ready):
    name = ready.make_admin()
    ready.new_password(name)
    ready.call()
    status = ready.status()
    assert_status_shown("The server rejects the admin role", status)


def test_denied_read_of_admin_secret_is_reported(ready):
    ready.api.faults.append(Fault(path=f"/secrets/{SECRET_NAME}", times=999, status=403))
    ready.call()
    status = ready.status()
    assert_status_shown("The Kubernetes API denies a request", status)


def run_advice(
    env: InstanceEnvironment, message: str, name: str, login: Credentials | None = None
) -> None:
    """Run a message's statement for the admin role `name`, by default as the superuser."""
    statement = message.partition(" run ")[2]
    env.server.sql(statement.replace("<admin role>", name).encode(), login=login)


@pytest.mark.exhaustive
def test_suggested_statement_restores_registry_write_access(
    env: InstanceEnvironment,
) -> None:
    name = env.make_admin()
    env.make()
    env.call()
    revoke = "REVOKE INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {} FROM {}"
    env.superuser(revoke, env.schema, name)
    env.call()
    reason, message = env.status()
    run_advice(env, message, name)
    assert reason == "DependencyUnavailable"
    env.call()
    assert env.status() == READY


@pytest.mark.exhaustive
@pytest.mark.parametrize("superuser", [False, True])
def test_suggested_statement_transfers_tenant_roles_to_new_admin(
    env: InstanceEnvironment, *, superuser: bool
) -> None:
    old = env.make_admin()
    former = Credentials(old, env.new_password(old))
    env.use(former.name, former.password)
    env.make()
    env.call()
    names = [f"t{uuid.uuid4().hex[:10]}" for _ in range(2)]
    for name in names:
        env.shared_env.make_tenant(name, deletionPolicy="Delete")
        env.shared_env.settle(name)
    new = env.make_admin()
    if superuser:
        env.superuser("REASSIGN OWNED BY {} TO {}", old, new)
    else:
        env.call()
        run_advice(env, env.status().message, new)
    env.call()
    reason, message = env.status()
    env.shared_env.settle(names[0])
    assert reason == "Ready"
    assert env.shared_env.ready(names[0])["message"] == (
        f"the admin role may not act as role '{names[0]}'. PostgreSQL: the admin role lacks ADMIN"
        " OPTION on the role (42501). See its PostgreSQLInstance, or have a superuser run GRANT"
        f' "{names[0]}" TO <admin role> WITH ADMIN OPTION'
    )
    run_advice(env, message, new, None if superuser else former)
    env.call()
    assert env.status() == READY
    for name in names:
        env.shared_env.settle(name)
        assert env.shared_env.ready(name)["status"] == "True"
        env.shared_env.delete(name)
        env.shared_env.settle(name)
        assert env.shared_env.is_deleted(name)


# The server


class RefusingRelay(Relay):
    """A relay that closes the next `refusals` connections."""

    refusals = 0

    def _pump(self, source: socket.socket, sink: socket.socket) -> None:
        if self.refusals and source.getsockname()[1] == self.port:
            self.refusals -= 1
            for one in (source, sink):
                with suppress(OSError):
                    one.shutdown(socket.SHUT_RDWR)
        else:
            super()._pump(source, sink)


@pytest.mark.exhaustive
def test_instance_becomes_unready_only_after_two_failed_probes(
    env: InstanceEnvironment,
) -> None:
    env.make_admin()
    with RefusingRelay(env.server.port) as relay:
        env.make(port=relay.port)
        before = env.call()
        relay.refusals = 1
        response = env.call()
        assert response == before
        assert relay.refusals == 0
        relay.refusals = 2
        env.call()
        assert env.status().reason == "DependencyUnavailable"
        assert (
            env.status().message == "PostgreSQL: no PostgreSQL server that is ready answers there"
        )
        env.call()
        assert env.status() == READY


@pytest.mark.exhaustive
def test_standby_server_is_rejected_until_promoted(ready: InstanceEnvironment) -> None:
    directory = Path(str(ready.superuser("SHOW data_directory")[0][0]))
    (directory / "standby.signal").touch()
    ready.server.restart()
    ready.call()
    seen = ready.status()
    ready.superuser("SELECT pg_promote()")
    assert seen.reason == "DependencyUnavailable"
    assert seen.message == "the server is a standby: point spec.endpoint at the primary"
    ready.call()
    assert ready.status() == READY


@pytest.mark.exhaustive
def test_dns_resolved_server_needs_no_ip_address_in_certificate(
    env: InstanceEnvironment, authority: Authority, monkeypatch: pytest.MonkeyPatch
) -> None:
    host = "orders.db.example.com"
    names = Names({host: ("127.0.0.1",)})
    names.replace_dns(monkeypatch)
    env.server.present(authority.issue("managed", dns=[host]))
    try:
        env.make_admin()
        env.make(host=host)
        env.call()
        reason, message = env.status()
        shown = reason, message.replace("127.0.0.1", "192.0.2.10")
        assert_status_shown("The controller rejects the server's certificate", shown, 1)
        assert 'hostaddr to "0.0.0.0", so that only host is verified' in message
        env.edit(hostaddr="::")
        env.call()
        assert env.status() == READY
    finally:
        own = authority.issue("postgres", dns=["localhost"], ips=["127.0.0.1", "::1"])
        env.server.present(own)


@pytest.mark.exhaustive
@pytest.mark.parametrize("hostaddr", ["127.0.0.1", "::"])
def test_certificate_of_another_ca_is_reported(env, authority, tmp_path, hostaddr):
    untrusted = Authority(tmp_path / "other").issue(
        "postgres", dns=["localhost"], ips=["127.0.0.1"]
    )
    env.make_admin()
    env.make(hostaddr=hostaddr)
    with presenting(env.server, untrusted, authority):
        env.call()
        why = env.shared_env.instances.explain(env.get(), env.shared_env.services())
    assert_status_shown("The controller rejects the server's certificate", env.status())
    assert [step.name for step in why.steps if step.state == "passed"] == ["AdminSecretReadable"]


# Concurrent and idle syncs


@contextmanager
def locked(env: InstanceEnvironment) -> Iterator[None]:
    """Hold the Instance's lock, as a concurrent request does."""
    parameters = env.server.parameters(env.server.superuser, database="postgres")
    with psycopg.connect(make_conninfo(**parameters)) as other:
        lock = "SELECT pg_advisory_lock(hashtextextended(%s, 0))"
        other.execute(lock, [manifests.uid(env.get())])
        yield


@pytest.mark.exhaustive
def test_sync_writes_nothing_and_retries_when_lock_is_held(
    env: InstanceEnvironment,
) -> None:
    env.make_admin()
    env.make()
    with locked(env):
        response = env.call()
        assert response.recheck == 2.0
        assert env.effects == []
        env.call()
        assert env.status().reason == "Reconciling"
        assert env.status().message == "another request is reconciling this object"
    env.call()
    assert env.status() == READY
    assert env.effects == [(CreateRegistry(), "ok")]
    add_row(env, "gone")
    set_sweep_age(env, "1 hour")
    before = env.get()["status"]
    with locked(env):
        response = env.call()
        assert response.status == before


def test_idle_sync_changes_nothing(ready: InstanceEnvironment) -> None:
    contents = registry(ready)
    status = ready.get()["status"]
    ready.shared_env.wait(60)
    ready.call()
    assert registry(ready) == contents
    assert ready.get()["status"] == status
    assert ready.effects == []


def registry(env: InstanceEnvironment) -> list[tuple[object, ...]]:
    """Return everything that is in the registry."""
    meta = env.superuser("SELECT to_jsonb(m)::text FROM {}.meta m", env.schema)
    return meta + env.superuser("SELECT to_jsonb(t)::text FROM {}.tenant t", env.schema)


def test_condition_observed_generation_advances_only_after_evaluation(
    ready: InstanceEnvironment,
) -> None:
    ready.edit(sslMode="require")
    # Two seconds suffice to read the Instance, but not to log in to its server.
    pending = Status("Reconciling", "the edited spec is not reconciled yet")
    ready.call(seconds=2)
    assert ready.status() == pending
    assert ready.get()["status"]["observedGeneration"] == 2
    assert manifests.condition(ready.get(), "Ready")["observedGeneration"] == 1
    assert_status_shown("Reconciling", pending)
    ready.call()
    assert ready.status() == READY
    assert ready.get()["status"]["observedGeneration"] == 2
    assert manifests.condition(ready.get(), "Ready")["observedGeneration"] == 2


# A registry of an earlier release


def restore(env: InstanceEnvironment, owner: Credentials) -> None:
    """Restore the registry of an earlier release as this role, without its Tenants."""
    Stored("3fb8a7e").run("registry.sql", env.server, owner, env.schema)
    env.superuser("DELETE FROM {}.tenant", env.schema)


@pytest.mark.exhaustive
def test_legacy_registry_is_migrated_once_tables_are_unlocked(
    env: InstanceEnvironment,
) -> None:
    name = env.make_admin()
    login = Credentials(name, env.new_password(name))
    env.use(login.name, login.password)
    restore(env, login)
    env.make()
    parameters = env.server.parameters(login)
    with psycopg.connect(make_conninfo(**parameters)) as backup:
        lock = sql.SQL("LOCK TABLE {}.tenant IN ACCESS SHARE MODE")
        backup.execute(lock.format(sql.Identifier(env.schema)))
        env.call()
        assert env.status().reason == "Ready"
        assert env.status().message == (
            f"{READY.message}; migrating the registry failed. PostgreSQL: cannot change its"
            " tables: another session holds a lock (55P03). If this persists, find its"
            " transaction in pg_locks or pg_prepared_xacts, and end it"
        )
    env.effects.clear()
    env.call()
    assert env.status() == READY
    assert env.effects == [(MigrateRegistry(), "ok")]


def test_suggested_statements_migrate_registry_owned_by_another_role(
    env: InstanceEnvironment,
) -> None:
    name = env.make_admin()
    restore(env, env.server.superuser)
    env.superuser("GRANT ALL ON SCHEMA {} TO {}", env.schema, name)
    env.superuser("GRANT ALL ON ALL TABLES IN SCHEMA {} TO {}", env.schema, name)
    env.make()
    env.call()
    reason, message = env.status()
    run_advice(env, message, name)
    assert reason == "Ready"
    env.call()
    assert env.status() == READY


# The sweep


def add_row(env: InstanceEnvironment, name: str, **columns: str) -> str:
    """Insert a Tenant's registry row that is an hour old; return its UID."""
    values = {
        "uid": str(uuid.uuid4()),
        "instance_uid": manifests.uid(env.get()),
        "state": "managed",
        "updated_at": "1 hour",
        "database_name": name,
    } | columns
    insert = sql.SQL(
        "INSERT INTO {}.tenant (uid, instance_uid, instance_name, namespace, name, database_name,"
        " role_name, kv_path, secret_name, state, updated_at) VALUES (%s, %s, 'shared', 'team-a',"
        " %s, %s, %s, 'path', 'secret', %s, now() - %s::interval)"
    ).format(sql.Identifier(env.schema))
    uid, instance_uid, state, age, database = values.values()
    env.server.sql(insert, [uid, instance_uid, name, database, database, state, age])
    return uid


def states(env: InstanceEnvironment) -> dict[Any, Any]:
    rows: list[Any] = env.superuser("SELECT name, state FROM {}.tenant", env.schema)
    return dict(rows)


def make_tenant(env: InstanceEnvironment, name: str, **changes: object) -> str:
    """Create a Tenant; return its UID."""
    bare = tenant(metadata={"name": name, "uid": None, "generation": None})
    return manifests.uid(env.cluster.create(merged(bare, changes)))


def set_sweep_age(env: InstanceEnvironment, ago: str) -> None:
    """Set the age of the last sweep, by the server's clock."""
    age = sql.SQL("UPDATE {}.meta SET swept_at = now() - %s::interval")
    env.server.sql(age.format(sql.Identifier(env.schema)), [ago])


@pytest.mark.exhaustive
def test_sweep_marks_only_rows_of_verifiably_deleted_tenants(
    ready: InstanceEnvironment, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(facts, "MAX_ORPHANS", 2)
    add_row(ready, "alive", uid=make_tenant(ready, "alive"))
    elsewhere = make_tenant(ready, "elsewhere", spec={"instanceRef": "another"})
    add_row(ready, "elsewhere", uid=elsewhere)
    add_row(ready, "ending", uid=make_tenant(ready, "ending"))
    ready.cluster.delete(TENANTS, "team-a", "ending")
    make_tenant(ready, "again")
    marked = {
        add_row(ready, "again"),
        add_row(ready, "gone"),
        add_row(ready, "planned", state="planned"),
    }
    add_row(ready, "young", updated_at="1 minute")
    add_row(ready, "of-another-instance", instance_uid=str(uuid.uuid4()))
    add_row(ready, "deleting", state="deleting")
    set_sweep_age(ready, "1 hour")
    ready.call()
    assert ready.status().reason == "Ready"
    assert states(ready) == {
        "again": "unmanaged",
        "alive": "managed",
        "deleting": "deleting",
        "elsewhere": "managed",
        "ending": "managed",
        "gone": "unmanaged",
        "of-another-instance": "managed",
        "young": "managed",
    }
    *some, last = [action for action, outcome in ready.effects if outcome == "ok"]
    batches = [action.uids for action in some if isinstance(action, MarkUnmanaged)]
    assert sorted(map(len, batches)) == [1, 2]
    assert {uid for uids in batches for uid in uids} == marked
    assert last == RecordSweep()


ADOPT = "kubectl hooks adopt pginstance/shared"


@pytest.mark.exhaustive
def test_recreated_instance_reports_adopt_command(
    ready: InstanceEnvironment,
) -> None:
    make_tenant(ready, "orders")
    add_row(ready, "orders", instance_uid=str(uuid.uuid4()))
    hint = (
        "databases of team-a belong to another PostgreSQLInstance of this name. Another cluster"
        " may be using them. A separate environment needs its own namespace or Tenant name,"
        " database and role: see docs/operate/clusters.md. If this Instance replaces that one,"
        f" list the adoption steps: run {ADOPT}"
    )
    ready.call()
    assert ready.status().reason == "Ready"
    assert ready.status().message == f"{READY.message}; {hint}"


@pytest.mark.exhaustive
def test_same_name_instance_in_another_cluster_is_not_reported(
    ready: InstanceEnvironment,
) -> None:
    theirs = str(uuid.uuid4())
    add_row(ready, "only-there", instance_uid=theirs)
    add_row(ready, "in-both", instance_uid=theirs, database_name="of-the-other")
    add_row(ready, "in-both", uid=make_tenant(ready, "in-both"))
    make_tenant(ready, "only-here")
    ready.call()
    assert ready.status() == READY


@pytest.mark.exhaustive
def test_sweep_runs_only_after_its_interval(ready: InstanceEnvironment) -> None:
    add_row(ready, "gone")
    set_sweep_age(ready, "9 minutes")
    ready.call()
    assert states(ready) == {"gone": "managed"}
    set_sweep_age(ready, "11 minutes")
    ready.call()
    assert states(ready) == {"gone": "unmanaged"}


@pytest.mark.exhaustive
def test_failed_sweep_write_keeps_instance_ready(
    ready: InstanceEnvironment,
) -> None:
    add_row(ready, "gone")
    set_sweep_age(ready, "1 hour")
    refuse = "ALTER TABLE {}.tenant ADD CONSTRAINT refuse CHECK (state <> 'unmanaged')"
    ready.superuser(refuse, ready.schema)
    ready.call()
    assert ready.status() == READY
    assert states(ready) == {"gone": "managed"}
    ready.superuser("ALTER TABLE {}.tenant DROP CONSTRAINT refuse", ready.schema)
    ready.call()
    assert ready.status() == READY
    assert states(ready) == {"gone": "unmanaged"}


@pytest.mark.exhaustive
@pytest.mark.parametrize("question", ["/postgresqltenants", "/postgresqltenants/gone"])
def test_sweep_marks_nothing_while_tenant_lookup_fails(
    ready: InstanceEnvironment, question: str
) -> None:
    add_row(ready, "gone")
    set_sweep_age(ready, "1 hour")
    ready.api.faults.append(Fault(path=question, times=999, status=500))
    ready.call()
    assert ready.status() == READY
    assert states(ready) == {"gone": "managed"}
    ready.api.faults.clear()
    ready.call()
    assert ready.status() == READY
    assert states(ready) == {"gone": "unmanaged"}


# Deletion


STAYING = (
    "PostgreSQLTenants still use this Instance: team-a/one, team-a/two. Delete them. To keep the"
    " Instance instead, remove its finalizer, recreate it, and run"
    f" {ADOPT}"
)
LEAVING = (
    "PostgreSQLTenants that are being deleted still use this Instance: team-a/two. See their"
    " status. If the server is gone for good, remove their finalizers: see"
    " docs/operate/troubleshooting.md#remove-a-finalizer"
)


def remove_tenant(env: InstanceEnvironment, name: str) -> None:
    """Delete a Tenant without finalizing it."""
    env.cluster.delete(TENANTS, "team-a", name)
    current = env.cluster.get(TENANTS, "team-a", name)
    assert current is not None
    current["metadata"]["finalizers"] = []
    env.cluster.replace(current)


def test_instance_is_finalized_after_last_tenant_despite_invalid_spec(
    env: InstanceEnvironment,
) -> None:
    env.make(port=1)
    env.cluster.load(env.get() | {"spec": {"endpoint": {"host": "192.0.2.1"}}})
    make_tenant(env, "one")
    make_tenant(env, "two")
    make_tenant(env, "other", spec={"instanceRef": "another"})
    env.cluster.delete(INSTANCES, None, "shared")
    env.call()
    assert env.status().reason == "Reconciling"
    assert env.status().message == STAYING
    assert_status_shown("The Instance is still in use", ("Reconciling", STAYING))
    remove_tenant(env, "one")
    env.cluster.delete(TENANTS, "team-a", "two")
    env.call()
    assert env.status().reason == "Reconciling"
    assert env.status().message == LEAVING
    remove_tenant(env, "two")
    response = env.call()
    assert response.finalized is True


def test_instance_is_not_finalized_while_tenant_list_fails(ready: InstanceEnvironment) -> None:
    ready.cluster.delete(INSTANCES, None, "shared")
    ready.api.faults.append(Fault(path="/postgresqltenants", times=999, status=500))
    response = ready.call()
    ready.api.faults.clear()
    assert response.finalized is False
    response = ready.call()
    assert response.finalized is True


def test_instance_is_finalized_without_login_crd(
    ready: InstanceEnvironment,
) -> None:
    ready.cluster.delete(INSTANCES, None, "shared")
    ready.api.faults.append(Fault(path="/postgresqllogins", times=999, status=404))
    response = ready.call()
    ready.api.faults.clear()
    assert response.finalized is True
