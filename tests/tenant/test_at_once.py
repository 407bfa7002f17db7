"""Twice at once, late, or cut off in the middle: one Tenant is made, and one is removed."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Barrier

from hooks.clients import Services
from hooks.core import manifests
from hooks.core.contract import Response
from tests.app.running import ROOT, until
from tests.asking import meanwhile
from tests.tenant.fuse import Fuse
from tests.tenant.scene import ALIVE, BEHIND, NOTHING, Scene

EXTENSIONS = ["hstore", "pg_trgm"]


# At once


def at_once(world: Scene) -> set[str]:
    """Call the hook three times at once for the same parent; return the reasons of the answers."""
    parent, start = world.tenant(), Barrier(3)

    def one(_number: int) -> str:
        start.wait(10)
        status = world.call(parent).status
        return str(manifests.condition({"status": status}, "Ready")["reason"])

    with ThreadPoolExecutor(3) as pool:
        return set(pool.map(one, range(3)))


def test_calls_at_once_make_one_tenant(world: Scene) -> None:
    world.make_tenant(extensions=["pg_trgm"])
    assert at_once(world) == {"Reconciling"}
    world.settle()
    credential = world.credential()
    assert credential is not None
    assert (world.reason(), world.left(), credential.version) == ("Ready", ALIVE, 1)
    world.edit(extensions=EXTENSIONS)
    assert at_once(world) - {"Reconciling"} == {"Ready"}  # only the lock holder applies the edit
    assert world.extensions() == set(EXTENSIONS)


def test_calls_at_once_remove_one_tenant(world: Scene) -> None:
    world.born()
    world.delete()
    world.sync()
    for _ in ("the ExternalSecret goes", "all else goes"):
        assert "Ready" not in at_once(world)
        world.sync()
        world.project()
    assert world.left() == set()


# The lock is taken


@contextmanager
def locked(world: Scene) -> Iterator[None]:
    """Hold the Tenant's lock, as another call does."""
    uid = manifests.uid(world.tenant())
    with world.session(world.postgres.superuser, "postgres") as other:
        other.execute("SELECT pg_advisory_lock(hashtextextended(%s, 0))", [uid])
        yield


def test_a_call_that_finds_the_lock_taken_answers_what_was(world: Scene) -> None:
    world.born()
    (listed,) = world.sync().children
    world.edit(extensions=EXTENSIONS)
    before = world.holdings()
    with locked(world):
        world.sync()
    assert world.says() == ("Reconciling", "the edited spec is not reconciled yet")
    for _ in ("sync", "finalize"):
        parent = world.tenant()
        with locked(world):
            assert world.call(parent) == Response(parent["status"], (listed,), 2.0)
        assert world.holdings() == before
        world.delete()
        world.sync()


def test_a_call_that_writes_nothing_needs_no_lock(world: Scene) -> None:
    world.born()
    free = world.call(world.tenant())
    with locked(world):
        assert world.call(world.tenant()) == free


# Late calls


def test_a_late_sync_brings_nothing_back(world: Scene) -> None:
    parent = world.born()
    world.delete()
    brought: list[set[str]] = []

    def late(_write: str) -> None:
        before = world.left()
        assert world.call(parent).finalized is False
        brought.append(world.left() - before)

    for _ in range(3):
        world.sync(wrap=Fuse(before=late).services)
        world.project()
    assert brought == [set()] * 6
    assert (world.call(parent).children, world.left(), world.holdings()) == ((), set(), NOTHING)


def test_a_late_sync_does_not_revive_what_was_retained(world: Scene) -> None:
    parent = world.born(deletionPolicy="Retain")
    world.delete()
    world.settle()
    before = world.holdings()
    assert (world.call(parent).children, world.holdings()) == ((), before)
    assert world.left() == {"row unmanaged"} | BEHIND


def test_a_late_sync_makes_nothing_in_the_name_of_its_successor(world: Scene) -> None:
    parent = world.make_tenant()
    world.delete()
    world.settle()
    world.make_tenant()
    assert (world.call(parent).children, world.holdings()) == ((), NOTHING)
    world.settle()
    assert (world.reason(), world.left()) == ("Ready", ALIVE)


def test_a_tenant_that_is_deleted_during_its_first_sync_gets_nothing(world: Scene) -> None:
    def delete(path: str) -> None:
        if path.endswith("/postgresqlinstances/shared"):  # read after the Tenant itself
            world.delete()

    world.make_tenant()
    with meanwhile(world.api, delete):
        world.sync()
    assert world.holdings() == NOTHING


# Cut off in the middle of CREATE and DROP DATABASE


@contextmanager
def no_database_is_made_or_dropped(world: Scene) -> Iterator[None]:
    """Hold up the server's work on databases, and let it finish it afterwards."""
    with world.session(world.postgres.superuser, "postgres") as blocker:
        blocker.execute("BEGIN")
        blocker.execute("LOCK TABLE pg_database IN SHARE MODE")
        yield
        blocker.execute("ROLLBACK")
        until(lambda: not working(world))


def working(world: Scene) -> bool:
    """Say whether any session is making or dropping a database."""
    query = "SELECT 1 FROM pg_stat_activity WHERE state = 'active' AND query ~ '^(CREATE|DROP) DAT'"
    return bool(world.asked(query))


def process(world: Scene) -> subprocess.Popen[str]:
    """Begin a call in a process of its own."""
    token, ca_file = str(world.directory / "token"), str(world.openbao.ca_file)
    environment = {
        "HOOK_TOKEN_FILES": token,
        "KUBECONFIG": str(world.directory / "kubeconfig"),
        "CONTROLLER_NAMESPACE": "database-hooks",
        "POSTGRES_CA_FILE": ca_file,
        "OPENBAO_ADDRESS": world.openbao.address,
        "OPENBAO_CA_FILE": ca_file,
        "OPENBAO_AUTH": "token",
        "OPENBAO_TOKEN_FILE": token,
        "SECRET_STORE_NAME": "openbao",
    }
    run = subprocess.Popen(
        [sys.executable, "-m", "hooks", "sync", "tenant"],
        cwd=ROOT,
        env=environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        text=True,
    )
    assert run.stdin is not None
    run.stdin.write(json.dumps({"parent": world.tenant(), "children": {}, "related": {}}))
    run.stdin.close()
    return run


def test_a_create_database_whose_process_was_killed_is_adopted(world: Scene) -> None:
    world.make_tenant()
    with no_database_is_made_or_dropped(world):
        run = process(world)
        until(lambda: working(world))
        run.kill()
        run.wait()
        # The server goes on, and its session holds the lock.
        assert (world.sync().recheck, world.reason()) == (2.0, "Reconciling")
        assert world.holdings()["database"] == []
    world.settle()
    credential = world.credential()
    assert credential is not None
    assert (world.reason(), world.left(), credential.version) == ("Ready", ALIVE, 1)


def in_a_hurry(world: Scene, write: str) -> Callable[[Services], Services]:
    """Return how to let a call have one second left when this write begins."""
    spent = [0.0]
    services = world.services(clock=lambda: time.monotonic() + spent[0])

    def spend(name: str) -> None:
        if name == write:
            spent[0] = services.deadline.left() - 1.1

    return lambda _services: Fuse(before=spend).services(services)


def test_a_drop_database_that_takes_too_long_is_continued(world: Scene) -> None:
    world.born()
    world.delete()
    for _ in range(2):
        world.sync()
    world.project()
    with no_database_is_made_or_dropped(world):
        world.sync(wrap=in_a_hurry(world, "drop_database"))
        assert working(world)
        assert world.says() == ("Reconciling", "dropping database 'NAME'")
        status = world.tenant()["status"]
        world.wait(1)
        answer = world.sync()
        assert (answer.recheck, answer.status) == (2.0, status)
    world.settle()
    assert world.left() == set()
