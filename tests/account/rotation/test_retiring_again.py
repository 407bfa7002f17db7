"""The registry lists a role as retired, but it can log in."""

import pytest

from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.rotation import Account

pytestmark = pytest.mark.exhaustive


def test_retired_slot_is_retired_again_while_the_tenant_is_not_ready(env):
    account = Account(env)
    account.rotate_twice()
    account.annotate(rotate_now="leak")
    revived = Credentials(f"{env.name}_a", "leaked")
    env.as_superuser(f"ALTER ROLE {revived.name} LOGIN PASSWORD 'leaked'")
    env.edit(extensions=["nosuch"])
    assert account.works(revived)
    env.sync()
    assert env.reason() != "Ready"
    assert not account.works(revived)


def test_other_role_with_the_name_of_a_retired_slot_is_left_alone(env):
    account = Account(env)
    account.rotate_twice()
    account.annotate(rotate_now="leak")
    name = f"{env.name}_a"
    env.as_superuser(f"DROP ROLE {name}", f"CREATE ROLE {name} LOGIN")
    account.reconcile()
    assert account.attribute("rolcanlogin", name) is True


def test_expiry_by_an_administrator_stays_on_a_retired_role(env):
    account = Account(env)
    account.rotate_twice()
    env.as_superuser("ALTER ROLE {me} VALID UNTIL '2001-01-01'")
    env.effects.clear()
    env.sync()
    assert env.effects == []
    assert "has expired" in env.status().message


def test_outdated_record_does_not_shorten_the_overlap_of_the_role_in_use(env):
    account = Account(env)
    current = account.start()
    outdated = "UPDATE tenant_registry.tenant SET rotation = jsonb_set(rotation, '{retired}', %s)"
    env.query_column(f"{outdated} WHERE name = %s", f'["{current.name}"]', env.name)
    with env.session(current) as session:
        published = account.reconcile()
        assert published == current
        assert session.execute("SELECT 1").fetchall() == [(1,)]
    published = account.next_interval()
    assert published.name == f"{env.name}_b"
    assert account.works(current)
