"""A Tenant converges to the same state after any sequence of events and faults."""

from contextlib import suppress
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.environment import TenantEnvironment
from tests.support.faults import FAULTS, Fault, FaultInjector, Killed


class Lifecycle:
    """One Tenant's lifecycle, with a method for each event or fault that can occur."""

    def __init__(self, env: TenantEnvironment) -> None:
        env.reset()
        self.env = env
        self.first = env.make_tenant()
        self.passwords: set[str] = set()
        self.sealed = False

    def sync(self, fault: tuple[Fault, int] | None) -> None:
        injector = FaultInjector(*fault) if fault else FaultInjector()
        with suppress(Killed):
            response = self.env.sync(wrap=injector.services)
            ready = manifests.condition({"status": response.status}, "Ready")
            if ready["status"] == "True" and not response.finalized:
                secret = self.env.secret()
                login = Credentials(secret["username"], secret["password"])
                self.env.postgres.sql("SELECT 1", database=self.env.name, login=login)

    def late(self, _how: None) -> None:
        self.env.call(self.first)

    def project(self, _how: None) -> None:
        self.env.project()

    def wait(self, seconds: float) -> None:
        self.env.wait(seconds)

    def edit(self, spec: Manifest) -> None:
        # Until the role exists the database can be renamed, which would change the final state.
        role = "SELECT 1 FROM pg_roles WHERE rolname = %s"
        if "database" not in spec or self.env.query_column(role, self.env.name):
            self.env.force_spec(**spec)

    def schedule(self, interval: str | None) -> None:
        self.env.annotate(rotate_every=interval)

    def forget(self, _how: None) -> None:
        self.env.lose_status()

    def delete(self, _how: None) -> None:
        self.env.force_spec(deletionPolicy="Delete")
        self.env.delete()

    def crash(self, _how: None) -> None:
        self.env.postgres.kill()
        self.env.sync()
        self.env.postgres.restart()

    def seal(self, _how: None) -> None:
        """Seal OpenBao, or unseal it."""
        if self.sealed:
            self.env.openbao.unseal()
        else:
            self.env.openbao.seal()
        self.sealed = not self.sealed

    def check(self) -> None:
        """Assert the invariants: at most one database, and one password."""
        owned = "SELECT datname FROM pg_database WHERE pg_get_userbyid(datdba) = %s"
        assert len(self.env.query_column(owned, self.env.name)) <= 1
        credential = None if self.sealed else self.env.credential()
        if credential is not None and credential.credentials is not None:
            self.passwords.add(credential.credentials.password)
            assert credential.version == 1
        assert len(self.passwords) <= 1

    def finish(self) -> list[str]:
        """Return the state when Ready, unless its deletion has begun, and the state afterwards."""
        seen = []
        if not self.env.is_deleted() and not manifests.deleting(self.env.tenant()):
            self.env.force_spec(database=self.env.name, extensions=["pg_trgm"])
            self.env.settle()
            self.check()
            seen.append(self.env.comparable_state())
            self.delete(None)
        self.env.settle()
        return [*seen, self.env.comparable_state()]


STEPS: list[tuple[str, Any]] = [
    ("sync", None),
    *(("sync", (fault, at)) for fault in FAULTS for at in range(0, 8, 2)),
    ("project", None),
    ("late", None),
    ("wait", 1.0),
    ("wait", 61.0),
    ("wait", 3600.0),
    ("edit", {"extensions": ["pg_trgm"]}),
    ("edit", {"extensions": ["-- none --"]}),
    ("edit", {"database": "another"}),
    ("edit", {"deletionPolicy": "Delete"}),
    ("forget", None),
    ("delete", None),
    ("crash", None),
    ("seal", None),
]


@pytest.fixture(scope="module")
def undisturbed(shared_env: TenantEnvironment) -> list[str]:
    """Return the states of a lifecycle without faults: when Ready, and after the deletion."""
    height, gone = Lifecycle(shared_env).finish()
    assert "'Ready'" in height
    return [height, gone]


@pytest.mark.exhaustive
@settings(deadline=None, derandomize=True, database=None)
@given(steps=st.lists(st.sampled_from(STEPS), max_size=10))
def test_random_event_sequence_converges_to_same_state(
    shared_env: TenantEnvironment, undisturbed: list[str], steps: list[tuple[str, Any]]
) -> None:
    life = Lifecycle(shared_env)
    try:
        for what, how in steps:
            if not shared_env.is_deleted():
                getattr(life, what)(how)
            if what in ("sync", "late"):
                life.check()
    finally:
        if life.sealed:
            life.seal(None)
    ends = life.finish()
    assert ends == undisturbed[-len(ends) :]


ROTATION_STEPS: list[tuple[str, Any]] = [
    *(("sync", (fault, at)) for fault in FAULTS for at in range(6)),
    *[("project", None), ("sync", None), ("wait", 3600.0)] * 8,
    *(("schedule", interval) for interval in ("1h", None, "a mistake")),
    ("forget", None),
    ("late", None),
    ("crash", None),
]


@pytest.mark.exhaustive
@settings(deadline=None, derandomize=True, database=None)
@given(steps=st.lists(st.sampled_from(ROTATION_STEPS), min_size=6, max_size=14))
def test_secret_stays_valid_under_random_events_during_rotation(
    shared_env: TenantEnvironment, undisturbed: list[str], steps: list[tuple[str, Any]]
) -> None:
    life = Lifecycle(shared_env)
    shared_env.settle()
    life.schedule("1h")
    shared_env.sync()
    shared_env.project()
    shared_env.wait(3600)
    for what, how in steps:
        getattr(life, what)(how)
        secret = shared_env.secret()
        for login in (
            Credentials(secret["username"], secret["password"]),
            shared_env.owner_credentials(),
        ):
            found = shared_env.postgres.sql(
                "SELECT current_user", database=shared_env.name, login=login
            )
            assert found == [(shared_env.name,)]
    life.delete(None)
    ends = life.finish()
    assert ends == undisturbed[-1:]
    assert (
        shared_env.query_column(
            "SELECT rolname FROM pg_roles WHERE starts_with(rolname, %s)", shared_env.name
        )
        == []
    )
