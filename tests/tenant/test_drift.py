"""Drift and outages on a Ready Tenant: the problem is reported and the Tenant recovers."""

import json
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial

import pytest

from metalocal.http_server import Fault
from tests.support.accounts.environment import TenantEnvironment


@pytest.fixture(scope="module")
def resting(shared_env: TenantEnvironment) -> TenantEnvironment:
    """An environment with one Ready Tenant, which each test leaves unchanged."""
    shared_env.reset()
    shared_env.create_ready_tenant()
    return shared_env


# Outages and invalid input


@contextmanager
def invalid_spec(env: TenantEnvironment) -> Iterator[None]:
    env.force_spec(extensions=["-- none --"])
    yield
    env.force_spec(extensions=[])


@contextmanager
def openbao_sealed(env: TenantEnvironment) -> Iterator[None]:
    env.openbao.seal()
    yield
    env.openbao.unseal()


@contextmanager
def openbao_sealed_and_the_secret_wrong(env: TenantEnvironment) -> Iterator[None]:
    env.change_secret(password="anything")
    with openbao_sealed(env):
        yield


@contextmanager
def postgresql_down(env: TenantEnvironment) -> Iterator[None]:
    env.postgres.kill()
    yield
    env.postgres.restart()


@contextmanager
def credential_of_somebody_else(env: TenantEnvironment) -> Iterator[None]:
    credential = env.credential()
    assert credential is not None
    env.set_ownership(**{**credential.owner, "tenant-uid": "somebody-else"})
    yield
    env.set_ownership(**credential.owner)


@contextmanager
def api_server_failing(env: TenantEnvironment) -> Iterator[None]:
    env.api.faults.append(Fault(path=f"/secrets/{env.target}", times=999, status=500))
    yield
    env.api.faults.clear()


@contextmanager
def all_connections_in_use(env: TenantEnvironment, of: str) -> Iterator[None]:
    env.as_superuser(f"ALTER {of} {{me}} CONNECTION LIMIT 2")
    with env.session(env.owner_credentials()), env.session(env.owner_credentials()):
        yield
    env.as_superuser(f"ALTER {of} {{me}} CONNECTION LIMIT -1")


@pytest.mark.exhaustive
@pytest.mark.parametrize("of", ["role", "database"])
def test_extension_blocked_by_connection_limit_reports_fix(env: TenantEnvironment, of: str) -> None:
    env.create_ready_tenant()
    with all_connections_in_use(env, of):
        env.edit(extensions=["pg_trgm"])
        command = f'ALTER {of.upper()} "NAME" CONNECTION LIMIT 3'
        env.settle()
        assert env.status().message.endswith(f"in use (53300). Run {command}")
        env.as_superuser(command.replace("NAME", env.name))
        env.wait(60)
        env.settle()
        assert env.status().reason == "Ready"
        assert env.extensions() == {"pg_trgm"}


@pytest.mark.parametrize(
    ("trouble", "reason"),
    [
        (partial(all_connections_in_use, of="role"), "Ready"),
        (partial(all_connections_in_use, of="database"), "Ready"),
        (invalid_spec, "InvalidSpec"),
        (openbao_sealed, "Ready"),
        (openbao_sealed_and_the_secret_wrong, "DependencyUnavailable"),
        (postgresql_down, "InstanceNotReady"),
        (credential_of_somebody_else, "Conflict"),
        (api_server_failing, "DependencyUnavailable"),
    ],
)
def test_external_secret_is_unchanged_during_failures(
    resting: TenantEnvironment,
    trouble: Callable[[TenantEnvironment], AbstractContextManager[None]],
    reason: str,
) -> None:
    (listed,) = resting.sync().children
    child = resting.child()
    with trouble(resting):
        response = resting.sync()
        assert json.dumps(response.children) == json.dumps([listed])
        assert resting.reason() == reason
        assert resting.child() == child
    resting.settle()
    assert resting.reason() == "Ready"


# Changes by an administrator on the server


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize(
    ("change", "undo", "expected"),
    [
        (
            "ALTER ROLE {me} NOLOGIN",
            "ALTER ROLE {me} LOGIN",
            (
                "ProvisioningFailed",
                "role 'NAME' is set to NOLOGIN. As the admin role, run ALTER ROLE \"NAME\" LOGIN",
            ),
        ),
        (
            "ALTER DATABASE {me} IS_TEMPLATE true",
            "ALTER DATABASE {me} IS_TEMPLATE false",
            (
                "ProvisioningFailed",
                (
                    "database 'NAME' has IS_TEMPLATE true, so others may copy it: run"
                    ' ALTER DATABASE "NAME" IS_TEMPLATE false'
                ),
            ),
        ),
        (
            "ALTER ROLE {me} RENAME TO {aside}",
            "ALTER ROLE {aside} RENAME TO {me}",
            (
                "Conflict",
                (
                    "role 'NAME' was renamed to 'aside_NAME'. If the server was restored from"
                    " a dump, first check whose it is. To rename it back, run"
                    ' ALTER ROLE "aside_NAME" RENAME TO "NAME"'
                ),
            ),
        ),
        (
            "ALTER DATABASE {me} RENAME TO {aside}",
            "ALTER DATABASE {aside} RENAME TO {me}",
            (
                "Conflict",
                (
                    "database 'NAME' was renamed to 'aside_NAME'. If the server was restored from"
                    " a dump, first check whose it is. To rename it back, run"
                    ' ALTER DATABASE "aside_NAME" RENAME TO "NAME"'
                ),
            ),
        ),
    ],
)
def test_manual_change_is_reported_and_not_reverted(
    resting: TenantEnvironment, change: str, undo: str, expected: tuple[str, str]
) -> None:
    resting.as_superuser(change)
    before = resting.snapshot()
    resting.settle()
    assert resting.status() == expected
    assert resting.snapshot() == before
    resting.as_superuser(undo)
    resting.settle()
    assert resting.status().reason == "Ready"


@pytest.mark.postgresql(since=16)  # membership options
def test_revoked_admin_membership_is_restored(resting: TenantEnvironment) -> None:
    admin = resting.postgres.admin.name
    member = "SELECT pg_has_role(%s, %s, 'SET')"
    resting.as_superuser(f"REVOKE {{me}} FROM {admin} GRANTED BY {admin}")
    assert resting.query_column(member, admin, resting.name) == [False]
    resting.settle()
    assert resting.status().reason == "Ready"
    assert resting.query_column(member, admin, resting.name) == [True]
