"""A Ready Tenant in trouble: it is said what is wrong, nothing changes, and Ready comes back."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial

import pytest

from metalocal.http_server import Fault
from tests.tenant.scene import Scene


@pytest.fixture(scope="module")
def resting(town: Scene) -> Scene:
    """A world with one Ready Tenant, which each test leaves as it was."""
    town.begin()
    town.born()
    return town


# Trouble around it


@contextmanager
def invalid_spec(world: Scene) -> Iterator[None]:
    world.force(extensions=["-- none --"])
    yield
    world.force(extensions=[])


@contextmanager
def openbao_sealed(world: Scene) -> Iterator[None]:
    world.openbao.seal()
    yield
    world.openbao.unseal()


@contextmanager
def openbao_sealed_and_the_secret_wrong(world: Scene) -> Iterator[None]:
    world.change_secret(password="anything")
    with openbao_sealed(world):
        yield


@contextmanager
def postgresql_down(world: Scene) -> Iterator[None]:
    world.postgres.kill()
    yield
    world.postgres.restart()


@contextmanager
def credential_of_somebody_else(world: Scene) -> Iterator[None]:
    credential = world.credential()
    assert credential is not None
    world.mark(**{**credential.owner, "tenant-uid": "somebody-else"})
    yield
    world.mark(**credential.owner)


@contextmanager
def api_server_failing(world: Scene) -> Iterator[None]:
    world.api.faults.append(Fault(path=f"/secrets/{world.target}", times=999, status=500))
    yield
    world.api.faults.clear()


@contextmanager
def all_connections_in_use(world: Scene, of: str) -> Iterator[None]:
    world.operator(f"ALTER {of} {{me}} CONNECTION LIMIT 2")
    with world.session(world.login()), world.session(world.login()):
        yield
    world.operator(f"ALTER {of} {{me}} CONNECTION LIMIT -1")


@pytest.mark.parametrize("of", ["role", "database"])
def test_where_an_application_has_all_connections_an_extension_says_how_to_make_room(
    world: Scene, of: str
) -> None:
    world.born()
    with all_connections_in_use(world, of):
        world.edit(extensions=["pg_trgm"])
        command = f'ALTER {of.upper()} "NAME" CONNECTION LIMIT 3'
        assert world.after()[1].endswith(f"in use: run {command} (53300)")
        world.operator(command.replace("NAME", world.name))
        world.wait(60)
        assert (world.after()[0], world.extensions()) == ("Ready", {"pg_trgm"})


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
def test_the_external_secret_stays_as_it_is_in_trouble(
    resting: Scene, trouble: Callable[[Scene], AbstractContextManager[None]], reason: str
) -> None:
    (listed,), child = resting.sync().children, resting.child()
    with trouble(resting):
        assert json.dumps(resting.sync().children) == json.dumps([listed])
        assert (resting.reason(), resting.child()) == (reason, child)
    resting.settle()
    assert resting.reason() == "Ready"


# What an operator does on the server


@pytest.mark.parametrize(
    ("deed", "undo", "said"),
    [
        (
            "ALTER ROLE {me} NOLOGIN",
            "ALTER ROLE {me} LOGIN",
            (
                "ProvisioningFailed",
                "role 'NAME' is set to NOLOGIN: as the admin role, run ALTER ROLE \"NAME\" LOGIN",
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
                    "role 'NAME' was renamed to 'aside_NAME': run"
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
                    "database 'NAME' was renamed to 'aside_NAME': run"
                    ' ALTER DATABASE "aside_NAME" RENAME TO "NAME"'
                ),
            ),
        ),
    ],
)
def test_what_an_operator_did_is_reported_and_not_undone(
    resting: Scene, deed: str, undo: str, said: tuple[str, str]
) -> None:
    resting.operator(deed)
    before = resting.holdings()
    assert (resting.after(), resting.holdings()) == (said, before)
    resting.operator(undo)
    assert resting.after()[0] == "Ready"


def test_a_membership_that_the_admin_lost_is_taken_back(resting: Scene) -> None:
    admin = resting.postgres.admin.name
    member = "SELECT pg_has_role(%s, %s, 'SET')"
    resting.operator(f"REVOKE {{me}} FROM {admin} GRANTED BY {admin}")
    assert resting.asked(member, admin, resting.name) == [False]
    assert resting.after()[0] == "Ready"
    assert resting.asked(member, admin, resting.name) == [True]
