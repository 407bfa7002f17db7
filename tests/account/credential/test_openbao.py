"""Tenant behaviour when OpenBao is sealed, unresponsive, rate-limited or denies access."""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from hooks.clients import Credentials, Services
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.commands.onboard import controller_policy
from hooks.core.deadline import Deadline
from hooks.core.errors import Denied
from hooks.tenant.adopt import adopt
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from metalocal.http_server import Fault, Response
from metalocal.processes import free_port
from tests.support.accounts.controller import NAMESPACE
from tests.support.accounts.environment import NOTHING, TenantEnvironment
from tests.support.accounts.troubleshooting import assert_status_shown
from tests.support.accounts.vault_backup import VaultBackup, restorable_environment
from tests.support.docs.manual import Manual
from tests.support.docs.procedure import follow_steps
from tests.support.openbao import fault_proxy

Wrap = Callable[[Services], Services]

HEALTH = "/v1/sys/health"


@contextmanager
def behind_proxy(
    env: TenantEnvironment, fault: Fault, health: Response | None = None
) -> Iterator[Wrap]:
    """Yield a wrapper that routes a request's OpenBao calls through a proxy with this fault."""
    with fault_proxy(env.openbao) as proxy:
        proxy.faults.append(fault)
        real = proxy.respond
        if health is not None:
            proxy.respond = lambda request: health if request.path == HEALTH else real(request)
        token = TokenFile(env.directory / "token")
        behind = OpenBao(address=proxy.url, mount=MOUNT, auth=token)
        yield lambda services: replace(services, credentials=behind.bind(services.deadline))


@pytest.mark.exhaustive
def test_nothing_is_created_while_openbao_is_unreadable(env: TenantEnvironment) -> None:
    env.make_tenant()
    env.openbao.seal()
    env.sync()
    env.openbao.unseal()
    assert_status_shown("OpenBao is unavailable", env.status())
    with behind_proxy(env, Fault(hangs=True)) as wrap:
        env.sync(wrap=wrap)
    assert env.status().reason == "DependencyUnavailable"
    assert env.status().message == "OpenBao: the request timed out"
    assert env.snapshot() == NOTHING
    env.settle()
    assert env.reason() == "Ready"


def test_role_and_database_are_not_created_before_credential_is_stored(
    env: TenantEnvironment,
) -> None:
    env.make_tenant()
    quota = Fault(status=429, headers={"Retry-After": "7"}, body='{"errors":[]}', method="POST")
    with behind_proxy(env, quota) as wrap:
        response = env.sync(wrap=wrap)
    assert env.status().reason == "DependencyUnavailable"
    assert (
        env.status().message
        == "reserving the credential's path failed. OpenBao: too many requests (429)"
    )
    assert response.recheck == 7.0
    assert response.status["phase"] == "Planned"
    assert env.resources() == {"PostgreSQLTenant", "row planned"}
    env.settle()
    assert env.reason() == "Ready"


VAULT = Response.of({"initialized": True, "performance_standby": False, "version": "1.14.2"})


@pytest.mark.exhaustive
def test_adopt_recreates_lost_credential_on_vault(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.services().credentials.destroy(env.path)
    env.settle()
    tenant = (NAMESPACE, env.name)
    words = frozenset({"credential"})
    with behind_proxy(env, Fault(path="/never", status=500), health=VAULT) as wrap:
        adoption = adopt(wrap(env.services()), env.config, tenant, words)
        assert adoption.problems == ()
    env.settle()
    assert env.status().reason == "Ready"


def test_status_names_vault_when_backend_is_vault(env: TenantEnvironment) -> None:
    env.make_tenant()
    with behind_proxy(env, Fault(status=503, path="/data/"), health=VAULT) as wrap:
        env.sync(wrap=wrap)
    assert env.status().reason == "DependencyUnavailable"
    assert env.status().message == "Vault: the server is unavailable (503)"


# A lagging standby


def read_response(env: TenantEnvironment) -> str:
    """Return the body of OpenBao's current response to a read of the credential."""
    with env.openbao.client(env.openbao.root_token).session as session:
        url = f"{env.openbao.address}/v1/{MOUNT}/data/{env.path}"
        return session.get(url, headers={"X-Vault-Token": env.openbao.root_token}).text


def test_stale_credential_read_changes_nothing(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    old = Fault(status=200, body=read_response(env), path="/data/", times=9)
    env.put(username=env.name, password="a-new-one")
    env.settle()
    held = env.snapshot()
    child = env.child()
    with behind_proxy(env, old) as wrap:
        env.sync(wrap=wrap)
    assert env.reason() == "Ready"
    assert env.snapshot() == held
    assert env.child() == child


@pytest.mark.exhaustive
@pytest.mark.parametrize("times", [1, 9])
def test_stale_read_does_not_revert_password_before_status_update(
    env: TenantEnvironment, times: int
) -> None:
    env.create_ready_tenant()
    old = Fault(status=200, body=read_response(env), path="/data/", times=times)
    env.put(username=env.name, password="a-new-one")
    env.call(env.tenant())
    held = env.snapshot()
    with behind_proxy(env, old) as wrap:
        env.sync(wrap=wrap)
    assert env.snapshot() == held
    env.settle()
    assert env.reason() == "Ready"
    assert env.secret()["password"] == "a-new-one"


@pytest.mark.exhaustive
def test_lifecycle_through_openbao_standby_reports_no_failure(
    postgres: PostgresServer, authority: Authority, tmp_path: Path
) -> None:
    port = free_port()
    with (
        OpenBaoServer.start(tmp_path / "active", authority, clustered=True) as active,
        OpenBaoServer.start_standby(
            tmp_path / "standby", authority, active, cluster_port=port, advertised_port=port
        ) as standby,
        TenantEnvironment(postgres, standby, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.make_tenant(deletionPolicy="Delete")
        reasons = set()
        for change in (lambda: None, lambda: env.put(username=env.name, password="new")):
            change()
            for _ in range(4):
                env.sync()
                reasons.add(env.reason())
                env.project()
        assert reasons == {"Reconciling", "Ready"}
        assert env.secret()["password"] == "new"
        env.delete()
        while not env.is_deleted():
            env.sync()
            env.project()
            assert env.is_deleted() or env.reason() == "Reconciling"


@pytest.mark.exhaustive
def test_openbao_restore_procedure_reverts_tenant_to_backup_password(
    postgres: PostgresServer, authority: Authority, tmp_path: Path
) -> None:
    with restorable_environment(postgres, authority, tmp_path) as env:
        env.create_ready_tenant()
        before = env.owner_credentials()
        backup = VaultBackup(env.openbao)
        env.put(username=env.name, password="a-new-one")
        env.settle()
        assert env.secret()["password"] == "a-new-one"
        backup.restore()
        assert env.owner_credentials() == before
        env.wait(3600)
        env.project()
        assert env.secret()["password"] == "a-new-one"
        env.change_secret(host="edited")  # before any sync has pinned the ExternalSecret
        env.project()  # projects the restored password, which does not log in yet
        assert env.secret()["password"] == before.password
        dry_run, _ = follow_steps("A restored OpenBao", Manual(env, tmp_path).follow)
        assert f"{env.name}: revert: " in dry_run
        env.settle()
        assert env.status().reason == "Ready"
        assert env.secret()["password"] == before.password
        with env.session(before):
            pass


@pytest.mark.exhaustive
def test_restored_credential_is_accepted_after_suggested_command(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    credential = env.credential()
    assert credential is not None
    later = f"v2 {credential.created.rstrip('Z')}1Z"
    restamped = json.loads(json.dumps(env.child()).replace(credential.stamp, later))
    env.cluster.replace(restamped)
    env.postgres.sql(f"ALTER ROLE {env.name} PASSWORD 'of-the-lost-version'")
    env.sync()
    assert env.reason() == "Conflict"
    Manual(env, env.directory).follow(env.ready()["message"].partition("on the role, run ")[2])
    env.settle()
    assert env.reason() == "Ready"


@pytest.mark.parametrize(
    ("kind", "right"),
    [
        ("data", "update"),
        ("data", "read"),
        ("metadata", "create"),
        ("metadata", "read"),
        ("metadata", "delete"),
    ],
)
def test_each_openbao_policy_capability_is_required(
    openbao: OpenBaoServer, tmp_path: Path, kind: str, right: str
) -> None:
    rules = controller_policy(MOUNT, "postgresql").splitlines()
    less = [rule.replace(f'"{right}"', '"list"') if f"/{kind}/" in rule else rule for rule in rules]
    token = tmp_path / "token"
    token.write_text(openbao.token("\n".join(less)))
    store = OpenBao(
        address=openbao.address, mount=MOUNT, auth=TokenFile(token), ca_file=openbao.ca_file
    ).bind(Deadline())
    path = f"postgresql/team-a/{kind}-{right}"
    login = Credentials("orders", "a-password")

    def live() -> None:
        store.reserve(path, {"tenant-uid": "tenant-1"})
        store.store(path, login, after=0)
        store.store(path, login, after=1)
        store.read(path)
        store.destroy(path)

    with pytest.raises(Denied):
        live()
