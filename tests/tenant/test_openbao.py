"""A Tenant and an OpenBao that is sealed, silent, busy, or allows less than it should."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from hooks.clients import Login, Services
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.commands.onboard import controller_policy
from hooks.core.deadline import Deadline
from hooks.core.errors import Denied, EffectError, read_or_error
from hooks.tenant.adopt import adopt
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from metalocal.http_server import Answer, Fault
from metalocal.processes import free_port
from tests.app.running import until
from tests.clients.openbao.conftest import front
from tests.docs.manual import Manual
from tests.docs.pages import commands
from tests.tenant.scene import NOTHING, Scene
from tests.tenant.world import NAMESPACE

Wrap = Callable[[Services], Services]

HEALTH = "/v1/sys/health"


@contextmanager
def fronted(world: Scene, fault: Fault, health: Answer | None = None) -> Iterator[Wrap]:
    """Put a proxy with this fault before the server, for calls that are wrapped so."""
    with front(world.openbao) as proxy:
        proxy.faults.append(fault)
        real = proxy.respond
        if health is not None:
            proxy.respond = lambda asked: health if asked.path == HEALTH else real(asked)
        token = TokenFile(world.directory / "token")
        behind = OpenBao(address=proxy.url, mount=MOUNT, auth=token)
        yield lambda services: replace(services, credentials=behind.bind(services.deadline))


def test_nothing_is_made_before_openbao_says_that_there_is_nothing(world: Scene) -> None:
    world.make_tenant()
    world.openbao.seal()
    world.sync()
    world.openbao.unseal()
    assert world.says() == (
        "DependencyUnavailable",
        "OpenBao: the server is sealed: unseal it (503)",
    )
    with fronted(world, Fault(silent=True)) as wrap:
        world.sync(wrap=lambda _services: wrap(world.services(2)))
    assert world.says() == ("DependencyUnavailable", "OpenBao: the request timed out")
    assert world.holdings() == NOTHING
    world.settle()
    assert world.reason() == "Ready"


def test_nothing_is_made_on_the_server_before_the_credential_is_stored(world: Scene) -> None:
    world.make_tenant()
    with fronted(world, Fault(status=429, headers={"Retry-After": "7"}, method="POST")) as wrap:
        answer = world.sync(wrap=wrap)
    assert world.says() == (
        "DependencyUnavailable",
        "reserving the credential's path: OpenBao: too many requests (429)",
    )
    assert (answer.recheck, answer.status["phase"]) == (7.0, "Planned")
    assert world.left() == {"PostgreSQLTenant", "row planned"}
    world.settle()
    assert world.reason() == "Ready"


VAULT = Answer.of({"performance_standby": False, "version": "1.14.2"})


def test_a_lost_credential_is_made_anew_on_vault_too(world: Scene) -> None:
    world.born()
    world.services().credentials.destroy(world.path)
    world.settle()
    tenant, words = (NAMESPACE, world.name), frozenset({"credential"})
    with fronted(world, Fault(path="/never", status=500), health=VAULT) as wrap:
        assert adopt(wrap(world.services()), world.config, tenant, words).problems == ()
    assert world.after()[0] == "Ready"


def test_the_status_names_the_vault_that_answers(world: Scene) -> None:
    world.make_tenant()
    with fronted(world, Fault(status=503, path="/data/"), health=VAULT) as wrap:
        world.sync(wrap=wrap)
    assert world.says() == ("DependencyUnavailable", "Vault: the server is unavailable (503)")


# A standby that is late


def answer(world: Scene) -> str:
    """Return what OpenBao answers now when it is asked for the credential."""
    with world.openbao.client(world.openbao.root_token).session as session:
        url = f"{world.openbao.address}/v1/{MOUNT}/data/{world.path}"
        return session.get(url, headers={"X-Vault-Token": world.openbao.root_token}).text


def test_an_old_answer_changes_nothing(world: Scene) -> None:
    world.born()
    old = Fault(status=200, body=answer(world), path="/data/", times=9)
    world.put(username=world.name, password="a-new-one")
    world.settle()
    held = world.holdings(), world.child()
    with fronted(world, old) as wrap:
        world.sync(wrap=wrap)
    assert (world.reason(), (world.holdings(), world.child())) == ("Ready", held)


@pytest.mark.parametrize("times", [1, 9])
def test_an_old_password_is_not_put_back_before_anybody_was_told_of_the_new_one(
    world: Scene, times: int
) -> None:
    world.born()
    old = Fault(status=200, body=answer(world), path="/data/", times=times)
    world.put(username=world.name, password="a-new-one")
    world.call(world.tenant())
    held = world.holdings()
    with fronted(world, old) as wrap:
        world.sync(wrap=wrap)
    assert world.holdings() == held
    world.settle()
    assert (world.reason(), world.secret()["password"]) == ("Ready", "a-new-one")


def test_a_tenant_lives_and_goes_without_a_failure_behind_a_standby(
    postgres: PostgresServer, authority: Authority, tmp_path: Path
) -> None:
    port = free_port()
    with (
        OpenBaoServer.start(tmp_path / "active", authority, clustered=True) as active,
        OpenBaoServer.start_standby(
            tmp_path / "standby", authority, active, cluster_port=port, reached_at=port
        ) as standby,
        Scene(postgres, standby, authority, tmp_path) as world,
    ):
        world.make_instance()
        world.make_tenant(deletionPolicy="Delete")
        reasons = set()
        for change in (lambda: None, lambda: world.put(username=world.name, password="new")):
            change()
            for _ in range(4):
                world.sync()
                reasons.add(world.reason())
                world.project()
        assert (reasons, world.secret()["password"]) == ({"Reconciling", "Ready"}, "new")
        world.delete()
        while not world.gone():
            world.sync()
            world.project()
            assert world.gone() or world.reason() == "Reconciling"


def test_a_restored_openbao_gives_every_tenant_its_earlier_password(
    postgres: PostgresServer, authority: Authority, tmp_path: Path
) -> None:
    with (
        OpenBaoServer.start(tmp_path / "openbao", authority, clustered=True) as openbao,
        Scene(postgres, openbao, authority, tmp_path) as world,
    ):
        world.make_instance()
        world.born()
        before, system = world.login(), openbao.client(openbao.root_token).sys
        backup = system.take_raft_snapshot().content
        world.put(username=world.name, password="a-new-one")
        world.settle()
        assert world.secret()["password"] == "a-new-one"
        system.restore_raft_snapshot(backup)
        until(lambda: not isinstance(read_or_error(world.credential), EffectError))
        assert world.login() == before
        world.wait(3600)
        world.project()  # which applications cannot log in with
        assert world.secret()["password"] == before.password
        Manual(world, tmp_path).follow(*commands("A restored OpenBao"))
        assert (world.after()[0], world.secret()["password"]) == ("Ready", before.password)
        with world.session(before):
            pass


def test_a_credential_of_a_backup_counts_when_an_administrator_says_so(
    world: Scene, tmp_path: Path
) -> None:
    world.born()
    credential = world.credential()
    assert credential is not None
    later = f"v2 {credential.created.rstrip('Z')}1Z"
    told = json.loads(json.dumps(world.child()).replace(credential.stamp, later))
    world.cluster.replace(told)
    world.sync()
    assert world.reason() == "Ready"  # as long as applications can log in
    world.postgres.sql(f"ALTER ROLE {world.name} PASSWORD 'of-the-lost-version'")
    world.sync()
    assert world.reason() == "DependencyUnavailable"
    Manual(world, tmp_path).follow(world.ready()["message"].partition("backup, run ")[2])
    world.settle()
    assert world.reason() == "Ready"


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
def test_each_right_of_the_policy_is_needed(
    openbao: OpenBaoServer, tmp_path: Path, kind: str, right: str
) -> None:
    rules = controller_policy(MOUNT, "postgresql").splitlines()
    less = [rule.replace(f'"{right}"', '"list"') if f"/{kind}/" in rule else rule for rule in rules]
    token = tmp_path / "token"
    token.write_text(openbao.token("\n".join(less)))
    store = OpenBao(
        address=openbao.address, mount=MOUNT, auth=TokenFile(token), ca_file=openbao.ca_file
    ).bind(Deadline())
    path, login = f"postgresql/team-a/{kind}-{right}", Login("orders", "a-password")

    def live() -> None:
        store.reserve(path, {"tenant-uid": "tenant-1"})
        store.store(path, login, after=0)
        store.store(path, login, after=1)
        store.read(path)
        store.destroy(path)

    with pytest.raises(Denied):
        live()
