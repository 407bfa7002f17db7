"""Remediations in a PostgreSQLLogin's messages and the manual resolve their problems."""

from __future__ import annotations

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
    reason, message = env.login_status("reader")
    assert reason != "Ready", message
    assert re.search(re.escape(expected), message), message
    remediation(env)
    env.wait(60)
    assert env.login_status("reader")[0] == "Ready", env.get(LOGINS, "reader", NAMESPACE)["status"]
