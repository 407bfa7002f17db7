"""Concurrent, stale and interrupted requests create or delete a Tenant exactly once."""

import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Barrier

import pytest

from hooks.clients import Services
from hooks.core.contract import Response
from hooks.shared import manifests
from tests.support.accounts.environment import (
    ALL_RESOURCES,
    BACKING_RESOURCES,
    NOTHING,
    TenantEnvironment,
)
from tests.support.faults import FaultInjector
from tests.support.hook_calls import before_each_response
from tests.support.server.process import ROOT, until

EXTENSIONS = ["hstore", "pg_trgm"]


# Concurrent requests


def call_concurrently(env: TenantEnvironment) -> set[str]:
    """Send three concurrent requests for the same parent; return the reasons in the responses."""
    parent = env.tenant()
    start = Barrier(3)

    def one(_number: int) -> str:
        start.wait(120)
        status = env.call(parent).status
        return str(manifests.condition({"status": status}, "Ready")["reason"])

    with ThreadPoolExecutor(3) as pool:
        return set(pool.map(one, range(3)))


def test_concurrent_syncs_provision_tenant_once(env: TenantEnvironment) -> None:
    env.make_tenant(extensions=["pg_trgm"])
    reasons = call_concurrently(env)
    assert reasons == {"Reconciling"}
    env.settle()
    credential = env.credential()
    assert credential is not None
    assert env.reason() == "Ready"
    assert env.resources() == ALL_RESOURCES
    assert credential.version == 1
    env.edit(extensions=EXTENSIONS)
    reasons = call_concurrently(env)
    assert reasons - {"Reconciling"} == {"Ready"}  # only the lock holder applies the edit
    assert env.extensions() == set(EXTENSIONS)


def test_concurrent_finalize_requests_delete_tenant(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.delete()
    env.sync()
    for _ in ("the ExternalSecret goes", "all else goes"):
        reasons = call_concurrently(env)
        assert "Ready" not in reasons
        env.sync()
        env.project()
    assert env.resources() == set()


# The lock is taken


@contextmanager
def locked(env: TenantEnvironment) -> Iterator[None]:
    """Hold the Tenant's lock, as a concurrent request does."""
    uid = manifests.uid(env.tenant())
    with env.session(env.postgres.superuser, "postgres") as other:
        other.execute("SELECT pg_advisory_lock(hashtextextended(%s, 0))", [uid])
        yield


def test_request_returns_previous_state_when_lock_is_held(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    (listed,) = env.sync().children
    env.edit(extensions=EXTENSIONS)
    before = env.snapshot()
    with locked(env):
        env.sync()
    assert env.status().reason == "Reconciling"
    assert env.status().message == "the edited spec is not reconciled yet"
    for _ in ("sync", "finalize"):
        parent = env.tenant()
        with locked(env):
            response = env.call(parent)
            assert response == Response(parent["status"], (listed,), 2.0)
        assert env.snapshot() == before
        env.delete()
        env.sync()


def test_sync_without_writes_needs_no_lock(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    free = env.call(env.tenant())
    with locked(env):
        response = env.call(env.tenant())
        assert response == free


# Delayed requests


def test_stale_sync_recreates_nothing_during_deletion(env: TenantEnvironment) -> None:
    parent = env.create_ready_tenant()
    env.delete()
    brought: list[set[str]] = []

    def late(_write: str) -> None:
        before = env.resources()
        response = env.call(parent)
        assert response.finalized is False
        brought.append(env.resources() - before)

    for _ in range(3):
        env.sync(wrap=FaultInjector(before=late).services)
        env.project()
    assert brought == [set()] * 6
    response = env.call(parent)
    assert response.children == ()
    assert env.resources() == set()
    assert env.snapshot() == NOTHING


def test_stale_sync_does_not_revive_retained_tenant(env: TenantEnvironment) -> None:
    parent = env.create_ready_tenant(deletionPolicy="Retain")
    env.delete()
    env.settle()
    before = env.snapshot()
    response = env.call(parent)
    assert response.children == ()
    assert env.snapshot() == before
    assert env.resources() == {"row unmanaged"} | BACKING_RESOURCES


def test_stale_sync_creates_nothing_for_recreated_tenant(env: TenantEnvironment) -> None:
    parent = env.make_tenant()
    env.delete()
    env.settle()
    env.make_tenant()
    response = env.call(parent)
    assert response.children == ()
    assert env.snapshot() == NOTHING
    env.settle()
    assert env.reason() == "Ready"
    assert env.resources() == ALL_RESOURCES


def test_tenant_deleted_during_first_sync_creates_nothing(
    env: TenantEnvironment,
) -> None:
    def delete(path: str) -> None:
        if path.endswith("/postgresqlinstances/shared"):  # read after the Tenant itself
            env.delete()

    env.make_tenant()
    with before_each_response(env.api, delete):
        env.sync()
    assert env.snapshot() == NOTHING


# Interrupted during CREATE DATABASE and DROP DATABASE


@contextmanager
def database_ddl_blocked(env: TenantEnvironment) -> Iterator[None]:
    """Block CREATE DATABASE and DROP DATABASE, and wait for them to finish afterwards."""
    with env.session(env.postgres.superuser, "postgres") as blocker:
        blocker.execute("BEGIN")
        blocker.execute("LOCK TABLE pg_database IN SHARE MODE")
        yield
        blocker.execute("ROLLBACK")
        until(lambda: not is_ddl_running(env))


def is_ddl_running(env: TenantEnvironment) -> bool:
    """Return whether any session is creating or dropping a database."""
    query = "SELECT 1 FROM pg_stat_activity WHERE state = 'active' AND query ~ '^(CREATE|DROP) DAT'"
    return bool(env.query_column(query))


def process(env: TenantEnvironment) -> subprocess.Popen[str]:
    """Start a sync in a subprocess."""
    token = str(env.directory / "token")
    ca_file = str(env.openbao.ca_file)
    environment = {
        "HOOK_TOKEN_FILES": token,
        "KUBECONFIG": str(env.directory / "kubeconfig"),
        "CONTROLLER_NAMESPACE": "database-hooks",
        "POSTGRES_CA_FILE": ca_file,
        "OPENBAO_ADDRESS": env.openbao.address,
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
    run.stdin.write(json.dumps({"parent": env.tenant(), "children": {}, "related": {}}))
    run.stdin.close()
    return run


@pytest.mark.exhaustive
def test_provisioning_resumes_after_kill_during_create_database(env: TenantEnvironment) -> None:
    env.make_tenant()
    with database_ddl_blocked(env):
        run = process(env)
        try:
            until(lambda: is_ddl_running(env))
        finally:
            run.kill()
            run.wait()
        # The statement continues on the server, and its session holds the lock.
        response = env.sync()
        assert response.recheck == 2.0
        assert env.reason() == "Reconciling"
        assert env.snapshot()["database"] == []
    env.settle()
    credential = env.credential()
    assert credential is not None
    assert env.reason() == "Ready"
    assert env.resources() == ALL_RESOURCES
    assert credential.version == 1


def near_deadline(env: TenantEnvironment, write: str) -> Callable[[Services], Services]:
    """Return a wrapper that leaves a request one second when this write begins."""
    spent = [0.0]
    services = env.services(clock=lambda: time.monotonic() + spent[0])

    def spend(name: str) -> None:
        if name == write:
            spent[0] = services.deadline.left() - 1.1

    return lambda _services: FaultInjector(before=spend).services(services)


@pytest.mark.exhaustive
def test_deletion_resumes_after_drop_database_timeout(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.delete()
    for _ in range(2):
        env.sync()
    env.project()
    with database_ddl_blocked(env):
        env.sync(wrap=near_deadline(env, "drop_database"))
        assert is_ddl_running(env)
        assert env.status().reason == "Reconciling"
        assert env.status().message == "dropping database 'NAME'"
        status = env.tenant()["status"]
        env.wait(1)
        response = env.sync()
        assert response.recheck == 2.0
        assert response.status == status
    env.settle()
    assert env.resources() == set()
