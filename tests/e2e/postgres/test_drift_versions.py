"""Drift of privileges and roles, through the hooks, on every version."""

from __future__ import annotations

import pytest

from tests.login.environment import LoginEnvironment
from tests.login.privileges import close_public_schema
from tests.login.test_drift import *  # noqa: F403  all of it
from tests.login.test_random_drift import run_sequence
from tests.login.test_role_advice import *  # noqa: F403  all of it
from tests.login.test_urgent import (
    test_a_replication_role_gets_its_password_or_the_statement_that_allows_it,  # noqa: F401  collected
)


@pytest.fixture(scope="module")
def environment(server, openbao, authority, tmp_path_factory):
    with LoginEnvironment(server, openbao, authority, tmp_path_factory.mktemp("drift")) as made:
        made.make_instance()
        yield made


@pytest.fixture
def env(environment):
    environment.begin()
    environment.create_ready_tenant()
    close_public_schema(environment)
    return environment


def test_the_status_agrees_with_what_the_login_can_do(env, version):
    run_sequence(env, seed=version)
