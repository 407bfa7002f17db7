"""Remediations in a PostgreSQLLogin's messages and the manual resolve their problems."""

import re

import pytest

from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.login_advice import (
    CASES,
)


@pytest.mark.exhaustive
@pytest.mark.parametrize("expected", CASES)
def test_remediation_makes_login_ready(env: TenantEnvironment, expected: str) -> None:
    cause, remediation = CASES[expected]
    cause(env)
    env.settle_login()
    reason, message = env.status_of("reader")
    assert reason != "Ready", message
    assert re.search(re.escape(expected), message), message
    remediation(env)
    env.wait(60)
    env.settle_login()
    assert env.status_of("reader").reason == "Ready", env.get(LOGINS, "reader", NAMESPACE)["status"]
