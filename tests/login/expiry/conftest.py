"""Each test starts with a login that expires far in the future, and a person who has used it."""

from contextlib import ExitStack

import pytest

from tests.support.accounts.expiry import create_expiring_login
from tests.support.docs.access import Leaver


@pytest.fixture
def account(env):
    env.as_owner("CREATE TABLE invoices AS SELECT 1 AS id")
    created = create_expiring_login(env)
    env.events.take()
    return created


@pytest.fixture
def holder(env):
    with ExitStack() as stack:
        yield Leaver(env, stack)
