"""A login's deletion revokes what the owner has granted to its slots."""

import pytest

from tests.support.accounts.rotation import Account

pytestmark = pytest.mark.exhaustive


def test_deletion_completes_when_only_a_slot_has_a_grant(env):
    env.as_owner("CREATE TABLE invoices ()")
    env.create_ready_login()
    login = Account(env, "reader")
    slot = login.start()
    env.as_owner(f"GRANT SELECT ON invoices TO {slot.name}")
    env.as_superuser(f"DROP OWNED BY {login.role}", database=env.name)

    env.request_deletion()
    env.settle_login()

    assert env.is_login_deleted(), env.status_of("reader")
    assert login.roles() == []
